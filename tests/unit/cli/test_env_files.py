"""Env files in specs, as a flag, and as secrets."""

from __future__ import annotations

import io
import json
import re
from pathlib import Path

import pytest

from actors.core.dag.template import fill
from actors.core.python.connection import CONNECTION
from actors.model import keys
from actors.model.codec import SCHEMA
from jobd import discovery
from jobd.client import Client
from jobd.files.env_files import read_env_file
from jobd.notices import reporting_to
from jobd.transport import keys as client_keys
from tests.unit.rules.work import set_level

TEXT = "A=1.10\n\n# note\nexport B='é b' # note\nC=\"x\ny\"\nD=${run.id}$${A:-${B}}\n"
VALUES = {"A": "1.10", "B": "é b", "C": "x\ny", "D": "${run.id}$${A:-${B}}"}


@pytest.fixture
def env(tmp_path):
    (tmp_path / "a.env").write_text(TEXT, "utf-8")
    return tmp_path / "a.env"


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_every_editor_gives_the_same_values(env, encoding, newline):
    env.write_text(TEXT, encoding, newline=newline)
    assert read_env_file(env) == VALUES


@pytest.mark.parametrize("line", ["hunter2", "B='hunter2", "B: hunter2", "B-C=hunter2"])
def test_a_bad_line_is_named_but_not_shown(jobctl, env, line):
    env.write_text(f"A=1\n\n{line}\n")
    done = jobctl("job", "create", "x", "--env-file", str(env), "--", "true", code=64)
    assert "a.env:3: expected NAME=VALUE" in done.err
    assert "hunter2" not in done.err


def test_flags_override_the_file(served, jobctl, env):
    env.write_text("A=1\nHF_TOKEN=abc\n")
    done = jobctl("job", "create", "x", "-e", "A=2", "--env-file", str(env), "--", "true")
    spec = served.node.state.get(keys.spec(done.text.strip())).record
    assert spec.environment == {"A": "2", "HF_TOKEN": "abc"}
    assert "HF_TOKEN" not in done.err


def test_steps_get_the_file_beside_their_spec_without_templates(served, jobctl, env):
    file = env.with_name("p.yaml")
    file.write_text(
        "name: p\ndefaults: {type: command, env_file: a.env}\n"
        "jobs: {a: {cmd: a, environment: {A: own}}}"
    )
    jobctl("apply", "-f", str(file), code=0)
    step = served.api("GET", "/pipelines/p").json["spec"]["jobs"]["a"]
    assert fill(step["environment"], str) == VALUES | {"A": "own"}
    env.unlink()
    assert "a.env can't be read" in jobctl("validate", "-f", str(file)).err


def test_the_nearer_level_wins_whether_it_has_a_file_or_a_mapping(served, jobctl, tmp_path):
    (tmp_path / "all.env").write_text("DB=far\nREGION=eu\n")
    (tmp_path / "staging.env").write_text("DB=staging\n")
    (file := tmp_path / "p.yaml").write_text("""
        name: p
        defaults: {type: command, cmd: a, env_file: all.env, environment: {DB: prod}}
        jobs:
          plain: {}
          staging: {env_file: staging.env}
          own: {env_file: staging.env, environment: {DB: own}}
          no-file: {env_file: null}
          no-mapping: {environment: null}
          gate: {gate: {}}
    """)
    jobctl("apply", "-f", str(file), code=0)
    steps = served.api("GET", "/pipelines/p").json["spec"]["jobs"]
    assert {name: step.get("environment") for name, step in steps.items()} == {
        "plain": {"DB": "prod", "REGION": "eu"},
        "staging": {"DB": "staging", "REGION": "eu"},
        "own": {"DB": "own", "REGION": "eu"},
        "no-file": {"DB": "prod"},
        "no-mapping": {"DB": "far", "REGION": "eu"},
        "gate": None,
    }


