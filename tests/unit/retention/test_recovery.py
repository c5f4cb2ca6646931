"""Which sets future work needs, and what a recovery from a worker would lose."""

import pytest

from actors.core.files.restore import only_holder
from actors.core.retention.future_work import (
    backup_worker,
    essential_sets,
    is_backed_up_by,
    missed_work,
    work_at_risk,
    work_needing,
)
from actors.core.retention.recoverability import (
    Recoverability,
    lacking_sets,
    lacking_workspaces,
    recoverability,
)
from actors.model import keys
from actors.model.certificate import Authority, CertificateRequest, NodeCertificate, Recovery
from actors.model.hook import HookRecord
from actors.model.job_files import FileSource
from actors.model.node import NodeRecord
from actors.model.pipeline import Pipeline
from actors.model.session import Former, Session
from actors.model.trigger import EventSource
from tests.support.tables import table
from tests.unit.retention.records import (
    DEFINED,
    DEFINITION,
    END,
    JOB,
    LAPTOP,
    OTHER,
    OTHER_SET,
    PC,
    RUN,
    SENT,
    SET,
    VOTER,
    artifacts,
    commit,
    dataset,
    drained,
    file_set,
    job,
    node,
    read,
    removed,
    run,
    spec,
    store,
    used_by,
    workspace,
    write,
)

VOTERS = [VOTER]
WITH_KEY = {keys.AUTHORITY: Authority(b"ca", (), Recovery(b"seal", b"verify"))}
WITHOUT_KEY = {keys.AUTHORITY: Authority(b"ca", ())}
SPEC, SHOP = used_by(keys.spec(JOB)), used_by(keys.app("shop"))
TRAIN, PHOTOS = f"job {JOB} (train)", (FileSource(set=SET, dataset="photos"),)
BUILT = {"type": "container", "backend": {"build": {"context": ".", "set": SET}}}


BY_DEFINITION = DEFINITION | used_by(keys.definition(DEFINED))


def pipeline(digest):
    return BY_DEFINITION | {
        keys.pipeline("nightly"): Pipeline(definition=digest, steps=1, updated_ms=1)
    }


def hook(updated_ms):
    record = HookRecord(principal="", created_ms=1, updated_ms=updated_ms, events=EventSource(()))
    return {keys.hook("page"): record}


@table(
    {
        "an app": (SHOP, "app shop"),
        "a module": (used_by(keys.module("lib")), "module lib"),
        "a hook": (used_by(keys.template("page")) | hook(1), "hook page"),
        "a pipeline": (pipeline(DEFINED), "pipeline nightly"),
        "it has been changed": (pipeline("other"), "an earlier version of pipeline nightly"),
        "or deleted": (BY_DEFINITION, "an earlier version of pipeline nightly"),
        "an unfinished job": (SPEC | job("pending", files=SENT), TRAIN),
        "the context of its build": (SPEC | job("pending", **BUILT), TRAIN),
        "a dataset stays where it is": (SPEC | job("pending", files=PHOTOS), ""),
        "even beside sent files": (
            SPEC | job("pending", files=(*PHOTOS, FileSource(set=OTHER_SET))),
            "",
        ),
        "even beside a build": (
            SPEC
            | job("pending", files=PHOTOS, backend={"build": {"context": ".", "set": OTHER_SET}}),
            "",
        ),
        "unless it was sent too": (SPEC | job("pending", files=(*PHOTOS, *SENT)), TRAIN),
        "a finished job": (SPEC | job(files=SENT), ""),
        "a job that has gone": (SPEC, ""),
        "the artifacts of a step": (artifacts() | job(run=RUN) | run("running"), f"run {RUN}"),
        "its run has ended": (artifacts() | job(run=RUN) | run("failed"), ""),
        "its run has gone": (artifacts() | job(run=RUN), ""),
        "the artifacts of a plain job": (artifacts() | job(), ""),
        "that job has gone": (artifacts(), ""),
    }
)
def test_which_work_needs_a_set(records, name):
    assert [work.name for work in work_needing(store(records), SET)] == ([name] if name else [])


LOCAL = {keys.certificate(PC): NodeCertificate(CertificateRequest(b"", (), (), ("192.168.1.2:1",)))}
REMOTE = {keys.certificate(PC): NodeCertificate(CertificateRequest(b"", (), ()))}


@table(
    {
        "the first worker": (WITH_KEY | REMOTE, LAPTOP),
        "one with a local listener": (WITH_KEY | LOCAL, PC),
        "the first is being drained": (WITH_KEY | drained(LAPTOP), PC),
        "the first is off": (WITH_KEY | node(LAPTOP, "lost"), PC),
        "no voter": (WITH_KEY | removed(LAPTOP) | removed(PC), ""),
        "no recovery key": (WITHOUT_KEY, ""),
        "no authority": ({}, ""),
    }
)
def test_which_worker_is_the_backup(records, worker):
    assert backup_worker(store(records), VOTERS) == worker


