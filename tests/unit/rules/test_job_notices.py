"""Rule 1: each warning about a job reaches you from every kind of work, in every client."""

from __future__ import annotations

import ast
from itertools import cycle, product
from pathlib import Path

import msgspec
import pytest

from actors import limits
from actors.core.dag.wait import skip_lost_events
from actors.core.history.history import EndedJob
from actors.core.job import Ending
from actors.core.job.attempt import launch
from actors.core.job.display.unused_gpu import record_unused_gpu
from actors.core.job.files import leftovers
from actors.core.job.files.copies import record_copy
from actors.core.job.kept_files.artifacts import Collected, with_artifacts
from actors.core.job.kept_files.skipped_caches import volume_advice
from actors.core.job.kept_files.stray_files import stray_notice
from actors.core.job.stopping.stop_reasons import DRAINED
from actors.core.notice_codes import CODES, SECTIONS, jobs
from actors.core.store.txn import Txn
from actors.core.supervisor.supervisor_protocol import SHUTDOWN, ExitRecord
from actors.errors import NodeUnreachable
from actors.model import keys
from actors.model.codec import SCHEMA, encode
from actors.model.file_set import FileSet
from actors.model.job import FreshStart, Output, StartedOver
from actors.model.job_files import ArtifactRecord
from actors.model.leftovers import Leftovers, SkippedCache
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.used_image import UsedImage
from jobd.api.history.past_jobs import past_job_view
from tests.docs.pages import ROOT
from tests.support.seeds import chosen_seeds
from tests.unit.cli.jobs import worker
from tests.unit.pipelines.over_http import evict_keys, evicted
from tests.unit.rules.work import (
    JOB,
    KINDS,
    Work,
    cannot_move,
    change,
    in_python,
    on_terminal,
    open_tasks,
    set_level,
    settle,
    start_pipeline,
)

SET = "5e" * 32
SUCCESS = Ending("succeeded", "exit", 0)


def ends(**fields):
    return lambda node, attempt: node.end(attempt, Ending("succeeded", "exit", 0, **fields))


def leaves(notice):
    return ends(left=Leftovers(warnings=(notice,)))


def collects(**fields):
    return lambda node, attempt: node.end(attempt, with_artifacts(SUCCESS, Collected(**fields)))


def has_record(**fields):
    def play(node, attempt):
        change(node, keys.job(keys.attempt_parts(attempt)[0]), **fields)
        node.end(attempt, SUCCESS)

    return play


def idles_on_its_gpu(node, attempt):
    if txn := record_unused_gpu(node.state, attempt, limits.GPU_UNUSED_S, node.clock.time_ms):
        node.commit(txn)
    node.end(attempt, SUCCESS)


def with_sentence(code, field):
    """A job supervisor reports these notices twice, because a record has a field for the text."""
    notice = Notice(code, "text", "remedy")
    return ends(notices=(notice,), **field(notice.message))


# Each row ends an attempt as its slot would.
FINISHED = {
    **{
        code: with_sentence(code, lambda text: {"used_image": UsedImage("sha256:1", warning=text)})
        for code in ("moved_tag", "outdated_image", "replaced_image")
    },
    # see test_after_attempt.py
    "mixed_datasets": ends(notices=(Notice("mixed_datasets", "text", "remedy"),)),
    "fresh_start": has_record(fresh_start=FreshStart(0, 2, "cloud", "pc", False)),
    "moved_environment": with_sentence(
        "moved_environment", lambda text: {"left": Leftovers(warnings=(text,))}
    ),
    "other": leaves("a sentence that an earlier release has stored"),
    "skipped_links": collects(links=("latest",)),
    "stranded_artifacts": leaves(leftovers.stranded_notice("j", 1, ["model.pt"])),
    "truncated_output": ends(output=Output(b"2", 1, ignores_json=True)),
    "unkept_cache": leaves(
        *volume_advice(JobSpec(name="a", type="container"), [SkippedCache("/hf", 2**30)])
    ),
    "unmatched_artifacts": collects(
        artifacts=ArtifactRecord(set=SET, files=0, size_bytes=0, unmatched=("out",))
    ),
    "unused_gpu": idles_on_its_gpu,
    "unwritten_artifacts": leaves(leftovers.UNWRITTEN),
    "written_to_old_path": leaves(
        stray_notice(
            keys.attempt("j", 0, 1),
            JobSpec(name="train", type="command"),
            {keys.attempt("i", 0, 1): ["model.pt"]},
        )
    ),
}


