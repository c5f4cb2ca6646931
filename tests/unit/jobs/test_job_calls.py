"""What becomes of a script's call when the API can't answer it, or must not."""

from __future__ import annotations

from types import SimpleNamespace
from typing import Any

import msgspec
import pytest

from actors import addresses, limits
from actors.core.supervisor.supervisor_protocol import Answer, Call, encode_frame
from actors.errors import (
    Busy,
    InvalidInput,
    JobdError,
    NoQuorum,
    OutcomeUnknown,
    PreconditionFailed,
)
from actors.execution.scheduler import AttemptsWait
from actors.model import keys
from actors.model.ids import make_id
from actors.model.receipt import Receipt
from actors.runtime import After, Answered, Ask, Effect, Failed, SimHost, Tell
from jobd.api.base.message import ApiReply
from jobd.api.base.problem import problem_of
from jobd.api.routing.principal import Principal
from jobd.node.serving.job_calls import JobCalls

JOB = make_id(1, 1)
ATTEMPT = keys.attempt(JOB, 0, 1)
LINK = addresses.supervisor("js")
CONTEXT: Any = SimpleNamespace(sender=LINK)


class Given:
    """An actor with a view of one running script, whose token has some scopes."""

    def __init__(self, *scopes: str) -> None:
        self.view: dict[str, Any] = {}
        self.put(ATTEMPT, None, revision=5)
        self.put(keys.job(JOB), SimpleNamespace(principal="t", state="running"))
        self.put(keys.token("t"), SimpleNamespace(scopes=scopes))
        self.now_s = 0.0
        self.actor = JobCalls(self.view, lambda: self.now_s)  # type: ignore[arg-type]
        SimHost(1).spawn(lambda: self.actor, addresses.JOB_CALLS)

    def put(self, key: str, record: Any, revision: int = 1) -> None:
        self.view[key] = SimpleNamespace(record=record, revision=revision)

    def call(self, operation="get_job", *, number=1, fence=5, arguments=b"[{}]"):
        call = Call(ATTEMPT, fence, number, operation, arguments)
        return list(self.actor.called(call, CONTEXT))

    def answer(self, asked: Effect, answer: ApiReply | JobdError) -> Effect:
        assert isinstance(asked, Ask)
        if isinstance(answer, JobdError):
            problem = problem_of(answer)
            answer = ApiReply(problem.status, {}, msgspec.json.encode(problem))
        (effect,) = self.actor.answered(Answered(asked.tag, answer), CONTEXT) or ()
        return effect

    def again(self, later: Effect) -> Effect:
        assert isinstance(later, After)
        (effect,) = self.actor.again(later.message, CONTEXT)
        return effect


def failure(effect: Effect) -> str:
    assert isinstance(effect, Tell)
    assert effect.to == LINK
    assert isinstance(effect.message, Answer)
    assert not effect.message.is_good
    name: str = msgspec.json.decode(effect.message.value)["name"]
    return name


@pytest.mark.parametrize(
    ("scopes", "may"),
    [(("read", "admin"), ("read", "run", "write")), (("read",), ("read",)), ((), ())],
)
def test_it_is_never_an_admin(scopes: tuple[str, ...], may: tuple[str, ...]) -> None:
    (asked,) = Given(*scopes).call()
    assert isinstance(asked, Ask)
    assert asked.message.caller == Principal("t", may, attempt=asked.message.script.attempt)


def test_a_call_that_comes_again_is_not_asked_twice() -> None:
    given = Given("read")
    (asked,) = given.call()
    assert given.call() == []
    given.answer(asked, ApiReply(200, {}, b"1"))
    (again,) = given.call()  # that answer was lost with the link
    assert isinstance(asked, Ask)
    assert again == asked


def test_an_older_attempt_has_no_answer() -> None:
    assert Given("read").call(fence=4) == []


