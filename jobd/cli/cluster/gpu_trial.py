"""The checks of `jobctl gpu test`. The report names neither the node nor the GPUs' UUIDs.

Each job reserves all GPUs of the node, so the pause that evicts it can't hit another job. Both the
job and the pause end by themselves, in case jobctl is killed.
"""

from __future__ import annotations

import inspect
import time
from collections.abc import Callable
from contextlib import ExitStack
from typing import TYPE_CHECKING, Any, Final

from actors.core.text.sizes import gib
from jobd.cli.base.failure import CONFLICT, Failure
from jobd.cli.base.output import print_lines
from jobd.cli.base.session import Session
from jobd.cli.cluster import cuda_allocation
from jobd.client.endpoints import Ops

if TYPE_CHECKING:
    from jobd.client.json_views import GpuHolderJson, GpuJson, GpuUseJson


_START_S: Final = 300  # includes the pull of the image
_CHECK_S: Final = 20
_POLL_S: Final = 0.25
_LEAST_BYTES: Final = cuda_allocation.SIZE_BYTES * 3 // 4  # a desktop's own use varies meanwhile


class GpuTrial:
    """Runs the checks on one node, and prints each result as soon as it is known."""

    def __init__(self, session: Session, node: str) -> None:
        self._call = session.client.call
        self._node = node
        self._has_failed = False

    def run(self, image: str) -> None:
        """Check a command, an isolated command and a container. Raises Failure."""
        node, cards = self._call(Ops.get_node(self._node)), self._idle_cards()
        card_lines = (f"{c['name']}, {gib(c['memory_bytes'])}, driver {c['driver']}" for c in cards)
        print_lines([f"JobD {node['version']}", *card_lines, "command:"])
        arguments = ["-c", inspect.getsource(cuda_allocation)]
        self._try({"type": "command", "cmd": "python3", "args": arguments})
        print_lines(["isolated command:"])
        if "isolated" in node["executors"]:
            self._try({"type": "command", "cmd": "python3", "args": arguments, "isolated": True})
        else:
            self._report("skipped", "the node can't isolate jobs")
        print_lines([f"container ({image}):"])
        if "container" in node["executors"]:
            program = {"entrypoint": ["python3"], "command": arguments}
            self._try({"type": "container", "image": image, **program})
        else:
            self._report("skipped", "the node has no container engine")
        if self._has_failed:
            raise Failure(
                "a check has failed",
                remedy="Run `jobctl node doctor NODE`. If it finds no cause, paste this report "
                "into an issue.",
                exit_code=1,
            )

    def _cards(self) -> list[GpuJson]:
        return [card for card in self._call(Ops.list_gpus())["items"] if card["node"] == self._node]

    def _idle_cards(self) -> list[GpuJson]:
        if not (cards := self._cards()):
            raise _not_now("the node is down or has no GPU")
        for card in cards:
            if card["jobs"]:
                raise _not_now(f"the job {card['jobs'][0]['name']} is using GPU {card['index']}")
            if card["state"] != "ok":
                raise _not_now(f"GPU {card['index']} is {card['state']}: {card['reason']}")
        return cards

    def _try(self, program: dict[str, Any]) -> None:
        before = self._idle_cards()
        uuids = [card["uuid"] for card in before]
        gpu = {"count": len(uuids), "uuid": uuids, "memory": "1GiB", "mode": "exclusive"}
        spec = program | {
            "name": "gpu-test",
            "placement": {"node": self._node},
            "resources": {"gpu": gpu},
            "environment": {"NVIDIA_DRIVER_CAPABILITIES": "compute,utility"},
            "total_timeout": f"{2 * _START_S}s",
        }
        if not _soon(lambda: not self._obstacles(spec), seconds=5):
            raise _not_now(self._obstacles(spec))
        job = self._call(Ops.submit_job(body=spec))["id"]
        with ExitStack() as pause:
            try:
                if self._allocates(job):
                    self._measure(job, before)
                    self._evict(job, pause)
            finally:
                if not self._call(Ops.get_job(job))["finished_at"]:
                    self._call(Ops.cancel_job(job))
        _soon(lambda: all(card["state"] == "ok" for card in self._cards()) and not self._held(job))

    def _obstacles(self, spec: dict[str, Any]) -> str:
        nodes = self._call(Ops.plan_job(body=spec))["nodes"]
        reasons = (why for node in nodes if node["node"] == self._node for why in node["reasons"])
        return "; ".join(reason["message"] for reason in reasons)

    def _allocates(self, job: str) -> bool:
        def log() -> str:
            if not self._call(Ops.get_job(job))["attempt"]:
                return ""
            return "".join(
                record.get("text") or "" for record in self._call(Ops.read_logs(job))["items"]
            )

        def is_decided() -> bool:
            has_ended = bool(self._call(Ops.get_job(job))["finished_at"])
            return has_ended or cuda_allocation.ALLOCATED in log()

        _soon(is_decided, _START_S)
        is_allocated = cuda_allocation.ALLOCATED in log()
        self._check("CUDA allocates 512 MiB", has_passed=is_allocated)
        if not is_allocated:
            state = "{state}: {detail}".format(**self._call(Ops.get_job(job)))
            for line in (state.rstrip(": "), *log().splitlines()[-1:]):
                self._report("", line)
        return is_allocated

    def _measure(self, job: str, before: list[GpuJson]) -> None:
        def uses() -> list[GpuUseJson]:
            return [holder["use"] for holder in self._held(job) if holder["use"]]

        self._check_size("JobD sees the memory", lambda: _growth(before, self._cards()))
        if any(use["whole_card_memory"] for use in uses()):
            self._report("skipped", "attribution: the node can't see the memory of each process")
        else:
            self._check_size(
                "JobD attributes it to the job", lambda: sum(u["used_bytes"] or 0 for u in uses())
            )

    def _evict(self, job: str, pause: ExitStack) -> None:
        def is_evicted() -> bool:
            attempts = self._call(Ops.list_attempts(job))["items"]
            return any(attempt["reason"] == "evicted" for attempt in attempts)

        def returned_bytes() -> int:
            cards = self._cards()
            is_held = any(card["jobs"] or card["unreturned_bytes"] for card in cards)
            return 0 if is_held else _growth(cards, full)

        full = self._cards()
        if any(card["paused"] or [each["job"] for each in card["jobs"]] != [job] for card in full):
            raise _not_now("its job has lost the GPU")
        made = self._call(Ops.pause_gpus(self._node, body={"duration": f"{3 * _CHECK_S}s"}))
        pause.callback(self._resume, made["paused_until"])
        self._check("a pause evicts the job", has_passed=_soon(is_evicted))
        self._check_size("the memory comes back", returned_bytes)

    def _resume(self, until: str | None) -> None:
        """End the test's own pause, but not a pause that has replaced it."""
        if all(card["paused_until"] == until for card in self._cards()):
            self._call(Ops.resume_gpus(self._node))

    def _held(self, job: str) -> list[GpuHolderJson]:
        return [holder for card in self._cards() for holder in card["jobs"] if holder["job"] == job]

    def _check_size(self, text: str, measure: Callable[[], int]) -> None:
        has_passed = _soon(lambda: measure() >= _LEAST_BYTES)
        self._check(f"{text}: {measure() // 2**20} MiB", has_passed=has_passed)

    def _check(self, text: str, *, has_passed: bool) -> None:
        self._has_failed |= not has_passed
        self._report("ok" if has_passed else "FAILED", text)

    def _report(self, result: str, text: str) -> None:
        print_lines([f"  {result:9}{text}"])


def _growth(before: list[GpuJson], after: list[GpuJson]) -> int:
    """Return how much more memory is in use, on the GPUs that were measured both times."""
    old, new = (
        {card["uuid"]: card["used_bytes"] for card in cards if card["used_bytes"] is not None}
        for cards in (before, after)
    )
    return sum(new[uuid] - old[uuid] for uuid in old.keys() & new.keys())


def _soon(condition: Callable[[], bool], seconds: float = _CHECK_S) -> bool:
    deadline = time.monotonic() + seconds
    while not (holds := condition()) and time.monotonic() < deadline:
        time.sleep(_POLL_S)
    return holds


def _not_now(cause: str) -> Failure:
    return Failure(
        f"the test can't run now: {cause}",
        remedy="Try again when `jobctl gpu list` shows the node's GPUs as ok and without jobs.",
        exit_code=CONFLICT,
    )
