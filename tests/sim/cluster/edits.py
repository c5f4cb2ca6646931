"""Filters are edited at random while events come, and while nodes die, stall or are cut off.

Every request goes to any node, which may lag. The ledger knows only what a client can know: that a
change took effect at some moment between its request and its answer.

F-a  an event starts work or is sent exactly if the filter at its time matches, outside a pause
F-b  no event starts anything twice
F-c  an edit gets a warning only while the events before the previous edit haven't been examined
"""

from __future__ import annotations

import json
import random
from collections import Counter
from collections.abc import Callable, Iterator
from contextlib import ExitStack
from contextvars import Context
from typing import Any, NamedTuple

from actors.core.store.state import State
from actors.errors import JobdError
from actors.model import keys
from actors.model.event import Event
from jobd.api.routing.call import Reply
from tests.sim.cluster.events import FAULTS, FaultyCluster
from tests.sim.outcome import Outcome, broken_by
from tests.sim.violation import need

_TYPES = ("order:made", "refund:made")
_COUNTRIES = ("at", "de", "fr")
_JOB = {"type": "command", "cmd": "5:0"}
_KEYS = {
    "job": keys.trigger("job"),
    "pipeline": keys.trigger("pipeline"),
    "registered": keys.trigger("registered"),
    "starts": keys.hook("starts"),
    "sends": keys.hook("sends"),
}
_BUSY_S = 6.0
_EVENTS = 40
_AGAIN_S = 0.3
_FAULT_S = 10.0


class Filter(NamedTuple):
    types: tuple[str, ...]
    countries: tuple[str, ...]

    def matches(self, event: Event) -> bool:
        return event.type in self.types and event.data["country"] in self.countries


class Answer(NamedTuple):
    """The answer to a request, and the cluster's revisions when it was asked and answered."""

    value: Any
    asked: int
    answered: int
    was_repeated: bool


class Setting(NamedTuple):
    """A filter, or whether a trigger is paused. It took effect between two revisions."""

    value: Any
    earliest: int
    latest: int


def _possible(settings: list[Setting], revision: int) -> Iterator[Any]:
    """Yield the values that may have been in effect at a revision."""
    for index, setting in enumerate(settings):
        is_over = any(later.latest < revision for later in settings[index + 1 :])
        if setting.earliest < revision and not is_over:
            yield setting.value


