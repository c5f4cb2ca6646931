"""The remedies of the warnings about sent files and commands, followed on the in-memory node.

`test_notice_remedies.py` finds each case by its name.
"""

from __future__ import annotations

from pathlib import Path

import pytest
import yaml

from actors.model import keys
from jobd.client import Client
from jobd.functions.log_echo import LogEcho
from tests.integration.advice.notice_steps import adding, done, editing, follow, typing, writing
from tests.integration.advice.quick_reader import (
    ABOUT,
    APPLY,
    CONTAINER,
    ELSEWHERE,
    JOB,
    PROJECT,
    SAVED,
    SUBMIT,
    desk,
    fail_newest,
    line_of,
    newest,
    reader,
    spec,
    spec_of_newest,
)
from tests.integration.advice.reader import Screen, command, flags
from tests.unit.cli.conftest import jobctl, served
from tests.unit.rules import scenes
from tests.unit.rules.work import cannot_move

__all__ = ["desk", "follow", "jobctl", "reader", "served", "spec"]

# Sent files and projects


def test_connection_in_env_file(reader, served, spec, follow):
    reader.write({"e": f"JOBD_URL={served.url}", "a.py": "1"})
    spec(f"name: a\ntype: python\nmodule: a.py\n{ELSEWHERE}env_file: e")
    other = f"environment: {{JOBD_URL: '{served.url}'}}"
    follow(SUBMIT, editing("JOBD_URL in `environment`", "env_file: e", other))


def test_credentials_not_sent(reader, spec, follow):
    index = "[[tool.uv.index]]\nname = 'own'\nurl = 'https://me:hush@index.invalid'"
    reader.write({"pyproject.toml": ABOUT + index, "value": "hush"})
    done(reader, "jobctl secret put login --from-file value")
    spec(f"{JOB}project: .\n#")
    login = "{UV_INDEX_OWN_USERNAME: {secret: login}, UV_INDEX_OWN_PASSWORD: {secret: login}}"
    give = editing("UV_INDEX_NAME_USERNAME", "#", f"environment: {login}")
    follow(SUBMIT, give, editing("login out of the URL", "//me:hush@", "//", "pyproject.toml"))


def test_link_target_not_sent(reader, follow):
    reader.write({".gitignore": "w", "w": ""})
    Path("link").symlink_to("w")
    follow("jobctl run -d --send . -- true", writing(".jobdignore", {".jobdignore": "link"}))


def test_dependency_not_installed(reader, follow):
    reader.write({"pyproject.toml": ABOUT})
    line = f"echo six >requirements.txt && {PROJECT}"
    step = typing("requirements.txt, and leave out the extra", line)
    follow("jobctl run -d --project . --extra gpu -- true", step)


@pytest.mark.parametrize(
    ("words", "more"), [("--extra", "--extra a"), ("`extras` to []", "--set extras=[]")]
)
def test_extras_not_chosen(reader, follow, words, more):
    extras = "[project.optional-dependencies]\na = ['one']\nb = ['two']\n"
    conflicts = "[tool.uv]\nconflicts = [[{extra = 'a'}, {extra = 'b'}]]"
    reader.write({"pyproject.toml": ABOUT + extras + conflicts})
    follow(PROJECT, adding(words, more))


@pytest.mark.parametrize("value", ["unsafe-best-match", "first-index"])
def test_index_hides_versions(reader, follow, value):
    reader.write({"requirements.txt": "six"})
    line = "jobctl run -d --project . -e UV_INDEX=https://index.invalid -- true"
    follow(line, adding(value, f"-e UV_INDEX_STRATEGY={value}"))


def test_index_not_used(reader, follow):
    reader.write({"pyproject.toml": f"{ABOUT}[tool.uv]\nfind-links = ['wheels']"})
    follow(PROJECT, editing("replace it", "wheels", "https://index.invalid", "pyproject.toml"))


def test_index_not_used__of_poetry(reader, follow):
    source = "name = 'own'\nurl = 'https://index.invalid'\n"
    declared = f"{ABOUT}[[tool.poetry.source]]\n{source}"
    reader.write({"pyproject.toml": declared})
    files = {"pyproject.toml": f"{declared}[[tool.uv.index]]\n{source}"}
    follow(PROJECT, writing("[[tool.uv.index]]", files))


def test_local_source_not_followed(reader, follow):
    source = """lib = {path = 'lib', marker = "sys_platform == 'linux'"}"""
    own = f"{ABOUT}dependencies = [\"lib; sys_platform == 'linux'\"]\n[tool.uv.sources]\n{source}"
    reader.write({"pyproject.toml": own, "lib/pyproject.toml": ABOUT.replace("app", "lib")})
    follow(PROJECT, command("uv lock", then=PROJECT))


