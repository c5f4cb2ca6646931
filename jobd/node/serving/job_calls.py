"""The actor that passes calls from running JavaScript jobs to the API.

1. A call acts as the job's principal, with the current scopes of its token except `admin`.
2. A call is executed only while the store holds its attempt with the same fencing token. Later
   calls get no response, because the attempt is being stopped.
3. A call is retried while the node can't execute it or its outcome is unknown (no quorum, a full
   disk). Its write is applied only once (`actors/core/store/script_write.py`).
4. While a call waits for other jobs, the scheduler may give the attempt's slot to another attempt.
5. A failure in handling a call fails only that call. Crashing would not help, because the job
   supervisor repeats a call until it gets a response.
"""

from __future__ import annotations

from collections.abc import Callable, Iterator
from typing import Final, NamedTuple

import msgspec

from actors import addresses, limits
from actors.core.security.succession import known
from actors.core.store.script_write import next_write, receipt_of
from actors.core.store.view import View
from actors.core.supervisor.supervisor_protocol import ANSWER_BYTES, Answer, Call
from actors.execution.scheduler import AttemptsWait
from actors.model import keys
from actors.model.event import event_id
from actors.model.job import TERMINAL
from actors.runtime import (
    After,
    Answered,
    Ask,
    Context,
    Effect,
    Effects,
    Failed,
    LoopActor,
    Tell,
    handles,
)
from jobd.api.base.audit import Origin
from jobd.api.base.message import ApiReply, ApiRequest
from jobd.api.base.problem import ProblemDetails
from jobd.api.routing.principal import LOCAL, LOCAL_JOB, Principal
from jobd.node.http.rates import Rates
from jobd.node.serving.door import RequestOf

_AGAIN_S: Final = 1.0
_THROTTLED_S: Final = 0.1
_MESSAGE_CHARS: Final = 16_384  # an error may quote its argument, and must fit into a frame
_STARTS: Final = ("submit_job", "start_broadcast")
_OPERATIONS: Final = frozenset(  # of `jobd` in scripts; a worker that lies gets no others
    (
        "submit_job",
        "get_job",
        "cancel_job",
        "list_attempts",
        "start_broadcast",
        "get_broadcast",
        "list_nodes",
        "emit_event",
        "get_value",
        "put_value",
        "delete_value",
        "list_values",
        "put_registration",
        "delete_registration",
        "produce_records",
        "list_records",
        "commit_batch",
    )
)


class _Asked(msgspec.Struct, frozen=True, forbid_unknown_fields=True):
    """The one argument of a call: a request, whose body is JSON."""

    params: dict[str, str] = {}
    query: dict[str, str] = {}
    headers: dict[str, str] = {}
    body: msgspec.Raw = msgspec.Raw()


class _Which(NamedTuple):
    """What names a call, and the link that its answer goes to."""

    attempt: str
    call: int
    link: str


class _Again(msgspec.Struct, frozen=True):
    which: _Which


