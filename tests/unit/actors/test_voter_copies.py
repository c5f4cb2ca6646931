"""A worker's logs and outputs reach a voter whole, whatever is lost or restarted on the way."""

import hashlib
import os
import random

import pytest

from actors import addresses, limits
from actors.backends.logs.job_log_summaries import LogSummaries
from actors.backends.logs.job_logs import JobLogs
from actors.backends.logs.output_files import OutputFiles
from actors.backends.spool.spool import directory_name
from actors.backends.voter_copies import DiskInbox, DiskOutbox
from actors.core.cluster.peers import Peers
from actors.core.disk.usage import DiskUsage
from actors.core.disk.voter_copies import RUNNING_LOG, Original, ReadOutputCopy
from actors.core.gpu.measurement import Process, Reading
from actors.core.gpu.meter import GpuMeter
from actors.core.gpu.owner import Running
from actors.core.metrics.summary import ReadMetrics
from actors.core.metrics.usage import UsageSampled
from actors.core.store.state import State
from actors.core.supervisor.attempt_mark import mark_of
from actors.core.supervisor.log_record import STDOUT
from actors.errors import NotFound, ReadOnly
from actors.execution.keep_awake import KeepAwake
from actors.execution.results.outbox_sender import OutboxSender
from actors.execution.results.run_log import Archive, Copies, Forget, RunLog
from actors.model import keys
from actors.model.ids import make_id
from actors.runners.job_supervisor.log_chunks import LogChunks
from actors.runtime import SimHost
from tests.support.archived_logs import prune

ENDED_MS = 1_700_000_000_000
JOB = make_id(ENDED_MS, 1)
ATTEMPT = keys.attempt(JOB, 0, 1)


class Disk:
    """The logs and outputs of one node."""

    def __init__(self, data):
        self.data, self.used_percent = data, 0
        self.open()

    def open(self):
        self.logs, self.outputs = JobLogs(self.data), OutputFiles(self.data / "artifacts")
        parts = self.data, self.logs.archived, self.outputs
        self.outbox = DiskOutbox(self.data, self.logs, self.outputs)
        self.inbox = DiskInbox(*parts, lambda: DiskUsage(self.used_percent, 100))
        self.progress = {}

    def close(self):
        self.logs.close()
        self.outbox.close()

    def restart(self):
        self.close()
        self.open()

    def run_log(self):
        return RunLog(
            self.logs, self.outputs, Copies(self.outbox, self.inbox), on_output=lambda _: None
        )

    def spool(self, attempt, lines, most_bytes=limits.LOG_ATTEMPT_BYTES):
        directory = self.data / "spool" / directory_name(attempt)
        directory.mkdir(parents=True)
        chunks = LogChunks(str(directory), most_bytes)
        for line in range(lines):
            chunks.append(STDOUT, b"%09999d\n" % line, 0, ENDED_MS)
        chunks.close()

    def end(self, attempt, lines, output=b"", **spool):
        self.spool(attempt, lines, **spool)
        self.logs.archive(attempt, ENDED_MS)
        self.outbox.add(Original(attempt, ENDED_MS))
        if output:
            digest = self.outputs.take(*keys.attempt_parts(attempt)[:2], output, ENDED_MS)
            self.outbox.add(Original(attempt, ENDED_MS, digest))

    def send(self, voter, messages=10_000):
        """Send at most this many messages, and return their bytes."""
        sizes = []
        while len(sizes) < messages and (message := self.outbox.next_pieces(self.progress)):
            originals = [piece.original for piece in message.pieces]
            self.progress = dict(
                zip(originals, voter.inbox.receive(message).positions, strict=True)
            )
            sizes.append(len(message.data))
        return sizes

    def log(self, attempt):
        pages = [self.logs.read(attempt)]
        while not pages[-1].end:
            pages.append(self.logs.read(attempt, pages[-1].next_seq))
        return pages

    def copy_of(self, output):
        digest, data = hashlib.sha256(output).hexdigest(), b""
        while piece := self.inbox.read_output(ReadOutputCopy(JOB, 0, digest, len(data))).data:
            data += piece
        return data

    def partial(self):
        return list(self.data.glob("copies/incoming/*/*"))


