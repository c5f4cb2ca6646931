"""A script replaces the registrations of its own project, and no others."""

from __future__ import annotations

import json
import subprocess
import sys
from itertools import count
from pathlib import Path

import pytest

from actors.model.codec import SCHEMA
from jobd.client import Client
from tests.unit.rules.work import set_level, settle

EDITS = count()
SPEC = "name: setup\ntype: js\nmodule: index.js\n"


def edited(**keys):
    code = f"export function tidy() {{ return {next(EDITS)} }}"
    return {"name": "setup", "type": "js", "code": code, **keys}


class Desk:
    """Starts scripts in several ways, and lets them register the name `tidy`."""

    def __init__(self, served, jobctl):
        self.served, self.jobctl = served, jobctl

    def newest(self):
        self.served.do(settle, self.served.node)
        return self.served.api("GET", "/jobs").json["items"][0]["id"]

    def edit(self, script):
        Path(script).parent.mkdir(parents=True, exist_ok=True)
        Path(script).write_text(f"export function tidy() {{ return {next(EDITS)} }}")

    def run(self, script, *flags):
        self.edit(script)
        self.jobctl("run", "-d", *flags, "-t", "js", script, code=0)
        return self.newest()

    def send(self, folder, *command, spec=SPEC):
        self.edit(f"{folder}/index.js")
        Path(folder, "job.yaml").write_text(spec)
        self.jobctl(*command, "-f", f"{folder}/job.yaml", code=0)
        return self.newest()

    def post(self, name, **keys):
        return self.served.api("POST", "/jobs", edited(name=name, **keys)).json["id"]

    def register(self, job):
        body = {"job": job, "function": "tidy", "cron": "0 3 * * *"}
        return self.served.api("PUT", "/registrations/tidy", body)

    def may_register(self, job):
        status = self.register(job).status
        assert status in (200, 409)
        return status == 200


@pytest.fixture
def desk(served, jobctl, monkeypatch, tmp_path):
    set_level(served, SCHEMA)
    (here := tmp_path / "projects").mkdir()
    monkeypatch.chdir(here)
    return Desk(served, jobctl)


def clone(folder, remote):
    subprocess.run(["git", "init", "-q", folder], check=True)
    subprocess.run(["git", "-C", folder, "remote", "add", "origin", remote], check=True)


def test_two_projects_with_one_file_name(desk):
    first = desk.run("blog/index.js")
    assert desk.may_register(first)
    refusal = desk.register(desk.run("shop/index.js"))
    assert refusal.status == 409
    assert f"tidy belongs to another project, {Path('blog').resolve()};" in refusal.json["detail"]
    assert desk.served.api("GET", "/schedules/tidy").json["registered_by"] == first
    assert desk.may_register(desk.run("blog/renamed-and-edited.ts"))
    assert desk.may_register(desk.run("shop/index.js", "--set", "ignore=[replaced_work]"))
    assert not desk.may_register(desk.run("blog/index.js"))


def test_every_way_to_start_a_script_has_its_project(desk):
    assert desk.may_register(desk.send("blog", "apply"))
    assert not desk.may_register(desk.send("shop", "apply"))
    refused = desk.send("shop", "job", "create")
    assert not desk.may_register(refused)
    assert desk.may_register(desk.send("blog", "job", "create"))
    desk.jobctl("job", "cancel", refused, code=0)
    for flags in ([], ["--input", "a=1"]):
        desk.jobctl("job", "retry", refused, *flags, code=0)
        assert not desk.may_register(desk.newest())


@pytest.mark.parametrize(
    ("spec", "start"),
    [
        (SPEC + "trigger: {cron: '0 1 * * *'}", "schedule trigger"),
        ("name: setup\njobs: {a: {type: js, module: index.js}}", "pipeline trigger"),
    ],
)
def test_the_job_of_a_definition_has_its_project(desk, spec, start):
    assert desk.may_register(desk.run("blog/index.js"))
    for folder, name in (("shop", "other"), ("blog", "setup")):
        desk.edit(f"{folder}/index.js")
        Path(folder, "job.yaml").write_text(spec.replace("setup", name))
        desk.jobctl("apply", "-f", f"{folder}/job.yaml", code=0)
        desk.jobctl(*start.split(), name, code=0)
        assert desk.may_register(desk.newest()) == (folder == "blog")


def test_clones_are_one_project(desk):
    clone("mine", "git@example.org:team/blog.git")
    clone("ci", "https://example.org/team/blog")
    assert desk.may_register(desk.run("mine/jobs/index.js"))
    assert desk.may_register(desk.run("ci/jobs/index.js"))
    assert not desk.may_register(desk.run("ci/index.js"))


