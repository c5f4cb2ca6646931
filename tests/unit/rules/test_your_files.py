"""Work runs your files as they were when you sent them. A definition keeps its copy until you apply
it again, and JobD says when yours differ.

The oracle knows only that rule: which version of `main.py` the cluster has, and whether jobctl
has named that file. Clients compare the files, so a job's node, a drain or a reboot can't matter.
`tests/environments/seeds/test_old_definitions.py` has the definitions of a real older release.
"""

from __future__ import annotations

import json
import os
import shutil
from functools import partial
from itertools import product
from pathlib import Path
from typing import NamedTuple

import pytest
import yaml

from actors.core.files.listing import digest_of, read_listing
from actors.core.spec.job_types import JOB_TYPES
from actors.errors import Conflict, InvalidInput
from actors.limits import SPEC_BYTES
from actors.model.codec import SCHEMA
from jobd.client import Client
from jobd.files.downloads.received import Received
from tests.support.crossing import covering, pairs_of
from tests.unit.memory.topics import topics_of
from tests.unit.rules.project import COMMAND, FILES, NEW, OLD, write_project
from tests.unit.rules.work import on_terminal, open_tasks, set_level, settle

pytestmark = [pytest.mark.slow, pytest.mark.sampled]

KINDS = {
    "saved job": "manual",
    "schedule": {"cron": "0 3 * * *"},
    "trigger": {"event": "order:made"},
    "consumer": {"stream": {"topic": "orders"}},
    "pipeline": None,
}
DIMENSIONS = {
    "files": FILES,
    "saved_by": ("flags", "spec file", "printed spec", "library"),
    "kind": KINDS,
    "command": ("diff", "apply", "start", "retry", "run -f", "get --spec"),
    "is_edited": (False, True),
    "place": ("same folder", "another folder", "another machine"),
}


class Case(NamedTuple):
    files: str
    saved_by: str
    kind: str
    command: str
    is_edited: bool
    place: str

    @property
    def is_accepted(self):
        if self.kind == "pipeline" and (self.saved_by == "flags" or self.command == "run -f"):
            return False
        if self.kind == "consumer" and self.command in ("start", "retry"):  # records start it
            return False
        return self.saved_by != "library" or self.files not in ("script", "js")


def covering_cases():
    """Return cases with every pair of values, and with each command after each kind of edit."""

    def goals(case):
        is_noticed = case.is_edited and case.place != "another machine"
        return pairs_of(case) | ({(case.files, case.command)} if is_noticed else set())

    cases = [Case(*values) for values in product(*DIMENSIONS.values())]
    return covering((case for case in cases if case.is_accepted), goals)


