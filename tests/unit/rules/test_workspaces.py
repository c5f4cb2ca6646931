"""A workspace is one lasting folder on one node, whatever else happens to its jobs and nodes.

`tests/sim/jobs/workspace.py` has the races, and `tests/integration/week` the real folders.
"""

from __future__ import annotations

import re

import msgspec
import pytest
from msgspec.structs import replace

from actors import limits
from actors.core import job
from actors.core.cluster import node_state, session
from actors.core.cluster.disk_conditions import disk_conditions
from actors.core.disk.disk_users import DiskItem, Disks
from actors.core.disk.usage import DiskUsage
from actors.core.disk.workspace_paths import PathSize, WorkspaceUsage
from actors.core.job import steering
from actors.core.job.apps.isolated_children import as_isolated_child
from actors.core.job.files import moves, workspace_life
from actors.core.job.files.checkpoint_wait import bound_to
from actors.core.job.files.workspace import node_name_of
from actors.core.placement import NodeCapacity, NodeRoom
from actors.core.retention.sole_copies import SoleCopy, of_task, of_workspace, takers, why_unfit
from actors.core.scheduling.explain import explain
from actors.core.spec.job_types import JOB_TYPES
from actors.core.store.level import not_yet
from actors.core.store.txn import Txn
from actors.errors import Conflict, Forbidden, NotFound
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.gpu import GpuRequest
from actors.model.node import NodeProfile, NodeRecord
from actors.model.resources import Resources
from actors.model.spec import Checkpoint, JobSpec, Placement, Retry, Trigger
from jobd.cli.base.progress import why_lines
from jobd.files.workspaces.local_workspace import LocalWorkspace
from tests.sim.jobs.workspace import ID, IN_WORKSPACE
from tests.unit.jobs.given import NODE
from tests.unit.jobs.resuming import resume, try_resume
from tests.unit.rules.work import change, on_terminal, set_level
from tests.unit.rules.workspace_project import OTHER, Project

JOB = {"name": "j", "type": "command", "cmd": "true", "workspace": {"id": ID}}


@pytest.fixture
def it():
    return Project()


def _hold(it, job_id, attempt):
    it.commit(it.try_steer(job_id, steering.hold))
    it.finish(attempt, "preempted")


def _lose_node(it, job_id, attempt):
    it.lose_node()
    it.due(attempt)
    it.commit(session.open_session(it.state, NODE, 2, "first", it.now))
    it.session = it.state.revision


@pytest.mark.parametrize(
    "interrupt",
    [
        _hold,
        _lose_node,
        lambda it, _, attempt: it.finish(attempt, "preempted"),
        lambda it, _, attempt: it.finish(attempt, "failed"),
    ],
    ids=["hold", "lost node", "preemption", "retry"],
)
def test_a_resumable_run_keeps_its_turn_until_it_is_cancelled(it, interrupt):
    training = it.run(
        retry=Retry(max_attempts=2), checkpoint=Checkpoint(folder=True, is_chosen=True)
    )
    evaluation = it.run(priority=100, preempt=True)
    interrupt(it, training, it.claim(training))
    assert it.waits_for(evaluation) == "workspace"
    it.commit(job.cancel(it.state, training, "", it.now))
    it.claim(evaluation)
    assert not it.job(evaluation).after_failure


def test_a_run_hears_of_the_failure_before_it_even_through_a_cancelled_run(it):
    training, unwanted, evaluation = it.run(), it.run(), it.run()
    it.finish(it.claim(training), "failed")
    it.commit(job.cancel(it.state, unwanted, "", it.now))
    it.claim(evaluation)
    assert it.job(evaluation).after_failure == training


def test_runs_start_in_the_order_in_which_they_become_due(it):
    tonight, soon = (it.run(trigger=Trigger(delay_ms=delay_ms)) for delay_ms in (9000, 5000))
    now = it.run()
    it.due(keys.job(tonight))
    late = it.run()
    assert it.workspace.line == (now, soon, tonight, late)


def test_a_failure_that_a_run_never_waited_for_gives_no_notice(it):
    it.finish(it.claim(it.run()), "failed")
    it.claim(later := it.run())
    assert not it.job(later).after_failure