class EditedCluster(FaultyCluster):
    """Three nodes with a trigger of each kind and a hook of each kind, which keep being edited."""

    def __init__(self, seed: int) -> None:
        super().__init__(seed, watches_health=True)
        assert self.run_until(lambda: self.is_ready, 10)
        self.dice = random.Random(f"{seed}/edits")
        self.waiting = 0
        self.requests = ExitStack()  # those of a dead node must end in their own context
        self.filters: dict[str, list[Setting]] = {name: [] for name in _KEYS}
        self.pauses = {name: [Setting(False, 0, 0)] for name in _KEYS}
        self.end_s = 0.0
        module = {"name": "module", "type": "js", "code": "export const f = () => 1"}
        answers: list[Answer] = []
        self.ask("submit_job", "", module | {"trigger": {"delay": "1d"}}, answers.append)
        self.settle()
        self.module = answers[0].value.id
        for name in _KEYS:
            self.edit(name)
        self.settle()

    def settle(self) -> None:
        need(self.run_until(lambda: not self.waiting, 120), "F-a", "a request is never answered")

    def ask(self, operation: str, name: str, body: Any, then: Callable[[Answer], None]) -> None:
        """Send a request to any node, and again until one answers it."""
        truth, tries = self.monitor.truth, 0
        asked, params = truth.revision, {"name": name} if name else {}
        text = b"" if body is None else json.dumps(body).encode()
        self.waiting += 1

        def send(after: int) -> None:
            nonlocal tries
            if after != tries:
                return
            own = tries = tries + 1
            process = self.machines[self.dice.choice(self.names)].process
            if process is None or not process.is_ready:
                self.host.call_later(_AGAIN_S, send, own)
                return

            def answered(reply: Any) -> None:
                nonlocal tries
                if not isinstance(reply, Reply):
                    need(isinstance(reply, JobdError) and reply.retryable, "F-a", repr(reply))
                    self.host.call_later(_AGAIN_S, send, own)
                    return
                tries, self.waiting = -1, self.waiting - 1
                then(Answer(reply.value, asked, truth.revision, own > 1))

            def check_node() -> None:
                if self.machines[process.name].process is not process:  # it died with the request
                    send(own)
                elif own == tries:
                    self.host.call_later(_AGAIN_S, check_node)

            headers = {"content-type": "application/json"}
            request, context = process.door.answer(operation, params, text, headers), Context()
            process.door.loop.start(request, answered, context=context)
            self.requests.callback(context.run, request.close)
            self.host.call_later(_AGAIN_S, check_node)

        send(0)

    # -- those who ask

    def begin(self) -> None:
        """Plan the events, a pause of each trigger, and an editor for each definition."""
        self.end_s = self.host.clock.elapsed_s + _BUSY_S
        for _ in range(_EVENTS):
            self.host.call_later(self.dice.uniform(0, _BUSY_S), self.emit)
        for name, key in _KEYS.items():
            self.edit(name)
            if keys.kind(key) == "trigger":
                self.host.call_later(self.dice.uniform(0, _BUSY_S), self.pause, name, True)

    def emit(self) -> None:
        data = {"country": self.dice.choice(_COUNTRIES)}
        self.ask("emit_event", "", {"type": self.dice.choice(_TYPES), "data": data}, lambda _: None)

    def pause(self, name: str, is_paused: bool) -> None:
        def done(answer: Answer) -> None:
            self.pauses[name].append(Setting(is_paused, answer.asked, answer.answered))
            if is_paused:
                self.host.call_later(self.dice.uniform(0, 1), self.pause, name, False)

        self.ask("pause_trigger" if is_paused else "resume_trigger", name, None, done)

    def edit(self, name: str) -> None:
        """Save a random filter, and soon afterwards the next one."""
        wanted, filters = Filter(self._some(_TYPES), self._some(_COUNTRIES)), self.filters[name]
        entry = self.monitor.truth.get(_KEYS[name])
        examined = entry.record.after[0] if entry else 0

        def done(answer: Answer) -> None:
            is_warned = "retroactive_filter" in repr(answer.value)
            if filters and filters[-1].value == wanted:
                need(not is_warned, "F-c", f"{name} is unchanged")
            elif is_warned:  # as the warning says, this filter takes the place of the previous one
                is_due = answer.was_repeated or examined <= filters[-1].latest
                need(is_due, "F-c", f"{name} was examined up to {examined}: {filters}")
                self.monitor.coverage["warned"] += 1
                filters.append(filters[-1]._replace(value=wanted))
            elif answer.was_repeated and filters:  # the lost answer may have had the warning
                filters.append(Setting(wanted, filters[-1].earliest, answer.answered))
            else:
                filters.append(Setting(wanted, answer.asked, answer.answered))
            if self.host.clock.elapsed_s < self.end_s:
                self.host.call_later(self.dice.choice((0, 0.3, 1, 2)), self.edit, name)

        operation, body = self._request(name, wanted)
        self.ask(operation, name, body, done)

    def _some(self, values: tuple[str, ...]) -> tuple[str, ...]:
        return tuple(sorted(self.dice.sample(values, self.dice.randint(1, 2))))

    def _request(self, name: str, wanted: Filter) -> tuple[str, dict[str, Any]]:
        countries = wanted.countries if len(wanted.countries) > 1 else wanted.countries[0]
        source = {"type": wanted.types, "filter": {"country": countries}}
        own = {"name": name, "trigger": {"event": source}}
        return {
            "job": ("put_definition", own | _JOB),
            "pipeline": ("put_pipeline", own | {"jobs": {"only": _JOB}}),
            "registered": (
                "put_registration",
                {"job": self.module, "function": "f", "events": source},
            ),
            "starts": ("put_hook", {"on": source, "job": {"name": name} | _JOB}),
            "sends": ("put_hook", {"on": source, "webhook": {"url": "https://e.com"}}),
        }[name]

    # -- what must hold

    def check(self) -> None:
        """Heal, wait until every event has been examined, and compare the work with the ledger."""
        self.host.heal()
        self.boot()
        self.settle()
        self.run_for(15)
        for key in _KEYS.values():
            need(self.monitor.truth.get(key).record.earlier is None, "F-c", f"{key} is behind")
        events, done = self._history()
        twice = [each for each, count in done.items() if count > 1]
        need(not twice, "F-b", f"started twice: {twice}")
        for name in _KEYS:
            for event in events:
                allowed = {
                    wanted.matches(event) and not is_paused
                    for wanted in _possible(self.filters[name], event.revision)
                    for is_paused in _possible(self.pauses[name], event.revision)
                }
                has_run = (name, event.id) in done
                verb = "ran for" if has_run else "lost"
                need(has_run in allowed, "F-a", f"{name} {verb} {event}: {self.filters[name]}")
                self.monitor.coverage["certain" if len(allowed) == 1 else "concurrent"] += 1

    def _history(self) -> tuple[list[Event], Counter[tuple[str, str]]]:
        """Return the emitted events, and how often each definition has acted on each of them."""
        state = State()
        for *_, txn in self.order.entries:
            state.apply(txn)
        causes = [entry.record.cause for kind in ("job/", "run/") for _, entry in state.scan(kind)]
        done = Counter(
            (keys.last(cause.via[-1]), cause.id)
            for cause in causes
            if cause is not None and cause.kind in ("event", "hook")
        )
        done.update(("sends", id_.removeprefix("msg_sends_")) for id_ in self.receiver.came)
        return [event for event in state.take_events() if event.type in _TYPES], done


def run_edits(seed: int, fault: str = "") -> Outcome:
    """Edit and emit, with a fault at the owner node of a definition. By default, it is any."""
    cluster = EditedCluster(seed)

    def run() -> None:
        cluster.begin()
        cluster.run_for(cluster.rng.uniform(0, _BUSY_S / 2))
        owner = cluster.home(cluster.rng.choice(list(_KEYS.values())))
        FAULTS[fault or cluster.rng.choice(list(FAULTS))](cluster, owner)
        cluster.run_for(_FAULT_S + _BUSY_S)
        cluster.check()

    with cluster.requests:
        return cluster.outcome(seed, *broken_by(run), _EVENTS)