@pytest.fixture
def worker(tmp_path):
    disk = Disk(tmp_path / "worker")
    yield disk
    disk.close()


@pytest.fixture
def voter(tmp_path):
    disk = Disk(tmp_path / "voter")
    yield disk
    disk.close()


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(4))
def test_copies_equal_their_originals_despite_lost_answers_and_restarts(worker, voter, seed):
    rng = random.Random(seed)
    output = rng.randbytes(700_000)
    attempts = [keys.attempt(JOB, task, 1) for task in range(5)]
    worker.end(attempts[0], 1, output)
    for attempt, lines in zip(attempts[1:], (0, 20, 90, 300), strict=True):
        worker.end(attempt, lines, most_bytes=1_000_000)  # the last log loses its middle
    while True:
        before = worker.progress
        if not worker.send(voter, 1):
            break
        fault = rng.randrange(6)
        if fault == 0:
            worker.progress = before
        elif fault < 3:
            (worker, voter)[fault - 1].restart()
    assert [voter.log(each) for each in attempts] == [worker.log(each) for each in attempts]
    assert voter.copy_of(output) == output
    assert not voter.partial()


@pytest.mark.slow
def test_the_log_of_a_running_attempt_is_readable_and_sent_only_once(worker, voter):
    (directory := worker.logs.spool_directory(ATTEMPT)).mkdir(parents=True)
    chunks, sent = LogChunks(str(directory), limits.LOG_ATTEMPT_BYTES), []
    for lines in (300, 302):
        while chunks.next_seq < lines:
            chunks.append(STDOUT, b"%09999d\n" % chunks.next_seq, 0, ENDED_MS)
        worker.outbox.add(Original(ATTEMPT, ENDED_MS + lines, RUNNING_LOG))
        worker.progress = {}
        sent.append(sum(worker.send(voter)))
        assert sum(len(page.lines()) for page in voter.log(ATTEMPT)) == lines
    assert sent[1] < sent[0] / 4
    chunks.close()
    worker.logs.archive(ATTEMPT, ENDED_MS)
    worker.outbox.add(Original(ATTEMPT, ENDED_MS))
    worker.send(voter)
    assert voter.log(ATTEMPT) == worker.log(ATTEMPT) and not voter.partial()


def test_a_copy_resumes_after_both_nodes_restart_and_is_unseen_until_complete(worker, voter):
    worker.end(ATTEMPT, 200)
    first = worker.send(voter, 10)
    with pytest.raises(NotFound):
        voter.log(ATTEMPT)
    worker.restart()
    voter.restart()
    _, *rest = worker.send(voter)  # the answer to the first message says where to continue
    assert sum(first + rest) == worker.logs.archived.find(ATTEMPT).bytes
    assert voter.log(ATTEMPT) == worker.log(ATTEMPT)


def test_short_logs_share_a_message(worker, voter):
    for task in range(10):
        worker.end(keys.attempt(JOB, task, 1), 1)
    assert len(worker.send(voter)) == 1


def test_an_output_that_was_damaged_on_the_voter_is_sent_again(worker, voter):
    output = b"1" * 300_000
    worker.end(ATTEMPT, 0, output)
    worker.send(voter, 1)
    (part,) = voter.partial()
    part.write_bytes(bytes(part.stat().st_size))
    worker.send(voter)
    assert voter.copy_of(output) == output


