//! Shows the fields `network` and `hosts` of a struct as the one member `network`, in formats for people.
//!
//! The struct derives its code with `#[serde(remote = "Self")]`, and [`impl_serde`] wraps that code. Binary formats get it
//! unchanged. Whether a sandbox has named the network `host` is shown by the presence of the member.

use std::fmt;
use std::marker::PhantomData;

use serde::de::value::{MapAccessDeserializer, SeqDeserializer, StringDeserializer};
use serde::de::{self, DeserializeSeed, MapAccess, Visitor};
use serde::ser::{self, Impossible, SerializeStruct};
use serde::{Deserializer, Serialize, Serializer};

use super::{Network, NetworkValue};
use crate::job::{AllowedHost, Isolation, JobRequest};
use crate::view::JobTerms;

const NETWORK: &str = "network";
const HOSTS: &str = "hosts";
const NAMES_HOST: &str = "names_host_network";

/// Implements `Serialize` and `Deserialize` for such a struct.
macro_rules! impl_serde {
    ($name:ident) => {
        const _: () = {
            use $crate::job::one_member::{Derived, HostChoice, Joining, Splitting};

            impl Derived for $name {
                const EXPECTED: &'static str = concat!("struct ", stringify!($name));

                fn read<'de, D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                    Self::deserialize(deserializer)
                }
            }

            impl serde::Serialize for $name {
                fn serialize<S: serde::Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
                    if serializer.is_human_readable() {
                        let is_unnamed = HostChoice::is_unnamed(self);
                        Self::serialize(self, Joining { inner: serializer, hosts: &self.hosts, is_unnamed })
                    } else {
                        Self::serialize(self, serializer)
                    }
                }
            }

            impl<'de> serde::Deserialize<'de> for $name {
                fn deserialize<D: serde::Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
                    if deserializer.is_human_readable() {
                        deserializer.deserialize_map(Splitting(std::marker::PhantomData))
                    } else {
                        Self::read(deserializer)
                    }
                }
            }
        };
    };
}
pub(crate) use impl_serde;

/// The derived code that reads a struct.
pub(crate) trait Derived: HostChoice + Sized {
    const EXPECTED: &'static str;

    fn read<'de, D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error>;
}

/// Tells a sandbox that has asked for the node's network from one that has named none (R205).
pub(crate) trait HostChoice {
    /// Whether `network` is left out, because its value would not be the default.
    fn is_unnamed(&self) -> bool {
        false
    }

    /// Notes that `network` was read as `host`.
    fn name_host(&mut self) {}
}

/// It shows the network that a job has got.
impl HostChoice for JobTerms {}

impl HostChoice for JobRequest {
    fn is_unnamed(&self) -> bool {
        self.network == Network::Host && self.isolation() == Isolation::Untrusted
    }

    fn name_host(&mut self) {
        // For other jobs it is the default, and they keep their bytes.
        self.names_host_network = self.is_untrusted();
    }
}

/// Writes a struct without `hosts`, and with these hosts as its `network` if there are any.
pub(crate) struct Joining<'h, S> {
    pub(crate) inner: S,
    pub(crate) hosts: &'h [AllowedHost],
    pub(crate) is_unnamed: bool,
}

/// Reads a struct whose `network` may be a list.
pub(crate) struct Splitting<T>(pub(crate) PhantomData<T>);

/// The members of an object, with `hosts` after `network`.
struct Members<'n, A> {
    inner: A,
    next: Next,
    names_host: &'n mut bool,
}

enum Next {
    Other,
    Network,
    Hosts(Vec<AllowedHost>),
}

macro_rules! only_structs {
    ($($method:ident $(<$generic:ident>)? ($($argument:ty),*) -> $result:ty;)*) => {$(
        fn $method $(<$generic: ?Sized + Serialize>)? (self, $(_: $argument),*) -> Result<$result, Self::Error> {
            Err(ser::Error::custom("only a struct has a network"))
        }
    )*};
}

impl<'h, S: Serializer> Serializer for Joining<'h, S> {
    type Ok = S::Ok;
    type Error = S::Error;
    type SerializeStruct = Joining<'h, S::SerializeStruct>;
    type SerializeSeq = Impossible<S::Ok, S::Error>;
    type SerializeTuple = Impossible<S::Ok, S::Error>;
    type SerializeTupleStruct = Impossible<S::Ok, S::Error>;
    type SerializeTupleVariant = Impossible<S::Ok, S::Error>;
    type SerializeMap = Impossible<S::Ok, S::Error>;
    type SerializeStructVariant = Impossible<S::Ok, S::Error>;

    fn serialize_struct(self, name: &'static str, fields: usize) -> Result<Self::SerializeStruct, S::Error> {
        let Self { inner, hosts, is_unnamed } = self;
        // JSON and YAML take the number only as a hint.
        Ok(Joining { inner: inner.serialize_struct(name, fields - 1)?, hosts, is_unnamed })
    }

