//! Our reference in a form that the booking system accepts.

use sha2::{Digest as _, Sha256};

use super::document::{MappingError, TomlNode};

/// With fewer, two reservations could get the same reference, and one would take the other's
/// booking for its own.
const LEAST_BITS: f64 = 64.0;

/// A hash of the UUID. A part of the UUID itself would not do: it begins with the time.
///
/// Stored bookings are found by it, so the way in which it is computed must never change.
#[derive(Debug)]
pub(super) struct ReferenceFormat {
    alphabet: Vec<u8>,
    length: u16,
}

impl ReferenceFormat {
    pub(super) fn read(node: TomlNode) -> Result<Self, MappingError> {
        let mut table = node.into_strict_table(&["alphabet", "length"])?;
        let node = table.required("alphabet", "the characters that the system accepts")?;
        let alphabet = node.text()?.as_bytes().to_vec();
        // References are compared without regard to case.
        let is_new = |at: usize| {
            !alphabet[..at].iter().any(|earlier| earlier.eq_ignore_ascii_case(&alphabet[at]))
        };
        if !(0..alphabet.len()).all(|at| alphabet[at].is_ascii_alphanumeric() && is_new(at)) {
            return Err(node.place.error(
                "must have ASCII letters and digits, each once, and no letter in both cases",
            ));
        }
        let length = table.required("length", "the number of characters")?.number(1, 40)?;
        let bits =
            f64::from(length) * f64::from(u8::try_from(alphabet.len().max(1)).unwrap_or(1)).log2();
        if bits < LEAST_BITS {
            return Err(table.place.error(format!(
                "has only {} bits; it needs {LEAST_BITS}, so that no two are the same",
                bits.floor()
            )));
        }
        Ok(Self { alphabet, length })
    }

    /// The digits of the SHA-256 in the base of the alphabet, the lowest first.
    pub(super) fn hash_uuid(&self, uuid: &str) -> String {
        let mut number = Sha256::digest(uuid);
        let base = self.alphabet.len();
        let mut next_digit = || {
            number.iter_mut().fold(0, |rest, byte| {
                let part = rest * 256 + usize::from(*byte);
                *byte = u8::try_from(part / base).unwrap_or(u8::MAX);
                part % base
            })
        };
        (0..self.length).map(|_| char::from(self.alphabet[next_digit()])).collect()
    }
}
