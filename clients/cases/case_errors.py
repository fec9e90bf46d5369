"""Cases: what an error tells the caller."""

from base64 import b64encode

import proxy as p
from case import PROBLEM, Case, faults


@faults()
def refused_members_are_named(c: Case) -> None:
    outcome = c.call(quantity=0)
    assert list(outcome["fields"]) == ["quantity"] and outcome["fields"]["quantity"] in outcome["message"], outcome


@faults(p.respond_with(422, PROBLEM | {"reason": "sold_out", "reason_text": "No room left.", "instance": "/reservations/17"}))
def refusal_says_why(c: Case) -> None:
    for _ in range(2):  # the second response is the stored one
        outcome = c.call()
        assert outcome["result"] == "rejected" and "t: d" in outcome["message"] and "No room left." in outcome["message"], outcome
        assert (outcome["reason"], outcome["reason_text"], outcome["reservation_id"]) == ("sold_out", "No room left.", "17"), outcome


@faults(p.then(p.forward_only, p.problem(503, "outcome-pending", "same_key", 3600)))
def open_outcome_says_where_to_look(c: Case) -> None:
    outcome = c.call()
    assert outcome["result"] == "unknown" and outcome["where"] in outcome["message"], outcome
    assert outcome["where"] == f"{c.proxy.url}/reservations?client_reference=order%2F1", outcome


@faults()
def password_of_the_url_is_sent_but_never_shown(c: Case) -> None:
    sent: set[str] = set()
    gateway = p.then(lambda x: sent.update(x.headers.get_all("Authorization", [])), p.text_502)
    c.proxy.server.otherwise, c.proxy.server.question_faults = gateway, [gateway] * 99
    for operation in ["create", "ensure", "cancel"]:
        run = c.start(base_url=c.proxy.url.replace("//", "//taro:s%C3%A9cret%40@"), token=None, operation=operation, id="1", deadline=1.5)
        outcome = run.outcome()
        assert outcome["result"] == "unknown" and "cret" not in f"{outcome}{run.errors}", (outcome, run.errors)
        assert operation == "cancel" or outcome["where"].startswith(f"{c.proxy.url}/reservations"), outcome
    assert sent == {"Basic " + b64encode("taro:sécret@".encode()).decode()}, sent


@faults()
def password_of_an_invalid_url_is_not_shown(c: Case) -> None:
    for start in ["ftp://taro:secret", "taro:secret", "http://taro:secret/#secret", "ftp://taro:se@secret"]:
        outcome = c.call(base_url=f"{start}@127.0.0.1")
        assert outcome["result"] == "invalid-setting" and "secret" not in outcome["message"] and "@127.0.0.1" in outcome["message"], outcome
