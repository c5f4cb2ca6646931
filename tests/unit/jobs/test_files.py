"""The decisions about a job's files: references, results, placement and the tree that it gets."""

from __future__ import annotations

import pytest
from msgspec.structs import replace

from actors.core import job
from actors.core.cluster import session
from actors.core.files import holders
from actors.core.files.layout import lay_out
from actors.core.files.listing import FileEntry
from actors.core.files.patterns import Patterns
from actors.core.files.references import is_referenced
from actors.core.job.files.artifact_records import delete_artifacts
from actors.core.job.files.file_sets import check_sent, holders_for, put_template, remove_template
from actors.core.job.kept_files.artifacts import (
    Collected,
    has_artifacts,
    release_gpus,
    with_artifacts,
)
from actors.core.job.stopping.stop_reasons import DRAINED
from actors.core.placement import Candidate, NodeCapacity, NodeRoom, place
from actors.core.scheduling.explain import explain
from actors.core.store.state import State
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import InvalidInput, InvalidSpec, NotFound
from actors.model import keys
from actors.model.gpu import GpuRequest
from actors.model.job_files import FileSource
from actors.model.spec import JobSpec
from tests.unit.jobs.file_sets import (
    KEPT,
    PC,
    A,
    B,
    evict,
    leave,
    sent,
    store,
    with_an_absent_holder,
)
from tests.unit.jobs.given import NODE, Given
from tests.unit.jobs.gpu_node import GpuNode, card


def test_a_job_refers_to_its_sets_until_it_is_evicted_and_its_result_outlives_it():
    given = Given()
    store(given, A)
    job_id = given.accept(files=sent(A), artifacts=KEPT)
    leave(given, job_id, B)
    assert is_referenced(given.state, A)
    evict(given, job_id)
    assert (is_referenced(given.state, A), is_referenced(given.state, B)) == (False, True)
    assert given.state.get(keys.artifacts(job_id, 0)).record.name
    later = given.accept(files=(FileSource(job=job_id),))
    given.commit(delete_artifacts(given.state, [keys.artifacts(job_id, 0)], given.now))
    assert is_referenced(given.state, B), "the later job has its own reference"
    given.finish(given.claim(later))
    evict(given, later)
    assert not is_referenced(given.state, B)


def test_a_job_is_not_accepted_if_its_set_is_deleted_meanwhile():
    given = Given()
    store(given, A)
    accept = given.try_accept(files=sent(A))
    given.commit(Txn((), ((keys.file_set(A), None),)))
    assert given.conflicts(accept)


def test_a_set_that_a_user_names_must_be_on_a_majority():
    given = Given()
    store(given, A, copies="none")
    with pytest.raises(NotFound):
        check_sent(given.state, JobSpec(name="a", type="command", files=sent(A)))


def test_a_later_attempt_replaces_the_result_which_no_job_can_use_before_the_end():
    given = Given()
    job_id = given.accept(artifacts=KEPT)
    leave(given, job_id, A, "preempted")
    with pytest.raises(InvalidSpec, match=f"has not finished.*`jobctl job wait {job_id}`"):
        given.accept(files=(FileSource(job=job_id),))
    leave(given, job_id, B)
    assert (is_referenced(given.state, A), is_referenced(given.state, B)) == (False, True)
    assert given.state.get(keys.artifacts(job_id, 0)).record.attempt == 2


def test_a_template_refers_to_its_current_sets_only():
    given = Given()
    for digest in (A, B):
        store(given, digest)
    for files, referenced in ((sent(A), [A]), (sent(A, B), [A, B]), (sent(B), [B])):
        spec = JobSpec(name="nightly", type="command", files=files)
        given.commit(Txn(*put_template(given.state, "nightly", spec)))
        assert [each for each in (A, B) if is_referenced(given.state, each)] == referenced
    assert not put_template(given.state, "nightly", spec).ops
    given.commit(Txn((), remove_template(given.state, "nightly")))
    assert not is_referenced(given.state, B)


@pytest.mark.parametrize("change", ["it returns", "it is removed", "another node holds the set"])
def test_a_job_waits_while_all_holders_of_a_set_are_away(change):
    node, job_id = with_an_absent_holder()
    given, other = node.given, node.submit()
    assert set(node.running()) == {other}
    (reason,) = explain(given.state, job_id, node.scheduler.rooms, given.now)["reasons"]
    assert (reason["code"], reason["holders"]) == ("files", [PC])
    assert reason["message"].startswith(f"waiting for pc ({PC}) to return")
    if change == "it returns":
        given.commit(session.open_session(given.state, PC, 2, "pc", given.now))
    elif change == "it is removed":  # the attempt then fails with the reason `files`
        given.commit(Txn((), ((keys.node(PC), None),)))
    else:
        store(given, A, holders=(PC, NODE))
    node.settle()
    assert job_id in node.running()
    told = explain(given.state, job_id, node.scheduler.rooms, given.now)["reasons"]
    assert [each["code"] for each in told] == ([] if "holds" in change else ["fetching"])


