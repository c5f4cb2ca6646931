"""Rule 1 where features cross: an ordinary success has no warning, a job's warnings reach each
client once, and `ignore` silences them without changing anything else.

The other modules for notices vary the code. This one varies the work, and takes one code from each
place that can give one. Two values are left out. The UI draws the API's `notices` whatever the work
is, which `tests/environments/ui/test_notices.py` checks. A prune deletes files, but no record.
"""

from __future__ import annotations

import re
from collections import Counter
from functools import cache
from pathlib import Path
from typing import get_args

import msgspec
import pytest
from msgspec.structs import replace

from actors.core import job
from actors.core.cluster import session
from actors.core.dag.evict import evict_runs
from actors.core.history.history import Item, Position
from actors.core.history.history_source import next_batch
from actors.core.job.attempt import launch
from actors.core.job.files.workspace_notices import replaced_notice
from actors.core.job.kept_files.artifacts import Collected, with_artifacts
from actors.core.job.stopping.stop_reasons import DRAINED
from actors.core.spec.job_types import JOB_TYPES
from actors.core.supervisor.log_record import SUPERVISOR
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.model import keys
from actors.model.cause import CauseKind
from actors.model.codec import SCHEMA
from actors.model.job_files import ArtifactRecord
from actors.model.leftovers import Leftovers
from actors.model.level import FLOOR
from actors.model.notice import Notice
from actors.model.spec import Trigger
from jobd.client import Client
from tests.support.crossing import crossed
from tests.unit.rules.starts import DAY_MS, STARTS, TYPES, WORKER, Case, accepted_cases, site_of
from tests.unit.rules.work import set_level

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

OF_SPEC, OF_SUPERVISOR = "unexpanded_variable", "process_out_of_memory"
OF_FOLDER = ("workspace_files_replaced", "unmatched_artifacts")
CODES = (OF_SPEC, OF_SUPERVISOR, *OF_FOLDER)
DOUBTFUL = {"environment": {"DATA": "$DISK/data"}}


def edit(site):
    for name in ("main.py", "main.js", "Dockerfile"):
        Path(name).write_text(Path(name).read_text() + "\n")


def pass_a_week(site):
    """Leave the finished jobs and runs to the history."""
    node = site.node
    node.clock.time_ms += 7 * DAY_MS
    for kind, past, evict in (
        (keys.RUNS, node.past.runs, evict_runs),
        (keys.JOBS, node.past.jobs, job.evict),
    ):
        ended = [(entry.revision, key) for key, entry in node.state.scan(kind)]
        batch = next_batch(node.state, Position(), sorted(ended), (), node.state.revision + 1)
        items = (msgspec.msgpack.decode(item, type=Item) for item in batch.items)
        past |= {item.id: item for item in items}
        while site.decide(evict, [keys.last(key) for _, key in ended]):
            pass


def drain(site):
    name = WORKER if site.case.place == "worker" else "n1"
    site.http(f"POST /nodes/{name}/drain", {})
    site.http(f"POST /nodes/{name}/uncordon")


def reboot(site):
    name = WORKER if site.case.place == "worker" else "n1"
    incarnation = site.node.state.get(keys.session(name)).record.incarnation
    site.decide(session.end_session, name, "lost")
    site.decide(session.open_session, name, incarnation + 1, name)


# What happens after each run, before you look at it.
BETWEEN = {
    "nothing": lambda site: None,
    "edit": edit,
    "week": pass_a_week,
    "drain": drain,
    "reboot": reboot,
    "upgrade": lambda site: set_level(site.served, SCHEMA),
}