def test_only_the_newest_job_is_resumed_and_only_in_its_workspace(it):
    with pytest.raises(Conflict, match="only be resumed there"):
        try_resume(it, it.first, priority=1)
    resumed = resume(it, it.first)
    with pytest.raises(Conflict, match=f"that is job {resumed}"):
        try_resume(it, it.first)


def test_a_run_waits_through_a_drain_until_an_evacuation_moves_the_workspace(it):
    it.commit(node_state.drain(it.state, NODE, "requeue", by_ms=0, now_ms=it.now))
    waiting = it.run()
    record, spec = it.job(waiting), it.state.get(keys.spec(waiting)).record
    assert bound_to(it.state, waiting, record, 0, record, spec) == (NODE, None)
    assert it.waits_for(waiting, **it.elsewhere) == "checkpoint"
    it.commit(moves.arrive(it.state, moves.workspace_move(it.state, ID), OTHER, it.now))
    assert (it.waits_for(waiting), it.waits_for(waiting, **it.elsewhere)) == ("checkpoint", "")


@pytest.mark.parametrize(
    ("nodes", "order"),
    [
        ("large small", "large small"),
        ("small large", "large small"),
        ("large larger", "large larger"),
        ("small cordoned", "cordoned small"),
        ("cordoned small larger", "larger cordoned small"),
        ("unknown large", "large unknown"),
        ("small", "small"),
    ],
)
def test_an_evacuation_prefers_a_node_that_could_run_a_workspaces_jobs(it, nodes, order):
    for node, cores in {"small": 1, "large": 4, "larger": 8, "cordoned": 8}.items():
        profile = NodeProfile(4, Resources(cpu_milli=cores * 1000), ("command",))
        record = NodeRecord(node, profile=profile, cordoned=node == "cordoned")
        it.commit(Txn((), ((keys.node(node), encode(record)),)))
    it.run(resources=Resources(cpu_milli=2000), placement=Placement(node=NODE))
    assert takers(it.state, SoleCopy("workspace", ID), nodes.split(), ()) == order.split()
    assert [node for node in nodes.split() if why_unfit(it.state, ID, node)] in ([], ["small"])
    assert "cpu" in why_unfit(it.state, ID, "small")


def test_a_record_of_an_earlier_release_names_a_removed_node_by_its_id(it):
    stored = msgspec.msgpack.encode(msgspec.structs.astuple(it.workspace)[:11])
    opened = msgspec.msgpack.decode(stored, type=type(it.workspace))
    assert opened == it.workspace
    assert node_name_of(it.state, replace(opened, node="gone")) == "gone"


def test_a_run_for_another_node_waits_until_the_workspace_can_follow(it):
    moving = it.run(placement=Placement(node=OTHER))
    assert not it.waits_for(moving, **it.elsewhere)
    it.lose_node()
    assert it.waits_for(moving, **it.elsewhere) == "checkpoint"


def test_a_retry_repeats_only_a_move_that_never_happened(it):
    def node_of_retry(job_id, new_id):
        who = {"principal": "", "body_hash": ""}
        it.commit(job.retry_job(it.state, job_id, new_id, now_ms=it.now, **who))
        return it.state.get(keys.spec(new_id)).record.placement.node

    started, cancelled = (it.run(placement=Placement(node=node)) for node in (NODE, OTHER))
    it.finish(it.claim(started))
    it.commit(job.cancel(it.state, cancelled, "", it.now))
    assert node_of_retry(started, "1" * 26) is None
    assert node_of_retry(cancelled, "2" * 26) == OTHER


def test_a_run_that_can_never_fit_is_refused_unless_it_moves_the_workspace(it):
    with pytest.raises(Conflict, match="can never run this job") as refused:
        it.run(gpu=GpuRequest(1))
    assert "--node" in refused.value.remedy
    it.run(gpu=GpuRequest(1), placement=Placement(node=OTHER))


