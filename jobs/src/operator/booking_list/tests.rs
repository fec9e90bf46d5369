#![allow(clippy::unwrap_used, reason = "a test fails by panicking")]
use super::*;
use crate::process::text_file::DecodeError;

const ID: &str = "017f22e2-79b0-7cc3-98c4-dc0c0c07398f";

/// Reads a complete list that has no skipped row.
fn read(bytes: &[u8], format: &ListFormat) -> Result<BookingList, ExportError> {
    let format = ExportFormat { list: format.clone(), ..ExportFormat::default() };
    let export = examine(bytes, &format, true, &ReferenceForms::default())?;
    assert_eq!((export.skipped, export.unread), Default::default());
    Ok(export.list)
}

fn read_text(text: &str) -> Result<BookingList, ExportError> {
    read(text.replace('@', ID).as_bytes(), &ListFormat::default())
}

#[test]
fn usual_exports_are_read() {
    let ours = vec![ListedBooking { reference: ID.into(), booking_id: "BK 1".into() }];
    for text in [
        "@,BK 1",
        " @\tBK 1\r",
        "\"@\",\"BK 1\"",
        "\"@\" , \"BK 1\"",
        "=\"@\",=\"BK 1\"",
        "\u{feff}@,BK 1",
        "reference,booking_id\r@,BK 1\r",
        "\"ORDER-17\",\"BK-2\",\"\"\r\"@\",\"BK 1\",\"late\u{b}arrival\"\r",
        "reference,booking_id,note\r@,BK 1,\"late\narrival\"\r",
        "reference,booking_id\r\n\r\n@,BK 1\r\n,,\r\n",
        "sep=;\nBooking ID;Guest;Reference\nBK 1;\"Sato; Hanako\";@\n;;\n",
        "Bookings in May\n\nreference\tstatus\tbooking_id\n@\tconfirmed\tBK 1",
        "ORDER-17,BK-2\n@,BK 1",
        "note\treference\tbooking_id\tguest\n\t@\tBK 1\t\n",
        "Reference,Guest,Booking No\n@,Hanako Sato,BK 1",
        "参照番号,予約番号\n参照番号,予約番号\n@,BK 1",
        r#"[{"reference":"@","booking_id":"BK 1"}]"#,
        r#"{"status":"success","data":{"results":[{"reference":"@","booking_id":"BK 1"}]},"next":null,"has_more":false,"total":1}"#,
        r#" {"page":1,"bookings":[{"id":"BK 1","uuid":"x","resellerReference":"@"}]}"#,
        "{\"reference\":\"@\",\"booking_id\":\"BK 1\"}\n",
    ] {
        assert_eq!(read_text(text).unwrap().ours, ours, "{text}");
        assert_eq!(
            read(text.replace('@', &ID.to_uppercase()).as_bytes(), &ListFormat::default())
                .unwrap()
                .ours,
            ours,
            "{text}"
        );
    }
    assert_eq!(read_text("@  BK-1").unwrap().ours[0].booking_id, "BK-1");
    let mixed =
        read_text("reference,booking_id,status\nORDER-17,BK-2,\n@,BK 1,CANCELLED\n").unwrap();
    assert_eq!((mixed.ours, mixed.others), (ours, vec![("ORDER-17".into(), "BK-2".into())]));
    assert!(mixed.cancelled.contains(ID));
}

/// An overlooked reference would count as not booked, and the caller's retry would book again.
#[test]
fn a_reference_is_found_among_other_text() {
    for field in [
        "Ref: @",
        "REF@",
        "<b>@</b>",
        "\u{1b}[1m@\u{1b}[0m",
        "\"@\u{a0}\"",
        "{@}",
        "\"@\n(Höpper)\"",
    ] {
        for id in [ID.to_owned(), ID.replace('-', "\u{2011}"), ID.replace('-', "")] {
            let list =
                read_text(&format!("reference,booking_id\n{},BK 1", field.replace('@', &id)))
                    .unwrap();
            assert_eq!(
                list.ours,
                [ListedBooking { reference: ID.into(), booking_id: "BK 1".into() }],
                "{field} {id}"
            );
        }
    }
}

