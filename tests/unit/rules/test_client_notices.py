"""Rule 1: each warning that a client makes by itself has a code, and `ignore` silences it."""

from __future__ import annotations

import ast
import json
import sqlite3
import warnings
from contextlib import closing
from dataclasses import dataclass
from operator import attrgetter
from pathlib import Path
from types import FunctionType
from typing import NamedTuple
from uuid import uuid4

import pytest

import jobd
from actors.core.notice_codes import clients, downloads, sending
from actors.core.notice_codes.specs import REFUSALS
from actors.errors import Unavailable
from actors.model.codec import SCHEMA
from jobd.client import Client
from jobd.client.troubles import Troubles
from jobd.functions.log_echo import LogEcho
from jobd.notices import log_notice, reporting_to
from tests.docs.pages import ROOT
from tests.support.crossing import covering
from tests.support.seeds import chosen_seeds
from tests.unit.rules import scenes
from tests.unit.rules.work import on_terminal, set_level

COMMAND = {"type": "command", "cmd": "true"}
FOLDER = COMMAND | {"files": ["."]}
PROJECT = COMMAND | {"project": "."}
CONTAINER = {"type": "container", "image": "alpine"}
SAVED = {"trigger": "manual"}
ABOUT = "[project]\nname = 'app'\nversion = '1'\n"
LISTED = {"requirements.txt": "six"}
PYPROJECT = "pyproject.toml"
JOBCTL = ("pipe", "terminal")  # for a notice about its flags, or from a request of its own
PYTHON = ("python",)  # for a notice about functions, or another part that only the library has
BOTH = (*JOBCTL, *PYTHON)
ESBUILD = "#!/bin/sh\necho '[WARNING] odd comparison' >&2; echo 'export const run = () => 1'"


def database(path):
    with closing(sqlite3.connect(path)) as connection:
        connection.execute("create table t (a)")


def program(text):
    def make(path):
        path.write_text(text)
        path.chmod(0o755)

    return make


class Sent(NamedTuple):
    """The files in a folder, and a spec that gets the notice there. A function makes a file."""

    files: dict
    spec: dict
    in_python: bool = True  # or else only jobctl examines this


class Command(NamedTuple):
    """The arguments of a jobctl that gives the notice."""

    line: str
    takes_ignore: bool = False


class Scene(NamedTuple):
    """The function of this name in `scenes.py` provokes the notice for these clients."""

    clients: tuple[str, ...]
    has_spec: bool = False  # or else it is about the command, and nothing can ignore it
    exit_code: int = 0


class Elsewhere(NamedTuple):
    """These clients can get the notice. It is costly to provoke, so only this module does."""

    clients: tuple[str, ...]
    module: str


def waits_for_its_cluster(served):
    Troubles().outlasting(Unavailable("no node responds"), 60, ())


def lacks_a_log(served):
    unknown_id = served.node.new_id()
    with Client(served.url, token=served.token) as client, LogEcho(client, unknown_id) as echo:
        echo.finish()