def is_interrupted_unsaved(node, attempt):
    change(node, keys.job(keys.attempt_parts(attempt)[0]), unsaved=3)


def starts_over(node, attempt):
    job = keys.job(keys.attempt_parts(attempt)[0])
    change(node, job, started_over=StartedOver(0, 1, "epoch", 1, 15))


def cannot_copy(node, attempt):
    node.commit(record_copy(node.state, attempt, "no other node has room", node.clock.time_ms))


# These come before a job has finished.
UNFINISHED = {
    "started_over": starts_over,
    "uncopied_checkpoint": cannot_copy,
    "unmoved_checkpoint": cannot_move,
    "unsaved_interruptions": is_interrupted_unsaved,
}
# The conditions of a step `a`, whose pipeline has the optional input `n`.
OF_STEPS = {"mismatched_types": "inputs.n > 1", "missing_value": "inputs.n == 1"}
OPTIONAL_N = {"properties": {"n": {}}}
OF_WHOLE_FAN_OUT = ("fresh_start", "unmatched_artifacts", "unused_gpu")
OWN_TESTS = ("empty_output", "failed_download", "idle_actor", "malformed_date", "missed_event")


def cases(rows, kinds):
    """Return each row with one of the kinds for CI, and all pairs for the stage `seeds`."""
    return list(product(rows, kinds) if chosen_seeds() else zip(rows, cycle(kinds)))


def finish(served, play=lambda node, attempt: node.end(attempt, SUCCESS)):
    def run_all(node):
        while tasks := open_tasks(node):
            for task in tasks:
                play(node, node.start(*task))

    served.do(run_all, served.node)


def listed(served, work, **options):
    return served.api("GET", work.path, **options).json["notices"]


def shown_by_clients(served, jobctl, work, *, is_finished=True):
    reference = f"{work.kind}/{work.id}"
    shown = {}
    for verb in ("get", "wait") if is_finished else ("get",):
        shown[f"{verb} in a pipe"] = jobctl(verb, reference, code=0).both
        shown[f"{verb} on a terminal"] = on_terminal(jobctl, verb, reference)
    if is_finished:
        shown["Python"] = " ".join(record.getMessage() for record in in_python(served, work))
    return shown


def check_shown(served, jobctl, work, code, **options):
    (notice,) = [notice for notice in listed(served, work) if notice["code"] == code]
    assert notice["remedy"] and not notice["ignored"]
    for client, text in shown_by_clients(served, jobctl, work, **options).items():
        assert text.count(f"[{code}]") == 1, (client, text)
        assert notice["text"].split()[-1] in text and notice["remedy"].split()[-1] in text
    return notice


def check_silenced(served, jobctl, work, code, **options):
    notices = listed(served, work)
    assert [(notice["code"], notice["ignored"]) for notice in notices] == [(code, True)]
    for client, text in shown_by_clients(served, jobctl, work, **options).items():
        assert f"[{code}]" not in text, (client, text)
        # A pipe gets the released field `detail`, and a screen says why a job waits.
        if client != "get in a pipe" and code != "unmoved_checkpoint":
            assert notices[0]["text"].split(": ")[-1] not in text, (client, text)


@pytest.fixture(autouse=True)
def upgraded(served):
    set_level(served, SCHEMA)
    stored = keys.file_set(SET), encode(FileSet(0, 0, ("n2",)))
    served.do(served.node.commit, Txn((), (stored,)))


def test_every_code_has_a_row():
    missing = sorted(jobs.CODES.keys() - {*FINISHED, *UNFINISHED, *OF_STEPS, *OWN_TESTS})
    assert not missing, (
        f"Add {missing} to FINISHED, UNFINISHED or OF_STEPS "
        "in tests/unit/rules/test_job_notices.py."
    )


def test_a_skipped_cache_is_named_without_a_warning(served, jobctl):
    work = KINDS["job"](served, JOB)
    finish(served, ends(left=Leftovers(caches=(SkippedCache("hf", 2048),))))
    caches = served.api("GET", work.path).json["skipped_caches"]
    assert (caches, listed(served, work)) == ([{"task": 0, "path": "hf", "size_bytes": 2048}], [])
    assert "didn't keep these caches: hf (2" in jobctl("job", "get", work.id).both


@pytest.mark.parametrize("kind", KINDS)
def test_an_ordinary_success_has_no_warning(served, jobctl, kind):
    work = KINDS[kind](served, JOB)
    finish(served)
    assert listed(served, work) == []
    shown = shown_by_clients(served, jobctl, work)
    assert not any("warning" in text or "!" in text for text in shown.values()), shown