class Desk:
    """A project, a folder with another `main.py`, and a cluster."""

    def __init__(self, served, jobctl, top, monkeypatch):
        self.served, self.jobctl, self.top, self._patch = served, jobctl, top, monkeypatch
        self.project, self.elsewhere = top / "project", top / "elsewhere"
        self.printed = top / "specs" / "printed.yaml"
        for folder in (self.project, self.elsewhere, self.printed.parent):
            folder.mkdir()
        write_project(self.project)
        (self.elsewhere / "main.py").write_text("unrelated")
        set_level(served, SCHEMA)
        served.api("PUT", "/streams/orders", {})
        self.use_machine("laptop")
        self.go("same folder")

    def use_machine(self, name):
        self._patch.setenv("XDG_CACHE_HOME", str(self.top / name))

    def go(self, place):
        """The other machine has the same paths, as a machine of the same user may."""
        self._patch.chdir(self.elsewhere if place == "another folder" else self.project)
        if place == "another machine":
            self.use_machine("pc")

    def save(self, files="folder", saved_by="flags", kind="saved job"):
        flags, keys = FILES[files]
        spec = keys | {"trigger": KINDS[kind]} if KINDS[kind] else {"jobs": {"a": keys}}
        (file := self.project / "work.json").write_text(json.dumps({"name": "work"} | spec))
        if saved_by == "flags":
            trigger = f"trigger={json.dumps(KINDS[kind])}"
            self.ok("job", "create", "work", "--set", trigger, *flags.split())
        elif saved_by == "library":
            with self.client() as client:
                if kind == "schedule":
                    client.schedules.put({"name": "work"} | spec)
                else:
                    (client.pipelines if kind == "pipeline" else client.triggers).put("work", file)
        else:
            self.ok("apply", "-f", file)
        if saved_by == "printed spec":
            self.print_spec()
            self.ok("delete", "work", "--yes")
            self.ok("apply", "-f", self.printed)

    def client(self):
        return Client(self.served.url, token=self.served.token)

    def ok(self, *words):
        return self.jobctl(*map(str, words), code=0)

    def edit(self):
        (self.project / "main.py").write_text(NEW)

    def print_spec(self, name="work"):
        self.printed.write_text(text := self.ok("get", name, "--spec").text)
        return text

    def start(self, *flags):
        return self.ok("start", "work", *flags)

    def fail(self, started):
        """Let the work that a command has started fail, and return its id."""

        def fail_all():
            for job_id, _ in open_tasks(self.served.node):
                self.served.node.run(job_id, code=1)
            settle(self.served.node)

        self.served.do(fail_all)
        return started.text.strip()

    def version_in(self, path):
        """Return the text of `main.py` in the stored spec at a path of the API."""
        spec = self.served.api("GET", path).json["spec"]
        job = spec["jobs"]["a"] if "jobs" in spec else spec | spec.get("backend", {})
        if job.get("code") in (OLD, NEW):
            return job["code"]
        digest = (job.get("build") or job["files"][-1 if job["type"] == "wasm" else 0])["set"]
        listing = read_listing(digest, partial(self._chunk, digest))
        (chunks,) = (entry.chunks for entry in listing if entry.path == "main.py")
        return next(text for text in (OLD, NEW) if chunks == (digest_of(text.encode()),))

    def _chunk(self, digest, chunk):
        return self.served.api("GET", f"/filesets/{digest}/listing/{chunk}").body

    def saved_version(self, kind="saved job"):
        group = {"pipeline": "pipelines", "schedule": "schedules"}.get(kind, "triggers")
        return self.version_in(f"/{group}/work")

    def version_of(self, started, kind="saved job"):
        path = "/runs/{}/definition" if kind == "pipeline" else "/jobs/{}"
        return self.version_in(path.format(started.text.strip()))


@pytest.fixture
def desk(served, jobctl, tmp_path, monkeypatch):
    with topics_of(served, tmp_path / "topics"):
        yield Desk(served, jobctl, tmp_path, monkeypatch)


def warnings(ran):
    """The node in memory runs only commands, and checkpoints and owners are other matters."""
    others = ("_fitting_node]", "unused_checkpoint]", "taken_name]")
    lines = (line for line in ran.err.splitlines() if "warning" in line)
    return [line for line in lines if not line.endswith(others)]


def assert_warning(ran, is_due, named="main.py"):
    assert [named in line for line in warnings(ran)] == ([True] if is_due else []), ran.err