ROWS = {
    "backup_lacks_results": Elsewhere(JOBCTL, "integration/job_files/test_worker_results.py"),
    "builds_not_locked": Scene(BOTH, has_spec=True),
    "bundler_warning": Sent(
        {"a.js": "import 'zod'", "node_modules/.bin/esbuild": program(ESBUILD)},
        {"type": "js", "module": "a.js"},
        in_python=False,
    ),
    "private_files_left_out": Elsewhere(PYTHON, "integration/python/test_django.py"),
    "connection_in_env_file": Sent(
        {"e": "JOBD_CONTEXT=far"},
        {"type": "python", "module": "a.py", "code": "1", "env_file": "e"},
    ),
    "credentials_not_sent": Sent(
        {PYPROJECT: f"{ABOUT}[tool.uv]\nindex-url = 'https://me:hush@example.com'"}, PROJECT
    ),
    "dependency_not_installed": Sent({PYPROJECT: ABOUT}, PROJECT | {"extras": ["gpu"]}),
    "edited_files": Scene(BOTH, has_spec=True),
    "extras_not_chosen": Sent(
        {PYPROJECT: f"{ABOUT}[tool.uv]\nconflicts = [[{{extra = 'a'}}, {{extra = 'b'}}]]"}, PROJECT
    ),
    "file_times_lost": Scene(BOTH),
    "files_not_sent": Sent(
        {"a.sh": ""}, SAVED | {"type": "command", "shell": "sh a.sh"}, in_python=False
    ),
    "index_hides_versions": Sent(LISTED, PROJECT | {"environment": {"UV_INDEX": "https://a.test"}}),
    "index_not_used": Sent({PYPROJECT: f"{ABOUT}[tool.uv]\nfind-links = ['wheels']"}, PROJECT),
    "link_target_not_sent": Sent(
        {".gitignore": "w", "w": "", "link": lambda path: path.symlink_to("w")}, FOLDER
    ),
    "local_source_not_followed": Sent({"requirements.txt": "six @ file:///gone/six"}, PROJECT),
    "missing_output_folder": Sent(
        {".gitignore": "out", "out/a/w": ""},
        FOLDER | {"cmd": "date >out/a/w", "artifacts": ["out"]},
    ),
    "module_not_from_git": Elsewhere(JOBCTL, "integration/job_files/test_git.py"),
    "module_not_sent": Elsewhere(PYTHON, "integration/python/test_snapshots.py"),
    "only_src_sent": Sent(
        LISTED | {"src/a.py": ""}, {"type": "python", "project": ".", "module": "a.py", "code": "1"}
    ),
    "outdated_code": Elsewhere(PYTHON, "integration/python/test_snapshots.py"),
    "path_not_in_pod": Elsewhere(JOBCTL, "unit/cli/test_pool_refusals.py"),
    "program_not_sent": Sent(
        {"../tool.sh": program("true")}, COMMAND | {"cmd": "../tool.sh"}, in_python=False
    ),
    "python_version_not_followed": Sent(LISTED | {".python-version": "pypy"}, PROJECT),
    "resume_keeps_python": Scene(BOTH, has_spec=True),
    "unreadable_git_index": Sent({".git": "gitdir: ../gone", "a": ""}, FOLDER),
    "uv_setting_not_followed": Sent({PYPROJECT: f"{ABOUT}[tool.uv]\noffline = true"}, PROJECT),
    "volume_named_like_folder": Sent(
        {"models/a": ""}, CONTAINER | {"volumes": ["models:/m"]}, in_python=False
    ),
    "volume_on_other_machine": Command("run -d --image alpine -v {here}:/m", takes_ignore=True),
    "stored_copy_differs": Scene(BOTH, has_spec=True),
    "windows_line_endings": Sent({"a.sh": "true\r\n"}, FOLDER),
    # Downloads
    "download_conflict": Scene(BOTH, has_spec=True),
    "file_not_downloaded": Scene(BOTH, has_spec=True),
    "incomplete_download": Scene(BOTH, has_spec=True),
    "link_not_created": Scene(BOTH, has_spec=True),
    "link_target_not_downloaded": Scene(BOTH, has_spec=True),
    "make_may_skip_edits": Elsewhere(JOBCTL, "integration/python/test_command_projects.py"),
    "task_files_deleted": Elsewhere(BOTH, "integration/job_files/test_keeping.py"),
    # Clients and commands
    "autocommit_off": Elsewhere(PYTHON, "integration/python/test_django.py"),
    "bytes_as_base64": Elsewhere(PYTHON, "integration/python/test_deployed.py"),
    "cluster_on_hold": Elsewhere(JOBCTL, "integration/access/test_adoption.py"),
    "cluster_unavailable": waits_for_its_cluster,
    "damaged_files": Elsewhere(JOBCTL, "integration/backup/test_files.py"),
    "damaged_records": Elsewhere(JOBCTL, "integration/consumers/test_damage.py"),
    "actor_waits": Elsewhere(PYTHON, "integration/remote/test_jobs.py"),
    "fragile_cluster": Scene(BOTH),
    "group_beyond_end": Elsewhere(PYTHON, "integration/kafka/test_groups.py"),
    "history_unavailable": Scene(BOTH),
    "incomplete_audit": Scene(JOBCTL),
    "incomplete_comparison": Scene(JOBCTL),
    "incomplete_dataset": Scene(JOBCTL, exit_code=66),
    "incomplete_log": lacks_a_log,
    "left_by_clone": Elsewhere(JOBCTL, "unit/cli/test_apply_clones.py"),
    "left_records": Scene(BOTH),
    "log_expired": Scene(JOBCTL, exit_code=66),
    "lost_membership": Elsewhere(PYTHON, "integration/groups/test_consumers.py"),
    "mistaken_program": Command("run -d redis:7", takes_ignore=True),
    "mixed_time_zone_data": Scene(JOBCTL),
    "newer_job_unfinished": Scene(JOBCTL),
    "newer_than_backup": Elsewhere(JOBCTL, "integration/access/test_adoption.py"),
    "no_majority": Elsewhere(BOTH, "unit/cluster/test_streams_without_quorum.py"),
    "node_too_old": Elsewhere(BOTH, "environments/upgrade/test_skipping.py"),
    "other_secret_key": Elsewhere(PYTHON, "integration/python/test_deployed.py"),
    "records_removed": Elsewhere(BOTH, "integration/groups/test_consumers.py"),
    "redirected_terminal": Elsewhere(JOBCTL, "integration/tunnels/test_shells.py"),
    "server_unavailable": Elsewhere(PYTHON, "integration/gpu/test_classes.py"),
    "still_needed": Scene(JOBCTL),
    "unencrypted_token": Scene(BOTH),
    "unsearched_folders": Elsewhere(JOBCTL, "unit/cli/test_apply_repository.py"),
    "unshared_actors": Elsewhere(PYTHON, "integration/client/test_repl.py"),
    "volumes_stay_behind": Scene(BOTH, has_spec=True),
}


