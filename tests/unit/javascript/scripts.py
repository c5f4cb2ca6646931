"""Run a script in this process, without a worker around it."""

from __future__ import annotations

import json
import queue
import time
from collections.abc import Callable, Mapping
from typing import Any, NamedTuple

from actors.backends.reports.notice_lines import split_notices
from actors.model.notice import Notice
from actors.runners.javascript.messages import Answer, Call, Ended, FromWorker, Log, Output, Run
from actors.runners.javascript.script import Script
from actors.runners.job_supervisor.scripts.requests import Requests

MEMORY = 64 * 1024 * 1024
_WAIT_S = 30
_ON_LOOP = queue.SimpleQueue()
_REQUESTS = Requests(_ON_LOOP.put)


class Ran(NamedTuple):
    """What became of a script."""

    end: Ended
    output: Any
    log: str
    sent: list[FromWorker]


class SkippingClock:
    """A clock that skips ahead instead of sleeping."""

    now = 0.0

    def monotonic(self) -> float:
        return self.now

    def sleep(self, seconds: float) -> None:
        self.now += seconds
        assert self.now < 100, "the script never ends"


def ran(
    code: str,
    modules: Mapping[str, str] = {},
    *,
    name: str = "main.js",
    function: str | None = None,
    answer: Callable[[Call], Any] = lambda call: None,
    memory_bytes: int = MEMORY,
    clock: Any = time,
    **given: Any,
) -> Ran:
    """Run a job's code to its end. `answer` returns what a call comes to, or raises."""
    sent: list[FromWorker] = []
    setup = json.dumps({"function": function, **given}).encode()
    run = Run(name, {name: code, **modules}, setup, "node_branch" in given.get("ignore", ()))
    script = Script(sent.append, clock.monotonic, memory_bytes)
    end, answered = script.begin(run), 0
    while end is None:
        calls = [each for each in sent if isinstance(each, Call)]
        if answered < len(calls):
            end = script.answered(_answer(calls[answered], answer))
            answered += 1
        else:
            clock.sleep(max(0, script.due() - clock.monotonic()))
            end = script.on_time()
    return _closed(script, end, sent)


def ran_online(code: str, *, memory_bytes: int = MEMORY, **given: Any) -> Ran:
    """Run a module to its end, and send its HTTP requests. They can only reach 127.0.0.1."""
    sent: list[FromWorker] = []
    exchanges: dict[int, Any] = {}
    answers: list[Answer] = []

    def send(message: FromWorker) -> None:
        if not isinstance(message, Call):
            sent.append(message)
            return
        answered = lambda *answer: answers.append(Answer(message.call, *answer))  # noqa: E731
        _REQUESTS.take(message, exchanges, ["127.0.0.1/32"], answered)

    run = Run("main.js", {"main.js": code}, json.dumps({"function": None, **given}).encode())
    script = Script(send, time.monotonic, memory_bytes)
    end = script.begin(run)
    while end is None:
        wait_s = max(0, script.due() - time.monotonic())
        try:
            _ON_LOOP.get(timeout=min(wait_s, _WAIT_S))()
        except queue.Empty:
            assert wait_s <= _WAIT_S, "the script waits for an answer that doesn't come"
        end = script.answered(answers.pop()) if answers else script.on_time()
    for exchange in exchanges.values():
        exchange.sending.cancel()
    return _closed(script, end, sent)


def _closed(script: Script, end: Ended, sent: list[FromWorker]) -> Ran:
    script.close()
    output = b"".join([each.piece for each in sent if isinstance(each, Output)])
    parts = split_notices(b"".join([each.text for each in sent if isinstance(each, Log)]))
    log = "".join(
        f"warning: {part.line}\n" if isinstance(part, Notice) else part.decode() for part in parts
    )
    return Ran(end, json.loads(output) if output else None, log, sent)


def _answer(call: Call, answer: Callable[[Call], Any]) -> Answer:
    try:
        return Answer(call.call, True, json.dumps(answer(call)).encode())
    except LookupError as error:
        failure = {"name": type(error).__name__, "message": str(error.args[0])}
        return Answer(call.call, False, json.dumps(failure).encode())


def value(expression: str) -> Any:
    result = ran(f"export const run = async () => {expression}")
    assert result.end.how == "done", result.end.error
    return result.output
