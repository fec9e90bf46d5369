//! Decides whether a failed call counts towards opening a circuit breaker, and towards lowering the
//! limit.

use super::lane::Circuit::{self, Cancellations, Lookups, Reads, Repetitions};
use super::signal::CallOutcome;
use super::{CallKind, Concurrency};

/// The result of one call, as the circuit breakers and the limit each count it.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) struct ClassifiedOutcome {
    /// Selects the circuit breaker that counts this call. A worker may queue for a write and then
    /// make a lookup instead, which counts against the breaker for lookups.
    pub(super) circuit: Circuit,
    pub(super) by_breakers: CallOutcome,
    pub(super) by_limit: CallOutcome,
}

pub(super) fn classify_outcome(
    slot_circuit: Circuit,
    kind: CallKind,
    ending: CallOutcome,
    concurrency: Concurrency,
) -> ClassifiedOutcome {
    // A retry queues for a write, but may use its slot for a lookup. Count that as a lookup.
    let circuit = if slot_circuit.is_for_writes() && kind == CallKind::Lookup {
        Lookups
    } else {
        slot_circuit
    };
    let counts_nothing = circuit == Repetitions || concurrency == Concurrency::Off;
    // For cancellations and reads, count only timeouts, which keep slots occupied. Their other
    // failures may concern one booking only, and are safe to repeat.
    let counts_only_timeouts = matches!(slot_circuit, Cancellations | Reads);
    let by_breakers = match ending {
        CallOutcome::TimedOut if counts_nothing => CallOutcome::Uncounted,
        CallOutcome::GatewayError(_) | CallOutcome::NoUsableResponse
            if counts_nothing || counts_only_timeouts =>
        {
            CallOutcome::Uncounted
        }
        ending => ending,
    };
    // Failed lookups and reads never lower the limit. Most lookups follow a failed write that was
    // counted already, and reads may fail while bookings work.
    let has_failed = ending.latency().is_none() && ending != CallOutcome::NoSignal;
    let by_limit =
        if has_failed && !circuit.is_for_writes() { CallOutcome::Uncounted } else { by_breakers };
    ClassifiedOutcome { circuit, by_breakers, by_limit }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::CallKind::{Lookup, Send};
    use super::Circuit::FirstWrites;
    use super::Concurrency::{Auto, Off};
    use super::*;

    /// In the table, P means that the circuit breakers count the failure, and L that the limit
    /// does.
    #[test]
    fn a_failure_counts_by_its_circuit() {
        let time = Duration::from_secs(1);
        let failures = [
            CallOutcome::TimedOut,
            CallOutcome::GatewayError(time),
            CallOutcome::NoUsableResponse,
            CallOutcome::Busy(time),
            CallOutcome::Unavailable(time),
            CallOutcome::NoConnection,
        ];
        for (slot_circuit, kind, concurrency, circuit, expected) in [
            (FirstWrites, Send, Auto, FirstWrites, "PL PL PL PL PL PL"),
            (FirstWrites, Send, Off, FirstWrites, "-- -- -- PL PL PL"),
            (Repetitions, Send, Auto, Repetitions, "-- -- -- PL PL PL"),
            (Cancellations, Send, Auto, Cancellations, "PL -- -- PL PL PL"),
            (Lookups, Lookup, Auto, Lookups, "P- P- P- P- P- P-"),
            (FirstWrites, Lookup, Auto, Lookups, "P- P- P- P- P- P-"),
            (Repetitions, Lookup, Auto, Lookups, "P- P- P- P- P- P-"),
            (Cancellations, Lookup, Auto, Lookups, "P- -- -- P- P- P-"),
            (Reads, Lookup, Auto, Reads, "P- -- -- P- P- P-"),
        ] {
            let count = |ending| classify_outcome(slot_circuit, kind, ending, concurrency);
            let row = failures.map(|ending| {
                let mark = |learnt, letter| if learnt == ending { letter } else { '-' };
                let ClassifiedOutcome { by_breakers, by_limit, .. } = count(ending);
                format!("{}{}", mark(by_breakers, 'P'), mark(by_limit, 'L'))
            });
            assert_eq!(row.join(" "), expected, "{kind:?} in a turn of {slot_circuit:?}");
            for ending in [CallOutcome::Answered(time), CallOutcome::NoSignal] {
                assert_eq!(
                    count(ending),
                    ClassifiedOutcome { circuit, by_breakers: ending, by_limit: ending }
                );
            }
        }
    }
}