def test_the_refusal_names_a_node_that_fits(it):
    profile = NodeProfile(4, Resources(), ("command",), labels={"room": "attic"})
    said = NodeRecord("pc", profile=profile)
    it.commit(Txn((), ((keys.node(OTHER), encode(said)),)))
    with pytest.raises(Conflict) as refused:
        it.run(placement=Placement(labels={"room": "attic"}))
    assert refused.value.remedy.endswith("add `--node pc`")


def test_a_run_is_refused_if_an_earlier_run_takes_the_workspace_where_it_can_never_fit(it):
    it.run(placement=Placement(node=OTHER))
    with pytest.raises(Conflict, match=f"node {OTHER}, which can never run this job"):
        it.run(gpu=GpuRequest(1))


def test_a_queued_run_is_claimed_to_be_failed_once_it_turns_out_that_it_can_never_fit(it):
    interrupted = it.run()
    it.finish(it.claim(interrupted), "preempted")
    queued = it.run()
    unfit = NodeRecord(NODE, profile=NodeProfile(4, Resources(), ("python",)))
    it.commit(node_state.describe(it.state, NODE, unfit, now_ms=it.now))
    assert it.waits_for(interrupted, **it.elsewhere) == "checkpoint"  # it has work there
    it.commit(job.cancel(it.state, interrupted, "", it.now))
    assert moves.awaited_by(it.state, it.claim(queued, **it.elsewhere)) is None


def test_a_workspace_outlasts_its_jobs_and_is_a_sole_copy_without_them(it):
    assert not list(of_task(it.state, NODE, it.first, 0, it.now))
    it.now += 3_600_000
    while txn := job.evict(it.state, [it.first], now_ms=it.now):
        it.commit(txn)
    assert it.state.get(keys.job(it.first)) is None
    assert [item.name for item in of_workspace(it.state, NODE, ID)] == [ID]
    assert it.waits_for(it.run(), **it.elsewhere) == "checkpoint"


def test_a_removed_node_ends_the_wait_and_the_error_says_how_to_start_anew(it):
    waiting = it.run()
    it.commit(Txn((), ((keys.node(NODE), None), (keys.session(NODE), None))))
    assert moves.awaited_by(it.state, it.claim(waiting, **it.elsewhere)) is None
    assert it.workspace.node == NODE
    with pytest.raises(Conflict, match="removed") as refused:
        it.run()
    assert "jobctl workspace delete DIR --all" in refused.value.remedy


def test_a_deletion_lasts_until_every_node_has_confirmed_it(it):
    it.commit(workspace_life.delete(it.state, ID, it.now))
    with pytest.raises(NotFound):
        job.retry_job(it.state, it.first, ID, now_ms=it.now, principal="", body_hash="")
    for node in (OTHER, NODE):
        assert workspace_life.fate_of_copy(it.state, ID, node, 1) == "delete"
        it.commit(workspace_life.sign_off(it.state, ID, node, it.now))
    assert it.state.get(keys.workspace(ID)) is None


def test_a_move_leaves_an_old_copy_and_a_restore_that_undoes_it_leaves_the_newest(it):
    backup = it.state.get(keys.workspace(ID)).record
    it.commit(workspace_life.arrived(it.state, ID, OTHER, it.now))
    assert workspace_life.fate_of_copy(it.state, ID, NODE, 1) == "delete"
    assert workspace_life.fate_of_copy(it.state, ID, NODE, 0) == "leave"  # it may be moving back
    it.commit(Txn((), (job.work.put(keys.workspace(ID), backup),)))
    assert workspace_life.fate_of_copy(it.state, ID, OTHER, 2) == "unrecorded"
    it.commit(workspace_life.recover(it.state, ID, OTHER, 2, it.now))
    assert it.workspace.node == OTHER


def test_a_copy_stays_if_it_may_have_work_from_before_or_after_a_restore(it):
    it.commit(workspace_life.recover(it.state, ID, OTHER, 2, it.now))
    assert workspace_life.fate_of_copy(it.state, ID, NODE, 1) == "leave"


def test_moves_after_a_restore_delete_no_copy_that_the_restore_has_forgotten(it):
    for node in (OTHER, NODE):
        it.commit(workspace_life.arrived(it.state, ID, node, it.now))
    assert workspace_life.fate_of_copy(it.state, ID, "returning", 2) == "leave"