@pytest.mark.parametrize("case", covering_cases(), ids=lambda case: ", ".join(map(str, case)))
def test_the_rule(desk, case):
    desk.save(case.files, case.saved_by, case.kind)
    failed = desk.fail(desk.start()) if case.command == "retry" else ""
    desk.go(case.place)
    is_here = case.place != "another machine"
    is_noticed = case.is_edited and is_here
    current = NEW if is_noticed else OLD
    if case.command != "get --spec":
        desk.print_spec()
    (desk.project / "debug.log").write_text("ignored")
    os.utime(desk.project / "main.py", (1, 1))
    if case.is_edited:
        desk.edit()
    match case.command:
        case "start" | "retry":
            ran = desk.ok("retry", failed) if failed else desk.start()
            assert desk.version_of(ran, case.kind) == OLD
            assert_warning(ran, is_noticed)
        case "diff":
            ran = desk.jobctl("diff", "-f", str(desk.printed), code=int(is_noticed))
            assert ("main.py" in ran.text or "print('new')" in ran.text) == is_noticed, ran.text
            assert desk.saved_version(case.kind) == OLD
        case "run -f":
            ran = desk.ok("run", "-d", "-f", desk.printed, "--set", "trigger=null")
            assert desk.version_of(ran) == current
        case _:
            if case.command == "get --spec":
                text = desk.print_spec()
                is_frozen = any(key in text for key in ("set:", "code:", "dependencies:", "JOBD_"))
                assert (is_frozen, "stored cop" in text) == (not is_here, not is_here), text
            ran = desk.ok("apply", "-f", desk.printed, *["--adopt"] * is_noticed)  # another folder
            assert ("unchanged" not in ran.text) == is_noticed
            assert desk.saved_version(case.kind) == current
            if case.kind != "consumer":
                assert_warning(desk.start(), False)
    if case.command not in ("start", "retry"):
        has_path_and_copy = not is_here and str(desk.project) in desk.printed.read_text()
        assert_warning(ran, case.is_edited and has_path_and_copy)


def test_every_type_of_job_has_cases():
    assert {keys["type"] for _, keys in FILES.values()} == JOB_TYPES.keys()


@pytest.mark.parametrize("files", ["file", "folder", "project", "build", "script"])
def test_a_file_with_a_path_and_a_stored_copy_names_the_key_to_delete(desk, files):
    desk.save(files)
    file = desk.top / "project" / "frozen.log"
    desk.use_machine("pc")
    file.write_text(desk.ok("get", "work", "--spec").text)
    commands = ["diff", "apply", "run -d --set trigger=null"]
    for command in commands:
        assert_warning(desk.ok(*command.split(), "-f", file), False)
    desk.edit()
    key = "code" if files == "script" else "set"
    for command in commands:
        ran = desk.jobctl(*command.split(), "-f", str(file))
        assert ran.code and f"delete `{key}`" in ran.err and "main.py" in ran.err
    with desk.client() as client, pytest.raises(InvalidInput, match="stored copy"):
        client.triggers.put("work", file)
    assert desk.saved_version() == OLD
    file.write_text(f"{file.read_text()}ignore: [stored_copy_differs]\n")
    assert_warning(desk.ok("apply", "-f", file), False)
    spec = yaml.safe_load(file.read_text())
    del (spec if key == "code" else spec.get("build") or spec["files"][0])[key]
    file.write_text(json.dumps(spec))
    desk.ok("apply", "-f", file)
    assert desk.saved_version() == NEW


def test_the_remedy_keeps_a_file_in_its_place(desk):
    entry = {"source": "main.py", "target": "lib/tool.py"}
    spec = {"name": "work", "trigger": "manual", "files": [entry]} | COMMAND
    (file := Path("job.log")).write_text(json.dumps(spec))
    desk.ok("apply", "-f", file)
    assert yaml.safe_load(desk.print_spec())["files"][0]["target"] == "lib/tool.py"
    file.write_text(desk.served.api("GET", "/triggers/work/source").json["source"])
    desk.edit()
    assert "`target: lib/tool.py`" in desk.jobctl("diff", "-f", str(file)).err


