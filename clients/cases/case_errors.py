"""Cases: what an error tells the caller."""

from base64 import b64encode

import proxy as p
from case import INVALID, PROBLEM, Case, faults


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


@faults()
def unescaped_password_in_a_valid_url_is_not_shown(c: Case) -> None:
    server = f"127.0.0.1:{c.service.port}"
    for password in ["/secret", "12/secret", "#secret", "?secret", "a@b/secret"]:
        outcome = c.call(base_url=f"http://taro:{password}@{server}", operation="ensure", deadline=0)  # sends nothing
        assert outcome["where"].startswith(f"http://***@{server}/") and "secret" not in str(outcome), outcome
    # Here the proxy's port is the beginning of the password, so the warning must not name it.
    c.proxy.server.otherwise, c.proxy.server.question_faults = p.text_502, [p.text_502] * 99
    for operation in ["create", "cancel"]:
        run = c.start(base_url=f"{c.proxy.url}/secret@{server}", operation=operation, id="1", deadline=1.5)
        shown = f"{run.outcome()}{run.errors}"
        assert f"***@{server}" in shown and "secret" not in shown and c.proxy.url not in shown, shown


@faults(INVALID)
def url_may_have_an_at_sign_in_its_path(c: Case) -> None:
    assert c.call(base_url=f"{c.proxy.url}/@team", operation="ensure")["result"] == "needs-correction"
    assert c.proxy.seen[0].path.startswith("/@team/"), c.proxy.seen
    outcome = c.call(base_url="https://shop.test/@team", operation="ensure", deadline=0)  # sends nothing
    assert outcome["where"].startswith("https://shop.test/@team/reservations"), outcome