class Story:
    """Runs one case again and again. Each run returns the codes that its client has shown."""

    def __init__(self, site, between, folder):
        self.site, self.between, self._folder = site, between, folder
        site.end = self._end
        self._warns, self._artifacts = False, None

    def run(self, more, *, is_upgraded=False):
        site, self._warns = self.site, "environment" in more
        if self.between == "upgrade" and not is_upgraded:
            set_level(site.served, FLOOR)
        if site.case.has_folder:
            more = more | {"artifacts": ["out", "absent"] if self._warns else ["out"]}
            self._artifacts = self._new_result()
        self.work = site.start(more)
        at_start = self._heard()
        BETWEEN[self.between](site)
        return at_start

    def looks(self):
        """Yield the codes that each way of looking at the finished work shows."""
        site, work = self.site, self.work
        if site.case.client == "http":
            site.http(f"GET {work.path}")
        elif site.case.client == "python":
            section = {"run": "runs", "broadcast": "broadcasts"}.get(work.kind)
            site.python(lambda own: (getattr(own, section) if section else own).wait(work.id))
        else:
            site.jobctl("get", f"{work.kind}/{work.id}")
            yield self._heard()
            site.jobctl("wait", f"{work.kind}/{work.id}")
        yield self._heard()

    def download(self):
        site, job_id = self.site, self.site.ran[-1]
        if not site.case.has_folder:
            return None
        if site.case.client in ("python", "http"):  # only the library can merge files
            site.python(lambda own: own.download_files(job_id, overwrite=True))
        else:
            site.jobctl("job", "download", job_id)
        assert Path("out/result").read_text() == self._result
        return self._heard()

    def outcome(self):
        """Return the facts that `ignore` must not change."""
        body = self.site.served.api("GET", self.work.path).json
        return body["state"], body["detail"], [each["code"] for each in body["notices"]]

    def _heard(self):
        said, self.site.said = "\n".join(self.site.said), []
        codes = Counter(re.findall(r"(?<!ignore: )\[(?!jobd|null)([a-z_]+)\]", said))
        # Only the released fields of a pipe may have a warning without a code.
        assert codes or not re.search(r"warning: |(^|\s)! ", said), said
        self.said = said
        return codes

    def _new_result(self):
        self._result = str(len(self.site.ran))
        (self._folder / "out").mkdir(parents=True, exist_ok=True)
        (self._folder / "out/result").write_text(self._result)
        with Client(self.site.served.url, token=self.site.served.token) as client:
            digest = client.upload(self._folder)
        unmatched = ("absent",) if self._warns else ()
        return ArtifactRecord(set=digest, files=1, size_bytes=1, unmatched=unmatched)

    def _end(self, attempt):
        """End an attempt as its job supervisor and its slot would."""
        node, (job_id, _, number) = self.site.node, keys.attempt_parts(attempt)
        spec = node.state.get(keys.spec(job_id)).record
        if self.between == "drain" and number == 1:
            return launch.ending(ExitRecord(reason="killed", kill_reason=DRAINED), spec, None)
        notices = (Notice(OF_SUPERVISOR, "it died", "check"),) if self._warns else ()
        for notice in notices:
            if notice.code not in spec.ignore:
                node.write_log(attempt, f"[jobd] warning: {notice.line}\n".encode(), SUPERVISOR)
        ending = launch.ending(ExitRecord(reason="exit", code=0, notices=notices), spec, None)
        if not self.site.case.has_folder:
            return ending
        if self._warns:
            left = Leftovers(warnings=(replaced_notice(["model.pt"], "aside"),))
            ending = replace(ending, left=left)
        return with_artifacts(ending, Collected(artifacts=self._artifacts))


@cache
def cases():
    return crossed([(*case, between) for case in accepted_cases() for between in BETWEEN])


def test_every_type_cause_and_trigger_has_cases():
    assert {keys["type"] for _, keys in TYPES.values()} == JOB_TYPES.keys()
    assert {start.cause for start in STARTS.values()} == set(get_args(CauseKind))
    # `at` is a delay in other words, and a server is a job by hand that a request submits.
    others = {start.trigger for start in STARTS.values()} | {"at_ms", "serve"}
    assert others - {""} == set(Trigger.__struct_fields__) - {"implied"}


@pytest.fixture(params=cases(), ids=", ".join)
def story(request, served, jobctl, caplog, tmp_path, monkeypatch):
    (project := tmp_path / "project").mkdir()
    monkeypatch.chdir(project)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    *case, between = request.param
    with site_of(served, jobctl, caplog, Case(*case)) as site:
        yield Story(site, between, tmp_path / "result")


def test_the_rule(story):
    between, has_folder = story.between, story.site.case.has_folder
    for _ in range(3):
        assert not story.run({}), story.said
        assert not any(story.looks()), story.said
        assert not story.download(), story.said

    at_start = story.run(DOUBTFUL)
    assert at_start[OF_SPEC] == 1, story.said
    assert at_start.keys() <= {*CODES} and set(at_start.values()) == {1}, story.said
    of_job = {*(OF_FOLDER if has_folder else ()), OF_SUPERVISOR}
    if story.site.has_stayed:
        assert at_start.keys() >= of_job, story.said
    for shown in story.looks():
        assert shown == Counter(of_job), story.said
    warned = story.outcome()

    assert not story.run(DOUBTFUL | {"ignore": list(CODES)}, is_upgraded=True), story.said
    assert not any(story.looks()), story.said
    assert not story.download(), story.said
    assert between == "upgrade" or story.outcome() == warned