    only_structs! {
        serialize_bool(bool) -> S::Ok; serialize_char(char) -> S::Ok; serialize_str(&str) -> S::Ok;
        serialize_i8(i8) -> S::Ok; serialize_i16(i16) -> S::Ok; serialize_i32(i32) -> S::Ok; serialize_i64(i64) -> S::Ok;
        serialize_u8(u8) -> S::Ok; serialize_u16(u16) -> S::Ok; serialize_u32(u32) -> S::Ok; serialize_u64(u64) -> S::Ok;
        serialize_f32(f32) -> S::Ok; serialize_f64(f64) -> S::Ok; serialize_bytes(&[u8]) -> S::Ok;
        serialize_none() -> S::Ok; serialize_some<T>(&T) -> S::Ok; serialize_unit() -> S::Ok;
        serialize_unit_struct(&'static str) -> S::Ok;
        serialize_unit_variant(&'static str, u32, &'static str) -> S::Ok;
        serialize_newtype_struct<T>(&'static str, &T) -> S::Ok;
        serialize_newtype_variant<T>(&'static str, u32, &'static str, &T) -> S::Ok;
        serialize_seq(Option<usize>) -> Self::SerializeSeq;
        serialize_tuple(usize) -> Self::SerializeTuple;
        serialize_tuple_struct(&'static str, usize) -> Self::SerializeTupleStruct;
        serialize_tuple_variant(&'static str, u32, &'static str, usize) -> Self::SerializeTupleVariant;
        serialize_map(Option<usize>) -> Self::SerializeMap;
        serialize_struct_variant(&'static str, u32, &'static str, usize) -> Self::SerializeStructVariant;
    }
}

impl<S: SerializeStruct> SerializeStruct for Joining<'_, S> {
    type Ok = S::Ok;
    type Error = S::Error;

    fn serialize_field<T: ?Sized + Serialize>(&mut self, name: &'static str, value: &T) -> Result<(), S::Error> {
        match name {
            HOSTS | NAMES_HOST => Ok(()),
            NETWORK if self.is_unnamed => Ok(()),
            NETWORK if !self.hosts.is_empty() => self.inner.serialize_field(name, self.hosts),
            _ => self.inner.serialize_field(name, value),
        }
    }

    fn end(self) -> Result<S::Ok, S::Error> {
        self.inner.end()
    }
}

impl<'de, T: Derived> Visitor<'de> for Splitting<T> {
    type Value = T;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(T::EXPECTED)
    }

    fn visit_map<A: MapAccess<'de>>(self, inner: A) -> Result<T, A::Error> {
        let mut names_host = false;
        let members = Members { inner, next: Next::Other, names_host: &mut names_host };
        let mut value = T::read(MapAccessDeserializer::new(members))?;
        if names_host {
            value.name_host();
        }
        Ok(value)
    }
}

impl<'de, A: MapAccess<'de>> MapAccess<'de> for Members<'_, A> {
    type Error = A::Error;

    fn next_key_seed<K: DeserializeSeed<'de>>(&mut self, seed: K) -> Result<Option<K::Value>, A::Error> {
        if matches!(self.next, Next::Hosts(_)) {
            return seed.deserialize(StringDeserializer::new(HOSTS.to_owned())).map(Some);
        }
        self.inner.next_key_seed(Key { seed, next: &mut self.next })
    }

    fn next_value_seed<V: DeserializeSeed<'de>>(&mut self, seed: V) -> Result<V::Value, A::Error> {
        match std::mem::replace(&mut self.next, Next::Other) {
            Next::Other => self.inner.next_value_seed(seed),
            Next::Network => {
                let NetworkValue { network, hosts } = self.inner.next_value()?;
                self.next = Next::Hosts(hosts);
                *self.names_host = network == Network::Host;
                seed.deserialize(StringDeserializer::new(network.to_string()))
            }
            Next::Hosts(hosts) => seed.deserialize(SeqDeserializer::new(hosts.into_iter().map(String::from))),
        }
    }
}

/// Reads a key within the format's own call, so that the error about an unknown one has its position.
struct Key<'n, K> {
    seed: K,
    next: &'n mut Next,
}

impl<'de, K: DeserializeSeed<'de>> DeserializeSeed<'de> for Key<'_, K> {
    type Value = K::Value;

    fn deserialize<D: Deserializer<'de>>(self, deserializer: D) -> Result<K::Value, D::Error> {
        deserializer.deserialize_identifier(self)
    }
}

impl<'de, K: DeserializeSeed<'de>> Visitor<'de> for Key<'_, K> {
    type Value = K::Value;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("the name of a field")
    }

    fn visit_str<E: de::Error>(self, name: &str) -> Result<K::Value, E> {
        match name {
            HOSTS => return Err(E::custom("a job has no field `hosts`; write them as the value of `network`")),
            NAMES_HOST => return Err(E::custom("a job has no such field; write `host` as the value of `network`")),
            NETWORK => *self.next = Next::Network,
            _ => {}
        }
        self.seed.deserialize(de::value::StrDeserializer::new(name))
    }
}
