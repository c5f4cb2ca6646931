"""Start the actors that keep this node's job logs and outputs, and copy a worker's to a voter."""

from __future__ import annotations

from collections.abc import Callable
from functools import partial
from pathlib import Path

from actors import addresses
from actors.backends.disks.disk import disk_usage
from actors.backends.logs.job_log_summaries import LogSummaries
from actors.backends.logs.job_logs import JobLogs, attempts_in, spools_of
from actors.backends.logs.output_files import OutputFiles
from actors.backends.machine.attempt_usage import usages_of
from actors.backends.voter_copies import DiskInbox, DiskOutbox
from actors.core.cluster.peers import Peers
from actors.core.gpu.meter import GpuMeter
from actors.core.store.state import State
from actors.execution.restart_watch import RestartWatch
from actors.execution.results.outbox_sender import OutboxSender
from actors.execution.results.run_log import Copies, RunLog
from actors.execution.usage_sampler import UsageSampler
from jobd.node.config import Config
from jobd.node.wiring.actors import PinnedActors


def start_job_logs(
    actors: PinnedActors,
    state: State,
    peers: Peers,
    data: Path,
    outputs: OutputFiles,
    config: Config,
    meter: Callable[[], GpuMeter],
    on_output: Callable[[str], object],
) -> None:
    """Spawn the actors that own, send and watch the logs and outputs, and sample the usage."""

    def run_log() -> RunLog:
        logs = JobLogs(data, config.execution.pools)
        outbox = DiskOutbox(data, logs, outputs)
        inbox = DiskInbox(data, logs.archived, outputs, partial(disk_usage, data))
        copies, summaries = Copies(outbox, inbox), LogSummaries(logs, meter)
        return RunLog(logs, outputs, copies, summaries, on_output=on_output)

    actors.spawn(addresses.RUN_LOG, run_log)
    actors.spawn(addresses.OUTBOX_SENDER, lambda: OutboxSender(state, peers))
    actors.spawn(addresses.RESTART_WATCH, lambda: RestartWatch(state, peers))
    attempts = partial(attempts_in, spools_of(data))
    actors.spawn(addresses.USAGE_SAMPLER, lambda: UsageSampler(attempts, usages_of))
