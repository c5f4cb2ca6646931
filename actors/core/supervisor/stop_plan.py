"""Choose when each process gets the stop signal, after Ctrl-C or in a job with a checkpoint.

A *handler* is a process that catches the signal, and may therefore save. Runners only list a job's
processes and carry out the plan. Without a handler there is no plan, and the job stops as usual.

Handlers get the signal first. Their wrappers, launchers, data loaders and filters wait for them. A
handler may need its other children, or wait for them to die, and programs rely on the custom of the
place where they run. So a command's process group gets the signal at once, as do the programs of a
container's shell line. Other children are left to their handler.
"""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Iterable, Iterator
from typing import Final, NamedTuple

LINGER_S: Final = 0.2  # after a program's exit, for a filter to write the last output
_PAUSING_S: Final = 0.1  # a signal that is sent too soon after SIGSTOP overtakes it
_FORWARDING_S: Final = 0.5
_FORWARDING_INT_S: Final = 0.1  # `subprocess.run` kills its child 0.25 s after SIGINT
_SIGINT: Final = 2
_SIGTERM: Final = 15
_SIGVTALRM: Final = 26  # with a trap on EXIT, Bash catches every fatal signal, even this one
# The kernel keeps 15 characters of a name. PyTorch names its own processes.
_LOADERS: Final = ("pt_data_worker", "torch_shm_manag")
LAUNCHERS: Final = ("pt_elastic", "accelerate", "accelerate-laun", "uv", "timeout")
_MAKE: Final = ("make", "gmake")
NO_HANDLERS: Final = _LOADERS + LAUNCHERS + _MAKE  # they catch the signal, but save nothing


class ProcessRow(NamedTuple):
    """A living process of a job."""

    pid: int
    parent: int
    name: str
    caught: int = 0  # the mask of the signals that it catches
    group: int = 0
    is_fork: bool = False  # it still runs its parent's program
    is_shell: bool = False
    is_torch_worker: bool = False  # PyTorch or its script has started it with `multiprocessing`
    awaits_child: bool = False  # one of its threads is blocked in `wait`
    writers: tuple[int, ...] = ()  # the processes whose output is piped into it
    session: int = 0

    def catches(self, number: int) -> bool:
        """Return whether the process catches a signal."""
        return bool(self.caught >> (number - 1) & 1)


class Turn(NamedTuple):
    """Processes that get the stop signal and SIGCONT, parents first.

    That happens `at_s` after the start of the plan, or sooner if `after` names processes and all of
    them have been gone for `LINGER_S`.
    """

    pids: tuple[int, ...]
    at_s: float
    after: tuple[int, ...]


class StopPlan(NamedTuple):
    """The processes that get SIGSTOP at the start, and the one turn of every process."""

    paused: tuple[int, ...]
    turns: tuple[Turn, ...]
    interrupted: frozenset[int]  # they get INT instead of the stop signal


class StopRequest(NamedTuple):
    """How a job is to be stopped."""

    number: int  # of the signal
    grace_s: float
    first: int  # the job's first process
    is_container: bool = False  # it ends with that process
    has_trap: bool = False  # JobD has made the container's shell wait for all other processes
    is_pod: bool = False  # it has no such trap, but the custom for a shell line is the same
    is_ctrl_c: bool = False


def stop_plan(table: Iterable[ProcessRow], request: StopRequest) -> StopPlan | None:
    """Return the plan for a job's processes, or None if none of them handles the signal."""
    return _Planner(table, request).plan()


_JOB: Final = ProcessRow(0, 0, "")  # stands above the processes that have no parent in the job


class _Wait(NamedTuple):
    at_s: float = 0.0
    after: tuple[int, ...] = ()
    is_paused: bool = False


class _Above(NamedTuple):
    """The effect of a process's ancestors."""

    owner: ProcessRow | None = None  # the handler to which it is left
    handlers: int = 0
    shared: _Wait | None = None  # the wait of a data loader or filter