@pytest.mark.parametrize(
    "flags",
    [
        "--project . --set dependencies=[own==1] -e A=1 --extra gpu -- true",
        "--project . --resumable --set python=3.12 -- true",
        "--project . -t python src/tool.py",
        "--send . --send data --send ../elsewhere -- true",
        "--send main.py --get data -- true",
        "./run.sh",
        "-t js --module job.js",
        "--send . -t python src/tool.py",
        "-t wasm tool.wasm",
    ],
)
def test_a_printed_spec_is_unchanged_and_names_no_copy(desk, flags):
    for name, text in {
        "pyproject.toml": "[project]\nname='a'\nversion='1'\noptional-dependencies.gpu=['idna']",
        "src/tool.py": "# /// script\n# dependencies = ['rich']\n# ///\n",
        "data/a.log": "",
        "run.sh": "true",
        "job.js": "import {a} from './lib.js'; export default () => a",
        "lib.js": "export const a = 1",
    }.items():
        Path(name).parent.mkdir(exist_ok=True)
        Path(name).write_text(text)
    desk.ok("job", "create", "work", "--set", "trigger=manual", *flags.split())
    assert_warning(desk.start(), False)
    text = desk.print_spec()
    assert not any(word in text for word in ("stored cop", "code:", "JOBD_", "six", "rich")), text
    assert desk.jobctl("diff", "-f", str(desk.printed)).text == ""
    assert "unchanged" in desk.ok("apply", "-f", desk.printed).text
    assert desk.print_spec() == text


def test_a_printed_project_has_no_pins_even_after_its_packages_have_changed(desk):
    Path("src").mkdir()
    Path("src/tool.py").write_text(OLD)
    flags = "--set trigger=manual --project . --set dependencies=[own==1] -t python src/tool.py"
    desk.ok("job", "create", "work", *flags.split())
    Path("requirements.txt").write_text("idna")
    assert yaml.safe_load(desk.print_spec())["dependencies"] == ["own==1"]
    assert_warning(desk.start(), True, "requirements.txt")


def test_jobs_runs_and_json_keep_the_stored_copy(desk):
    desk.save(kind="pipeline", saved_by="spec file")
    run = desk.fail(desk.start())
    for name in (run, desk.served.api("GET", "/jobs").json["items"][0]["id"]):
        assert "set:" in desk.print_spec(name)
    assert '"set"' in desk.ok("get", "pipeline/work", "-o", "json").text


def test_only_the_folder_that_sent_a_definition_is_compared(desk, monkeypatch):
    desk.save()
    monkeypatch.chdir(shutil.copytree(desk.project, desk.top / "clone"))
    job = desk.fail(desk.ok("run", "-d", "--name", "work", "--send", ".", "true"))
    desk.jobctl("diff", "-f", "work.json", code=0)
    Path("main.py").write_text(NEW)
    assert_warning(desk.start(), False)
    assert str(desk.project) in desk.print_spec()
    assert_warning(desk.ok("retry", job), True)


def test_a_folder_that_is_gone_leaves_the_stored_copy(desk):
    desk.save()
    desk.go("another folder")
    shutil.rmtree(desk.project)
    assert_warning(desk.start(), False)
    assert "stored cop" in desk.print_spec()
    assert "unchanged" in desk.ok("apply", "-f", desk.printed).text


def test_a_path_that_only_the_node_names_is_never_read(desk):
    desk.save("file")
    (entry,) = desk.served.api("GET", "/triggers/work").json["spec"]["files"]
    for source in (desk.project / "Dockerfile", desk.elsewhere):
        spec = COMMAND | {"trigger": "manual", "files": [entry | {"source": str(source)}]}
        desk.served.api("POST", "/jobs", spec | {"name": "other"})
        assert_warning(desk.ok("start", "other"), False)
        assert "set:" in desk.print_spec("trigger/other")


@pytest.mark.parametrize("files", ["file", "project", "build"])
def test_a_definition_from_the_last_release_is_found_in_its_folder(desk, files):
    desk.save(files)
    shutil.rmtree(desk.top / "laptop/jobd/sendings")  # that release kept only the sets' listings
    text = desk.print_spec()
    assert not any(word in text for word in ("set:", "JOBD_", "six")), text
    assert desk.jobctl("diff", "-f", str(desk.printed)).text == ""
    desk.edit()
    assert_warning(desk.start(), True)


