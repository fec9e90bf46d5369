"""Cases: the server's clock, and keys that the server may have forgotten."""

import proxy as p
from case import DAY, OTHER_ACCOUNT, Case, faults


@faults(forgetful=True)
def a_day_of_sleep_between_two_attempts(c: Case) -> None:
    def sleep(x: p.Exchange) -> None:
        x.forward()
        c.let_a_day_pass()
        x.cut()

    c.proxy.server.faults = [sleep]
    c.check(c.call(attempt_timeout=20, deadline=40), "done", requests=4)


@faults(p.kill_after, forgetful=True)
def client_three_days_ahead_when_the_order_began(c: Case) -> None:
    c.proxy.server.ahead = -3 * DAY
    assert c.call()["result"] == "killed"
    c.let_a_day_pass()
    c.check(c.call(), "done", requests=4)


@faults(p.kill_after, forgetful=True)
def retention_shorter_than_keep_for(c: Case) -> None:
    c.proxy.server.policy = {}
    assert c.call()["result"] == "killed"
    c.let_a_day_pass()
    c.proxy.server.ahead = 0
    c.check(c.call(), "done", requests=4)


@faults(p.html_503_with_date)
def retry_after_counts_from_the_date_of_the_response(c: Case) -> None:
    c.proxy.server.ahead = 3 * DAY
    c.check(c.call(), "done", requests=2)


@faults(p.kill_after, forgetful=True)
def old_key_of_a_cancelled_reservation(c: Case) -> None:
    assert c.call()["result"] == "killed"
    [booking] = c.service.bookings(c.caller)
    assert c.send("DELETE", f"/reservations/{booking['reference']}") == 204
    c.let_a_day_pass()
    outcome = c.call()
    c.check(outcome, "done", requests=4)
    assert outcome["id"] == booking["reference"], outcome


@faults(p.kill_after)
def old_key_that_the_server_still_knows(c: Case) -> None:
    assert c.call()["result"] == "killed"
    c.proxy.server.ahead = DAY
    c.check(c.call(), "done", requests=3)


@faults(p.kill_during)
def old_key_of_a_request_in_progress(c: Case) -> None:
    assert c.call("SLOW-3")["result"] == "killed"
    c.proxy.server.ahead = DAY
    c.check(c.call("SLOW-3"), "done", requests=range(3, 20))


@faults(p.kill_before)
def old_key_that_never_arrived_is_sent_again(c: Case) -> None:
    assert c.call()["result"] == "killed"
    c.let_a_day_pass()
    c.check(c.call(), "done", requests=4)


@faults(p.kill_before)
def first_request_arrives_after_the_questions(c: Case) -> None:
    """The key lets only one of the two requests book."""

    def arrive(x: p.Exchange) -> None:
        response = x.forward()
        c.deliver(c.proxy.seen[0])
        x.respond(*response)

    assert c.call()["result"] == "killed"
    c.let_a_day_pass()
    c.proxy.server.faults = [p.pass_through, arrive]
    outcome = c.call()
    c.check(outcome, "done", requests=4)
    assert outcome["replayed"], outcome


@faults(p.kill_after, forgetful=True)
def old_key_without_a_reference_is_not_sent(c: Case) -> None:
    c.proxy.server.policy |= {"client_reference": None}
    assert c.call()["result"] == "killed"
    assert b"client_reference" not in c.proxy.seen[0].body
    c.let_a_day_pass()
    c.proxy.server.policy.pop("client_reference")
    record = c.record()
    outcome = c.call()
    c.check(outcome, "unknown", requests=2)
    assert c.proxy.url in outcome["where"] and outcome["where"] in outcome["message"] and c.record() == record, outcome


@faults(p.kill_after, forgetful=True)
def old_key_is_not_sent_for_another_account(c: Case) -> None:
    assert c.call()["result"] == "killed"
    c.let_a_day_pass()
    outcome = c.call(token=OTHER_ACCOUNT)
    c.check(outcome, "unknown", requests=3)
    assert outcome["where"].endswith("/reservations?client_reference=order%2F1"), outcome
    c.check(c.call(), "done", requests=6)


