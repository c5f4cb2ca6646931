"""Start the process that measures a node's GPUs, and the actor that holds the measurements."""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import partial

from actors import addresses
from actors.backends.gpu.probe import Probe
from actors.core.gpu.cards import Cards
from actors.core.gpu.foreign import Thresholds
from actors.core.gpu.measurement import GpuProbe
from actors.core.spec.quantity import duration_ms
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.execution.assembly import Live
from actors.execution.gpus import Gpus
from actors.execution.scheduler import Scheduler
from actors.execution.supervisor_link import SupervisorLink
from actors.model import keys
from actors.model.gpu import GpuWorker
from actors.runtime import LoopHost
from jobd.node.config import GpuSection
from jobd.node.wiring.actors import PinnedActors
from jobd.node.wiring.local_stops import has_ended_unrecorded, local_stops


def gpu_probe(host: LoopHost) -> Probe:
    """Return what tells the actor what it measures."""
    return Probe(host.beside, lambda found: host.tell(addresses.GPUS, found))


def start_gpus(
    actors: PinnedActors,
    view: View,
    node: str,
    probe: GpuProbe,
    settings: GpuSection,
    idle_s: Callable[[str], float],
) -> Live[Gpus]:
    """Spawn the actor, before those that ask it."""

    def cards() -> Cards:
        return Cards(
            headroom_bytes=settings.headroom_bytes,
            foreign=settings.foreign,
            thresholds=Thresholds(
                load_percent=settings.foreign_load_percent,
                memory_percent=settings.foreign_memory_percent,
                after_ms=duration_ms(settings.foreign_after) or 0,
                ignored=settings.ignored_programs,
            ),
        )

    def workers() -> dict[GpuWorker, str]:
        return actors.get(addresses.SCHEDULER, Scheduler).gpu_workers

    def kept_gpus(idle: Mapping[str, float]) -> Iterable[tuple[str, Txn]]:
        return actors.get(addresses.SCHEDULER, Scheduler).kept_gpus(idle)

    stops, has_ended = partial(local_stops, actors), partial(has_ended_unrecorded, actors, view)

    def has_started(attempt: str) -> bool:
        spec = view.get(keys.spec(keys.attempt_parts(attempt)[0]))
        assert spec is not None, "an attempt has its spec"
        held = actors.get(addresses.supervisor(spec.record.executor), SupervisorLink).held(attempt)
        return held is not None and held.state == "running"

    return Live(
        actors.spawn,
        addresses.GPUS,
        lambda: Gpus(
            view, node, probe, cards(), stops, workers, has_ended, has_started, idle_s, kept_gpus
        ),
    )
