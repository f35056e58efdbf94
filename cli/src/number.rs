//! Parsers for flags that take a whole number with limits. Their errors name the limits in words; clap's errors use Rust's
//! syntax for ranges.

use std::fmt::Display;

/// Accepts a number from `min` to `max`, both included.
pub(crate) fn between<T>(min: T, max: T) -> impl Fn(&str) -> Result<T, String> + Clone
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

#[cfg(test)]
mod tests {
    use super::between;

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
}