def test_a_worker_that_lies_gets_nothing_else() -> None:
    (answer,) = Given("admin").call("create_token")
    assert failure(answer) == "NotFound"


def test_it_asks_until_there_is_an_answer() -> None:
    given = Given("write")
    (asked,) = given.call("put_value")
    asked = given.again(given.answer(asked, NoQuorum("cut off")))
    assert isinstance(asked, Ask)
    (later,) = given.actor.failed(Failed(asked.tag, Busy("full")), CONTEXT) or ()
    given.again(later)


def made(effect: Effect) -> str:
    assert isinstance(effect, Tell)
    assert effect.message.is_good
    return str(msgspec.json.decode(effect.message.value)["value"]["id"])


def test_a_condition_that_fails_by_its_own_earlier_try_has_held() -> None:
    given, refusal = Given("write"), PreconditionFailed("no", revision=1)
    (asked,) = given.call("put_value")
    asked = given.again(given.answer(asked, OutcomeUnknown("?", idempotency_key="", job_id="")))
    given.put(keys.receipt(ATTEMPT), Receipt(1))
    assert made(given.answer(asked, refusal)) == ""
    (other,) = given.call("put_value", number=2)
    assert failure(given.answer(other, refusal)) == "PreconditionFailed"


@pytest.mark.parametrize(("operation", "id_"), [("submit_job", JOB), ("emit_event", "9-0")])
def test_a_repeat_is_answered_from_its_receipt(operation: str, id_: str) -> None:
    given = Given("admin")
    given.put(keys.receipt(ATTEMPT), Receipt(1, JOB), revision=9)
    assert made(*given.call(operation)) == id_


def test_scripts_submit_no_faster_than_their_rate(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "SCRIPT_JOBS_PER_S", 2)
    given = Given("run")
    effects = [given.call("submit_job", number=number)[0] for number in (1, 2, 3)]
    assert [type(each) for each in effects] == [Ask, Ask, After]
    given.now_s += 0.5
    assert isinstance(given.again(effects[2]), Ask)


def test_scripts_submit_no_more_than_can_wait(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(limits, "SCRIPT_JOBS", 2)
    given = Given("run")
    for number in (1, 2):
        (asked,) = given.call("submit_job", number=number)
        child = make_id(2, number)
        given.put(keys.job(child), SimpleNamespace(state="pending"))
        given.answer(asked, ApiReply(202, {}, msgspec.json.encode({"id": child})))
    lends, later = given.call("submit_job", number=3)
    assert lends == Tell(addresses.SCHEDULER, AttemptsWait(frozenset([ATTEMPT])))
    later = given.again(later)
    given.put(keys.job(make_id(2, 1)), SimpleNamespace(state="succeeded"))
    assert isinstance(given.again(later), Ask)


@pytest.mark.parametrize(
    "arguments",
    [b'[{"body":' + b"[" * 500_000 + b"]" * 500_000 + b"}]", b'[{"params":{"key":"\xff"}}]'],
    ids=["nested too deeply", "not UTF-8"],
)
def test_arguments_that_cannot_be_read_are_invalid_input(arguments):
    (answer,) = Given("write").call("put_value", arguments=arguments)
    assert failure(answer) == "InvalidInput"


def test_an_error_that_quotes_a_huge_argument_still_fits_a_frame():
    given = Given("read")
    (asked,) = given.call("get_value")
    answer = given.answer(asked, InvalidInput(f"{chr(127) * 1_000_000!r} is not a namespace"))
    assert failure(answer) == "InvalidInput"
    encode_frame(answer.message)


def test_an_unexpected_failure_fails_only_its_call(caplog):
    given = Given("run")
    (asked,) = given.call("submit_job")
    assert failure(given.answer(asked, ApiReply(202, {}, b"not JSON"))) == "Internal"
    given.put(keys.token("t"), SimpleNamespace())  # it has no scopes to read
    assert failure(*given.call(number=2)) == "Internal"
    assert caplog.text.count("Traceback") == 2
