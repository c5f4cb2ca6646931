"""How long a job waits for the node with its checkpoint, and what it says if it starts without."""

from msgspec.structs import replace

from actors.core.job.files.checkpoint_wait import (
    Bound,
    bound_to,
    checkpoint_notices,
    fresh_start,
    placed_there,
    required_node,
    start_after_pool_loss,
    survives_loss,
    way_out,
)
from actors.core.job.work import load_job
from actors.core.supervisor.supervisor_protocol import ENGINE_AWAY, NOT_STARTED
from actors.model import keys
from actors.model.checkpoint import Copies, Custody, StateCopy
from actors.model.job import FreshStart
from actors.model.node import NodeProfile
from actors.model.resources import Resources
from actors.model.session import Session
from actors.model.spec import Checkpoint, NodeLost, Placement
from actors.model.trigger import ServerJob, ServeSource
from tests.support.tables import table
from tests.unit.retention.records import (
    CHECKPOINT,
    DAY,
    END,
    HOUR,
    JOB,
    LAPTOP,
    MINUTE,
    OTHER,
    OTHER_SET,
    PC,
    SET,
    THIRD,
    VOTER,
    custody,
    drained,
    file_set,
    job,
    node,
    ran,
    removed,
    spec,
    store,
    workspace,
)

WAIT, ALWAYS, NOT_NOW, FREE = 10 * MINUTE, None, 0, "free"
OFF, UNFIT = node(PC, "lost"), node(PC, profile=NodeProfile(1, Resources(), ("js",)))
IN_POOL, ELSEWHERE = Placement(pool="ray"), Placement(node=VOTER)
SERVER = ServerJob(ServeSource(), 1)


def ended(cause="", **fields):
    return replace(ran(), **{"outcome": "failed", "cause": cause} | fields)


def waiting(*last, state="pending", **fields):
    defaults = {"checkpoint": CHECKPOINT, "eligible_ms": END, "last": last or (ended(),)}
    return job(state, **defaults | fields)


def patient(state="lost", since_ms=END, wait_ms=DAY, **fields):
    profile = NodeProfile(1, Resources(), ("command",), wait_ms=wait_ms)
    return node(PC, profile=profile, **fields) | {keys.session(PC): Session(state, 1, since_ms)}


def copied(*copies, directory=JOB, **fields):
    copies = copies or (StateCopy(SET, END - MINUTE, ""),)
    record = Custody(JOB, {} if directory == JOB else {PC: (0,)}, copies=Copies(copies, **fields))
    return {keys.custody(directory): record} | file_set(LAPTOP)


def resume(*last, **fields):
    return waiting(last=last, resumes=OTHER, **fields) | {
        keys.custody(OTHER): Custody(JOB, {PC: (0,)})
    }


def in_workspace(*last, **fields):
    return waiting(last=last, workspace="w", **fields) | workspace()


LOST_NODE = waiting(ended("node_lost"))


@table(
    {
        "no checkpoint": (waiting(checkpoint=None), FREE),
        "its first attempt": (waiting(last=()), FREE),
        "its node is busy": (waiting(), END + WAIT),
        "its node is off": (waiting() | OFF, END + WAIT),
        "its node was removed": (waiting() | removed(PC), FREE),
        "a user has chosen a copy": (waiting() | copied(is_chosen=True), FREE),
        "its node is drained": (waiting() | drained(PC), NOT_NOW),
        "it can't run the job": (waiting() | UNFIT, NOT_NOW),
        "a cordon may end": (waiting() | patient("up", cordoned=True), END + WAIT),
        "the job names another node": (waiting(placement=ELSEWHERE), NOT_NOW),
        "or a pool": (waiting(placement=IN_POOL), NOT_NOW),
        "a move has failed": (waiting(ended("unmoved")) | drained(PC), END + 5 * MINUTE),
        "a resume never starts afresh": (resume() | OFF, ALWAYS),
        "its node can send the state": (resume(), END + WAIT),
        "it has a copy": (resume() | OFF | copied(directory=OTHER), END + WAIT),
        "it has waited for its lost node": (LOST_NODE | OFF, NOT_NOW),
        "that has returned": (LOST_NODE | patient("up", END + HOUR, wait_ms=0), END + HOUR + WAIT),
        "but takes no jobs": (LOST_NODE | node(PC, cordoned=True), NOT_NOW),
        "another node was lost": (
            waiting(ended("node_lost", node=VOTER)) | custody(elsewhere={PC: (0,)}) | OFF,
            END + WAIT,
        ),
        "it has lent its room": (waiting(displaced_by=OTHER), ALWAYS),
        "on another node": (
            waiting(ended(node=VOTER), displaced_by=OTHER) | custody(elsewhere={PC: (0,)}),
            END + WAIT,
        ),
        "it waits for a permit": (waiting(state="waiting"), ALWAYS),
        "its node is often away": (waiting() | patient(), END + DAY),
        "and has just returned": (waiting() | patient("up", END + HOUR), END + HOUR + WAIT),
        "it is away only briefly": (
            waiting() | patient("up", END + HOUR, wait_ms=WAIT),
            END + WAIT,
        ),
        "the job has its own wait": (
            waiting(checkpoint=Checkpoint(wait_ms=MINUTE)) | patient(),
            END + MINUTE,
        ),
        "a server doesn't wait for a day": (waiting(server=SERVER) | patient(), END + WAIT),
        "nor does a job in a pool": (waiting(placement=IN_POOL) | patient(), END + WAIT),
        "nor one with a copy": (waiting() | patient() | copied(), END + WAIT),
        "a workspace": (in_workspace() | drained(PC), ALWAYS),
        "it has no node yet": (in_workspace() | workspace(node=""), FREE),
        "it was deleted": (in_workspace() | workspace(deleting=(PC,)), FREE),
        "that node was removed": (in_workspace() | removed(PC), FREE),
        "it can never run the new job": (in_workspace(ended(reason="files")) | UNFIT, FREE),
        "but the job has run there": (in_workspace(ended(), ended(reason="files")) | UNFIT, ALWAYS),
        "or names that node": (in_workspace(placement=Placement(node=PC)) | UNFIT, ALWAYS),
        "a run moves the workspace": (in_workspace(placement=ELSEWHERE), FREE),
        "once its node is back": (in_workspace(placement=ELSEWHERE) | OFF, ALWAYS),
    }
)
def test_until_when_a_job_waits_for_its_node(records, until_ms):
    record, wanted = records[keys.job(JOB)], records[keys.spec(JOB)]
    bound = bound_to(store(records), JOB, record, 0, record, wanted)
    assert bound == (None if until_ms is FREE else Bound(PC, until_ms))


