//! What a function remembers for the key of a call.

use std::sync::{Mutex, PoisonError};

use quorla_api::Payload;
use quorla_api::json::Finite;
use serde::Serialize;
use serde::de::DeserializeOwned;

use super::failure::Failure;

/// The stored and the new state of a call's key.
#[derive(Debug)]
pub(super) struct Memory {
    pub(super) key: Option<String>,
    /// From the last call that succeeded.
    stored: Option<Payload>,
    /// What this call has set.
    changed: Mutex<Option<Payload>>,
}

impl Memory {
    pub(super) const fn new(key: Option<String>, stored: Option<Payload>) -> Self {
        Self { key, stored, changed: Mutex::new(None) }
    }

    pub(super) fn read<S: DeserializeOwned + Default>(&self) -> Result<S, Failure> {
        self.check_key()?;
        let known = self.changed().or_else(|| self.stored.clone());
        let Some(json) = known else { return Ok(S::default()) };
        serde_json::from_slice(json.as_bytes()).map_err(|error| unfit(&format!("read the state: {error}")))
    }

    pub(super) fn write<S: Serialize + ?Sized>(&self, state: &S) -> Result<(), Failure> {
        self.check_key()?;
        let json = serde_json::to_vec(&Finite(state)).map_err(|error| unfit(&format!("write the state: {error}")))?;
        if !quorla_api::sets_in(&json).is_empty() {
            return Err(unfit("write the state: it keeps no files from expiring; give them a name, and store that"));
        }
        *self.changed.lock().unwrap_or_else(PoisonError::into_inner) = Some(json.into());
        Ok(())
    }

    /// What this call has set.
    pub(super) fn changed(&self) -> Option<Payload> {
        self.changed.lock().unwrap_or_else(PoisonError::into_inner).clone()
    }

    fn check_key(&self) -> Result<(), Failure> {
        let is_keyed = self.key.is_some();
        if is_keyed {
            Ok(())
        } else {
            Err(unfit("use the state: this call has no key; give it one with JobRequest::key"))
        }
    }
}

fn unfit(why: &str) -> Failure {
    Failure::with_code(Failure::UNFIT, why)
}

#[cfg(test)]
mod tests {
    use super::Memory;

    #[test]
    fn a_state_is_there_for_calls_with_a_key() {
        let memory = Memory::new(Some("ann".to_owned()), None);
        assert!(memory.read::<Vec<u32>>().unwrap().is_empty());
        assert!(memory.changed().is_none());
        memory.write(&[1, 2]).unwrap();
        assert_eq!(memory.read::<Vec<u32>>().unwrap(), [1, 2]);
        assert_eq!(memory.changed().unwrap().as_bytes(), b"[1,2]");
        assert!(memory.read::<String>().is_err(), "it is a list");
        assert!(memory.write(&crate::Files::from(quorla_api::FilesDigest([1; 32]))).is_err());
        assert!(Memory::new(None, None).read::<String>().is_err());
    }
}