@pytest.mark.parametrize(("code", "kind"), cases(FINISHED, list(KINDS)))
def test_a_notice_reaches_every_client(served, jobctl, code, kind):
    work = KINDS[kind](served, JOB)
    finish(served, FINISHED[code])
    notice = check_shown(served, jobctl, work, code)
    assert len(listed(served, work)) == 1
    if kind != "task" or code not in OF_WHOLE_FAN_OUT:
        assert notice["where"][:1] == ([work.where] if work.where else [])
        assert notice["count"] == (2 if kind in ("item", "task") else 1)


@pytest.mark.parametrize(("code", "kind"), cases(FINISHED, list(reversed(KINDS))))
def test_ignore_silences_a_notice(served, jobctl, code, kind):
    work = KINDS[kind](served, JOB | {"ignore": [code]})
    finish(served, FINISHED[code])
    check_silenced(served, jobctl, work, code)


@pytest.mark.parametrize("is_ignored", [False, True])
@pytest.mark.parametrize(("code", "kind"), cases(UNFINISHED, ["job", "step", "item", "sub-run"]))
def test_a_notice_of_unfinished_work(served, jobctl, code, kind, is_ignored):
    work = KINDS[kind](served, JOB | {"checkpoint": {}, "ignore": [code] if is_ignored else []})
    node = served.node
    served.do(lambda: UNFINISHED[code](node, node.start(*open_tasks(node)[0])))
    (check_silenced if is_ignored else check_shown)(served, jobctl, work, code, is_finished=False)


@pytest.mark.parametrize("is_ignored", [False, True])
@pytest.mark.parametrize("code", OF_STEPS)
def test_a_notice_about_a_runs_values(served, jobctl, code, is_ignored):
    steps = {"a": JOB | {"if": OF_STEPS[code]}}
    work = start_pipeline(served, steps, ignore=[code] if is_ignored else [], inputs=OPTIONAL_N)
    finish(served)
    (check_silenced if is_ignored else check_shown)(served, jobctl, work, code)


def test_a_pipelines_ignore_covers_its_jobs_and_a_steps_only_its_own(served):
    for on_step, of_pipeline, expected in (
        (["unused_gpu"], [], [(False, ["step b"]), (True, ["step a"])]),
        ([], ["unused_gpu"], [(True, ["step a", "step b"])]),
    ):
        work = start_pipeline(
            served, {"a": JOB | {"ignore": on_step}, "b": JOB}, ignore=of_pipeline
        )
        finish(served, idles_on_its_gpu)
        assert [(notice["ignored"], notice["where"]) for notice in listed(served, work)] == expected


def test_a_waiting_step_that_has_missed_events(served, jobctl):
    work = start_pipeline(served, {"a": JOB | {"trigger": {"event": "data:ready"}}})
    node = served.node
    served.do(settle, node)
    skip = skip_lost_events(node.state, keys.wait(work.id, "a"), (node.state.revision + 9, 0), 1)
    served.do(node.commit, skip)
    check_shown(served, jobctl, work, "missed_event", is_finished=False)


def test_a_download_that_fails_after_a_failed_job(served, jobctl, tmp_path, monkeypatch):
    def write(*_, **__):  # the in-memory node has no other node that could be away
        raise NodeUnreachable("node pc doesn't answer")

    monkeypatch.setattr("jobd.client.job_download.JobDownload.write", write)
    monkeypatch.chdir(tmp_path)
    with worker(served, lambda job_id: served.do(served.node.run, job_id, code=3)):
        assert "[failed_download]" in jobctl("run", "--get", "out", "--", "false", code=3).err


def test_a_steps_job_ignores_what_its_pipeline_ignores(served):
    work = start_pipeline(served, {"a": JOB}, ignore=["unused_gpu"])
    finish(served, idles_on_its_gpu)
    job_id = served.api("GET", work.path).json["graph"][0]["job"]
    assert [notice["ignored"] for notice in listed(served, Work("job", job_id))] == [True]


def test_ignored_notices_about_values_displace_no_other(served):
    inputs = {"properties": {name: {} for name in "abcde"}}
    condition = " || ".join(f"inputs.{name} > 1" for name in "abcd") + " || inputs.e == 1"
    steps = {"a": JOB | {"if": condition}}
    work = start_pipeline(served, steps, inputs=inputs, ignore=["mismatched_types"])
    finish(served)
    assert listed(served, work)[0]["code"] == "missing_value"