def test_added_and_removed_files_count_but_downloads_do_not(desk):
    desk.save()
    for folder in (desk.project, desk.project / "results"):
        folder.mkdir(exist_ok=True)
        (folder / "model.pt").write_text("weights")
        with Received(folder) as received:
            received.add("model.pt")
    assert_warning(desk.start(), False)
    Path("new.py").touch()
    Path("Dockerfile").unlink()
    assert_warning(desk.start(), True, "Dockerfile, new.py")


def test_the_comparison_uploads_nothing_and_reads_no_new_file(desk, monkeypatch):
    desk.save()
    with Path("huge.bin").open("wb") as file:
        file.truncate(2**37)
    shutil.rmtree(desk.top / "laptop/jobd/sent")  # so the listing comes from the node
    before = dict(desk.served.node.state.scan("fileset/"))
    assert_warning(desk.start(), True, "huge.bin")
    assert dict(desk.served.node.state.scan("fileset/")) == before


def test_a_file_that_is_sent_for_one_run_is_not_reported(desk):
    desk.save()
    desk.edit()
    assert_warning(desk.start("--send", "main.py"), False)
    assert_warning(desk.start("--send", "."), False)
    assert_warning(desk.start("--send", "Dockerfile"), True)


def test_files_that_are_laid_over_an_image_hide_no_change_of_its_build(desk):
    desk.save("build")
    desk.edit()
    assert_warning(desk.start("--send", "."), False)
    for name in ("Dockerfile", "requirements.txt"):
        Path(name).write_text("FROM busybox")
        assert_warning(desk.start("--send", "."), True, name)


def test_a_spec_in_an_unrelated_folder_is_compared_with_the_folder_that_sent_it(desk):
    job = desk.ok("run", "-d", "--send", ".", "true").text.strip()
    (file := desk.elsewhere / "job.yaml").write_text(desk.print_spec(job))
    assert_warning(desk.ok("run", "-d", "-f", file), False)
    desk.edit()
    assert_warning(ran := desk.ok("run", "-d", "-f", file), True)
    assert f"`source: {desk.project}`" in ran.err


def test_a_narrow_token_starts_work_without_a_comparison(desk, monkeypatch):
    desk.save()
    desk.edit()
    monkeypatch.setenv("JOBD_TOKEN", desk.served.do(desk.served.node.mint, "run"))
    assert_warning(desk.start(), False)


@pytest.mark.parametrize("flags", ["--resumable --send .", "--workspace ."])
def test_a_plain_job_is_repeated_with_its_own_files(desk, flags):
    job = desk.fail(desk.ok("run", "-d", *flags.split(), "true"))
    assert_warning(ran := desk.ok("retry", job), False)
    job = desk.fail(ran)
    desk.edit()
    assert_warning(ran := desk.ok("retry", job), True)
    assert desk.version_of(ran) == OLD and "PATH" not in ran.err


@pytest.mark.parametrize("flags", ["--resumable --send .", "--workspace ."])
@pytest.mark.parametrize("command", ["retry --resume", "run -d --resume"])
def test_a_resume_asks_before_it_runs_the_old_files(desk, flags, command):
    job = desk.fail(desk.ok("run", "-d", *flags.split(), "true"))
    job = desk.fail(desk.ok(*command.split(), job))
    desk.edit()
    said = desk.jobctl(*command.split(), job, code=76).err
    assert "changed main.py" in said and "--use mine" in said and "--use theirs" in said
    assert_warning(ran := desk.ok(*command.split(), job, "--use", "theirs"), False)
    assert desk.version_of(ran) == OLD
    assert_warning(ran := desk.ok(*command.split(), desk.fail(ran), "--use", "mine"), False)
    assert desk.version_of(ran) != OLD