def test_outputs_of_different_attempts_are_never_confused(worker, voter):
    voter.outputs.take(JOB, 0, b"the voter's own", ENDED_MS)
    worker.end(ATTEMPT, 0, b"1" * 300_000)
    worker.send(voter, 1)
    worker.end(keys.attempt(JOB, 0, 2), 0, b"2" * 300_000)
    worker.send(voter)
    assert voter.copy_of(b"2" * 300_000) == b"2" * 300_000
    assert voter.outputs.read(JOB, 0) == b"the voter's own"
    with pytest.raises(NotFound):
        voter.copy_of(b"1" * 300_000)


def test_copies_expire_when_their_originals_do(worker, voter):
    worker.end(ATTEMPT, 100, b"output")
    worker.send(voter)
    for age_s, gone in ((99, 0), (101, 1)):
        limit = (ENDED_MS + age_s * 1000, 100, 1 << 30)
        assert (prune(voter.logs, *limit), voter.outputs.prune(*limit)) == (gone, gone)


def test_an_abandoned_partial_copy_is_deleted(worker, voter):
    worker.end(ATTEMPT, 100)
    worker.send(voter, 1)
    voter.inbox.prune()
    (part,) = voter.partial()
    os.utime(part, (0, part.stat().st_mtime - limits.PARTIAL_COPY_KEEP_S - 1))
    voter.inbox.prune()
    assert not voter.partial()


@pytest.mark.limits("UNCOPIED_ORIGINALS")
def test_originals_that_are_gone_or_displaced_leave_the_outbox(worker, voter, monkeypatch):
    monkeypatch.setattr(limits, "UNCOPIED_ORIGINALS", 2)
    attempts = [keys.attempt(make_id(ENDED_MS, number), 0, 1) for number in range(3)]
    for attempt in attempts:
        worker.end(attempt, 1)
    worker.logs.delete(make_id(ENDED_MS, 1))
    worker.send(voter)
    assert [bool(voter.logs.archived.find(each)) for each in attempts] == [False, False, True]


def test_a_damaged_outbox_is_replaced(worker, voter):
    (worker.data / "copies").mkdir()
    (worker.data / "copies" / "outbox.sqlite").write_bytes(b"damaged" * 1000)
    worker.end(ATTEMPT, 1)
    worker.send(voter)
    assert voter.log(ATTEMPT) == worker.log(ATTEMPT)


def test_a_job_that_is_deleted_during_its_copy_leaves_nothing(worker, voter):
    host = SimHost(1)
    host.spawn(voter.run_log, addresses.RUN_LOG)
    worker.end(ATTEMPT, 100, b"1" * 900_000)
    worker.send(voter, 10)
    assert voter.log(ATTEMPT) and voter.partial()
    host.tell(addresses.RUN_LOG, Forget(JOB))
    host.run_for(1)
    assert len(worker.send(voter)) == 1
    assert not (voter.logs.archived.find(ATTEMPT) or voter.partial() or voter.outputs.jobs())


def test_a_voter_with_a_nearly_full_disk_refuses_copies(worker, voter):
    worker.end(ATTEMPT, 1)
    voter.used_percent = 85
    with pytest.raises(ReadOnly):
        worker.send(voter)


class Pc:
    """The actors of a worker whose three voters are away until they are added."""

    def __init__(self, disk):
        self.host, self.state, self.disk, self.is_awake = SimHost(1), State(), disk, False
        peers = Peers("pc")
        peers._voters = ("n1", "n2", "n3")
        self.host.spawn(disk.run_log, addresses.RUN_LOG)
        self.host.spawn(lambda: KeepAwake(self, bool), addresses.KEEP_AWAKE)
        self.host.spawn(lambda: OutboxSender(self.state, peers), addresses.OUTBOX_SENDER)

    def hold(self):
        self.is_awake = True
        return ""

    def release(self):
        self.is_awake = False

    def finish(self, needs_copy=True):
        self.disk.spool(ATTEMPT, 50)
        self.host.ask(addresses.RUN_LOG, Archive(ATTEMPT, needs_copy=needs_copy))

    def add_voter(self, name, disk):
        self.host.spawn(disk.run_log, f"jobd://{name}{addresses.PEER_DOOR}")


