//! The released encoding of a specification, in which the demand lies between the fields of the program.
//!
//! The first fields are encoded here, as a tuple. The code that serde derives for [`JobSpec`] encodes the others. So a new
//! field of [`JobSpec`] or of [`ProgramOptions`](super::ProgramOptions) needs no change here.

use serde::{Deserialize, Deserializer, Serialize, Serializer};

use super::{JobSpec, Program};

impl Serialize for JobSpec {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        #[derive(Serialize)]
        struct Rest<'s>(#[serde(with = "JobSpec")] &'s JobSpec);

        let Self { name, queue, priority, program, demand, .. } = self;
        let Program { command, env, working_directory, stdin, options } = program;
        (name, queue, priority, command, env, working_directory, stdin, demand, options, Rest(self))
            .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for JobSpec {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        #[derive(Deserialize)]
        struct Rest(#[serde(with = "JobSpec")] JobSpec);

        let (name, queue, priority, command, env, working_directory, stdin, demand, options, Rest(rest)) =
            Deserialize::deserialize(deserializer)?;
        let program = Program { command, env, working_directory, stdin, options };
        Ok(Self { name, queue, priority, program, demand, ..rest })
    }
}