def test_an_old_copy_on_a_restored_node_gives_way_to_the_copy_that_had_moved_on(it):
    it.commit(Txn((), ((keys.node(NODE), None), (keys.session(NODE), None))))
    assert workspace_life.fate_of_copy(it.state, ID, OTHER, 1) == "unrecorded"
    it.commit(workspace_life.recover(it.state, ID, OTHER, 1, it.now))
    assert workspace_life.fate_of_copy(it.state, ID, "adopted", 2) == "unrecorded"


def test_no_plain_run_follows_an_isolated_run(it):
    tonight = it.run(trigger=Trigger(delay_ms=9000))
    with pytest.raises(Conflict, match="would run later"):
        it.run(isolated=True)
    it.commit(job.cancel(it.state, tonight, "", it.now))
    isolated = it.run(isolated=True)
    with pytest.raises(Forbidden, match=f"job {isolated} is isolated"):
        it.run()
    child = JobSpec(name="child", type="command", **IN_WORKSPACE)
    with pytest.raises(Forbidden, match="workspace"):
        as_isolated_child(it.state, replace(child, isolated=True), isolated)


def test_an_isolated_run_closes_the_workspace_only_once_it_starts(it):
    it.commit(job.cancel(it.state, it.run(isolated=True), "", it.now))
    tonight = it.run(isolated=True, trigger=Trigger(delay_ms=9000))
    it.finish(it.claim(it.run()))
    it.due(keys.job(tonight))
    it.finish(it.claim(tonight))
    with pytest.raises(Forbidden, match="only isolated runs"):
        it.run()


@pytest.mark.parametrize("used", [90, 95, 100])
def test_each_disk_alert_has_room_for_the_line_of_the_largest_workspace(used):
    paths = tuple(PathSize(f"checkpoints/checkpoint-{n}500", 2**29) for n in range(3))
    birds = WorkspaceUsage(ID, 3 * 2**30, paths, folder="/projects/birds")
    disks = Disks(
        DiskUsage(used * 2**30, 100 * 2**30),
        deletable=(DiskItem(kind="workspace", name=ID, size_bytes=1, usage=birds),),
        stays_low=True,
        workspaces=(WorkspaceUsage("dogs", 2**30), birds),
    )
    alerts = [text for name, text in disk_conditions(disks, "pc").items() if name != "disk_low"]
    line = f"4.0 GiB; the workspace of birds takes 3.0 GiB, and `jobctl workspace delete {ID} PATH`"
    assert alerts and all(line in text and "checkpoint-0500" in text for text in alerts), alerts
    assert max(map(len, alerts)) <= limits.HEALTH_DETAIL_CHARS


@pytest.mark.parametrize(
    "flags",
    [
        "--sweep lr=1,2",
        "--tasks 2",
        "--cache 1d",
        "--set checkpoint.copy_every=1h",
        "-d --name nightly --every 1d",
    ],
)
def test_work_that_needs_fresh_folders_is_refused_before_a_workspace_exists(
    jobctl, served, tmp_path, monkeypatch, flags
):
    monkeypatch.chdir(tmp_path)
    ran = jobctl("run", "--workspace", ".", *flags.split(), "--", "echo", "{lr}")
    assert ran.code and "workspace" in ran.err and "--project" in ran.err
    assert not any(tmp_path.iterdir()) and not served.api("GET", "/workspaces").json["items"]


@pytest.mark.slow
def test_a_job_names_its_workspace_and_the_job_ahead_once(jobctl, served):
    set_level(served, SCHEMA)
    served.api("PUT", f"/workspaces/{ID}", {"folder": "/birds"})
    _, second = (served.api("POST", "/jobs", JOB).json["id"] for _ in range(2))
    assert re.search(rf"workspace +{ID}", jobctl("job", "get", second, code=0).text)
    screen = on_terminal(jobctl, "job", "get", second)
    assert ID in screen and screen.count("waiting for job") == 1
    assert jobctl("job", "why", second, code=0).text.count("waiting for job") == 1