@pytest.mark.slow
@pytest.mark.parametrize("name", ["n1", "n2", "n3"])
def test_a_worker_stays_awake_until_any_voter_has_the_copy(worker, voter, name):
    pc = Pc(worker)
    pc.finish()
    pc.host.run_for(200)
    assert pc.is_awake
    pc.add_voter(name, voter)
    pc.host.run_for(30)
    assert voter.log(ATTEMPT) == worker.log(ATTEMPT)
    assert not pc.is_awake


@pytest.mark.slow
def test_a_worker_without_voters_may_sleep_after_a_while_and_copies_later(worker, voter):
    pc = Pc(worker)
    pc.finish()
    pc.host.run_for(limits.FILE_SILENT_S + 5)
    assert not pc.is_awake
    pc.add_voter("n1", voter)
    pc.host.run_for(30)
    assert voter.log(ATTEMPT) == worker.log(ATTEMPT)


def test_a_voter_copies_nothing(worker):
    pc = Pc(worker)
    pc.finish(needs_copy=False)
    pc.host.run_for(5)
    assert not pc.is_awake and not (worker.data / "copies").exists()


@pytest.mark.slow
def test_a_summary_is_copied_with_values_that_its_log_has_dropped(worker, voter):
    directory = worker.logs.spool_directory(ATTEMPT)
    directory.mkdir(parents=True)
    chunks, summaries = (
        LogChunks(str(directory), 400_000),
        LogSummaries(worker.logs, meter=GpuMeter),
    )
    for n in range(100):
        chunks.append(STDOUT, b"loss=%d\n%09999d\n" % (n, 0), 0, ENDED_MS)
        summaries.catch_up()
    chunks.close()
    worker.logs.archive(ATTEMPT, ENDED_MS)
    asked = ReadMetrics(ATTEMPT, with_curves=True)
    found = LogSummaries(worker.logs, meter=GpuMeter).read(asked)  # as after a restart
    assert chunks.dropped_bytes
    assert [point.value for point in found.curves["loss"]] == list(range(100))
    worker.outbox.add(Original(ATTEMPT, ENDED_MS))
    worker.send(voter)
    assert LogSummaries(voter.logs, meter=GpuMeter).read(asked) == found


@pytest.mark.slow
@pytest.mark.parametrize("lines", [0, 1, 200])
def test_usage_outlives_a_restart_and_is_copied_with_a_log_of_any_length(worker, voter, lines):
    worker.spool(ATTEMPT, lines)
    for minute, size in enumerate((14, 6), 1):  # the node restarts before each sample
        meter, mark = GpuMeter(), mark_of(ATTEMPT)
        own = (Process(1, "python", size, mark, 3),)
        card = Reading(uuid="g", index=0, name="", memory_bytes=24, used_bytes=size, processes=own)
        meter.read((card,), {mark: Running(JOB, ())})
        sampled = UsageSampled(60_000 * minute, {ATTEMPT: (0, 1)})
        LogSummaries(worker.logs, lambda meter=meter: meter).add_usage(sampled)
    LogSummaries(worker.logs, meter=GpuMeter).archive_with_usage(ATTEMPT, ENDED_MS, lines)
    worker.outbox.add(Original(ATTEMPT, ENDED_MS))
    worker.send(voter)
    asked = ReadMetrics(ATTEMPT, with_curves=False, with_usage=True)
    usage = LogSummaries(voter.logs, meter=GpuMeter).read(asked).usage
    assert [point.value for point in usage.curves["gpu_memory_bytes"]["g"]] == [14, 6]
    assert [gpu.peak_bytes for gpu in usage.peaks] == [14]
    assert voter.log(ATTEMPT) == worker.log(ATTEMPT)
    for disk in (worker, voter):  # the summary counts toward the size limit
        assert prune(disk.logs, ENDED_MS, 60, keep_bytes=1) == 1