def test_a_job_is_pinned_until_its_wait_ends():
    bounds = Bound(PC, None), Bound(PC, END + 1), Bound(PC, END), None
    assert [placed_there(spec(), each, END).placement.node for each in bounds] == [
        PC,
        PC,
        None,
        None,
    ]


@table(
    {
        "a later attempt may start afresh": (waiting() | OFF, ""),
        "a resume may not": (resume() | OFF, PC),
        "another node can fetch its state": (resume(), ""),
        "or has a copy": (resume() | OFF | copied(directory=OTHER), ""),
        "its node was removed": (resume() | removed(PC), ""),
        "a workspace": (in_workspace(), PC),
    }
)
def test_which_node_alone_may_claim_a_job(records, required):
    state = store(records)
    assert required_node(state, load_job(state, JOB)) == required


HERE = Placement(node=PC)


@table(
    {
        "any node can run it": ({}, {}, None),
        "it names its node": (node(LAPTOP, cordoned=True), {"placement": HERE}, VOTER),
        "the others are drained": (drained(LAPTOP) | drained(VOTER), {}, ""),
        "not even its node can run it": (UNFIT, {"placement": HERE}, None),
        "a server": ({}, {"placement": HERE, "server": SERVER}, None),
    }
)
def test_where_a_job_could_move_if_only_one_node_can_run_it(records, fields, other):
    assert way_out(store(records), PC, spec(**fields)) == other


@table(
    {
        "a power cut": (ended("vanished"), {}, True),
        "an engine that is still starting": (ended(reason=ENGINE_AWAY), {}, True),
        "its own failure": (ended(), {}, False),
        "no checkpoint": (ended("vanished"), {"checkpoint": None}, False),
        "a server starts on demand": (ended("vanished"), {"server": SERVER}, False),
        "its own policy": (ended("vanished"), {"node_lost": NodeLost(wait_ms=1)}, False),
    }
)
def test_which_losses_a_checkpoint_survives(summary, fields, is_requeued):
    assert survives_loss(spec(**{"checkpoint": CHECKPOINT} | fields), summary) is is_requeued


def said(records, start_of=fresh_start):
    """Return the warning of a job whose next attempt the voter claims."""
    state = store(records)
    work = load_job(state, JOB)
    started = replace(work.job, fresh_start=start_of(state, work, VOTER, 9))
    found = (each for each in checkpoint_notices(state, JOB, started) if each.code == "fresh_start")
    return next((f"{notice.text}. {notice.remedy}" for notice in found), "")


SCRATCH, OLDER, COPY = "from scratch", "from an older checkpoint", "from the last copy"
RAN_ON_BOTH = ended(node=VOTER), ended(n=2)
PARTIAL = StateCopy(SET, END - MINUTE, "", busy="last.pt")


