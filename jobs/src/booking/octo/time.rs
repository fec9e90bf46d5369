//! Reads the times of suppliers. They follow ISO 8601, which allows more than RFC 3339.

use chrono::{DateTime, FixedOffset, NaiveDate, NaiveDateTime};

use crate::booking::zone::Zone;

/// Reads a time such as `2031-07-01T10:00:00+01:00`. Its seconds and the colon or the minutes of
/// its offset may be missing. A time without an offset is local time in the `zone`, and a date
/// means local midnight.
pub(super) fn read(text: &str, zone: Option<&Zone>) -> Option<DateTime<FixedOffset>> {
    const WITH_OFFSET: [&str; 2] = ["%Y-%m-%dT%H:%M:%S%.f%#z", "%Y-%m-%dT%H:%M%#z"];
    const LOCAL: [&str; 2] = ["%Y-%m-%dT%H:%M:%S%.f", "%Y-%m-%dT%H:%M"];
    let time = WITH_OFFSET.iter().find_map(|form| DateTime::parse_from_str(text, form).ok());
    time.or_else(|| {
        let local = LOCAL.iter().find_map(|form| NaiveDateTime::parse_from_str(text, form).ok());
        let zone = zone?;
        let at = local.map_or_else(
            || zone.start_of(text.parse::<NaiveDate>().ok()?),
            |at| zone.earliest_instant(at),
        );
        Some(zone.local(at?))
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn local_times_follow_the_current_rules() {
        for (text, zone, utc) in [
            ("2031-01-15T12:00", "America/Vancouver", "2031-01-15T19:00:00Z"),
            ("2031-04-25", "Africa/Cairo", "2031-04-24T22:00:00Z"),
        ] {
            assert_eq!(
                read(text, Zone::named(zone).as_ref()),
                DateTime::parse_from_rfc3339(utc).ok()
            );
        }
    }

    #[test]
    fn one_time_has_many_forms() {
        let nine = DateTime::parse_from_rfc3339("2031-07-01T09:00:00Z").ok();
        for text in [
            "2031-07-01T10:00:00+01:00",
            "2031-07-01T10:00:00.000+0100",
            "2031-07-01T10:00+01",
            "2031-07-01T09:00Z",
            "2031-07-01T18:00+09:00",
            "2031-07-01T10:00:00",
            "2031-07-01T10:00",
        ] {
            assert_eq!(read(text, Zone::named("Europe/London").as_ref()), nine, "{text}");
        }
        assert_eq!(
            read("2031-07-01", Zone::named("Europe/London").as_ref()),
            DateTime::parse_from_rfc3339("2031-06-30T23:00:00Z").ok()
        );
        assert_eq!(
            [read("2031-07-01T10:00", None), read("slot 7", Zone::named("Europe/London").as_ref())],
            [None, None]
        );
    }
}