/// Otherwise the caller would get a confirmed reservation without a booking.
#[test]
fn only_a_booking_that_is_active_counts_as_confirmed() {
    let read_status = |text: &str| {
        let list = read_text(text).unwrap();
        (list.cancelled.contains(ID), list.unconfirmed.get(ID).cloned())
    };
    for (name, value, is_cancelled, unconfirmed) in [
        ("status", "CONFIRMED", false, None),
        ("ｓｔａｔｕｓ", "Ｃonfirmed", false, None),
        ("Status", "No show", false, None),
        ("status", "Cancelled", true, None),
        ("Booking status", "canceled", true, None),
        ("state", "storniert", false, Some("storniert")),
        ("status", "キャンセル済み", false, Some("キャンセル済み")),
        ("status", "cancellation requested", false, Some("cancellation requested")),
        ("cancelled", "FALSE", false, None),
        ("cancelled", "0", false, None),
        ("is_cancelled", "t", true, None),
        ("cancelled", "WAHR", false, Some("WAHR")),
        ("cancelled_at", "2030-05-01", false, Some("2030-05-01")),
    ] {
        let expected = (is_cancelled, unconfirmed.map(str::to_owned));
        assert_eq!(
            read_status(&format!("reference,booking_id,{name}\n@,BK 1,{value}")),
            expected,
            "{name} {value}"
        );
    }
    for guests in [
        "@,BK 1,cancelled\n@,BK 1,confirmed",
        "@,BK 1,confirmed\n@,BK 1,cancelled\n@,BK 1,cancelled",
    ] {
        assert_eq!(
            read_status(&format!("reference,booking_id,status\n{guests}")),
            (false, Some("partly cancelled".into()))
        );
    }
    let mixed = read_text(&format!(
        "reference,id,status\n@,BK 1,confirmed\n{},BK 2,cancelled",
        ID.replace("398f", "3990")
    ))
    .unwrap();
    assert_eq!((mixed.cancelled.len(), mixed.unconfirmed.len()), (1, 0));
    assert_eq!(
        read_status(r#"{"items":[{"reference":"@","booking_id":"BK 1","cancelled":true}]}"#),
        (true, None)
    );
    let format =
        ListFormat { confirmed_status: vec!["bestätigt".into()], ..ListFormat::default() };
    let list = format!("reference,booking_id,status\n{ID},BK 1,Bestätigt");
    assert_eq!(read(list.as_bytes(), &format).unwrap().unconfirmed, BTreeMap::new());
}

#[test]
fn every_encoding_is_read_or_named() {
    let text = format!("reference;booking_id;guest\n{ID};BK-ä;Höpper\n");
    let utf_16: Vec<u8> = text.encode_utf16().flat_map(u16::to_le_bytes).collect();
    let windows: Vec<u8> = text.chars().map(|c| u8::try_from(u32::from(c)).unwrap()).collect();
    let with = |bytes: &[u8], name: &str| {
        read(
            bytes,
            &ListFormat { encoding: Encoding::for_label(name.as_bytes()), ..Default::default() },
        )
    };
    let booking_id = |list: BookingList| list.ours[0].booking_id.clone();
    assert_eq!(booking_id(with(&[&[0xff, 0xfe], &utf_16[..]].concat(), "").unwrap()), "BK-ä");
    assert_eq!(booking_id(with(&utf_16, "utf-16le").unwrap()), "BK-ä");
    assert_eq!(booking_id(with(&windows, "windows-1252").unwrap()), "BK-ä");
    assert_eq!(
        with(&windows, ""),
        Err(ListError::from(DecodeError { line: 2, encoding: "UTF-8" }).into())
    );
    assert!(with(&utf_16, "").is_err());
}

#[test]
fn a_list_that_says_nothing_is_an_error() {
    for (text, error) in [
        ("", ListError::Empty),
        (" \n", ListError::Empty),
        ("[]", ListError::Empty),
        ("reference,booking_id\n", ListError::Empty),
        ("@", ListError::Columns),
        ("BK 1,@", ListError::Columns),
        (r#"{"results":[["@","BK 1"]]}"#, ListError::Columns),
        ("reference,booking_id\nORDER-17,BK-1\n", ListError::NothingOfOurs(1)),
        (
            "reference,booking_id\n00000000-0000-4000-8000-000000000000,BK 1",
            ListError::NothingOfOurs(1),
        ),
        ("PK\u{3}\u{4}...", ListError::NoText("a workbook or a compressed file")),
        ("<table><tr><td>@<td>BK-1</table>", ListError::NoText("HTML or XML")),
        ("reference,booking_id,note\r@,BK-1,\"to the\r@,BK-2,sea\r", ListError::Quote { line: 2 }),
        ("reference,booking_id,note\n@,BK-1,\"to the\r@,BK-2,sea\r", ListError::Quote { line: 2 }),
        ("reference,booking_id,note\n@,BK-1,\"to the\n@,BK-2,sea\n", ListError::Quote { line: 2 }),
        // The next such mark ends the text, and the row between them would be overlooked.
        (
            "reference,booking_id,note\n@,BK-1,\"to the\n@,BK-2,sea\n@,BK-3,\"quiet\n",
            ListError::Quote { line: 2 },
        ),
    ] {
        assert_eq!(read_text(text), Err(error.into()), "{text}");
    }
    assert!(matches!(read_text("[{"), Err(ExportError::List(ListError::Json(_)))));
    assert!(matches!(read_text("Reference,Guest 1\n@,Hanako"), Err(ExportError::NoColumn { .. })));
}

#[test]
fn a_row_without_one_reference_and_a_whole_id_is_skipped() {
    let rounded = |id: &str| RowError::Rounded(id.into());
    for (text, line, error) in [
        ("@,4.711e15", "line 1", rounded("4.711e15")),
        ("@,4.711E+15", "line 1", rounded("4.711E+15")),
        ("@;4,711E+15", "line 1", rounded("4,711E+15")),
        ("reference,booking_id\n@,4711.0", "line 2", rounded("4711.0")),
        ("@,", "line 1", RowError::NoBookingId),
        ("reference,booking_id\n@,\n", "line 2", RowError::NoBookingId),
        ("reference,booking_id\n@ and @,BK-1", "line 2", RowError::SeveralReferences),
    ] {
        let Export { list, skipped, .. } = examine_text(text, &ExportFormat::default()).unwrap();
        let skipped = Vec::from_iter(skipped.into_iter().map(|(row, why)| (row.to_string(), why)));
        assert_eq!((list.ours, skipped), (vec![], vec![(line.into(), error)]), "{text}");
    }
}

const OTHER: &str = "017f22e2-79b0-7cc3-98c4-dc0c0c073990";

/// `@` is our reference, and `%` another one of ours.
fn examine_text(text: &str, format: &ExportFormat) -> Result<Export, ExportError> {
    examine(
        text.replace('@', ID).replace('%', OTHER).as_bytes(),
        format,
        true,
        &ReferenceForms::default(),
    )
}

fn export(text: &str) -> Export {
    examine_text(text, &ExportFormat::default()).unwrap()
}

#[test]
fn a_row_that_cannot_be_read_is_skipped_and_named() {
    let fields = |line, found| (RowPosition::Line(line), RowError::Fields { found, expected: 3 });
    for (text, skipped) in [
        ("booking_id,guest,reference\nBK-2,Sato, Hanako,@", vec![fields(2, 4)]),
        ("booking_id,guest,reference\r\rBK-2,Sato, Hanako,@\r", vec![fields(3, 4)]),
        ("\r\nreference,guest,booking_id\r\n\r\n@,Sato, Hanako,\r\n", vec![fields(4, 4)]),
        ("booking_id\tnote\treference\nBK-2\tlate\narrival\t@", vec![fields(2, 2), fields(3, 2)]),
        ("reference,booking_id,status\n@,BK-2,confirmed\n@,BK-2", vec![fields(3, 2)]),
        (
            "reference,booking_id,Booking ID\n@,BK-2,BK-3",
            vec![(RowPosition::Line(2), RowError::NoBookingId)],
        ),
        (
            r#"[{"reference":"@","booking_id":{"value":"BK-2"}}]"#,
            vec![(RowPosition::Object(1), RowError::NoBookingId)],
        ),
    ] {
        let export = export(text);
        assert_eq!(
            (export.skipped, export.unread),
            (skipped, BTreeSet::from([ID.into()])),
            "{text}"
        );
    }
    for id in ["NULL", "\\N", "None", "#N/A", "#REF!", "-", "0"] {
        assert_eq!(
            export(&format!("reference\tbooking_id\n@\t{id}")).skipped,
            [(RowPosition::Line(2), RowError::NoBookingId)],
            "{id}"
        );
    }
    assert_eq!(
        export(&format!("reference,booking_id\n{},BK-2", &ID[..30])).skipped,
        [(RowPosition::Line(2), RowError::BrokenReference)]
    );
}

#[test]
fn a_reference_outside_its_column_is_noticed() {
    for text in [
        "reference,booking_id,note\n%,BK-1,\nORDER-17,BK-2,see @",
        "reference,booking_id,reference\n%,BK-1,\n,BK-2,@",
        r#"{"data":[{"reference":"%","id":"BK-1"}],"errors":["@"]}"#,
        &format!(
            r#"[{{"reference":"%","id":"BK-1"}},{{"id":"BK-2","note":"{}"}}]"#,
            ID.replace('-', "\\u002d")
        ),
    ] {
        assert_eq!(export(text).unread, BTreeSet::from([ID.into()]), "{text}");
    }
}

#[test]
fn a_column_is_known_by_its_name_or_named() {
    let naming =
        |reference: Option<&str>, booking_id: Option<&str>, status: Option<&str>| ExportFormat {
            list: ListFormat {
                reference_column: reference.map(Into::into),
                booking_id_column: booking_id.map(Into::into),
                ..Default::default()
            },
            status_column: status.map(Into::into),
            max_rows: None,
        };
    let german = "Referenz,Gast,Buchung\n@,Hanako,BK-2";
    let json = r#"{"results":[{"ref":"@","code":"BK-2"}]}"#;
    for (text, format, message) in [
        (
            german,
            naming(None, None, None),
            "no column is called `reference`; the list has Referenz, Gast, Buchung; name",
        ),
        (german, naming(Some("Referenz"), None, None), "no column is called `booking_id`"),
        (german, naming(Some("Referenz"), Some("Buchnug"), None), "no column is called `Buchnug`"),
        (german, naming(Some("Referenz"), Some("Buchung"), Some("Lage")), "with --status-column"),
        ("@,Hanako,BK-2", naming(None, Some("Buchung"), None), "the list has no header"),
        (json, naming(None, None, None), "the list has code, ref;"),
    ] {
        let error = examine_text(text, &format).unwrap_err().to_string();
        assert!(error.contains(message), "{error}");
    }
    for (text, reference, booking_id) in [(german, "Referenz", "Buchung"), (json, "ref", "code")] {
        let export = examine_text(text, &naming(Some(reference), Some(booking_id), None)).unwrap();
        assert_eq!(
            (&*export.list.ours[0].booking_id, &*export.booking_id_column),
            ("BK-2", booking_id)
        );
    }
    let two = "reference,booking_id,Lage,State\n@,BK-2,confirmed,Texas";
    assert_eq!(export(two).list.standing(ID), ListedStatus::Unclear("Texas"));
    assert_eq!(
        examine_text(two, &naming(None, None, Some("lage"))).unwrap().list.standing(ID),
        ListedStatus::Confirmed
    );
}

#[test]
fn what_may_be_a_status_leaves_the_row_unclear() {
    for (text, status) in [
        ("reference,booking_id,Order Status\n@,BK-2,failed", "failed"),
        ("reference,booking_id,status,payment_status\n@,BK-2,confirmed,declined", "declined"),
        ("参照番号,予約番号,ステータス\n@,BK-2,キャンセル", "キャンセル"),
        ("reference,booking_id,キャンセル日\n@,BK-2,2030-05-01", "2030-05-01"),
        ("reference,booking_id,status\n@,BK-2,✗", "✗"),
        ("reference,booking_id,is_active\n@,BK-2,false", "false"),
        ("reference,booking_id,Lage\n%,BK-1,confirmed\n@,BK-2,abgelehnt", "abgelehnt"),
        ("@,Hanako,BK-2", "BK-2"),
        ("@ BK-2 cancelled", "cancelled"),
        (r#"[{"status":"failed","booking":{"reference":"@","id":"BK-2"}}]"#, "failed"),
    ] {
        assert_eq!(export(text).list.standing(ID), ListedStatus::Unclear(status), "{text}");
    }
    for text in [
        "@,BK-2,confirmed,",
        "reference,booking_id,Order Status,guest,cancelled_at\n@,BK-2,Paid,Hanako,NULL",
        r#"[{"resellerReference":"@","id":"BK-2","status":"CONFIRMED","cancellable":true,"cancellation":null}]"#,
    ] {
        assert_eq!(export(text).list.standing(ID), ListedStatus::Confirmed, "{text}");
    }
}

#[test]
fn one_page_of_several_is_not_complete() {
    for sign in [
        r#""has_more":true"#,
        r#""total":2"#,
        r#""links":{"next":"?page=2"}"#,
        r#""meta":{"totalPages":3}"#,
        r#""page":2"#,
        r#""nextCursor":7"#,
    ] {
        let text = format!(r#"{{"data":[{{"reference":"{ID}","booking_id":"BK-1"}}],{sign}}}"#);
        assert!(
            matches!(examine_text(&text, &ExportFormat::default()), Err(ExportError::Page(_))),
            "{sign}"
        );
        assert_eq!(
            examine(text.as_bytes(), &ExportFormat::default(), false, &ReferenceForms::default())
                .unwrap()
                .list
                .ours
                .len(),
            1,
            "it still shows bookings"
        );
    }
}

#[test]
fn only_a_booking_with_one_row_has_a_quantity() {
    assert_eq!(
        export("reference,id,Qty\n@,BK-1,2\n%,BK-2,1\n%,BK-2,1").quantities,
        BTreeMap::from([(ID.into(), 2)])
    );
}

#[test]
fn a_quantity_may_have_zeros_as_decimals() {
    for (cell, quantity) in [("7.0", Some(7)), ("\"7,00\"", Some(7)), ("7.5", None)] {
        let read = export(&format!("reference,id,quantity\n@,BK-1,{cell}")).quantities;
        assert_eq!(read.get(ID).copied(), quantity, "{cell}");
    }
}

#[test]
fn a_status_counts_wherever_it_stands() {
    for text in [
        r#"{"confirmed":[{"reference":"%","id":"BK-1"}],"cancelled":[{"reference":"@","id":"BK-2"}]}"#,
        r#"{"failed":[{"reference":"@","id":"BK-2"}]}"#,
        r#"[{"reference":"%","id":"BK-1","order":{"status":"paid"}},{"reference":"@","id":"BK-2","order":{"status":"cancelled"}}]"#,
        r#"{"status":"cancelled","booking":{"reference":"@","id":"BK-2"}}"#,
        "reference,id,status\n%,BK-1,confirmed\n@,BK-2,",
        "reference,id,Cancel,cancellable\n%,BK-1,N,true\n@,BK-2,Y,true",
        "reference,id,cancel_reason\n%,BK-1,\n@,BK-2,ill",
        "reference,id,Stage\n@,BK-2,Cancelled by guest",
        "reference,id,Stage name\n@,BK-2,Cancelled by guest",
        r#"[{"reference":"@","id":"BK-2","stage":{"name":"cancelled"}}]"#,
    ] {
        assert_eq!(export(text).list.unconfirmed.into_keys().collect::<Vec<_>>(), [ID], "{text}");
    }
}

#[test]
fn the_name_of_a_guest_is_no_status() {
    for text in [
        "reference,id,Guest,status\n%,BK-1,Anna,confirmed\n@,BK-2,Cancelled Guest,confirmed",
        "reference,id,reserved_by\n%,BK-1,Anna\n@,BK-2,Pending",
        r#"[{"reference":"@","id":"BK-2","customer":{"name":"Cancelled Guest"}}]"#,
    ] {
        let list = export(text).list;
        assert!(list.unconfirmed.is_empty() && !list.ours.is_empty(), "{text}");
    }
}

#[test]
fn a_page_is_noticed_by_many_names() {
    let with = |field: &str| {
        examine_text(
            &format!(r#"{{"data":[{{"reference":"@","id":"BK-1"}}],{field}}}"#),
            &ExportFormat::default(),
        )
    };
    for field in [
        r#""links":[{"rel":"next"}]"#,
        r#""isLast":false"#,
        r#""more_results":true"#,
        r#""recordsTotal":500"#,
    ] {
        assert!(matches!(with(field), Err(ExportError::Page(_))), "{field}");
    }
    for field in [
        r#""links":[{"rel":"self"}]"#,
        r#""isLast":true"#,
        r#""total_bookings":1"#,
        r#""total_amount":500"#,
    ] {
        assert!(with(field).is_ok(), "{field}");
    }
}

#[test]
fn the_status_of_a_list_without_a_header_is_named_by_its_number() {
    for (text, column) in [("@,BK-1,Hanako,confirmed", "4"), ("@,BK-1,Hanako", "none")] {
        let format = ExportFormat { status_column: Some(column.into()), ..ExportFormat::default() };
        assert_eq!(
            examine_text(text, &format).unwrap().list.unconfirmed,
            BTreeMap::new(),
            "{text}"
        );
    }
}

#[test]
fn the_limit_counts_rows_columns_and_the_objects_around_rows() {
    let format = ExportFormat { max_rows: Some(3), ..ExportFormat::default() };
    let examine = |text: &str| {
        let text = text.replace('@', &format!(r#"{{"reference":"{ID}","id":"BK-1"}}"#));
        examine(text.as_bytes(), &format, false, &ReferenceForms::default()).err()
    };
    assert_eq!(examine("[@,@,@]"), None);
    for text in [
        "[@,@,@,@]",
        r#"[@,{"a":1,"b":1}]"#,
        r#"{"a":1,"b":1,"c":1,"d":[@]}"#,
        r#"[{"s":1,"a":{"s":1,"a":{"s":1,"a":{"s":1,"a":@}}}}]"#,
    ] {
        assert_eq!(examine(text), Some(ListError::TooManyRows(3).into()), "{text}");
    }
}

#[test]
fn json_of_any_depth_leaves_the_stack_intact() {
    let deep = format!("{}{}", "[".repeat(100_000), "]".repeat(100_000));
    assert!(matches!(read_text(&deep), Err(ExportError::List(ListError::Json(_)))));
}

#[test]
fn a_nested_value_hides_no_escaped_reference() {
    let hidden = format!("\\u0030{}", ID[1..].replace("398f", "3990"));
    let list = format!(r#"[{{"reference":"@","id":"BK-1","moved": {{ "from": ["{hidden}"] }}}}]"#);
    assert_eq!(export(&list).unread, BTreeSet::from([OTHER.into()]));
}

#[test]
fn the_last_field_of_a_name_counts() {
    let list = r#"[{"status":"confirmed","reference":"@","id":"BK-1","status":"cancelled"}]"#;
    assert!(read_text(list).unwrap().cancelled.contains(ID));
}