@pytest.mark.parametrize("kind", ["job", "step"])
def test_a_cached_result_has_the_notices_of_the_job_that_made_it(served, kind):
    made = KINDS[kind](served, JOB | {"cache": "1h"})
    finish(served, ends(notices=(Notice("lossy_json", "NaN became null", "return text"),)))
    reused = KINDS[kind](served, JOB | {"cache": "1h"})
    assert served.do(open_tasks, served.node) == []
    assert listed(served, reused) == listed(served, made) != []


def exits(**fields):
    def play(node, attempt):
        spec = node.state.get(keys.spec(keys.attempt_parts(attempt)[0])).record
        node.end(attempt, launch.ending(ExitRecord(started_ms=1, **fields), spec, None))

    return play


LOSSY = (Notice("lossy_json", "NaN became null", "return text"),)


@pytest.mark.parametrize("end", [{"reason": "lost"}, {"reason": "killed", "kill_reason": SHUTDOWN}])
def test_a_job_that_was_lost_has_the_notices_that_its_supervisor_reports(served, end):
    work = KINDS["job"](served, JOB)
    served.do(lambda: exits(**end, notices=LOSSY)(served.node, served.node.start(work.id)))
    assert [notice["code"] for notice in listed(served, work)] == ["lossy_json"]


@pytest.mark.parametrize(("more", "codes"), [({"checkpoint": {}}, ["lossy_json"]), ({}, [])])
def test_an_attempt_that_continues_earlier_work_inherits_its_notices(served, more, codes):
    work, node = KINDS["job"](served, JOB | more), served.node
    for notices in (LOSSY, LOSSY, ()):
        interrupt = exits(reason="killed", kill_reason=DRAINED, has_saved=True, notices=notices)
        served.do(interrupt, node, served.do(node.start, work.id))
    finish(served)
    assert [notice["code"] for notice in listed(served, work)] == codes


def notices_everywhere(served, code, kind):
    """Provoke a notice, and return the lists of its work, of the history and of a cache hit."""
    node, earlier_jobs = served.node, dict(served.node.state.scan(keys.JOBS))
    if code in OF_STEPS:
        work = start_pipeline(
            served, {"b": JOB, "a": JOB | {"if": OF_STEPS[code]}}, inputs=OPTIONAL_N
        )
        finish(served)
        return [listed(served, work)]
    job = JOB | {"args": [str(len(earlier_jobs))]}
    if code in UNFINISHED:
        work = KINDS["job"](served, job | {"checkpoint": {}})
        served.do(lambda: UNFINISHED[code](node, node.start(work.id)))
        return [listed(served, work)]
    work = KINDS[kind](served, job | ({"cache": "1h"} if kind == "job" else {}))
    finish(served, FINISHED[code])
    if kind != "job":
        return [listed(served, work)]
    records = (node.state.get(key(work.id)).record for key in (keys.job, keys.spec))
    past = past_job_view(EndedJob(work.id, 1, *records, None, None))
    hit = KINDS[kind](served, job | {"cache": "1h"})
    return [listed(served, work), past.notices, listed(served, hit)]


@pytest.mark.parametrize(
    ("code", "kind"),
    [
        *cases(FINISHED, list(KINDS)[1:]),
        *product([*FINISHED, *UNFINISHED], ["job"]),
        *product(OF_STEPS, ["step"]),
    ],
)
def test_a_notice_keeps_its_code_in_the_history_and_in_the_cache(served, code, kind):
    own, *others = notices_everywhere(served, code, kind)
    assert [notice["code"] for notice in own] == [code]
    assert {each["code"] for notices in msgspec.to_builtins(others) for each in notices} <= {code}


def test_the_name_of_a_file_does_not_choose_a_code(served):
    work = KINDS["job"](served, JOB)
    record = ArtifactRecord(set=SET, files=0, size_bytes=0, unmatched=("it skipped x",))
    finish(served, collects(artifacts=record))
    assert [notice["code"] for notice in listed(served, work)] == ["unmatched_artifacts"]


def test_ignore_outdates_no_job(served, jobctl):
    saved = JOB | {"name": "saved", "trigger": "manual"}
    keys_of_jobs = []
    for spec in (saved, saved | {"ignore": ["unmatched_artifacts"]}):
        served.api("POST", "/jobs", spec)
        keys_of_jobs.append(keys.job(jobctl("start", "saved", code=0).text.strip()))
        finish(served, FINISHED["unmatched_artifacts"])
    assert not served.api("GET", f"/jobs/{keys.last(keys_of_jobs[0])}").json["outdated"]