def test_a_named_set_is_one_project(desk):
    assert desk.may_register(desk.send("here", "apply", "--set", "blog"))
    assert desk.may_register(desk.send("there", "apply", "--set", "blog"))
    assert desk.may_register(desk.run("there/index.js"))
    refusal = desk.register(desk.send("there", "apply", "--set", "shop"))
    assert "another project, the set blog;" in refusal.json["detail"]


def test_the_flag_module_names_a_script_too(desk):
    assert desk.may_register(desk.run("blog/index.js"))
    desk.edit("shop/index.js")
    desk.jobctl("run", "-d", "-t", "js", "--module", "shop/index.js", code=0)
    assert not desk.may_register(desk.newest())


def test_a_printed_spec_has_the_project_of_its_file(desk):
    first = desk.run("blog/index.js")
    assert desk.may_register(first)
    assert not desk.may_register(
        desk.send("shop", "job", "create", spec=f"{SPEC}labels: {{jobd.copy_of: {first}}}")
    )


def test_a_stored_module_has_no_project(desk, monkeypatch):
    for folder in ("here", "there"):
        desk.edit(f"{folder}/src/index.js")
        desk.jobctl("module", "put", f"{folder}/src/index.js", code=0)
        with monkeypatch.context() as patch:
            patch.chdir(folder)
            desk.jobctl("run", "-d", "-t", "js", "--module", "index.js", code=0)
        assert desk.may_register(desk.newest())


def test_a_job_that_runs_jobctl_is_no_new_project_each_time(desk, monkeypatch):
    desk.jobctl("run", "-d", "--", "true", code=0)
    monkeypatch.setenv("JOBD_JOB_ID", desk.newest())
    assert desk.may_register(desk.run("work-1/index.js"))
    assert desk.may_register(desk.run("work-2/index.js"))
    clone("blog", "https://example.org/team/blog")
    assert not desk.may_register(blog := desk.send("blog", "apply"))
    desk.served.api("DELETE", "/registrations/tidy")
    assert desk.may_register(blog)
    assert not desk.may_register(desk.send("work-3", "apply", "--set", "shop"))


def test_a_sweep_and_a_batch_have_their_project(desk):
    assert desk.may_register(desk.run("blog/index.js"))
    for folder in ("shop", "blog"):
        is_own = folder == "blog"
        sweep = ("--sweep", "n=1,2", "-e", "N={n}")
        assert desk.may_register(desk.run(f"{folder}/index.js", *sweep)) == is_own
        assert desk.may_register(desk.send(folder, "job", "batch")) == is_own


def test_a_python_program_has_its_project(desk, served, monkeypatch):
    assert desk.may_register(desk.run("blog/index.js"))
    with Client(served.url, token=served.token) as client:
        for folder in ("shop", "blog"):
            Path(folder).mkdir(exist_ok=True)
            (file := Path(folder, "job.yaml")).write_text(json.dumps(edited()))
            jobs = [client.submit(file)]
            with monkeypatch.context() as patch:
                patch.setattr(sys.modules["__main__"], "__file__", f"{folder}/main.py", False)
                jobs += [client.submit(edited()), client.submit(json.dumps(edited()))]
                jobs += client.submit_many([edited()])
                patch.delattr(sys.modules["__main__"], "__file__")  # as in a notebook
                patch.chdir(folder)
                jobs.append(client.submit(edited()))
            assert [desk.may_register(job.id) for job in jobs] == [folder == "blog"] * 5


def test_a_request_without_a_project_is_known_by_its_name(desk):
    assert desk.may_register(desk.post("blog"))
    assert desk.may_register(desk.post("blog"))
    refusal = desk.register(desk.post("shop"))
    assert refusal.status == 409 and "tidy belongs to the job blog;" in refusal.json["detail"]
    assert not desk.may_register(desk.run("blog/index.js"))
    assert desk.may_register(desk.run("blog/index.js", "--name", "blog"))
    assert not desk.may_register(desk.post("blog"))
    assert desk.may_register(desk.post("shop", ignore=["replaced_work"]))
    assert desk.may_register(desk.post("shop"))


def test_a_definition_without_a_project_is_known_by_its_name(desk):
    for name, is_own in (("blog", True), ("shop", False), ("blog", True)):
        spec = edited(name=name, trigger={"cron": "0 1 * * *"})
        assert desk.served.api("PUT", f"/schedules/{name}", spec).status < 300
        desk.jobctl("schedule", "trigger", name, code=0)
        assert desk.may_register(desk.newest()) == is_own


def test_a_child_keeps_its_project_when_its_parent_is_gone(desk, served):
    parent = desk.run("blog/index.js")
    assert desk.may_register(parent)
    child = served.api("POST", "/jobs", edited(), headers={"JobD-Job": parent}).json["id"]
    desk.jobctl("job", "cancel", parent, code=0)
    served.node.clock.time_ms += 60_000  # a deletion waits until the id can't be used again
    assert served.api("DELETE", f"/jobs/{parent}").status == 204
    assert desk.may_register(child)