def test_the_library_asks_too_unless_the_spec_ignores_that(desk):
    def resume(ignored, **use):
        (desk.project / "main.py").write_text(OLD)
        spec = {"name": "j", "ignore": ignored, "checkpoint": {"folder": True}}
        job = client.submit(spec | FILES["folder"][1])
        desk.served.do(lambda: desk.served.node.run(job.id, code=1))
        desk.edit()
        resumed = client.retry(job, resume=True, **use)
        client.cancel(resumed)
        assert (client.get_job(resumed).spec.get("timeout_ms") == 3_600_000) is ("changes" in use)
        return client.get_job(resumed).spec["files"][0] == client.get_job(job).spec["files"][0]

    with desk.client() as client:
        with pytest.raises(Conflict, match=r"changed main\.py"):
            resume([])
        assert resume(["edited_files"]) and resume([], use="theirs") and not resume([], use="mine")
        assert not resume([], use="mine", changes={"timeout": "1h"})


def test_the_library_warns_of_a_retry_unless_the_spec_ignores_that(desk, caplog):
    for ignored in (["edited_files"], []):
        (desk.project / "main.py").write_text(OLD)
        with desk.client() as client:
            job = client.submit({"name": "j", "ignore": ignored} | FILES["folder"][1])
            client.cancel(job)
            desk.edit()
            client.retry(job)
        assert caplog.text.count("[edited_files]") == (0 if ignored else 1)


@pytest.mark.parametrize("kind", ["saved job", "schedule", "trigger", "pipeline", "rerun"])
def test_the_library_warns_when_it_starts_a_definition(desk, kind, caplog):
    desk.save(saved_by="spec file", kind="pipeline" if kind == "rerun" else kind)
    failed = desk.fail(desk.start())
    (desk.project / f"{kind}.py").touch()  # the library logs each warning only once
    with desk.client() as client:
        if kind == "rerun":
            client.runs.rerun(failed)
        else:
            starts = {"pipeline": client.pipelines.trigger, "schedule": client.schedules.fire}
            starts.get(kind, client.triggers.fire)("work")
    assert f"yours differ: {kind}.py" in caplog.text


@pytest.mark.parametrize("ignore", [[], ["outdated_spec"]])
def test_a_rerun_of_an_old_definition_warns_in_each_client(desk, caplog, ignore):
    for cmd in ("false", "true"):
        pipeline = {"name": "work", "ignore": ignore, "jobs": {"a": COMMAND | {"cmd": cmd}}}
        desk.served.api("PUT", "/pipelines/work", pipeline)
        if cmd == "false":
            failed = desk.fail(desk.start())
    with desk.client() as client:
        client.runs.rerun(failed)
    for said in (caplog.text, desk.ok("retry", failed).err):
        assert said.count("--latest` [outdated_spec]") == (0 if ignore else 1)


@pytest.mark.parametrize("kind", ["saved job", "pipeline"])
def test_a_recommended_retry_never_repeats_a_changed_definition(desk, kind):
    desk.save(saved_by="spec file", kind=kind)
    failed = desk.fail(desk.start())
    step = desk.served.api("GET", "/jobs").json["items"][0]["id"]
    screens = [("get", failed), ("get", step), *([("wait", failed)] if kind == "pipeline" else [])]
    for is_changed in (False, True):
        if is_changed:
            desk.edit()
            desk.ok("apply", "-f", "work.json")
        for words in screens:
            advice = on_terminal(desk.jobctl, *words).partition("jobctl retry")[2]
            assert advice and ("--latest" in advice) == is_changed, words
    said = desk.ok("retry", failed).err
    assert "gets the earlier run's files, but yours differ: main.py" in said
    assert "[edited_files]" not in said  # --latest is the remedy
    ran = desk.ok("retry", failed, "--latest")
    assert desk.version_of(ran, kind) == NEW
    assert_warning(ran, False)


# A script's size and folder change nothing.
PADDINGS = {"small": "", "large": f"// {'x' * SPEC_BYTES}\n"}


