"""Rule 4: a workspace is one lasting folder on one node, and any other new run gets a fresh folder.

A script runs twice on real nodes. It prints its path, its code, and the notes of earlier runs. The
oracle knows only that output and the page of rules. Workspaces refuse the other job types
and definitions, and need every node to be upgraded, which `tests/unit/rules` checks.
"""

from __future__ import annotations

import json
import shutil
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

from jobd.client import Client
from tests.integration.node_process import until
from tests.support.crossing import crossed
from tests.support.parts import need

pytestmark = pytest.mark.sampled

SCRIPT = "pwd; echo {version}; touch notes; cat notes; echo $JOBD_JOB_ID >>notes; date >result"
# The flags that choose a folder, and the keys that do the same.
FOLDERS = {
    "workspace": ("--workspace .", {"workspace": "."}),
    "resumable": ("--resumable --project .", {"project": ".", "checkpoint": {"folder": True}}),
    "sent": ("--send .", {"files": ["."]}),
}
STORED_COPIES = ("printed spec", "HTTP")  # these repeat the spec of the first job


class Case(NamedTuple):
    folder: str
    type: str
    sent_by: str
    start: str
    place: str
    between: str

    def is_accepted(self):
        builds_on_first = self.start in ("retry", "resume", "--from-job")
        if builds_on_first and (self.sent_by in STORED_COPIES or self.between == "deleted job"):
            return False
        return (self.folder, self.start) != ("sent", "resume")


DIMENSIONS = Case(
    folder=FOLDERS,
    type=("command", "isolated"),
    sent_by=("flags", "spec file", "library", *STORED_COPIES),
    start=("hand", "delay", "retry", "resume", "--from-job"),
    place=("voter", "worker"),
    between=("nothing", "drain", "evacuation", "reboot", "prune", "deleted job"),
)


class Seen(NamedTuple):
    id: str
    node: str
    path: str
    version: str
    notes: list[str]


class Laptop:
    def __init__(self, case, nodes, jobctl):
        self.case, self.api, self.jobctl = case, nodes[0], jobctl
        self.node, self.other = nodes if case.place == "voter" else reversed(nodes)
        self.is_isolated = case.type == "isolated"

    def with_flags(self, *more):
        flags = FOLDERS[self.case.folder][0].split() + ["--isolated"] * self.is_isolated
        words = "run", "-d", *flags, "--get=result", *more, "--", "sh", "run.sh"
        return self.jobctl(*words, code=0).text.strip()

    def with_spec(self, **more):
        spec = {"name": "notes", "type": "command", "shell": "sh run.sh", "artifacts": ["result"]}
        spec |= FOLDERS[self.case.folder][1] | {"isolated": self.is_isolated} | more
        if self.case.sent_by == "library":
            with Client(self.api.url, token=self.api.token) as client:
                return client.submit(spec).id
        Path("job.json").write_text(json.dumps(spec))
        return self.jobctl("run", "-d", "-f", "job.json", code=0).text.strip()

    def first_run(self):
        """A cordon chooses the node, because `--node` would also pin a repeated spec."""
        self.jobctl("node", "cordon", self.other.name, code=0)
        try:
            is_spec = self.case.sent_by in ("spec file", "library")
            return self.seen(self.with_spec() if is_spec else self.with_flags())
        finally:
            self.jobctl("node", "uncordon", self.other.name, code=0)

    def second_run(self, first, printed):
        start, sent_by = self.case.start, self.case.sent_by
        if start == "retry":
            return self.jobctl("job", "retry", first.id, code=0).text.strip()
        if start in ("resume", "--from-job"):
            return self.with_flags("--resume" if start == "resume" else start, first.id)
        delay = {"trigger": {"delay": "200ms"}} if start == "delay" else {}
        if sent_by == "flags":
            return self.with_flags(*["--set=trigger.delay=200ms"] * bool(delay))
        if sent_by == "HTTP":
            return self.api.call("POST", "/jobs", printed | delay)["id"]
        if sent_by == "printed spec":
            (file := Path("../printed.json")).write_text(json.dumps(printed | delay))
            return self.jobctl("run", "-d", "-f", file, code=0).text.strip()
        return self.with_spec(**delay)

    def disturb(self, first):
        between, name = self.case.between, self.node.name
        if between == "drain":
            self.jobctl("node", "drain", name, code=0)
        elif between == "evacuation":
            self.jobctl("node", "drain", name, "--evacuate")  # the only voter keeps its logs
        elif between == "reboot":
            self.node.lose_power()
            self.node.start()
        elif between == "prune":
            self.jobctl("node", "prune", name, code=0)
        elif between == "deleted job":
            self.jobctl("job", "delete", first.id, code=0)

    def seen(self, job_id):
        job = self.api.ended(job_id)
        assert job["state"] == "succeeded", job["sentence"]
        path, version, *notes = self.jobctl("logs", job_id, code=0).text.split()
        return Seen(job_id, job["node"], path, version, notes)


CASES = crossed(filter(Case.is_accepted, map(Case._make, product(*DIMENSIONS))))


@pytest.mark.parametrize("case", CASES, ids=", ".join)
def test_only_a_workspace_or_a_resume_finds_the_files_of_an_earlier_run(case, nodes, jobctl):
    need("bubblewrap", shutil.which("bwrap") is not None, "bwrap is not installed")
    laptop, script = Laptop(case, nodes, jobctl), Path("run.sh")
    script.write_text(SCRIPT.format(version="old"))
    first = laptop.first_run()
    printed = yaml.safe_load(jobctl("get", first.id, "--spec", code=0).text)
    script.write_text(SCRIPT.format(version="new"))
    try:
        laptop.disturb(first)
        second_id = laptop.second_run(first, printed)
        if case.between == "evacuation":
            laptop.api.ended(second_id)
        elif (case.between, case.folder) == ("drain", "workspace"):
            waiting = f"waiting for node {laptop.node.name}"
            until(lambda: waiting in jobctl("job", "why", second_id).text)
            assert laptop.api.job(second_id)["state"] == "pending"
    finally:
        jobctl("node", "uncordon", laptop.node.name)
    second = laptop.seen(second_id)

    is_lasting = case.folder == "workspace" or case.start == "resume"
    assert (first.notes, second.notes) == ([], [first.id] if is_lasting else [])
    has_old_files = case.start == "retry" or case.sent_by in STORED_COPIES
    assert second.version == ("old" if has_old_files else "new")
    if case.folder == "workspace":
        assert (second.node == first.node) == (case.between != "evacuation")
        assert second.path == first.path or case.between == "evacuation"
        jobctl("workspace", "delete", ".", "--all", code=0)
