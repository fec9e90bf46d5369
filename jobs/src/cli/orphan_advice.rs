//! The lines in which `bookings refresh` reports an orphan. Cron may mail them, so they name no guest.

use crate::operator::orphans::{GoneAs, Orphan, OrphanedBooking};

/// Returns the finding for the reservation `id`, with indented advice below it.
pub(super) fn format_finding(gone_as: GoneAs, id: &str, orphan: &Orphan) -> String {
    let (booking_id, there) = match &orphan.booking {
        OrphanedBooking::Active(id) => (id.as_str(), "its booking is active"),
        OrphanedBooking::Pending(id) => (id.as_str(), "its booking waits for approval"),
        OrphanedBooking::Several => ("-", "several bookings have its reference"),
    };
    let (here, advice) = match gone_as {
        GoneAs::Released => ("released", advice_after_release(id, orphan)),
        GoneAs::Withdrawn | GoneAs::Cancelled => ("cancelled", advice_after_cancellation(orphan)),
    };
    format!("{id}  {booking_id}  differs: {here} here, but {there}\n    {}", advice.join("\n    "))
}

fn advice_after_cancellation(Orphan { shown_reference, booking, .. }: &Orphan) -> Vec<String> {
    let which = if matches!(booking, OrphanedBooking::Several) { "each" } else { "this" };
    vec![
        format!(
            "Check that {which} booking has the reference {shown_reference}, because ids can be \
             reused."
        ),
        "Then cancel it in the booking system, unless staff have restored or copied it.".into(),
    ]
}

/// The adoption comes first even for an unwanted booking. It fails if a retry has claimed the key
/// since, and that caller's booking must stay.
fn advice_after_release(id: &str, orphan: &Orphan) -> Vec<String> {
    let (introduction, booking_id) = match &orphan.booking {
        OrphanedBooking::Active(id) => ("Adopt it:", id),
        OrphanedBooking::Pending(id) => ("Let staff decide. If they approve it, adopt it:", id),
        OrphanedBooking::Several => {
            return vec![format!(
                "Let staff keep one booking with the reference {}, and cancel the others or remove \
                 the reference from their own copies. Then run this command again.",
                orphan.shown_reference
            )];
        }
    };
    let mut options = vec![option("booking-id", booking_id), option("account", &orphan.account)];
    // The key has the number too, but may expire before the operator acts.
    options.extend(orphan.order_number.iter().map(|number| option("client-reference", number)));
    vec![
        introduction.into(),
        format!("  reservation-ctl keys adopt {id} {} --reason orphaned", options.join(" ")),
        "Once the key has expired, that command may ask for the booking's item, quantity, guest \
         and start."
            .into(),
        "Only if that succeeds, and the caller has cancelled or holds ANOTHER reservation id for \
         this request, run:"
            .into(),
        format!("  reservation-ctl reservations cancel {id} --reason unwanted"),
        "Never cancel by order number, because that also cancels the booking that the caller holds."
            .into(),
    ]
}

/// Quotes the value for a shell, and keeps one that begins with `-` from becoming an option.
fn option(name: &str, value: &str) -> String {
    let is_plain = value.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    if is_plain && !value.starts_with('-') {
        format!("--{name} {value}")
    } else {
        format!("--{name}='{}'", value.replace('\'', r"'\''"))
    }
}