def test_each_variable_becomes_a_secret(served, jobctl, env):
    env.write_bytes(b'export DB_PASSWORD="hunter2"\r\n')
    done = jobctl("secret", "put", "--env-file", str(env))
    assert done.out == b"environment:\n  DB_PASSWORD: {secret: db-password}\n"
    env.write_text("DB_PASSWORD=first\ndb_password=second\n")
    jobctl("secret", "put", "--env-file", str(env), code=64)
    assert served.do(served.node.vault.open, "db-password") == "hunter2"


def test_a_project_replaces_no_secret_unnoticed(served, jobctl, env, monkeypatch):
    def put(text, *flags):
        env.write_text(text)
        done = jobctl("secret", "put", "--env-file", str(env), *flags)
        return done, served.do(served.node.vault.open, "db-password")

    assert put("DB_PASSWORD=first")[0].err == ""
    done, value = put("DB_PASSWORD=other", "--prefix", "shop")
    assert b"DB_PASSWORD: {secret: shop-db-password}" in done.out and value == "first"
    done, value = put("NEW=new\nDB_PASSWORD=second")
    assert (done.err, value) == ("secret/db-password replaced\n", "second")

    monkeypatch.setattr("jobd.cli.access.secret.is_attended", lambda: True)
    for answer, expected in (("n", "second"), ("y", "third")):
        monkeypatch.setattr("sys.stdin", io.StringIO(f"{answer}\n"))
        done, value = put("DB_PASSWORD=third")
        assert "other projects may use them: db-password" in done.err and value == expected


@pytest.mark.parametrize(("flags", "code"), [(["--create"], 76), ([], 130)])
def test_a_file_that_may_not_replace_a_secret_stores_nothing(
    served, jobctl, env, monkeypatch, flags, code
):
    env.write_text("B=old\nD=old")
    jobctl("secret", "put", "--env-file", str(env))
    env.write_text("A=new\nB=new\nC=new\nD=new")
    monkeypatch.setattr("jobd.cli.access.secret.is_attended", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("n\n"))
    done = jobctl("secret", "put", "--env-file", str(env), *flags)
    assert [each["name"] for each in served.api("GET", "/secrets").json["items"]] == ["b", "d"]
    assert served.do(served.node.vault.open, "b") == "old"
    assert done.code == code
    assert ": b, d" in done.err and "--prefix" in done.err and "If-Match" not in done.err


def test_a_later_file_wins_even_with_an_empty_value(served, jobctl, tmp_path):
    """See docker/docs#3311 and docker/compose#2446."""
    (tmp_path / "a.env").write_text("A=a\nB=a\nC=a")
    (tmp_path / "b.env").write_text("A=\nB=b")
    (file := tmp_path / "p.yaml").write_text("""
        name: p
        defaults: {type: command, cmd: a, environment: {A: far, D: far}}
        jobs: {a: {}}
        finally: {b: {env_file: [a.env, b.env], environment: {D: null}}}
    """)
    jobctl("apply", "-f", str(file), code=0)
    step = served.api("GET", "/pipelines/p").json["spec"]["finally"]["b"]
    assert step["environment"] == {"A": "", "B": "b", "C": "a"}


LEFT_OUT = "[connection_in_env_file]"
SERVICE = {"A": "1", "JOBD_URL": "http://service.test", "JOBD_TOKEN": "narrow"}
PYTHON = {"type": "python", "module": "a.py", "code": "1"}
# The keys of a job, and whether it gets an attempt's token.
JOBS = {
    "python": (PYTHON, True),
    "python in a pool": (PYTHON | {"placement": {"pool": "big"}}, False),
    "python with its own cluster": (PYTHON | {"environment": {"JOBD_CONTEXT": "far"}}, False),
    "python with its own token": (PYTHON | {"environment": {"JOBD_TOKEN": "own"}}, False),
    "python with its own CA": (PYTHON | {"environment": {"JOBD_CA": "ca.pem"}}, True),
    "command": ({"type": "command", "cmd": "true"}, False),
    "container": ({"type": "container", "image": "alpine"}, False),
    "js": ({"type": "js", "code": "export function run() {}"}, False),
}


