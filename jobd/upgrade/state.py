"""The state that the launcher and the node share, and its transitions as pure functions.

A launcher outlives the release that it came with, and later releases read and write these types
too. So you may append fields with a default, but an older launcher drops them when it writes.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Annotated, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits

# The name of an entry of `<data>/releases`, or nothing.
_Name = Annotated[str, msgspec.Meta(pattern=r"^([A-Za-z0-9][A-Za-z0-9.+_-]*)?$")]
_ELLIPSIS: Final = "…"


class Setup(msgspec.Struct, frozen=True):
    """The environment and the overlay with which a node starts.

    Without a `release`, the node runs from the original installation. `schema` is the newest schema
    that the release reads, or 0 if no node has recorded it.
    """

    release: _Name = ""
    overlay: _Name = ""
    schema: int = 0


class Trial(msgspec.Struct, frozen=True):
    """A setup that a node has to confirm within `seconds`, and how often it has been started."""

    setup: Setup
    seconds: float
    starts: int = 0


class Record(msgspec.Struct, frozen=True):
    """A change and its outcome, as in `Progress`. Later releases may have other kinds."""

    id: str
    kind: str
    state: str
    reason: str = ""


class State(msgspec.Struct, frozen=True):
    """The setup that is known to work, the setup on trial, and the latest changes.

    `installation` identifies the original installation that the launcher last ran from, and
    `earlier` has the ids of the changes before `last`.
    """

    installation: str = ""
    current: Setup = Setup()
    trial: Trial | None = None
    last: Record | None = None
    earlier: tuple[str, ...] = ()

    @property
    def running(self) -> Setup:
        """The setup that the launcher starts."""
        return self.current if self.trial is None else self.trial.setup

    @property
    def has_started_trial(self) -> bool:
        """Whether a node was started for a trial, and has not confirmed it."""
        return self.trial is not None and self.trial.starts > 0

    def knows(self, change: str) -> bool:
        """Return whether a change with this id has begun before."""
        return change in self.earlier or (self.last is not None and self.last.id == change)


class Installation(NamedTuple):
    """The original installation: a text that changes with its release, and its newest schema."""

    stamp: str
    schema: int


# -- the node's transitions


def begun(state: State, change: str, kind: str) -> State:
    """Return the state in which a change is being prepared."""
    earlier = state.earlier if state.last is None else (*state.earlier, state.last.id)
    record = Record(change, kind, "preparing")
    return replace(state, last=record, earlier=earlier[-limits.CHANGES_REMEMBERED :])


def ended(state: State, outcome: str, reason: str = "") -> State:
    """Return the state in which the last change is over, and the current setup stays."""
    if len(reason) > limits.CHANGE_REASON_CHARACTERS:  # the cause is first, and its details last
        half = limits.CHANGE_REASON_CHARACTERS // 2
        reason = f"{reason[: half - len(_ELLIPSIS)]}{_ELLIPSIS}{reason[-half:]}"
    last = state.last or Record("", "restart", outcome)
    return replace(state, trial=None, last=replace(last, state=outcome, reason=reason))


def on_trial(state: State, setup: Setup, own_schema: int) -> State:
    """Return the state that makes the launcher try a setup at the node's next start."""
    assert state.last is not None, "a change has begun"
    return replace(
        state,
        current=replace(state.current, schema=own_schema),
        trial=Trial(setup, limits.TRIAL_S + limits.TRIAL_STEADY_S),
        last=replace(state.last, state="trial"),
    )


def confirmed(state: State) -> State:
    """Return the state after a successful trial."""
    return replace(ended(state, "done"), current=state.running)


def advertised_schema(state: State, own_schema: int) -> int:
    """Return the schema that a node says it reads: during a trial, also the previous release's."""
    return own_schema if state.trial is None else min(own_schema, state.current.schema)


# -- the launcher's transitions


def rolled_back(state: State, reason: str) -> State:
    """Return the state after a failed trial."""
    return ended(state, "rolled_back", reason)


def before_start(state: State, own: Installation, can_run: Callable[[str], bool]) -> State:
    """Return the state with which the launcher starts a node, and count the start of a trial."""
    if state.last is not None and state.last.state == "preparing":
        state = ended(state, "failed", "the node stopped while it was preparing the change")
    if state.installation != own.stamp:
        if state.trial is not None:
            state = rolled_back(state, "the machine's owner installed JobD during the trial")
        state = replace(state, installation=own.stamp)
        if state.current.schema <= own.schema:  # an older release might not read the data
            state = _with_original(state)
    if (trial := state.trial) is not None:
        if trial.starts >= limits.TRIAL_STARTS:
            state = rolled_back(state, f"the trial was interrupted {trial.starts} times")
        elif trial.setup.release and not can_run(trial.setup.release):
            state = rolled_back(state, f"the environment {trial.setup.release} can't be run")
        else:
            return replace(state, trial=replace(trial, starts=trial.starts + 1))
    if (release := state.current.release) and not can_run(release):
        reason = f"the environment {release} can't be run, so the original installation runs"
        return rolled_back(_with_original(state), reason)
    return state


def postponed(state: State) -> State:
    """Return the state after a trial was stopped on request. That start doesn't count."""
    assert state.trial is not None, "only a trial is postponed"
    return replace(state, trial=replace(state.trial, starts=state.trial.starts - 1))


def _with_original(state: State) -> State:
    return replace(state, current=Setup(overlay=state.current.overlay))