def of_type(kind):
    return [code for code, row in ROWS.items() if isinstance(row, kind)]


@pytest.fixture(autouse=True)
def here(served, tmp_path, monkeypatch):
    set_level(served, SCHEMA)
    (folder := tmp_path / "project").mkdir()
    monkeypatch.chdir(folder)
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    return folder


def spec_file(files, spec):
    for name, contents in files.items():
        (path := Path(name)).parent.mkdir(parents=True, exist_ok=True)
        if callable(contents):
            path.unlink(missing_ok=True)
            contents(path)
        else:
            path.write_bytes(contents.encode())
    Path("job.json").write_text(json.dumps({"name": "j"} | spec))
    return Path("job.json")


def logged_codes(caplog):
    return [record.notice.code for record in caplog.records if record.levelname == "WARNING"]


def submit_in_python(served, caplog, file):
    caplog.clear()
    with reporting_to(log_notice), Client(served.url, token=served.token) as client:
        client.submit(file)
    return logged_codes(caplog)


def test_every_code_has_a_row():
    codes = {*sending.CODES, *downloads.CODES, *clients.CODES}
    differing = sorted((ROWS.keys() - REFUSALS) ^ codes)
    assert not differing, (
        f"Add or remove {differing} in ROWS in tests/unit/rules/test_client_notices.py."
    )


def cases(kind, clients_of, can_ignore=lambda row: True):
    """Return each code once for CI, and each combination for the stage `seeds`."""
    every = [
        (code, client, is_ignored)
        for code in of_type(kind)
        for client in clients_of(ROWS[code])
        for is_ignored in ((False, True) if can_ignore(ROWS[code]) else (False,))
    ]
    return every if chosen_seeds() else covering(every, lambda case: {case[::2], case[1:]})


