//! The words in which the check reports its steps.

use std::fmt::Display;

use program::terminal::show;

use crate::booking::adapter::{Fault, WriteReply};

pub(super) fn print_step(what: impl Display) {
    show(&what.to_string());
}

pub(super) fn describe_result<T>(result: &WriteReply<T>) -> String {
    match result {
        WriteReply::Done { status, .. } => format!("status {status}"),
        WriteReply::Refused(refusal) => {
            match refusal.detail.clone().or_else(|| refusal.text_for_operators()) {
                Some(text) => format!("a refusal: {text}"),
                None => "a refusal".into(),
            }
        }
        WriteReply::Pending { .. } => "a booking that waits for approval".into(),
        WriteReply::Declined => "a refusal".into(),
        WriteReply::Spent => "an expired hold".into(),
        WriteReply::NoEffect(why @ Fault::NotAccepted { .. }) => {
            format!("\"misconfigured\" ({why})")
        }
        WriteReply::NoEffect(Fault::Busy { .. }) => "\"busy\"".into(),
        WriteReply::NoEffect(why) => format!("no effect ({why})"),
        WriteReply::Unknown(why) => format!("an unknown outcome ({why})"),
    }
}
