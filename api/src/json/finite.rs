//! Refuses NaN and infinity, which `serde_json` would write as `null`. All else passes through unchanged, in one pass.

use serde::ser::{self, Error as _, Serialize, Serializer};

/// R177: serializes as its value does, but fails at a number that JSON can't hold.
#[derive(Debug)]
pub struct Finite<'v, T: ?Sized>(pub &'v T);

/// A serializer, or the part of one that writes a collection.
struct Checked<S>(S);

impl<T: Serialize + ?Sized> Serialize for Finite<'_, T> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        self.0.serialize(Checked(serializer))
    }
}

/// Methods that get no value which could have a float.
macro_rules! scalars {
    ($($method:ident($($name:ident: $kind:ty),*);)*) => {$(
        fn $method(self, $($name: $kind),*) -> Result<S::Ok, S::Error> {
            self.0.$method($($name),*)
        }
    )*};
}

macro_rules! floats {
    ($($method:ident($kind:ty);)*) => {$(
        fn $method(self, value: $kind) -> Result<S::Ok, S::Error> {
            match value.is_finite() {
                true => self.0.$method(value),
                false => Err(S::Error::custom(format!("JSON has no {value}; send an Option or a string"))),
            }
        }
    )*};
}

/// Methods that end with one inner value.
macro_rules! wrappers {
    ($($method:ident($($name:ident: $kind:ty),*);)*) => {$(
        fn $method<T: Serialize + ?Sized>(self, $($name: $kind,)* value: &T) -> Result<S::Ok, S::Error> {
            self.0.$method($($name,)* &Finite(value))
        }
    )*};
}

/// Methods that begin a collection.
macro_rules! collections {
    ($($method:ident($($name:ident: $kind:ty),*) -> $part:ident;)*) => {$(
        type $part = Checked<S::$part>;

        fn $method(self, $($name: $kind),*) -> Result<Self::$part, S::Error> {
            self.0.$method($($name),*).map(Checked)
        }
    )*};
}

/// The traits that write the members of a collection.
macro_rules! members {
    ($($part:ident { $($method:ident($($name:ident: $kind:ty),*)),* })*) => {$(
        impl<S: ser::$part> ser::$part for Checked<S> {
            type Ok = S::Ok;
            type Error = S::Error;

            $(fn $method<T: Serialize + ?Sized>(&mut self, $($name: $kind,)* value: &T) -> Result<(), S::Error> {
                self.0.$method($($name,)* &Finite(value))
            })*

            fn end(self) -> Result<S::Ok, S::Error> {
                self.0.end()
            }
        }
    )*};
}

impl<S: Serializer> Serializer for Checked<S> {
    type Ok = S::Ok;
    type Error = S::Error;

    scalars! {
        serialize_bool(value: bool);
        serialize_i8(value: i8);
        serialize_i16(value: i16);
        serialize_i32(value: i32);
        serialize_i64(value: i64);
        serialize_i128(value: i128);
        serialize_u8(value: u8);
        serialize_u16(value: u16);
        serialize_u32(value: u32);
        serialize_u64(value: u64);
        serialize_u128(value: u128);
        serialize_char(value: char);
        serialize_str(value: &str);
        serialize_bytes(value: &[u8]);
        serialize_none();
        serialize_unit();
        serialize_unit_struct(name: &'static str);
        serialize_unit_variant(name: &'static str, index: u32, variant: &'static str);
    }

    floats! {
        serialize_f32(f32);
        serialize_f64(f64);
    }

    wrappers! {
        serialize_some();
        serialize_newtype_struct(name: &'static str);
        serialize_newtype_variant(name: &'static str, index: u32, variant: &'static str);
    }

    collections! {
        serialize_seq(length: Option<usize>) -> SerializeSeq;
        serialize_tuple(length: usize) -> SerializeTuple;
        serialize_tuple_struct(name: &'static str, length: usize) -> SerializeTupleStruct;
        serialize_tuple_variant(name: &'static str, index: u32, variant: &'static str, length: usize) -> SerializeTupleVariant;
        serialize_map(length: Option<usize>) -> SerializeMap;
        serialize_struct(name: &'static str, length: usize) -> SerializeStruct;
        serialize_struct_variant(name: &'static str, index: u32, variant: &'static str, length: usize) -> SerializeStructVariant;
    }

    fn is_human_readable(&self) -> bool {
        self.0.is_human_readable()
    }
}

members! {
    SerializeSeq { serialize_element() }
    SerializeTuple { serialize_element() }
    SerializeTupleStruct { serialize_field() }
    SerializeTupleVariant { serialize_field() }
    SerializeMap { serialize_key(), serialize_value() }
    SerializeStruct { serialize_field(key: &'static str) }
    SerializeStructVariant { serialize_field(key: &'static str) }
}

#[cfg(test)]
mod tests {
    use std::collections::BTreeMap;

    use serde::Serialize;
    use serde_json::value::RawValue;

    use super::Finite;
    use crate::job::JobRequest;

    #[derive(Serialize)]
    enum Reading {
        One(f64),
        Named { values: BTreeMap<u8, Vec<Option<f64>>> },
    }

    fn readings(value: f64) -> [Reading; 2] {
        [Reading::One(value), Reading::Named { values: [(7, vec![None, Some(value)])].into() }]
    }

    #[test]
    fn nan_and_infinity_are_refused_at_any_depth() {
        for reading in [f64::NAN, f64::INFINITY, f64::NEG_INFINITY].into_iter().flat_map(readings) {
            let error = JobRequest::call("store", &reading).unwrap_err();
            assert!(error.to_string().contains("JSON has no"), "{error}");
        }
        assert!(JobRequest::call("store", &(1, f32::NAN)).is_err());
    }

    #[test]
    fn other_values_keep_their_text() {
        let value = (readings(0.1), u128::MAX, (), RawValue::from_string("1.10".to_owned()).unwrap());
        assert_eq!(serde_json::to_string(&Finite(&value)).unwrap(), serde_json::to_string(&value).unwrap());
    }
}