def times_shown(served, jobctl, caplog, code, client, line, call):
    if client == "python":
        caplog.clear()
        with reporting_to(log_notice), Client(served.url, token=served.token) as library:
            call(library)
        assert all(record.notice.remedy for record in caplog.records)
        return logged_codes(caplog).count(code)
    exit_code = getattr(ROWS[code], "exit_code", 0)
    if client == "terminal":
        return on_terminal(jobctl, *line.split(), code=exit_code).count(f"[{code}]")
    said = jobctl(*line.split(), code=exit_code).err
    lines = [each for each in said.splitlines() if f"[{code}]" in each]
    assert all(": warning: " in each and each.endswith("]") for each in lines)
    return len(lines)


@pytest.mark.sampled
@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "client", "is_ignored"), cases(Sent, lambda row: BOTH if row.in_python else JOBCTL)
)
def test_a_notice_about_sending(served, jobctl, caplog, code, client, is_ignored):
    row = ROWS[code]
    file = spec_file(row.files, row.spec | ({"ignore": [code]} if is_ignored else {}))
    action = f"job create -f {file}", lambda library: library.submit(file)
    assert times_shown(served, jobctl, caplog, code, client, *action) == (0 if is_ignored else 1)


@pytest.mark.sampled
@pytest.mark.slow
@pytest.mark.parametrize(
    ("code", "client", "is_ignored"), cases(Scene, attrgetter("clients"), attrgetter("has_spec"))
)
def test_a_scene(served, jobctl, caplog, monkeypatch, code, client, is_ignored):
    desk = scenes.Desk(served, jobctl, monkeypatch, {"ignore": [code]} if is_ignored else {})
    with desk.stack:
        shown = times_shown(served, jobctl, caplog, code, client, *getattr(scenes, code)(desk))
    assert shown == (0 if is_ignored else 1)


@pytest.mark.slow
@pytest.mark.parametrize("code", of_type(Command))
def test_a_command_gives_its_notice(served, jobctl, here, code):
    first, *words = ROWS[code].line.format(here=here, url=served.url).split()
    assert f"[{code}]\n" in jobctl(first, *words, code=0).err
    assert on_terminal(jobctl, first, *words, code=0).count(f"[{code}]") == 1
    if ROWS[code].takes_ignore:
        assert code not in jobctl(first, f"--set=ignore=[{code}]", *words, code=0).err


@pytest.mark.parametrize("code", of_type(FunctionType))
def test_a_rare_trouble_gives_its_notice(served, caplog, capfd, code):
    ROWS[code](served)
    assert f"[{code}]" in caplog.text + capfd.readouterr().err


@pytest.mark.slow
def test_the_test_of_a_costly_case_asserts_its_code():
    for code in of_type(Elsewhere):
        module = ast.parse((ROOT / "tests" / ROWS[code].module).read_text())
        checks = (node for node in ast.walk(module) if isinstance(node, ast.Assert))
        assert any(code in ast.unparse(check) for check in checks), code


@pytest.mark.slow
def test_set_silences_the_notice_about_an_earlier_flag(jobctl):
    code, run = "unexpanded_variable", ("run", "-d", "--env=A=$B")
    assert code in jobctl(*run, "true", code=0).err
    assert not jobctl(*run, f"--set=ignore=[{code}]", "true", code=0).err


IGNORE = {"ignore": ["windows_line_endings"]}


@pytest.mark.slow
@pytest.mark.parametrize(
    ("top", "first", "second", "warns"),
    [
        (IGNORE, {}, {}, False),
        ({"defaults": IGNORE}, {}, {}, False),
        ({}, IGNORE, IGNORE, False),
        ({}, IGNORE, {}, True),
        ({}, {}, IGNORE, True),
    ],
)
def test_a_step_silences_only_its_own_notices(served, jobctl, caplog, top, first, second, warns):
    steps = {"a": FOLDER | first, "b": FOLDER | second}
    file = spec_file({"a.sh": "true\r\n"}, top | {"jobs": steps})
    assert jobctl("apply", "-f", file, code=0).err.count("[windows_line_endings]") == warns
    with Client(served.url, token=served.token) as client:
        client.pipelines.put("j", file)
    assert logged_codes(caplog).count("windows_line_endings") == warns


