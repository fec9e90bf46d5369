//! Decides whether a failed call counts towards opening a circuit breaker, and towards lowering the
//! limit.

use super::lane::Circuit::{self, Cancellations, Lookups, Reads, Repetitions};
use super::signal::Ending;
use super::{Concurrency, Kind};

/// The result of one call, as the circuit breakers and the limit each count it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct Counted {
    /// The circuit that the call counts for. It differs from the slot's if a slot for a write was
    /// used for a lookup.
    pub(super) circuit: Circuit,
    pub(super) by_pauses: Ending,
    pub(super) by_limit: Ending,
}

pub(super) fn counted(
    turn_of: Circuit,
    kind: Kind,
    ending: Ending,
    concurrency: Concurrency,
) -> Counted {
    // A retry queues for a write, but may use its slot for a lookup. Count that as a lookup.
    let circuit = if turn_of.is_of_sends() && kind == Kind::Lookup { Lookups } else { turn_of };
    let counts_nothing = circuit == Repetitions || concurrency == Concurrency::Off;
    // For cancellations and reads, count only timeouts, which keep slots occupied. Their other
    // failures may concern one booking only, and are safe to repeat.
    let counts_only_timeouts = matches!(turn_of, Cancellations | Reads);
    let by_pauses = match ending {
        Ending::TimedOut if counts_nothing => Ending::Uncounted,
        Ending::GatewayError(_) | Ending::NoUsableResponse
            if counts_nothing || counts_only_timeouts =>
        {
            Ending::Uncounted
        }
        ending => ending,
    };
    // Failed lookups and reads never lower the limit. Most lookups follow a failed write that was
    // counted already, and reads may fail while bookings work.
    let has_failed = ending.answered_in().is_none() && ending != Ending::Silent;
    let by_limit = if has_failed && !circuit.is_of_sends() { Ending::Uncounted } else { by_pauses };
    Counted { circuit, by_pauses, by_limit }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::Circuit::FirstSends;
    use super::Concurrency::{Auto, Off};
    use super::Kind::{Lookup, Send};
    use super::*;

    /// In the table, P means that the circuit breakers count the failure, and L that the limit
    /// does.
    #[test]
    fn a_failure_counts_by_its_circuit() {
        let time = Duration::from_secs(1);
        let failures = [
            Ending::TimedOut,
            Ending::GatewayError(time),
            Ending::NoUsableResponse,
            Ending::Busy(time),
            Ending::Unavailable(time),
            Ending::NoConnection,
        ];
        for (turn_of, kind, concurrency, circuit, expected) in [
            (FirstSends, Send, Auto, FirstSends, "PL PL PL PL PL PL"),
            (FirstSends, Send, Off, FirstSends, "-- -- -- PL PL PL"),
            (Repetitions, Send, Auto, Repetitions, "-- -- -- PL PL PL"),
            (Cancellations, Send, Auto, Cancellations, "PL -- -- PL PL PL"),
            (Lookups, Lookup, Auto, Lookups, "P- P- P- P- P- P-"),
            (FirstSends, Lookup, Auto, Lookups, "P- P- P- P- P- P-"),
            (Repetitions, Lookup, Auto, Lookups, "P- P- P- P- P- P-"),
            (Cancellations, Lookup, Auto, Lookups, "P- -- -- P- P- P-"),
            (Reads, Lookup, Auto, Reads, "P- -- -- P- P- P-"),
        ] {
            let count = |ending| counted(turn_of, kind, ending, concurrency);
            let row = failures.map(|ending| {
                let mark = |learnt, letter| if learnt == ending { letter } else { '-' };
                let Counted { by_pauses, by_limit, .. } = count(ending);
                format!("{}{}", mark(by_pauses, 'P'), mark(by_limit, 'L'))
            });
            assert_eq!(row.join(" "), expected, "{kind:?} in a turn of {turn_of:?}");
            for ending in [Ending::Answered(time), Ending::Silent] {
                assert_eq!(count(ending), Counted { circuit, by_pauses: ending, by_limit: ending });
            }
        }
    }
}
