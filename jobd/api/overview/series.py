"""The handler for /series: the cluster's load over time, as columns for a chart."""

from __future__ import annotations

from collections import defaultdict
from collections.abc import Callable
from typing import Final

import msgspec

from actors.core.scheduling.load import Load
from actors.history.load_series import SAMPLE_S
from jobd.api.base.reading import beside_loop
from jobd.api.routing.call import Call, Reply
from jobd.api.routing.declaration import Routes
from jobd.api.routing.query import ReadQuery, Since, moment_or_ago

_POINTS: Final = 720

ROUTES: Final = Routes()


class SeriesQuery(ReadQuery, frozen=True, forbid_unknown_fields=True, kw_only=True):
    """`since` is a moment (RFC 3339) or how long ago (`1h`)."""

    since: Since = "24h"


class GpuSeries(msgspec.Struct, frozen=True):
    """A GPU's memory over time. Values are null while the GPU or its node was unavailable."""

    node: str
    uuid: str
    memory_bytes: int
    reserved_bytes: list[int | None]
    foreign_bytes: list[int | None]


class Series(msgspec.Struct, frozen=True, kw_only=True):
    """The load over time.

    `times` has the start of each interval in Unix seconds. Each value is the highest sample in its
    interval.
    """

    step_s: int
    times: list[int]
    slots_total: list[int]
    slots_used: list[int]
    queued: list[int]
    gpus: list[GpuSeries]


@ROUTES.add("GET", "/series", "read", "Get the load over time", returns=Series)
async def get_series(call: Call[SeriesQuery, None]) -> Reply:
    """Return up to a day of slot usage, queue length and GPU memory, as this node observed them."""
    since_ms = moment_or_ago("since", call.query.since, call.clock())
    samples = [sample for sample in await call.gateway.reads.loads() if sample[0] >= since_ms]
    return Reply(await beside_loop(lambda: series_of(samples)))


def series_of(samples: list[tuple[int, Load]]) -> Series:
    """Return samples in steps that are long enough for a chart's width."""
    step_s = SAMPLE_S * (len(samples) // _POINTS + 1)
    by_time: dict[int, list[Load]] = defaultdict(list)
    for time_ms, load in samples:
        by_time[time_ms // 1000 // step_s * step_s].append(load)
    times = sorted(by_time)
    steps = [by_time[time] for time in times]
    return Series(
        step_s=step_s,
        times=times,
        slots_total=_peaks(steps, lambda load: load.slots_total),
        slots_used=_peaks(steps, lambda load: load.slots_used),
        queued=_peaks(steps, lambda load: load.queued),
        gpus=_gpus(steps),
    )


def _peaks(steps: list[list[Load]], figure: Callable[[Load], int]) -> list[int]:
    return [max(map(figure, step)) for step in steps]


def _gpus(steps: list[list[Load]]) -> list[GpuSeries]:
    gpus: dict[tuple[str, str], GpuSeries] = {}
    for i, step in enumerate(steps):
        for card in {card for load in step for card in load.gpus}:
            key = (card.node, card.uuid)
            if key not in gpus:
                gpus[key] = GpuSeries(
                    *key, card.memory_bytes, [None] * len(steps), [None] * len(steps)
                )
            gpu = gpus[key]
            gpu.reserved_bytes[i] = max(gpu.reserved_bytes[i] or 0, card.reserved_bytes)
            gpu.foreign_bytes[i] = max(gpu.foreign_bytes[i] or 0, card.foreign_bytes)
    return [gpus[key] for key in sorted(gpus)]
