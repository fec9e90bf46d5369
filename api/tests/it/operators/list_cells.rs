//! What the statuses and notes of a list mean for an unknown key.

use crate::support::prelude::*;

tests!(sqlite [
    a_japanese_cancellation_is_unclear,
    a_rate_a_deadline_and_a_plain_note_are_booked,
    a_reference_in_a_long_note_is_named_as_a_cause,
    several_statuses_may_be_active,
]);

/// Makes an unknown key. The result previews a list that has its booking and one further column.
async fn previewer(case: &Case) -> impl AsyncFn(&str, &str, &str) -> String {
    let upstream = case.upstream_with(false, false).await;
    let service = case.api(&upstream).start().await;
    let (key, body) = (case.key(), case.body());
    upstream.on_post(&body, [vec![Book, Status(500)]]);
    service.post(&key, &body).await.expect_problem(503, "outcome-pending");
    service.wait_for_state(&key, "outcome_unknown").await;
    let reference = upstream.bookings().remove(0).reference;
    async move |column: &str, cell: &str, flags: &str| {
        let list =
            format!("参照番号,予約番号,{column}\n@,BK-1,\"{cell}\"").replace('@', &reference);
        std::fs::write(case.folder().join("list.csv"), list).unwrap();
        let command = format!("keys settle --bookings list.csv {flags}");
        let ended = case.jobs(&upstream).arguments(command.split_whitespace()).run().await;
        ended.stdout + &ended.stderr
    }
}

async fn a_japanese_cancellation_is_unclear(case: &Case) {
    let preview = previewer(case).await;
    let words =
        ["キャンセル済", "ｷｬﾝｾﾙ済", "取消済", "取消済み", "取り消し", "取り消し済", "取り消し済み"];
    let columns = [("削除フラグ", "1"), ("取り消し日", "2030/5/1"), ("status", "取消済")];
    for (column, cell) in words.map(|word| ("区分", word)).into_iter().chain(columns) {
        let said = preview(column, cell, "").await;
        assert!(said.contains(&format!("unclear: its booking has the status {cell}")), "{said}");
    }
}

async fn a_rate_a_deadline_and_a_plain_note_are_booked(case: &Case) {
    let preview = previewer(case).await;
    for (column, cell, flags) in [
        ("プラン", "キャンセル不可", ""),
        ("取り消し期限", "2030/5/1", ""),
        ("削除フラグ", "0", ""),
        ("取り消し日", "", ""),
        ("削除フラグ", "なし", "--status-column 削除フラグ --confirmed-status なし"),
        ("note", "late\nwindow, please", ""),
        ("note", "late see @, please", ""),
    ] {
        let said = preview(column, cell, flags).await;
        assert!(said.contains("booked as BK-1"), "{said}");
    }
}

async fn a_reference_in_a_long_note_is_named_as_a_cause(case: &Case) {
    let said = previewer(case).await("note", "late\nsee @, please", "").await;
    assert!(said.contains("line 2 is never closed, or a note of several lines"), "{said}");
}

async fn several_statuses_may_be_active(case: &Case) {
    let preview = previewer(case).await;
    for (column, cell, words, verdict) in [
        ("status", "fest", "fest,bezahlt", "booked as BK-1"),
        ("status", "Bezahlt", "fest,bezahlt", "booked as BK-1"),
        ("status", "bezahlt", "fest --confirmed-status bezahlt", "booked as BK-1"),
        ("status", "fest, bezahlt", "fest,bezahlt", "booked as BK-1"),
        ("status", "offen", "fest,bezahlt", "unclear: "),
        ("confirmed", "", "fest,", "unclear: "),
    ] {
        let said = preview(column, cell, &format!("--confirmed-status {words}")).await;
        assert!(said.contains(verdict), "{cell}: {said}");
    }
}
