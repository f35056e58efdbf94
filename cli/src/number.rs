//! Parsers for arguments that take a whole number. Their errors say what to write; clap's errors use Rust's terms, such as
//! `0..=100`.

use std::any::TypeId;
use std::fmt::Display;

use clap::{Arg, Command};

/// Accepts a number from `min` to `max`, both included.
pub fn between<T>(min: T, max: T) -> impl Fn(&str) -> Result<T, String> + Clone
where
    T: Copy + Display + PartialOrd + TryFrom<i128>,
{
    move |text| {
        let number = text.parse::<i128>().ok().and_then(|number| T::try_from(number).ok());
        number
            .filter(|number| (min..=max).contains(number))
            .ok_or_else(|| format!("write a whole number from {min} to {max}"))
    }
}

/// Accepts a number of 0 or more that fits `T`. The cluster checks any further limits.
pub fn whole<T: TryFrom<u128>>(text: &str) -> Result<T, &'static str> {
    let number = text.parse::<u128>().map_err(|_| "write a whole number without a sign, such as 3")?;
    T::try_from(number).map_err(|_| "the number is too large")
}

/// Passes a value such as `-1` to the parser of each numeric argument, in this command and its subcommands. The parser then
/// says what is wrong with it; clap would report an unknown flag.
pub(crate) fn with_negative_values(command: Command) -> Command {
    let allow = |argument: Arg| if takes_number(&argument) { argument.allow_negative_numbers(true) } else { argument };
    command.mut_args(allow).mut_subcommands(with_negative_values)
}

fn takes_number(argument: &Arg) -> bool {
    let numbers =
        [TypeId::of::<u8>(), TypeId::of::<u16>(), TypeId::of::<u32>(), TypeId::of::<u64>(), TypeId::of::<usize>()];
    argument.get_action().takes_values()
        && numbers.iter().any(|number| argument.get_value_parser().type_id() == *number)
}

#[cfg(test)]
mod tests {
    use super::{between, whole};

    #[test]
    fn both_limits_are_accepted() {
        assert_eq!(["1", "7"].map(between::<u8>(1, 7)), [Ok(1), Ok(7)]);
    }

    #[test]
    fn every_other_text_is_refused_with_the_limits() {
        for text in ["0", "8", "256", "-1", "2.5", "two", ""] {
            assert_eq!(between::<u8>(1, 7)(text).unwrap_err(), "write a whole number from 1 to 7", "{text}");
        }
    }

    #[test]
    fn a_number_without_limits_must_fit_its_type() {
        assert_eq!(["0", "255", "256"].map(whole::<u8>), [Ok(0), Ok(255), Err("the number is too large")]);
        for text in ["-1", "2.5", "two", ""] {
            assert_eq!(whole::<u8>(text), Err("write a whole number without a sign, such as 3"), "{text}");
        }
    }
}