class JobCalls(LoopActor):
    """One per node."""

    def __init__(self, view: View, monotonic_s: Callable[[], float]) -> None:
        super().__init__()
        self._view = view
        self._rates = Rates("jobs", limits.SCRIPT_JOBS_PER_S, limits.SCRIPT_JOBS_PER_S, monotonic_s)
        self._open: dict[_Which, Call] = {}
        self._waits: set[_Which] = set()
        self._jobs: dict[str, set[str]] = {}  # by principal: what scripts submitted here, if open

    @handles(Call)
    def called(self, message: Call, context: Context) -> Iterator[Effect]:
        """Ask the API, unless that is under way: a new link repeats what has no answer."""
        assert context.sender is not None, "a call comes from a link"
        which = _Which(message.attempt, message.call, context.sender)
        if which not in self._open:
            self._open[which] = message
            yield from self._isolated(which, self._ask(which))

    @handles(_Again)
    def again(self, message: _Again, context: Context) -> Iterator[Effect]:
        """Ask once more."""
        yield from self._isolated(message.which, self._ask(message.which))

    def _isolated(self, which: _Which, effects: Iterator[Effect]) -> Iterator[Effect]:
        """Yield the effects for a call; if they raise, fail the call."""
        try:
            yield from effects
        except Exception as error:
            self.report_failure(f"call {which.call} of {which.attempt}", error)
            yield from self._set_waits(self._waits - {which})
            yield self._fail(which, "Internal", "the call failed; the node's log has the cause")

    def _ask(self, which: _Which) -> Iterator[Effect]:
        call = self._open[which]
        attempt = self._view.get(call.attempt)
        if attempt is None or attempt.revision != call.fence:
            del self._open[which]
            yield from self._set_waits(self._waits - {which})
            return
        if done := self._done_before(which):
            yield from (*self._set_waits(self._waits - {which}), done)
            return
        job_id, task, n = keys.attempt_parts(call.attempt)
        job = self._view.get(keys.job(job_id))
        assert job is not None, "an attempt has its job"
        caller = self._principal(job.record.principal, call.attempt)
        if call.operation not in _OPERATIONS:
            yield self._fail(
                which, "NotFound", f"JavaScript jobs can't use the operation {call.operation}"
            )
            return
        if call.operation == "submit_job" and not self._has_room(caller.token_id):
            yield from self._set_waits(self._waits | {which})
            yield After(_AGAIN_S, _Again(which), key=which)
            return
        if call.operation in _STARTS and self._rates.take(caller.token_id) is None:
            yield After(_THROTTLED_S, _Again(which), key=which)
            return
        try:
            (asked,) = msgspec.json.decode(call.arguments, type=tuple[_Asked])
        except RecursionError:
            yield self._fail(which, "InvalidInput", "the value is nested too deeply; flatten it")
            return
        except (msgspec.DecodeError, UnicodeDecodeError) as error:
            yield self._fail(which, "InvalidInput", str(error))
            return
        request = ApiRequest(
            call.operation,
            asked.params,
            tuple(asked.query.items()),
            {**asked.headers, "JobD-Job": job_id, "JobD-Task": str(task), "JobD-Attempt": str(n)},
            bytes(asked.body),
        )
        write = next_write(self._view, call.attempt, call.fence, call.call)
        message = RequestOf(caller, Origin("job", call.attempt), request, write)
        yield Ask(addresses.API, message, which, timeout_s=None)
        if asked.query.get("wait", "0") != "0":
            yield from self._set_waits(self._waits | {which})

    def _set_waits(self, waits: set[_Which]) -> Iterator[Effect]:
        if waits != self._waits:
            self._waits = waits
            yield Tell(addresses.SCHEDULER, AttemptsWait(frozenset(each.attempt for each in waits)))

    def _principal(self, token_id: str, attempt: str) -> Principal:
        """Return who a job acts as now; the door refuses a token that is no longer valid."""
        if token_id == LOCAL.token_id:
            return LOCAL_JOB
        token = known(self._view, token_id)
        return Principal.of_attempt(self._view, attempt, token_id, token.scopes if token else ())

    def _has_room(self, token_id: str) -> bool:
        """Return whether scripts of a token may submit one more job here."""
        jobs = self._jobs.get(token_id, set())
        if len(jobs) >= limits.SCRIPT_JOBS:
            entries = {job_id: self._view.get(keys.job(job_id)) for job_id in jobs}
            jobs &= {id_ for id_, at in entries.items() if at and at.record.state not in TERMINAL}
        return len(jobs) < limits.SCRIPT_JOBS

    # -- answers

    @handles(Answered)
    def answered(self, message: Answered, context: Context) -> Effects:
        """Pass on what a call came to, or repeat it while that isn't known."""
        which, reply = message.tag, message.value
        assert isinstance(which, _Which), "that is what this actor asks by"
        assert isinstance(reply, ApiReply), "the door answers so"
        return self._isolated(which, self._take_reply(which, reply))

    def _take_reply(self, which: _Which, reply: ApiReply) -> Iterator[Effect]:
        yield from self._set_waits(self._waits - {which})
        yield self._pass_on(which, reply) if reply.status < 400 else self._refused(which, reply)

    def _refused(self, which: _Which, reply: ApiReply) -> Effect:
        if done := self._done_before(which):
            return done
        problem = msgspec.json.decode(reply.body, type=ProblemDetails)
        code = problem.type.rpartition(":")[2]
        if reply.status == 503 or code == "in_flight":
            return After(_AGAIN_S, _Again(which), key=which)
        causes = [f"{each.path}: {each.message}" for each in problem.errors]
        causes = causes or [problem.detail or problem.title]
        text = "; ".join(filter(None, (*causes, problem.remedy)))
        return self._fail(which, code.title().replace("_", ""), text)

    @handles(Failed)
    def failed(self, message: Failed, context: Context) -> Effects:
        """Repeat it: the door is busy, or starts over. If the node stops, the next one does."""
        which = message.tag
        assert isinstance(which, _Which), "that is what this actor asks by"
        return [*self._set_waits(self._waits - {which}), After(_AGAIN_S, _Again(which), key=which)]

    def _done_before(self, which: _Which) -> Effect | None:
        """Answer a call that an earlier try has carried out, with the id of what it made."""
        receipt = receipt_of(self._view, which.attempt, which.call)
        if receipt is None:
            return None
        is_event = self._open[which].operation == "emit_event"
        made = _Made(event_id(receipt.revision, 0) if is_event else receipt.record.made)
        return self._pass_on(which, ApiReply(200, {}, msgspec.json.encode(made)))

    def _pass_on(self, which: _Which, reply: ApiReply) -> Effect:
        call = self._open[which]
        if call.operation == "submit_job":
            made = msgspec.json.decode(reply.body, type=_Made)
            job_id, _, _ = keys.attempt_parts(call.attempt)
            job = self._view.get(keys.job(job_id))
            if made.id and job is not None:
                self._jobs.setdefault(job.record.principal, set()).add(made.id)
        value = msgspec.json.encode({"etag": reply.headers.get("ETag"), "value": _json_of(reply)})
        if len(value) > ANSWER_BYTES:
            return self._fail(
                which, "TooLarge", f"the response is larger than {ANSWER_BYTES} bytes"
            )
        return self._settle(which, Answer(which.attempt, which.call, True, value))

    def _fail(self, which: _Which, name: str, message: str) -> Effect:
        value = msgspec.json.encode({"name": name, "message": message[:_MESSAGE_CHARS]})
        return self._settle(which, Answer(which.attempt, which.call, False, value))

    def _settle(self, which: _Which, answer: Answer) -> Effect:
        del self._open[which]
        return Tell(which.link, answer)


class _Made(msgspec.Struct, frozen=True):
    id: str


def _json_of(reply: ApiReply) -> msgspec.Raw | str | None:
    """Return a body to be put into JSON: as it is if it is JSON, else as text."""
    if not reply.body:
        return None
    try:
        msgspec.json.decode(reply.body)
    except (msgspec.DecodeError, UnicodeDecodeError, RecursionError):
        return reply.body.decode(errors="replace")
    return msgspec.Raw(reply.body)