UPLOADED = SHOP | file_set(VOTER, copies="majority")
IN_OPEN_RUN = artifacts() | job(run=RUN) | run("running")


@table(
    {
        "sent files": (UPLOADED, True, [LAPTOP, PC]),
        "even if another worker has them": (
            SHOP | file_set(VOTER, PC, copies="majority"),
            True,
            [LAPTOP],
        ),
        "it has them already": (SHOP | file_set(VOTER, LAPTOP, PC, copies="majority"), True, []),
        "artifacts on the voter": (IN_OPEN_RUN | file_set(VOTER), True, [LAPTOP, PC]),
        "artifacts on the backup": (IN_OPEN_RUN | file_set(VOTER, LAPTOP), True, []),
        "another worker brings its artifacts": (IN_OPEN_RUN | file_set(VOTER, PC), False, []),
        "only finished work has used them": (
            SPEC | job() | file_set(VOTER, copies="majority"),
            False,
            [],
        ),
        "an idle set": (SHOP | file_set(VOTER, idle_since_ms=1), False, []),
        "a set that has gone": (SHOP, False, []),
    }
)
def test_which_sets_the_backup_copies(records, is_copied, lacking):
    state = store(WITH_KEY | records)
    copiers = [each for each in (LAPTOP, PC, VOTER) if is_backed_up_by(state, SET, each, VOTERS)]
    assert copiers == ([LAPTOP] if is_copied else [])
    at_risk = work_at_risk(state, [LAPTOP, PC], VOTERS)
    assert [worker for worker, names in at_risk.items() if names] == lacking


@table(
    {
        "sent files": (UPLOADED, {SET}),
        "it doesn't have them": (SHOP | file_set(PC, copies="majority"), set()),
        "artifacts": (IN_OPEN_RUN | file_set(VOTER), set()),
        "unused files": (file_set(VOTER, copies="majority"), set()),
    }
)
def test_which_sets_even_a_backup_without_files_has(records, sets):
    assert essential_sets(store(records), VOTER) == sets


@table(
    {
        "a definition": ({keys.template("nightly"): spec()}, ["template nightly"]),
        "an unfinished job": (job("pending"), [TRAIN]),
        "a finished job": (job(), []),
        "a changed hook": (hook(END + 1), ["hook page"]),
        "a hook that has only fired": (hook(END), []),
    }
)
def test_which_work_a_worker_misses_while_it_is_off(change, missed):
    state = store(node(PC, "lost") | {keys.template("old"): spec()} | job("pending", OTHER))
    write(state, change)
    assert list(missed_work(state, PC)) == missed
    assert not [*missed_work(state, LAPTOP), *missed_work(state, "unknown")]


def test_the_backup_is_judged_first_and_only_with_a_recovery_key():
    assert recoverability(store(), VOTERS) is None
    assert recoverability(store(WITHOUT_KEY), VOTERS) == Recoverability(False, False, {})
    judged = recoverability(store(WITH_KEY | LOCAL | UPLOADED), VOTERS)
    assert list(judged.workers.items()) == [(PC, ["app shop"]), (LAPTOP, ["app shop"])]
    assert not judged.has_topics


@pytest.mark.parametrize(("holders", "named"), [([VOTER], ("photos",)), ([VOTER, PC], ())])
def test_a_dataset_is_at_risk_unless_a_worker_has_it(holders, named):
    state = store(WITH_KEY | dataset() | file_set(*holders))
    assert recoverability(state, VOTERS).voters_datasets == named


AWAITED = {keys.node(PC): None}
AWAITED[keys.session(PC)] = Session(
    "lost", 1, END, former=Former(NodeRecord(PC, worker=True), ("old",))
)


@table(
    {
        "the backup has the set": (UPLOADED, [SET], (VOTER,), 0),
        "the backup lacks it": (UPLOADED, [], (), 1),
        "a worker will bring it": (SHOP | file_set(PC, VOTER) | AWAITED, [], (PC,), 0),
    }
)
def test_who_holds_a_set_after_a_restore(records, marked, holders, sentences):
    state = store(records)
    for txn in only_holder(state, VOTER, marked, END):
        commit(state, txn)
    assert read(state, keys.file_set(SET)).holders == holders
    assert len(lacking_sets(state, marked)) == sentences


@pytest.mark.parametrize(("apps", "last"), [(100, "app deploy` again"), (102, "are missing: 2")])
def test_a_restore_names_a_hundred_pieces_of_work_and_counts_the_others(apps, last):
    state = store({key: True for n in range(apps) for key in used_by(keys.app(f"a{n}"))})
    assert lacking_sets(state, ())[-1].endswith(last)


def test_a_restore_names_the_nodes_with_workspaces():
    assert lacking_workspaces(store(workspace(node=""))) == []
    assert f"workspaces on {PC}:" in lacking_workspaces(store(workspace()))[0]