@pytest.mark.parametrize("job_type", sorted(JOB_TYPES.keys() - {"command", "container"}))
def test_every_other_type_of_job_is_refused(served, job_type):
    code = {"wasm": {"module": "a.wasm"}}.get(job_type)
    spec = {"name": "j", "type": job_type, "workspace": {"id": ID}} | (code or {"code": "1"})
    remedy = {"python": "--project"}.get(job_type, "remove `workspace`")
    assert remedy in str(served.api("POST", "/jobs", spec).json)


CONTAINER = {"name": "j", "type": "container", "image": "alpine", "workspace": {"id": ID}}


@pytest.mark.parametrize("more", [{}, {"artifacts": ["model"]}])
def test_containers_and_pools_get_a_workspace_only_once_all_nodes_are_upgraded(served, more):
    set_level(served, 12)
    served.api("PUT", f"/workspaces/{ID}", {"folder": "/birds"})
    in_pool = JOB | {"placement": {"pool": "big"}}
    for spec, is_refused in (JOB, False), (CONTAINER, True), (in_pool, True):
        # The replica makes this check, but that of these tests doesn't.
        key = keys.spec(served.api("POST", "/jobs", spec | more).json["id"])
        txn = Txn((), ((key, encode(served.node.state.get(key).record)),))
        assert bool(not_yet(served.node.state, txn)) == is_refused


@pytest.mark.parametrize("more", [{"tasks": 2}, {"trigger": {"every": "1h"}}])
def test_a_container_has_no_workspace_where_a_command_has_none(served, more):
    said = str(served.api("POST", "/jobs", CONTAINER | more).json)
    assert "$.workspace" in said and "--project" not in said


def test_no_container_follows_an_isolated_run(served):
    set_level(served, SCHEMA)
    served.api("PUT", f"/workspaces/{ID}", {"folder": "/birds"})
    served.api("POST", "/jobs", JOB | {"isolated": True})
    assert "Run a command with --isolated" in served.api("POST", "/jobs", CONTAINER).json["remedy"]


def test_a_run_on_a_full_disk_gives_that_reason_first_and_once(it):
    idle = NodeCapacity(OTHER, 4, 4, 4000, 4000, 2**33, 2**33, frozenset({"command"}))
    full = NodeRoom(idle._replace(node=NODE), conditions={"disk_full": "its disk is full"})
    why = explain(it.state, it.run(), [full, NodeRoom(idle)], it.now)
    lines = why_lines(why | {"sentence": "queued"})
    assert ["its disk is full" in line for line in lines[1:3]] == [True, False]
    assert "moves both" in lines[2] and "its disk is full" not in str(lines[3:])


@pytest.mark.slow
def test_a_terminal_names_the_absent_node_that_has_the_workspace(jobctl, served, tmp_path):
    set_level(served, SCHEMA)
    served.api("PUT", f"/workspaces/{ID}", {"folder": "/birds"})
    node = served.node
    served.do(node.commit, session.open_session(node.state, "pc", 1, "pc", 1))
    served.do(node.commit, node_state.describe(node.state, "pc", NodeRecord("pc"), now_ms=1))
    served.do(lambda: change(node, keys.workspace(ID), node="pc"))
    job_id = served.api("POST", "/jobs", JOB).json["id"]
    served.do(node.commit, session.end_session(node.state, "pc", "lost", 2))
    assert "which has the job's workspace" in on_terminal(jobctl, "job", "why", job_id)
    (folder := tmp_path / "birds").mkdir()
    LocalWorkspace(folder).adopt(ID)
    said = jobctl("run", "--detach", "--workspace", folder, "--", "true", code=0).err
    assert "the run waits for node pc, which has the workspace and is away" in said


def test_a_node_refuses_a_workspace_in_any_definition(served):
    step = {key: value for key, value in JOB.items() if key != "name"}
    for method, path, spec in (
        ("POST", "/jobs", JOB | {"trigger": "manual"}),
        ("POST", "/jobs", JOB | {"tasks": 2}),
        ("POST", "/broadcast", JOB),
        ("PUT", "/pipelines/p", {"name": "p", "jobs": {"a": step}}),
        ("PUT", "/hooks/h", {"name": "h", "on": "order:made", "job": step}),
    ):
        assert "--project" in str(served.api(method, path, spec).json), path