@pytest.mark.parametrize(("size_bytes", "first"), [(2**30, PC), (1000, NODE)])
def test_the_holder_of_large_files_is_preferred_to_an_emptier_node(size_bytes, first):
    given = Given()
    given.commit(session.open_session(given.state, PC, 1, "pc", given.now))
    store(given, A, holders=(PC,), size_bytes=size_bytes)
    spec = JobSpec(name="a", type="command", files=sent(A))
    rooms = [
        NodeRoom(NodeCapacity(name, 4, free, 1, 1, 1, 1, frozenset(("command",))))
        for name, free in ((NODE, 4), (PC, 1))
    ]
    near = holders_for(given.state, spec).best
    placed = place([Candidate(name, 0, spec, near=near) for name in "xy"], rooms, 2)
    assert [each.nodes[0] for each in placed] == [first, NODE]


def test_the_next_job_gets_the_gpu_while_artifacts_are_collected():
    node = GpuNode(card(0, 24))
    first, second = (node.submit(gpu=GpuRequest(1), artifacts=KEPT) for _ in range(2))
    assert node.pending() == {second}
    node.given.commit(release_gpus(node.given.state, keys.attempt(first, 0, 1), node.given.now))
    node.settle()
    assert {each: len(gpus) for each, gpus in node.running().items()} == {first: 0, second: 1}
    node.end(first)


@pytest.mark.parametrize(
    ("exit_", "is_collected"),
    [
        (ExitRecord(reason="exit", code=1), True),
        (ExitRecord(reason="timeout"), True),
        (ExitRecord(reason="lost"), True),
        (ExitRecord(reason="killed", started_ms=1), True),
        (ExitRecord(reason="killed", started_ms=1, kill_reason=DRAINED), False),
        (ExitRecord(reason="killed"), False),
        (ExitRecord(reason="spawn", started_ms=1), False),
    ],
)
def test_which_exits_have_artifacts(exit_, is_collected):
    assert has_artifacts(JobSpec(name="a", type="command", artifacts=KEPT), exit_) is is_collected


def test_a_cancelled_attempt_stays_cancelled_if_collecting_fails():
    cancelled = job.Ending("cancelled", "cancelled")
    assert with_artifacts(cancelled, Collected(problem="full")) == replace(cancelled, detail="full")


@pytest.mark.parametrize(
    ("pattern", "covered"),
    [
        (".", "a.csv .b.csv model/w out/x/y.png out/z.png d[1]"),
        ("./model/", "model/w"),
        ("mod", ""),
        ("*.csv", "a.csv .b.csv"),
        ("*.png", ""),
        ("**/*.png", "out/x/y.png out/z.png"),
        ("out/**/**/y.*", "out/x/y.png"),
        ("out/*", "out/x/y.png out/z.png"),
        ("d[1]", "d[1]"),
    ],
)
def test_a_pattern_covers_its_matches_and_a_search_finds_them(pattern, covered):
    paths = ["a.csv", ".b.csv", "model/w", "out/x/y.png", "out/z.png", "d[1]"]
    patterns = Patterns([pattern])
    assert list(filter(patterns.covers, paths)) == covered.split()
    assert patterns.unmatched(paths) == (() if covered else (pattern,))
    for path in covered.split():
        folder = path.rpartition("/")[0]
        assert not folder or patterns.may_cover_inside(folder)
        assert any(path.startswith(root) for root in patterns.roots())


def test_a_search_reads_each_folder_once_and_no_other_folders():
    patterns = Patterns(["out/a/*.png", "out", "out-2/x", "logs/*/x"])
    assert patterns.roots() == ["logs", "out", "out-2/x"]
    assert not patterns.may_cover_inside("data")


def paths(parts, work=""):
    return [entry.path + "/" * (entry.kind == "directory") for entry in lay_out(parts, work)]


def test_a_later_file_replaces_an_earlier_one_but_not_a_folder():
    script, plain = FileEntry("run", is_executable=True), FileEntry("run")
    assert lay_out([(FileSource(), [script]), (FileSource(), [plain])]) == [plain]
    with pytest.raises(InvalidInput, match="isn't a folder"):
        lay_out([(FileSource(), [FileEntry("run/a")]), (FileSource(), [plain])])


def test_no_entry_can_write_through_the_link_of_another():
    link = FileEntry("up", "link", target=".")
    with pytest.raises(InvalidInput):
        lay_out([(FileSource(), [link]), (FileSource(target="up/x"), [FileEntry("a")])])


def test_a_container_gets_its_folders_but_not_those_above_an_absolute_target():
    parts = [(FileSource(target=target), [FileEntry("a")]) for target in ("/usr/src", "x/y")]
    assert paths(parts, "jobd/work") == [
        "jobd/work/",
        "jobd/work/x/",
        "jobd/work/x/y/",
        "jobd/work/x/y/a",
        "usr/src/",
        "usr/src/a",
    ]


def test_a_set_that_has_been_deleted_can_not_be_promised():
    with pytest.raises(NotFound):
        holders.promise(State(), "0" * 64, ["a"], 0)