@pytest.mark.parametrize("sent_files", [0, 1])
def test_a_failure_warns_of_unwritten_artifacts_only_if_they_have_files(served, sent_files):
    work = KINDS["job"](served, JOB)
    left = Leftovers(warnings=(leftovers.UNWRITTEN,))
    record = ArtifactRecord(set=SET, files=sent_files, size_bytes=0)
    crash = Ending("failed", "exit", 1, left=left, artifacts=record)
    finish(served, lambda node, attempt: node.end(attempt, crash))
    remedies = [notice["remedy"] for notice in listed(served, work)]
    assert remedies == ["don't take them for its results"] * sent_files


def test_one_task_may_write_the_artifacts_of_a_fan_out(served):
    def play(node, attempt):
        is_first = keys.attempt_parts(attempt)[1] == 0
        record = ArtifactRecord(
            set=SET, files=0, size_bytes=0, unmatched=() if is_first else ("out",)
        )
        collects(artifacts=record)(node, attempt)

    work = KINDS["task"](served, JOB)
    finish(served, play)
    assert listed(served, work) == []


@pytest.mark.limits("NOTICES", "NOTICE_PLACES")
def test_the_list_is_bounded(served, jobctl):
    codes = sorted(CODES)[: limits.NOTICES + 1]
    many = tuple(Notice(code, "text", "remedy") for code in codes)
    items = {"map": {"over": list(range(limits.NOTICE_PLACES + 2))}, "ignore": codes[:1]}
    work = start_pipeline(served, {"a": JOB | items})
    finish(served, ends(left=Leftovers(warnings=many)))
    notices = listed(served, work)
    assert [notice["code"] for notice in notices] == codes[1:]
    assert {(len(notice["where"]), notice["count"]) for notice in notices} == {(3, 5)}
    line = "step a/0: text (likewise step a/1, step a/2, 2 more); remedy"
    assert jobctl("wait", f"run/{work.id}", code=0).err.count(line) == limits.NOTICES


def test_a_run_keeps_its_notices_without_its_jobs_and_in_the_history(served):
    work = KINDS["item"](served, JOB)
    finish(served, FINISHED["stranded_artifacts"])
    before = listed(served, work)
    for key, _ in list(served.node.state.scan(keys.JOBS)):
        evict_keys(served, keys.last(key), [key])
    evicted(served, work.id)
    assert listed(served, work) == before != []


def test_a_narrow_token_gets_only_the_notices_of_work_that_it_can_read(served):
    others = KINDS["sub-run"](served, JOB)
    token = served.api("POST", "/tokens", {"name": "shop", "only": ["pipeline/work"]}).json["token"]
    run_id = served.api("POST", "/pipelines/work/trigger", {}, token=token).json["run_id"]
    finish(served, FINISHED["stranded_artifacts"])
    served.do(settle, served.node)
    assert served.api("GET", others.path, token=token).status == 404
    own = served.api("GET", f"/runs/{run_id}", token=token).json
    inner = served.api("GET", f"/runs/{own['graph'][0]['run']}", token=token).json
    job = served.api("GET", f"/jobs/{inner['graph'][0]['job']}", token=token).json
    (notice,) = own["notices"]
    assert f"{notice['text']}; {notice['remedy']}" == f"in its step b: {job['file_warnings'][0]}"


def _literal_codes(path: Path):
    text = path.read_text()
    for node in ast.walk(ast.parse(text)) if "Notice(" in text else ():
        is_notice = isinstance(node, ast.Call) and getattr(node.func, "id", "") == "Notice"
        if is_notice and node.args and isinstance(node.args[0], ast.Constant):
            yield node.args[0].value


@pytest.mark.slow
def test_each_code_is_explained_once():
    sources = [path for package in ("actors", "jobd") for path in (ROOT / package).rglob("*.py")]
    written = {code for path in sources for code in _literal_codes(path)}
    unexplained = sorted(written - CODES - {""})
    assert not unexplained, f"Explain {unexplained} in a module of actors/core/notice_codes."
    repeated = [code for code in CODES if sum(code in each for each in SECTIONS.values()) > 1]
    assert not repeated, f"Explain {repeated} in only one module of actors/core/notice_codes."


@pytest.mark.slow
def test_a_wait_for_several_says_whose_warning_it_shows(served, jobctl):
    works = [KINDS[kind](served, JOB) for kind in ("job", "step")]
    finish(served, FINISHED["unused_gpu"])
    references = [f"{work.kind}/{work.id}" for work in works]
    lines = jobctl("wait", *references, code=0).err.splitlines()
    assert [line.split(": ")[1:3] for line in lines] == [["warning", each] for each in references]