@table(
    {
        "its node is off": (waiting() | OFF, f"{SCRATCH} on node voter, because node pc"),
        "it was removed": (waiting() | removed(PC), "had been removed"),
        "the voter has run it before": (waiting(*RAN_ON_BOTH) | OFF, OLDER),
        "it had only tried to fetch it": (
            waiting(ended("unmoved", node=VOTER), ended(n=2)) | OFF,
            SCRATCH,
        ),
        "it has a copy": (waiting() | OFF | copied(), "that copy was 1m old"),
        "a partial copy": (
            waiting() | OFF | copied(PARTIAL),
            "lacks the latest version of last.pt",
        ),
        "a resume has a copy": (resume() | OFF | copied(directory=OTHER), COPY),
        "or an older state": (resume(*RAN_ON_BOTH) | OFF, OLDER),
        "otherwise it fails instead": (resume() | removed(PC), ""),
        "the state is fetched": (waiting(), ""),
        "it is already there": (waiting(ended(node=VOTER)) | node(VOTER, "lost"), ""),
        "a user has chosen the copy": (waiting() | OFF | copied(is_chosen=True), ""),
        "no checkpoint": (waiting(checkpoint=None) | OFF, ""),
        "a workspace never starts afresh": (in_workspace() | OFF, ""),
    }
)
def test_the_warning_about_a_start_without_the_latest_state(records, words):
    text = said(records)
    assert words in text and bool(text) is bool(words)


def pooled(*last, **fields):
    return waiting(*last, placement=IN_POOL, **fields)


UNRETURNED = ended(lacks_state=True)
RETURNED = ended(ended_ms=END - MINUTE)


@table(
    {
        "the pool has returned it": (pooled(ended()), ""),
        "the first attempt": (pooled(last=()), ""),
        "no checkpoint": (pooled(UNRETURNED, checkpoint=None), ""),
        "it has lost it": (
            pooled(UNRETURNED),
            f"{SCRATCH}, because the latest checkpoint was lost",
        ),
        "an attempt since never started": (pooled(UNRETURNED, ended(reason=NOT_STARTED)), SCRATCH),
        "there is a copy": (pooled(UNRETURNED) | copied(), "of its checkpoint, because"),
        "a user has chosen it": (pooled(UNRETURNED) | copied(is_chosen=True), ""),
        "a returned state is as new as the copy": (
            pooled(ended(ended_ms=1), RETURNED, UNRETURNED) | copied(),
            OLDER,
        ),
        "nobody records a fan-out's copies": (
            pooled(UNRETURNED, tasks=2),
            "or from scratch if it had none",
        ),
        "a resume has the state that it took over": (resume(UNRETURNED, placement=IN_POOL), OLDER),
        "the resumed job has lost it": (
            resume(placement=IN_POOL) | job(id_=OTHER, last=(UNRETURNED,)),
            SCRATCH,
        ),
        "an earlier resume has": (
            resume(placement=IN_POOL, retry_of=THIRD) | job(id_=THIRD, last=(UNRETURNED,)),
            SCRATCH,
        ),
    }
)
def test_the_warning_about_a_state_that_a_pool_has_lost(records, words):
    text = said(records, start_after_pool_loss)
    assert words in text and bool(text) is bool(words)


def complete(taken_ms=END - HOUR, **fields):
    return StateCopy(OTHER_SET, taken_ms, "", **fields)


@table(
    {
        "an older complete copy": (
            "failed",
            complete(END),
            "last.pt",
            "copy, run `jobctl job retry",
        ),
        "the job is still running": ("running", complete(), "last.pt", "cancel the job and run"),
        "it has succeeded": ("succeeded", complete(), "last.pt", ""),
        "it started from a complete copy": ("failed", complete(), "", ""),
        "the older copy is partial too": ("failed", complete(busy="a"), "last.pt", ""),
        "it builds on the partial start": ("failed", complete(END + 1), "last.pt", ""),
        "nobody holds it": ("failed", StateCopy("lost", 1, ""), "last.pt", ""),
    }
)
def test_when_a_partial_start_can_be_undone(state, older, busy, words):
    last = ended(ended_ms=1), ended(n=2), ended(n=3, ended_ms=END + DAY)
    start = FreshStart(0, 3, VOTER, PC, False, True, busy=busy)
    records = (
        waiting(*last, state=state, fresh_start=start)
        | copied(older)
        | file_set(PC, digest=OTHER_SET)
    )
    (notice,) = checkpoint_notices(store(records), JOB, records[keys.job(JOB)])
    assert words in notice.remedy and bool(notice.remedy) is bool(words)


SHORT, LONG = ran(MINUTE - 1), ran(MINUTE)


@table(
    {
        "two interruptions": (waiting(unsaved=2), []),
        "three": (waiting(SHORT, SHORT, LONG, unsaved=3), ["make it save"]),
        "each within a minute": (waiting(LONG, SHORT, SHORT, SHORT, unsaved=3), ["it ran for l"]),
        "it has ended since": (waiting(state="failed", unsaved=3), []),
        "a move has failed": (waiting(ended("unmoved")), [""]),
        "it runs again": (waiting(ended("unmoved"), state="running"), []),
    }
)
def test_the_advice_for_a_job_that_makes_no_progress(records, remedies):
    notices = checkpoint_notices(store(records), JOB, records[keys.job(JOB)])
    assert [notice.remedy[:12] for notice in notices] == remedies