@faults(p.pass_through, p.kill_after, forgetful=True)
def old_key_is_not_sent_to_a_restored_server(c: Case) -> None:
    """The server has forgotten an earlier order too."""
    assert c.call(earlier="order/0")["result"] == "killed"
    c.let_a_day_pass()
    c.proxy.server.upstream_port = c.services.restored.port
    outcome = c.call()
    assert outcome["result"] == "unknown" and outcome["where"], outcome
    assert c.services.restored.bookings(c.caller) == []
    c.proxy.server.upstream_port = c.service.port
    assert c.call()["result"] == "done" and c.bookings() == 2


@faults(p.problem(401, "unauthenticated", "corrected"))
def refused_order_starts_afresh_after_a_weekend(c: Case) -> None:
    c.check(c.call(), "needs-correction", requests=1, bookings=0)
    c.proxy.server.ahead = 3 * DAY
    outcome = c.call(quantity=2)
    c.check(outcome, "done", requests=4)
    assert outcome["quantity"] == 2, outcome


@faults()
def nothing_is_sent_without_the_servers_time(c: Case) -> None:
    c.proxy.server.question_faults = [p.text_502, p.cut_before, p.html_200]
    c.check(c.call(), "done", requests=1)
    assert len(c.proxy.server.questions) == 4
    c.proxy.server.question_faults = [p.text_502] * 99
    c.check(c.call(intent="order/2", deadline=1), "unknown", requests=1)


@faults()
def gateway_that_refuses_the_question(c: Case) -> None:
    c.proxy.server.question_faults = [p.respond_with(404, b"no such page")] * 9
    c.check(c.call(), "done", requests=1)
    assert b"client_reference" not in c.proxy.seen[0].body


@faults()
def gateway_that_responds_404_for_a_moment(c: Case) -> None:
    c.proxy.server.question_faults = [p.respond_with(404, b"no such page")] * 2
    c.check(c.call(), "done", requests=1)
    assert b"client_reference" in c.proxy.seen[0].body


@faults(p.kill_after, forgetful=True)
def gateway_that_hides_a_short_retention(c: Case) -> None:
    c.proxy.server.policy = {}
    assert c.call()["result"] == "killed"
    c.let_a_day_pass()
    c.proxy.server.ahead = 0
    c.proxy.server.question_faults = [p.respond_with(404, b"no such page")] * 5
    c.check(c.call(pause=0), "done", requests=4)


@faults(p.kill_before, forgetful=True)
def lost_attempt_that_arrives_after_the_look_up(c: Case) -> None:
    """The order has a reference of the caller, so the server cannot find its reservation by the intent."""
    assert c.call_with_reference("mine")["result"] == "killed"
    assert c.call(operation="look-up")["result"] == "nothing"
    c.deliver(c.proxy.seen[0])
    c.let_a_day_pass()
    assert c.call(operation="resume", wanted=["order/1"])["outcomes"] == {"order/1": "unknown"}
    outcome = c.call_with_reference("mine")
    assert (outcome["result"], c.bookings()) == ("unknown", 1), outcome


@faults(p.kill_before, p.kill_before)
def unfinished_intents_are_resumed(c: Case) -> None:
    assert [c.call(intent=intent)["result"] for intent in ("order/1", "order/2")] == ["killed"] * 2
    assert sorted(c.call(operation="unfinished")["intents"]) == ["order/1", "order/2"]
    resumed = c.call(operation="resume", wanted=["order/1", "order/3"])
    assert resumed["outcomes"] == {"order/1": "done"} and c.bookings() == 1, resumed
    assert c.call(operation="unfinished")["intents"] == ["order/2"]
    assert c.call()["attempts"] == 0


@faults(p.without("status"))
def intent_is_the_reference_of_the_reservation(c: Case) -> None:
    c.check(c.call(), "done", requests=2)
    assert c.record()["answer"]["body"]["client_reference"] == "order/1", c.record()
    assert c.call(intent="a\nb")["result"] == "done" and b"client_reference" not in c.proxy.seen[-1].body
    assert [c.call_with_reference("mine", intent="order/3")["result"] for _ in range(2)] == ["done", "done"]
    assert b'"mine"' in c.proxy.seen[-1].body