def save_script(desk, size, module="poll.ts", kind="saved job"):
    """Save a script that imports a file beside it, and return that file."""
    (script := Path(module)).parent.mkdir(exist_ok=True)
    script.write_text(f"import {{n}} from './lib.ts'\nexport const run = () => n\n{PADDINGS[size]}")
    (imported := script.with_name("lib.ts")).write_text("export const n = 1")
    job = {"type": "js", "module": module}
    spec = job | {"trigger": KINDS[kind]} if KINDS[kind] else {"jobs": {"a": job}}
    Path("work.json").write_text(json.dumps({"name": "work"} | spec))
    assert_warning(desk.ok("validate", "-f", "work.json"), False)
    desk.ok("apply", "-f", "work.json")
    return imported


@pytest.mark.parametrize("size", PADDINGS)
@pytest.mark.parametrize(
    ("module", "kind"),
    [
        ("poll.ts", "saved job"),
        ("src/poll.ts", "schedule"),
        ("./src/poll.ts", "pipeline"),
        ("../src/poll.ts", "saved job"),
    ],
)
def test_a_saved_script_is_compared_and_printed_by_its_path(desk, size, module, kind):
    imported = save_script(desk, size, module, kind)
    assert_warning(started := desk.start(), False)
    printed = yaml.safe_load(desk.print_spec())
    job = printed["jobs"]["a"] if kind == "pipeline" else printed
    assert job["module"] == str(Path(module).resolve())
    assert job.keys().isdisjoint({"code", "modules", "files"})
    assert "unchanged" in desk.ok("apply", "-f", desk.printed).text

    imported.write_text("export const n = 2")
    assert_warning(desk.ok("retry", desk.fail(started)), True, "lib.ts")
    desk.fail(started)
    assert_warning(desk.start(), True, "lib.ts")
    desk.fail(started)
    desk.ok("apply", "-f", "work.json")
    assert_warning(desk.start(), False)


@pytest.mark.parametrize("size", PADDINGS)
def test_the_remedy_for_a_stored_script_works(desk, size):
    imported = save_script(desk, size, "src/poll.ts")
    spec = yaml.safe_load(desk.served.api("GET", "/triggers/work/source").json["source"])
    Path("stored.json").write_text(json.dumps(spec | {"trigger": "manual"}))
    imported.write_text("export const n = 2")
    ran = desk.jobctl("apply", "-f", "stored.json", code=64)
    deleted = {"small": "`code`", "large": "the entry of `files`"}[size]
    assert f"delete {deleted}" in ran.err
    assert f"write `module: {Path('src/poll.ts').resolve()}`" in ran.err


@pytest.mark.parametrize("size", PADDINGS)
def test_a_redrive_says_that_your_script_differs(desk, size, caplog):
    imported = save_script(desk, size, kind="consumer")
    assert_warning(desk.ok("stream", "redrive", "orders", "work"), False)
    imported.write_text("export const n = 2")
    for flags in ([], ["--wait"]):
        assert_warning(desk.ok("stream", "redrive", "orders", "work", *flags), True, "lib.ts")
    with desk.client() as client:
        client.groups.redrive("orders", "work")
    assert "lib.ts" in caplog.text


@pytest.mark.parametrize(
    "spec",
    [
        {"on": "tick", "js": "src/poll.ts"},
        {"on": "tick", "job": {"name": "work", "type": "js", "module": "src/poll.ts"}},
        {"type": "python", "module": "./src/poll.py"},
        {"type": "wasm", "module": "../project/tool.wasm"},
    ],
)
def test_any_module_may_be_in_another_folder(desk, spec):
    Path("src").mkdir()
    for name in ("poll.ts", "poll.py"):
        Path("src", name).write_text("1")
    Path("work.json").write_text(json.dumps({"name": "work"} | spec))
    desk.ok("validate", "-f", "work.json")
    desk.ok("apply", "-f", "work.json")


def test_a_missing_script_is_explained(desk):
    Path("work.json").write_text(json.dumps({"name": "work", "type": "js", "module": "src/a.ts"}))
    assert "the path of an existing file" in desk.jobctl("validate", "-f", "work.json", code=78).err