class _Planner:
    def __init__(self, table: Iterable[ProcessRow], request: StopRequest) -> None:
        self._request = request
        self._half_s = request.grace_s / 2
        self._rows = {row.pid: row for row in table}
        self._children: dict[int, list[ProcessRow]] = defaultdict(list)
        for row in self._rows.values():
            self._children[self._parent(row)].append(row)
        may_interrupt = request.is_ctrl_c and request.number == _SIGTERM
        self._interrupted = frozenset(self._find_interrupted() if may_interrupt else ())

    def plan(self) -> StopPlan | None:
        if not any(map(self._catches, self._rows.values())):
            return None
        waits = dict(self._waits())
        paused = tuple(pid for pid, wait in waits.items() if wait.is_paused)
        lead_s = min(_PAUSING_S, self._request.grace_s / 20) if paused else 0.0
        turns: dict[tuple[float, tuple[int, ...]], list[int]] = defaultdict(list)
        for pid, (at_s, after, _) in waits.items():
            turns[at_s if after else at_s + lead_s, after].append(pid)
        in_order = tuple(Turn(tuple(pids), *when) for when, pids in turns.items())
        return StopPlan(paused, in_order, self._interrupted)

    def _find_interrupted(self) -> Iterator[int]:
        """Yield the programs that are *interrupted* after Ctrl-C, because they catch INT, not TERM.

        Such a program is a handler, and its signal is INT. That spares shells, which catch INT only
        to wait, and the workers of a program that handles TERM.
        """
        for row in (todo := self._children[_JOB.pid].copy()):  # the list grows meanwhile
            is_program = not row.is_shell and row.name not in NO_HANDLERS
            if is_program and row.catches(_SIGINT) and not row.catches(_SIGTERM):
                yield row.pid
            if not self._has_handler(row) or _is_waiting(row):
                todo += self._children[row.pid]

    def _waits(self) -> Iterator[tuple[int, _Wait]]:
        todo = [(row, _Above()) for row in self._children[_JOB.pid]]
        for row, inherited in todo:  # the list grows meanwhile
            shared = inherited.shared or self._helper(row, inherited.owner)
            owner = None if self._expects_signal(row) else inherited.owner
            wait = shared or self._wait(row, owner, inherited.handlers)
            yield row.pid, wait
            is_handler = self._catches(row) and not self._wraps(row)
            above = _Above(
                row if self._catches(row) else owner, inherited.handlers + is_handler, shared
            )
            todo += [(child, above) for child in self._children[row.pid]]

    def _wait(self, row: ProcessRow, owner: ProcessRow | None, handlers_above: int) -> _Wait:
        if owner is not None and not self._is_blocking(row, owner):
            return self._left_to(owner, row)
        if self._wraps(row):
            return self._wrapper(row)
        if not self._catches(row) or not handlers_above:
            return _Wait()
        gets_int = self._request.number == _SIGINT or row.pid in self._interrupted
        step_s = _FORWARDING_INT_S if gets_int else _FORWARDING_S
        # A handler below another handler is paused for a moment. If its parent forwards the signal
        # meanwhile, the kernel merges the two, so it gets one signal either way.
        return _Wait(handlers_above * min(step_s, self._request.grace_s / 20), is_paused=True)

    def _wrapper(self, row: ProcessRow) -> _Wait:
        """Return the wait of a wrapper above a handler, such as a shell or `make`.

        It is paused until the handler has exited. It can then neither run its next line nor end its
        container. A launcher waits too, because it would signal its program again, or that
        program's workers.
        """
        request = self._request
        ends_job = request.is_container and row.pid == request.first
        awaited = [*filter(self._saves, self._children[row.pid]), *self._handlers_below(row)]
        if ends_job and request.has_trap:  # below an entrypoint, that shell outlasts every turn
            awaited = [each for each in self._handlers_below(row) if not each.is_shell]
            if not awaited:
                return _Wait()
        is_passive = row.name in LAUNCHERS + _MAKE or (row.is_shell and not self._catches(row))
        # If the handler might need the wrapper in order to exit, the pause ends after half of the
        # grace period.
        at_s = request.grace_s if ends_job or is_passive else self._half_s
        # A launcher isn't paused, because the ranks of `torchrun` use its store while they save.
        return _Wait(at_s, _pids(awaited), is_paused=row.name not in LAUNCHERS)

    def _helper(self, row: ProcessRow, owner: ProcessRow | None) -> _Wait | None:
        """Let a data loader or a filter such as `tee` wait for its program, which needs it."""
        if owner is not None and row.name in _LOADERS:
            return _Wait(self._request.grace_s, (owner.pid,))
        if not row.writers or self._has_handler(row) or any(self._handlers_below(row)):
            return None
        upstream = {row.pid: row}
        for reader in (todo := [row]):  # the list grows meanwhile
            for pid in (self._rows.keys() & reader.writers) - upstream.keys():
                upstream[pid] = self._rows[pid]
                todo.append(upstream[pid])
        del upstream[row.pid]
        if self._request.has_trap:  # that shell waits for the filter
            upstream.pop(self._request.first, None)
        programs = _pids(each for each in self._handlers_below(_JOB) if each.pid in upstream)
        return _Wait(self._request.grace_s, programs) if programs else None

    def _left_to(self, owner: ProcessRow, row: ProcessRow) -> _Wait:
        """Return the wait of a child that is left to its handler, which may need it.

        It lasts half of the grace period if there is a sign that the handler won't stop the child.
        """
        may_be_overlooked = (
            not self._request.is_container
            or _is_waiting(owner)
            or (self._catches(row) and not row.is_fork)
        )
        has_loaders = any(each.name in _LOADERS for each in self._children[row.pid])
        is_fork_server = has_loaders and row.is_torch_worker and not self._catches(row)
        is_early = may_be_overlooked and not is_fork_server
        return _Wait(self._half_s if is_early else self._request.grace_s, (owner.pid,))

    def _expects_signal(self, row: ProcessRow) -> bool:
        """Return whether a process would get the signal in a job without a checkpoint."""
        parent = self._rows.get(self._parent(row), _JOB)
        # As in a terminal, the children in a program's process group are interrupted with it.
        if row.pid in self._interrupted and row.group == parent.group:
            return True
        if self._request.is_container:
            return parent.is_shell and (self._request.has_trap or self._request.is_pod)
        return row.group == self._request.first and (self._catches(row) or not row.is_torch_worker)

    def _is_blocking(self, row: ProcessRow, owner: ProcessRow) -> bool:
        """Return whether a handler seems to wait for a process that has something to save."""
        return _is_waiting(owner) and self._saves(row)

    def _has_handler(self, row: ProcessRow) -> bool:
        return row.catches(self._request.number) and row.name not in NO_HANDLERS

    def _catches(self, row: ProcessRow) -> bool:
        return self._has_handler(row) or row.pid in self._interrupted

    def _saves(self, row: ProcessRow) -> bool:
        return self._catches(row) or any(self._handlers_below(row))

    def _wraps(self, row: ProcessRow) -> bool:
        # Every Python program catches INT, and `subprocess.run` then kills its child. So an
        # interrupted program is a wrapper if it waits for a child, or has started a program that
        # handles TERM.
        if row.pid in self._interrupted:
            return any(
                row.awaits_child
                or (self._has_handler(each) and not each.is_fork and each.group == row.group)
                for each in self._handlers_below(row)
            )
        would_die = not self._catches(row) or (row.is_shell and row.catches(_SIGVTALRM))
        return would_die and any(self._handlers_below(row))

    def _handlers_below(self, row: ProcessRow) -> Iterator[ProcessRow]:
        for parent in (todo := [row]):  # the list grows meanwhile
            children = [each for each in self._children[parent.pid] if each.name not in _LOADERS]
            yield from filter(self._catches, children)
            todo += children

    def _parent(self, row: ProcessRow) -> int:
        """Return a process's parent in the job, or 0. The first process adopts the orphans."""
        candidates = () if row.pid == self._request.first else (row.parent, self._request.first)
        return next((pid for pid in candidates if pid in self._rows), 0)


def _is_waiting(row: ProcessRow) -> bool:
    return row.is_shell or row.awaits_child


def _pids(rows: Iterable[ProcessRow]) -> tuple[int, ...]:
    return tuple(sorted({row.pid for row in rows}))