def written(spec):
    Path("spec.json").write_text(json.dumps({"name": "j"} | spec))
    return "spec.json"


def of_job(served, job_id):
    return served.node.state.get(keys.spec(job_id.strip())).record.environment


def created(served, jobctl, *words):
    done = jobctl("job", "create", *words, code=0)
    return of_job(served, done.text), done.err


def in_spec(served, jobctl, job):
    return created(served, jobctl, "-f", written(job | {"env_file": ".env"}))


def by_flag(served, jobctl, job):
    return created(served, jobctl, "-f", written(job), "--env-file=.env")


def by_flag_and_set(served, jobctl, job):
    settings = (f"--set={key}={json.dumps(job[key])}" for key in job.keys() & {"placement"})
    own = (f"-e{name}={value}" for name, value in job.get("environment", {}).items())
    Path("a.py").write_text("1")
    program = {
        "python": ["-t", "python", "a.py"],
        "command": ["--", "true"],
        "container": ["--image", "alpine"],
        "js": ["-t", "js", "--module", "a.js"],
    }[job["type"]]
    Path("a.js").write_text(job.get("code", ""))
    return created(served, jobctl, "j", "--env-file=.env", *settings, *own, *program)


def in_pipeline(far, near):
    def send(served, jobctl, job):
        spec = {"defaults": far(job), "jobs": {"a": near(job)}}
        done = jobctl("apply", "-f", written(spec), code=0)
        return served.api("GET", "/pipelines/j").json["spec"]["jobs"]["a"]["environment"], done.err

    return send


def by_library(served, _, job):
    notices = []
    with reporting_to(notices.append), Client(served.url, token=served.token) as client:
        job_id = client.submit({"name": "j", "env_file": ".env"} | job).id
    return of_job(served, job_id), "\n".join(notice.line for notice in notices)


WAYS = {
    "spec": in_spec,
    "flag": by_flag,
    "flags": by_flag_and_set,
    "defaults": in_pipeline(lambda _: {"env_file": ".env"}, dict),
    "step": in_pipeline(dict, lambda _: {"env_file": ".env"}),
    "library": by_library,
}


@pytest.fixture
def service(served, tmp_path, monkeypatch):
    set_level(served, SCHEMA)
    monkeypatch.chdir(tmp_path)
    Path(".env").write_text("".join(f"{name}={value}\n" for name, value in SERVICE.items()))


@pytest.mark.slow
@pytest.mark.usefixtures("service")
@pytest.mark.parametrize("way", WAYS)
def test_a_file_chooses_no_cluster_for_a_job_with_an_attempts_token(served, jobctl, way):
    for kind, (job, gets_token) in JOBS.items():
        variables, said = WAYS[way](served, jobctl, job)
        from_file = {"A": "1"} if gets_token else SERVICE
        own = job.get("environment", {})
        expected = own | from_file if way in ("flag", "step") else from_file | own
        assert variables == expected, kind
        assert said.count(LEFT_OUT) == said.count("JOBD_TOKEN, JOBD_URL") == gets_token, kind


@pytest.mark.slow
@pytest.mark.usefixtures("service")
def test_a_resume_follows_the_type_of_its_job(served, jobctl):
    for job, expected in (PYTHON, {"A": "1"}), (JOBS["command"][0], SERVICE):
        old = jobctl("job", "create", "-f", written(job | {"checkpoint": {}})).text.strip()
        served.do(served.node.run, old, code=1)
        assert created(served, jobctl, "--resume", old, "--env-file=.env")[0] == expected


def test_the_table_has_every_variable_by_which_a_client_connects():
    sources = [*Path(discovery.__file__).parent.glob("*.py"), Path(client_keys.__file__)]
    read = {name for file in sources for name in re.findall(r"JOBD_[A-Z_]+", file.read_text())}
    assert read == set(CONNECTION)