def test_lock_not_used(reader, follow):
    reader.write({"pyproject.toml": f"{ABOUT}dependencies = ['six']", "pdm.lock": ""})
    follow(PROJECT, writing("export them to requirements.txt", {"requirements.txt": "six==1.16"}))


def test_python_version_not_followed(reader, follow):
    reader.write({"requirements.txt": "six", ".python-version": "system"})
    follow(PROJECT, writing("such as 3.12", {".python-version": "3.12"}))


def test_resume_keeps_python(desk, follow):
    line = "echo 3.12 >.python-version && jobctl cancel j && jobctl run --resume j --project ."
    follow(line_of(scenes.resume_keeps_python, desk), typing("put 3.12 in", line))
    assert desk.node.state.get(keys.spec(newest(desk))).record.backend["python"] == "==3.12.*"


def test_edited_files(reader, desk, spec, follow):
    reader.write({"a": "old"})
    spec(f"{SAVED}files: [a]")
    done(reader, f"{APPLY} && jobctl start a")
    retry = f"jobctl retry {fail_newest(desk)}"
    reader.write({"a": "new"})
    follow(retry, typing("again, and retry with --latest", f"{APPLY} && {retry} --latest"))


def test_stored_copy_differs(desk, follow):
    def correct(reader, screen):
        written = yaml.safe_load((file := Path("../job.yaml")).read_text())
        del written["files"][0][screen.advice("set")]
        written["files"][0] |= yaml.safe_load(screen.advice("source: /"))
        file.write_text(yaml.safe_dump(written))
        return reader.type(screen.line)

    follow(line_of(scenes.stored_copy_differs, desk), correct)


def test_program_not_sent(reader, spec, follow, tmp_path):
    reader.write({"../tool.sh": "#!/bin/sh"})
    spec("name: a\ncmd: ../tool.sh\n#")
    follow(SUBMIT, editing("a cwd", "#", f"cwd: {reader.folder}"))


def test_volume_named_like_folder(reader, spec, follow):
    reader.write({"models/a": ""})
    spec(f"{CONTAINER}volumes: ['models:/m']")
    follow(SUBMIT, editing("./models", "models"))


def test_volume_on_other_machine(reader, follow):
    reader.write({"a": ""})
    volume = f"-v {reader.folder}:/m"
    follow(f"jobctl run -d --image alpine {volume}", flags(instead_of=volume))


# Commands


def test_mistaken_program(desk, follow):
    follow("jobctl run -d redis:7", command())
    assert spec_of_newest(desk)["image"] == "redis:7"


def test_newer_job_unfinished(desk, follow):
    def finish_and_look(reader, screen):
        desk.served.do(desk.node.run, screen.advice("jobctl logs").split()[-1])
        return command()(reader, screen)

    follow(line_of(scenes.newer_job_unfinished, desk), finish_and_look)


def test_incomplete_comparison(desk, follow):
    line = line_of(scenes.incomplete_comparison, desk)
    follow(line, typing("`jobctl get JOB`", f"jobctl get {newest(desk)}"))


def test_fragile_cluster(desk, follow):
    assert "name-w1" in follow(line_of(scenes.fragile_cluster, desk), command()).text


def test_incomplete_audit(desk, follow):
    follow(line_of(scenes.incomplete_audit, desk), command("jobctl audit"))


def test_log_expired(desk, follow):
    def keep_longer(reader, screen):
        done(reader, screen.advice("jobctl").replace("AGE", "1d"))
        job_id = desk.fail()
        desk.node.clock.time_ms += 2 * 3_600_000
        return reader.type(f"jobctl logs {job_id}")

    follow(line_of(scenes.log_expired, desk), keep_longer)


def test_unmoved_checkpoint(reader, desk):
    job_id = desk.submit(checkpoint={})
    desk.served.do(lambda: cannot_move(desk.node, desk.node.start(job_id)))
    screen = reader.type(f"jobctl get {job_id}")
    assert screen.warnings == {"unmoved_checkpoint"}
    assert "its disk is full" in done(reader, screen.advice("jobctl").replace("ID", job_id))


def test_incomplete_log(reader, desk, caplog):
    job_id = desk.fail()
    with Client(desk.served.url, token="revoked") as client, LogEcho(client, job_id) as echo:
        echo.finish()
    assert "[incomplete_log]" in caplog.text
    assert "warning" not in done(reader, Screen("", 0, caplog.text).advice("jobctl"))
