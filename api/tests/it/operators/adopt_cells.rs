//! How `bookings adopt` reads the lists that callers' programs write.

use super::adopt_list::{
    APPLY, adopt, command_for_text, ensure, expect, forget_all, lose, order, stored,
};
use super::adopt_mapped::{self, Booked};
use crate::support::prelude::*;
use crate::support::service::Exit;

tests!(sqlite [
    an_order_number_that_is_a_json_float_is_refused,
    a_row_of_another_account_is_refused,
    only_two_columns_may_be_separated_by_spaces,
    the_output_of_psql_is_read_like_a_clean_list,
    only_an_adopted_guest_may_be_spelt_otherwise,
]);

async fn adopt_text(case: &Case, upstream: &Upstream, list: &str) -> Exit {
    command_for_text(case, case.jobs(upstream), list, APPLY).run().await
}

async fn an_order_number_that_is_a_json_float_is_refused(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let orders = ["1042", "1043.0"].map(|number| order(case, number));
    let ids = lose(case, &service, &orders).await;
    let row = |at: usize, number| format!(r#"{{"id":"{}","client_reference":{number}}}"#, ids[at]);
    for number in ["1042.0", "1.042e3", "123456789012345678901234567890", "false"] {
        let refused = adopt_text(case, &upstream, &row(0, number)).await;
        expect(&refused, 1, &["neither a JSON string nor an integer", "1 refused", &ids[0]]);
    }
    let exact = format!("[{},{}]", row(0, "1042"), row(1, r#""1043.0""#));
    expect(&adopt_text(case, &upstream, &exact).await, 0, &["2 adopted"]);
    for order in &orders {
        assert_eq!(ensure(&service, order).await.status, 200);
    }
}

async fn a_row_of_another_account_is_refused(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let ids = lose(case, &service, &["1", "2", "3"].map(|number| order(case, number))).await;
    let rows = format!(",Account\n{},1,other\n{},2,local\n{},3,", ids[0], ids[1], ids[2]);
    let said = ["the account `other` is not local", "remove the column", "2 adopted"];
    expect(&adopt(case, &upstream, &rows).await, 1, &said);
    let row = json!({"id": ids[0], "client_reference": "1"});
    let group = |account: &str| json!({"account": account, "items": [row]});
    for json in [
        json!([changed(&row, json!({"account": "other"}))]),
        group("other"),
        json!([group("other")]),
        json!({"account": "other", "data": {"items": [row]}}),
    ] {
        expect(&adopt_text(case, &upstream, &json.to_string()).await, 1, &said[..2]);
    }
    service.reservation(&ids[0]).await.expect_problem(404, "not-found");
    expect(&adopt_text(case, &upstream, &group("local").to_string()).await, 0, &["1 adopted"]);
}

async fn only_two_columns_may_be_separated_by_spaces(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let guest = json!({"reserved_by": "Taro Yamada"});
    let id = lose(case, &service, &[changed(&order(case, "17"), guest)]).await.remove(0);
    // The order number is missing, so the first name would take its place.
    let shifted = format!("id  client_reference  guest\n{id}      Taro Yamada");
    expect(&adopt_text(case, &upstream, &shifted).await, 1, &["only spaces separate the columns"]);
    assert_eq!(stored(case).await, 0);
    let two = format!("id  client_reference\n{id}  17");
    expect(&adopt_text(case, &upstream, &two).await, 0, &["adopted  17  Taro Yamada"]);
}

async fn the_output_of_psql_is_read_like_a_clean_list(case: &Case) {
    let (upstream, service) = case.start_service().await;
    let ids = lose(case, &service, &["1", "2"].map(|number| order(case, number))).await;
    let preview = async |list: &str| {
        let list = list.replace("ONE", &ids[0]).replace("TWO", &ids[1]);
        let exit =
            command_for_text(case, case.jobs(&upstream), &list, "--account local").run().await;
        (exit.status, exit.stdout, exit.stderr)
    };
    let clean = preview("id,client_reference,ends_at\nONE,1,\nTWO,2,").await;
    assert!(clean.1.contains("2 would be adopted"), "{clean:?}");
    for list in [
        " id  | client_reference | ends_at \n-----+------------------+---------\n \
         ONE | 1                | \n TWO | 2                | \n(2 rows)\n\n",
        "+-----+------------------+---------+\n| id  | client_reference | ends_at |\n\
         +-----+------------------+---------+\n| ONE | 1                | NULL    |\n\
         | TWO | 2                | NULL    |\n+-----+------------------+---------+\n",
        "id|client_reference|ends_at\nONE|1|\nTWO|2|\n(2 行)\n",
        "id,client_reference,quantity\nONE,1,１\nTWO,2,NULL",
        "id\tclient_reference\tstarts_at\tends_at\nONE\t1\t\\N\t\\N\nTWO\t2\tNULL\tnull\n",
    ] {
        assert_eq!(preview(list).await, clean, "{list}");
    }
    let cut = preview("id|client_reference|ends_at\nONE|1|\n(order 2)\n").await;
    assert!(cut.1.contains("line 3  refused"), "{cut:?}");
}

async fn only_an_adopted_guest_may_be_spelt_otherwise(case: &Case) {
    let with_guest = |guest: &str| changed(&adopt_mapped::order(), json!({"reserved_by": guest}));
    let booked = Booked::for_order(case, &[], &with_guest("Taro\tO'Brien ")).await;
    let status = async |guest| ensure(&booked.service, &with_guest(guest)).await.status;
    assert_eq!(status("Taro O'Brien").await, 422);
    forget_all(case).await;
    let list =
        format!("id,client_reference,item_code,reserved_by\n{},17,ROOM,Taro\tO’Brien ", booked.id);
    command_for_text(case, booked.ctl(), &list, APPLY).run().await.expect_success();
    assert_eq!([status("Taro\tO'Brien ").await, status("Jiro O'Brien").await], [200, 422]);
}