@pytest.mark.slow
def test_an_ordinary_sending_states_its_facts_without_a_warning(served, jobctl, caplog):
    files = {".gitignore": "data/", "data/a": "", ".env": "", "runs.db": database}
    file = spec_file(files, PROJECT | {"artifacts": ["runs.db"]})
    shown = on_terminal(jobctl, "job", "create", "-f", file)
    assert "warning" not in shown and "left out (may contain credentials): .env" in shown
    assert "data/" not in shown and "already" not in on_terminal(
        jobctl, "job", "create", "-f", file
    )
    assert "left out (ignored): data/" in jobctl("plan", "-f", file, code=0).err
    caplog.set_level("INFO", "jobd.client")
    # A program has no start line, and nobody has asked to leave `.env` out.
    assert submit_in_python(served, caplog, file) == ["private_files_left_out"]
    assert "data/" not in caplog.text
    Path(".jobdignore").write_text(".env")
    caplog.clear()
    with reporting_to(log_notice):  # which has shown nothing yet
        assert submit_in_python(served, caplog, file) == []


@pytest.mark.slow
def test_a_terminal_gets_each_success_in_one_style(jobctl, monkeypatch):
    monkeypatch.setenv("NO_COLOR", "1")
    jobctl("job", "create", "nightly", "--cron", "0 2 * * *", "true", code=0)
    assert jobctl("pause", "nightly", code=0).err == "schedule/nightly paused\n"
    for line, sentence in {
        "resume nightly": "Resumed the schedule nightly.",
        "delete nightly": "Deleted the schedule nightly.",
        "node cordon n1": "The node n1 is cordoned.",
    }.items():
        assert on_terminal(jobctl, *line.split()).startswith(f"✓ {sentence}")


@pytest.mark.slow
@pytest.mark.parametrize(("source", "count"), [("--env A=$B -- true", 1), ("-f job.json", 2)])
def test_set_silences_the_notices_of_a_broadcast(jobctl, source, count):
    job = {"type": "python", "code": "1", "env_file": "e", "environment": {"A": "$B"}}
    spec_file({"e": "JOBD_CONTEXT=far"}, job)
    assert jobctl("broadcast", "run", *source.split(), code=0).err.count("warning") == count
    ignore = "--set=ignore=[connection_in_env_file, unexpanded_variable]"
    assert not jobctl("broadcast", "run", ignore, *source.split(), code=0).err


@dataclass
class Traced:
    def __post_init__(self):
        self.state = uuid4()


@jobd.job
def trace(value: Traced) -> None: ...


@pytest.mark.slow
@pytest.mark.parametrize("ignore", [[], ["regenerated_attribute"]])
def test_a_notice_about_an_argument_is_logged_instead_of_printed(served, caplog, ignore):
    with reporting_to(log_notice), Client(served.url, token=served.token) as client:
        function = trace.options(client=client, ignore=ignore)
        with warnings.catch_warnings(record=True) as printed:
            warnings.resetwarnings()
            warnings.simplefilter("ignore", ResourceWarning)  # of other tests' garbage
            function.submit(Traced())
        assert not printed
        with pytest.warns(UserWarning, match="generated again"):  # as in earlier releases
            function.submit(Traced())
    assert logged_codes(caplog).count("regenerated_attribute") == (0 if ignore else 1)


@pytest.mark.slow
def test_a_workspace_may_begin_with_an_empty_folder(jobctl):
    assert "warning" not in jobctl("run", "-d", "--workspace=.", "true", code=0).err
