//! The key that encrypts secrets while one root is active (AES-256-GCM). It is derived from that root's wrapping key, and does
//! not reveal it. Does no I/O.

use aws_lc_rs::aead::{AES_256_GCM, Aad, NONCE_LEN, Nonce, RandomizedNonceKey};
use quorla_api::SecretValue;
use quorla_ledger::{
    ids::RootId,
    secret::{FormerKey, Sealed},
};
use quorla_node_base::identity::WrappingKey;

// These texts are part of the stored format. Each derives a key for one purpose.
const OF_ROOT: &str = "quorla secrets 1 key of a root";
const SEALS_VALUES: &str = "quorla secrets 1 seals values";
const SEALS_KEYS: &str = "quorla secrets 1 seals former keys";
const FINGERPRINTS: &str = "quorla secrets 1 fingerprints";
/// Values are padded with NUL bytes to a multiple of this, which hides the length of a password.
const BLOCK_BYTES: usize = 64;

/// The key that encrypts users' secrets while one root certificate is active.
#[derive(Clone)]
pub(super) struct SecretsKey {
    pub(super) root: RootId,
    bytes: [u8; 32],
}

impl SecretsKey {
    pub(super) fn of(root: RootId, wrapping: &WrappingKey) -> Self {
        Self { root, bytes: blake3::derive_key(OF_ROOT, wrapping.bytes()) }
    }

    /// Encrypts a value. It can be opened only under this name.
    pub(super) fn seal_value(&self, name: &str, value: &SecretValue) -> Sealed {
        let mut padded = Vec::from(value.expose());
        padded.resize(padded.len().next_multiple_of(BLOCK_BYTES), 0);
        self.seal(SEALS_VALUES, name.as_bytes(), padded)
    }

    /// `None` if it was encrypted with another key or name, or was changed.
    pub(super) fn open_value(&self, name: &str, sealed: &Sealed) -> Option<SecretValue> {
        let padded = String::from_utf8(self.open(SEALS_VALUES, name.as_bytes(), sealed)?).ok()?;
        Some(SecretValue::new(padded.trim_end_matches('\0')))
    }

    pub(super) fn seal_key(&self, former: &Self) -> FormerKey {
        FormerKey { of: former.root, key: self.seal(SEALS_KEYS, &former.root.0, former.bytes.to_vec()) }
    }

    pub(super) fn open_key(&self, former: &FormerKey) -> Option<Self> {
        let bytes = self.open(SEALS_KEYS, &former.of.0, &former.key)?.try_into().ok()?;
        Some(Self { root: former.of, bytes })
    }

    /// A keyed hash, which is equal for equal names and values. Without this key, it can't be used to test guesses of
    /// the value.
    pub(super) fn fingerprint(&self, name: &str, value: &SecretValue) -> [u8; 16] {
        let mut hasher = blake3::Hasher::new_keyed(&blake3::derive_key(FINGERPRINTS, &self.bytes));
        let hash = hasher.update(name.as_bytes()).update(&[0]).update(value.expose().as_bytes()).finalize();
        *hash.as_bytes().first_chunk().expect("a hash has 32 bytes")
    }

    fn seal(&self, purpose: &str, bound_to: &[u8], mut content: Vec<u8>) -> Sealed {
        let nonce = self.cipher(purpose).seal_in_place_append_tag(Aad::from(bound_to), &mut content);
        let nonce = nonce.expect("a secret is far below the bound of the cipher");
        Sealed { root: self.root, bytes: [nonce.as_ref().as_slice(), &content].concat() }
    }

    fn open(&self, purpose: &str, bound_to: &[u8], sealed: &Sealed) -> Option<Vec<u8>> {
        let (nonce, content) = sealed.bytes.split_first_chunk::<NONCE_LEN>()?;
        let nonce = Nonce::assume_unique_for_key(*nonce);
        Some(self.cipher(purpose).open_in_place(nonce, Aad::from(bound_to), &mut content.to_vec()).ok()?.to_vec())
    }

    fn cipher(&self, purpose: &str) -> RandomizedNonceKey {
        let key = blake3::derive_key(purpose, &self.bytes);
        RandomizedNonceKey::new(&AES_256_GCM, &key).expect("the key has the length of the cipher's")
    }
}

#[cfg(test)]
mod tests {
    use quorla_api::limits::SECRET_BYTES_MAX;
    use quorla_ledger::limits::{SEALED_KEY_BYTES_MAX, SEALED_SECRET_BYTES_MAX};

    use super::*;

    fn key(number: u8) -> SecretsKey {
        SecretsKey::of(RootId([number; 32]), &WrappingKey::from_bytes([number; 32]))
    }

    #[test]
    fn a_value_opens_only_with_its_key_under_its_name_and_unchanged() {
        let value = SecretValue::new("hunter2");
        let sealed = key(1).seal_value("db", &value);
        assert_eq!(key(1).open_value("db", &sealed), Some(value));
        assert_eq!(key(2).open_value("db", &sealed), None);
        assert_eq!(key(1).open_value("other", &sealed), None);
        for place in 0..sealed.bytes.len() {
            let mut changed = sealed.clone();
            changed.bytes[place] ^= 1;
            assert_eq!(key(1).open_value("db", &changed), None, "byte {place}");
        }
    }

    #[test]
    fn sealed_sizes_hide_short_lengths_and_fit_the_ledger() {
        let size = |bytes| key(1).seal_value("db", &SecretValue::new("x".repeat(bytes))).bytes.len();
        assert_eq!(size(1), size(64));
        assert!(size(SECRET_BYTES_MAX) <= SEALED_SECRET_BYTES_MAX);
        assert!(key(2).seal_key(&key(1)).key.bytes.len() <= SEALED_KEY_BYTES_MAX);
    }

    #[test]
    fn a_fingerprint_depends_on_key_name_and_value() {
        let of = |number, name, value| key(number).fingerprint(name, &SecretValue::new(value));
        assert_eq!(of(1, "db", "1234"), of(1, "db", "1234"));
        assert!(![of(2, "db", "1234"), of(1, "dc", "1234"), of(1, "db", "1235")].contains(&of(1, "db", "1234")));
    }

    /// The bytes were made with Python's `blake3` and `cryptography`.
    #[test]
    fn stored_keys_and_values_stay_readable() {
        let sealed = |root, hex: &str| Sealed {
            root: RootId([root; 32]),
            bytes: (0..hex.len()).step_by(2).map(|at| u8::from_str_radix(&hex[at..at + 2], 16).unwrap()).collect(),
        };
        let former = "000102030405060708090a0bf7cec23adf422b046355d600fbf2d7982283\
            f5f679c517d1dc571e3a10d99a8a7f6416114d10b210c29fe05deaa76005";
        let value = "000102030405060708090a0b743442e5226e255adc2275983afd066e6b62a76a00b06db06dafc2aebddb170c3984\
            97c00a910f7863775ecf4eb5f190fc2d2aadbb42a6bfd102bdd28edd90000ddd5790475cc0e7556e8f9c3fd1991b";
        let former = key(2).open_key(&FormerKey { of: key(1).root, key: sealed(2, former) }).unwrap();
        assert_eq!(former.open_value("db", &sealed(1, value)).unwrap().expose(), "hunter2");
    }
}
