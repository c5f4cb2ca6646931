"""The remedies that need no running job, followed on the in-memory node.

`test_notice_remedies.py` finds each case by its name.
"""

from __future__ import annotations

import re
import shlex
import subprocess
from pathlib import Path

import pytest
import yaml

from actors.model import keys
from actors.model.codec import SCHEMA
from tests.integration.advice.notice_steps import adding, done, editing, follow, typing, writing
from tests.integration.advice.reader import Reader, Screen, command, flags, setting
from tests.unit.cli.conftest import jobctl, served
from tests.unit.memory.topics import topics_of
from tests.unit.rules import scenes
from tests.unit.rules.test_client_notices import database
from tests.unit.rules.work import set_level

__all__ = ["follow", "jobctl", "served"]

APPLY, SUBMIT = "jobctl apply -f job.yaml", "jobctl job create -f job.yaml"
JOB = "name: a\ncmd: 'true'\n"
CONTAINER = "name: a\ntype: container\nimage: alpine\n"
SAVED = f"{JOB}trigger: manual\n"
STEP = "jobs: {s: {cmd: 'true'}}\n"
ABOUT = "[project]\nname = 'app'\nversion = '1'\n"
PROJECT = "jobctl run -d --project . -- true"
# The in-memory node has no GPU and no pool.
ELSEWHERE = "ignore: [no_fitting_node]\n"


class QuickReader(Reader):
    """A reader whose jobctl runs in the test's process. Only `&&` may follow that command."""

    def __init__(self, jobctl):
        self.folder, self._jobctl = Path.cwd(), jobctl

    def type(self, line):
        status, text = 0, ""
        for part in line.split(" && "):
            if part.startswith("jobctl "):
                detached = part.replace("jobctl run ", "jobctl run -d ")  # no job ever starts
                ran = self._jobctl(*shlex.split(detached)[1:])
                status, text = ran.code, text + ran.both
            else:
                status = subprocess.call(["sh", "-c", part])
            if status:
                break
        return Screen(line, status, text)


@pytest.fixture
def reader(served, jobctl, tmp_path, monkeypatch):
    set_level(served, SCHEMA)
    (tmp_path / "shop").mkdir()
    monkeypatch.chdir(tmp_path / "shop")
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    monkeypatch.setenv("UV_OFFLINE", "1")
    monkeypatch.setenv("UV_PYTHON_DOWNLOADS", "never")
    return QuickReader(jobctl)


@pytest.fixture
def desk(reader, served, jobctl, monkeypatch):
    desk = scenes.Desk(served, jobctl, monkeypatch, {})
    with desk.stack:
        yield desk


@pytest.fixture
def spec(reader):
    return lambda text: reader.write({"job.yaml": text})


@pytest.fixture
def orders(desk):
    """A topic with one record."""
    desk.stack.enter_context(topics_of(desk.served, Path("../topics").absolute()))
    desk.served.api("PUT", "/streams/orders", {})
    desk.served.api("POST", "/streams/orders/records", {"records": [{"data": 1}]})


def line_of(scene, desk):
    return f"jobctl {scene(desk)[0]}"


def newest(desk):
    return desk.served.api("GET", "/jobs").json["items"][0]["id"]


def spec_of_newest(desk):
    return yaml.safe_load(desk.jobctl("get", newest(desk), "--spec", code=0).text)


def fail_newest(desk):
    desk.served.do(desk.node.run, job_id := newest(desk), code=1)
    return job_id


def cancelling(desk, step):
    """Cancel the job that has just started, before a step."""

    def both(reader, screen):
        assert "cancel" in screen.text, screen
        done(reader, f"jobctl cancel {newest(desk)}")
        return step(reader, screen)

    return both


def suggested(wrong):
    """Replace a word with the one that the warning suggests."""

    def step(reader, screen):
        meant = re.search(r"did you mean (\S+)\?", screen.text)[1]
        return editing(meant, wrong)(reader, screen)

    return step


# Specs


def test_ambiguous_filter(reader, spec, follow):
    reader.write({"b.yaml": "name: b\njobs: {a: {cmd: 'true'}}"})
    done(reader, "jobctl apply -f b.yaml && jobctl job create a --every 1h -- true")
    spec("name: h\non: jobd:job:failed\nfilter: {name: a}\njob: {name: j, cmd: 'true'}")
    follow(APPLY, editing("`pipeline: b` to the filter", "name: a", "name: a, pipeline: b"))


def test_constant_condition(spec, follow):
    spec(f"name: a\n{STEP}finally: {{f: {{cmd: 'true', if: run.state == 'failure'}}}}")
    follow(APPLY, suggested("failure"))


def test_impossible_event(spec, follow):
    spec(f"{JOB}trigger: {{event: 'jobd:job:failure'}}")
    follow(APPLY, suggested("jobd:job:failure"))


def test_unknown_code(spec, follow):
    spec(f"{SAVED}ignore: [unused_gpus]")
    follow(APPLY, suggested("unused_gpus"))


def test_unknown_event_field(reader, spec, follow):
    reader.write({"b.yaml": f"name: b\n{STEP}"})
    done(reader, "jobctl apply -f b.yaml")
    spec(f"{JOB}trigger: {{event: 'jobd:pipeline:failed', filter: {{name: b}}}}")
    follow(APPLY, editing("did you mean pipeline?", "{name: b}", "{pipeline: b}"))


def test_missing_reference(spec, follow, orders):
    spec(f"{JOB}stdin: input\ntrigger: {{stream: {{topic: ordrs, start_from: earliest}}}}")
    follow(APPLY, suggested("ordrs"))


def test_doubtful_input(spec, follow):
    spec(
        "name: a\njobs:\n"
        "  s: {cmd: 'true', output_schema: {type: object, properties: {n: {type: integer}}}}\n"
        "  t: {cmd: 'true', input: '${steps.s.output.n}', input_schema: {type: integer}}\n"
    )
    follow(APPLY, editing("under `required`", "type: object", "type: object, required: [n]"))


def test_dropped_input(reader, desk, spec, follow):
    spec(f"{SAVED}input: {{a: 1, b: 2}}")
    done(reader, APPLY)
    step = typing("`--input KEY=VALUE`", "jobctl start a --input a=3")
    follow("""jobctl start a --input '{"a": 3}'""", step)
    assert spec_of_newest(desk)["input"] == {"a": 3, "b": 2}


def test_dropped_settings(reader, spec, follow):
    spec(f"{JOB}trigger: {{every: 1h}}\ntimeout: 1h")
    done(reader, SUBMIT)
    spec(f"{JOB}trigger: {{every: 1h}}\n#")
    follow(SUBMIT, editing("timeout; to keep a setting, repeat it", "#", "timeout: 1h"))


def test_old_input(reader, desk, spec, follow):
    spec(f"{SAVED}input: {{a: 1}}")
    done(reader, APPLY)
    desk.served.api("POST", "/triggers/a/fire", {"input": {"a": 3}})
    spec(f"{SAVED}input: {{a: 2}}")
    done(reader, APPLY)
    follow(f"jobctl retry {fail_newest(desk)} --latest", typing("`jobctl start`", "jobctl start a"))
    assert spec_of_newest(desk)["input"] == {"a": 2}


def test_outdated_spec(reader, desk, spec, follow):
    spec(SAVED)
    done(reader, f"{APPLY} && jobctl start a")
    spec(SAVED.replace("true", "date"))
    done(reader, APPLY)
    follow(f"jobctl retry {fail_newest(desk)}", command())
    assert spec_of_newest(desk)["cmd"] == "date"


def test_unused_checkpoint(desk, follow):
    old = desk.fail(checkpoint={})
    follow(f"jobctl retry {old}", cancelling(desk, command()))
    assert desk.served.api("GET", f"/jobs/{old}").json["resumed_by"] == newest(desk)


def test_foreign_template(spec, follow):
    spec("name: a\ninputs: {properties: {day: {}}}\njobs: {s: {cmd: echo, args: ['{{ day }}']}}")
    follow(APPLY, editing("${inputs.NAME}", "{{ day }}", "${inputs.day}"))


def test_unfilled_template(spec, follow):
    spec(f"{SAVED}artifacts: [{{path: out, to: 's3://bucket/$DAY/'}}]")
    follow(APPLY, editing("$JOBD_DATE", "$DAY"))


def test_unfilled_template__in_a_schedule(spec, follow):
    spec(f"name: a\n{STEP}schedule: {{cron: '@daily', inputs: {{a: '${{run.date}}'}}}}")
    better = "name: a\njobs: {s: {cmd: echo, args: ['${run.date}']}}\nschedule: '@daily'"
    follow(APPLY, writing("${run.date} in the steps", {"job.yaml": better}))


@pytest.mark.parametrize("kind", ["cmd: 'true'", "type: container\nimage: alpine"])
def test_gpu_variable(spec, follow, kind):
    old = "resources: {gpu: 1}\nenvironment: {CUDA_VISIBLE_DEVICES: '1'}"
    spec(f"name: a\n{kind}\n{ELSEWHERE}{old}")
    chosen = "resources: {gpu: {uuid: GPU-5fd4e1a2-0000-0000-0000-000000000000}}"
    follow(SUBMIT, editing("set resources.gpu.uuid", old, chosen))


def test_unrequested_gpu(spec, follow):
    spec(f"{CONTAINER}{ELSEWHERE}environment: {{CUDA_VISIBLE_DEVICES: '0'}}")
    follow(SUBMIT, adding("--gpu", "--gpu 1"))


def test_missing_input(spec, follow):
    spec(f"name: a\n{STEP}schedule: '@daily'\ninputs: {{properties: {{a: {{}}}}, required: [a]}}")
    follow(APPLY, editing("one in the pipeline's `inputs`", "a: {}", "a: {default: 1}"))


def test_namesake(reader, spec, follow):
    def save_and_adopt(reader, screen):
        spec(JOB + screen.advice("trigger"))
        return adding("--adopt")(reader, screen)

    done(reader, "jobctl job create a --every 1h -- true")
    spec(JOB)
    follow(APPLY, save_and_adopt)
    assert not done(reader, "jobctl schedule list -o name")


def test_taken_name(reader, spec, follow):
    done(reader, "jobctl job create a --every 1h -- true")
    spec(f"name: a\n{STEP}schedule: '@daily'")
    follow("jobctl plan -f job.yaml", typing("apply this file with --adopt", f"{APPLY} --adopt"))


@pytest.mark.parametrize("text", [JOB, "name: a\njobs:\n s:\n  cmd: 'true'\n  "])
def test_retry_without_attempts(spec, follow, text):
    spec(f"{text}retry: {{delay: 1s}}")
    follow(APPLY, editing("set max_attempts", "1s", "1s, max_attempts: 3"))


@pytest.mark.parametrize(
    ("words", "old", "new"),
    [
        ("`enum`", "a: {}", "a: {enum: [x, y]}"),
        ("a numeric type", "a: {}", "a: {type: integer}"),
        ("^[a-z0-9]+$", "a: {}", "a: {type: string, pattern: '^[a-z0-9]+$'}"),
        ("the step's `input`", "args:", "input:"),
    ],
)
def test_risky_template(reader, spec, follow, words, old, new):
    done(reader, "jobctl token create t --only pipeline/a")
    spec("name: a\ninputs: {properties: {a: {}}}\njobs: {s: {cmd: echo, args: ['${inputs.a}']}}")
    follow(APPLY, editing(words, old, new))


def lag(desk, group):
    groups = desk.served.api("GET", "/streams/orders/groups").json["items"]
    return next(each["lag_records"] for each in groups if each["name"] == group)


def test_skipped_records(desk, spec, follow, orders):
    spec(f"{JOB}stdin: input\ntrigger: {{stream: {{topic: orders}}}}")
    follow(APPLY, command(then=APPLY))
    assert lag(desk, "a") == 1


def test_left_records(desk, spec, follow):
    def save_another(reader, screen):
        stream = f"{{topic: orders, {screen.advice('group')}}}"
        spec(f"{JOB}stdin: input\ntrigger: {{stream: {stream}}}")
        return reader.type(APPLY)

    follow(line_of(scenes.left_records, desk), save_another)
    assert lag(desk, "j") == 1


def test_unread_batch(spec, follow):
    spec(f"{JOB}trigger: {{stream: {{topic: new}}}}")
    follow(APPLY, setting("stdin"))


def test_unkept_folder(reader, follow):
    reader.write({"train.py": ""})
    pod = "jobctl run -d --image python --pool big --resumable --set 'ignore=[no_fitting_node]'"
    step = typing("with --send and leave out --cwd", f"{pod} --send . -- python train.py")
    follow(f"{pod} --cwd /app -- python train.py", step)


def test_unmanaged_container(desk, follow):
    follow("jobctl run -d -- docker run --rm -e A=1 alpine echo hi", command())


def test_unnamed_compose_project(follow):
    step = typing("`docker compose -p NAME`", "jobctl run -d -- docker compose -p shop up")
    follow("jobctl run -d -- docker compose up", step)


def test_unnamed_results(spec, follow):
    spec(f"{JOB}checkpoint: {{folder: true, copy_every: 10m}}")
    follow("jobctl run -d -f job.yaml", adding("--get", "--get model.pt"))


@pytest.mark.parametrize("choice", ["placement: {node", "placement: {spread"])
def test_machine_in_script(reader, desk, spec, follow, choice):
    def place(reader, screen):
        return editing(choice, "#", screen.advice(choice).replace("NAME", "n1"))(reader, screen)

    desk.add_worker()
    reader.write({"a.sh": "#!/bin/sh\nls /srv/www"})
    spec("name: a\ncmd: ./a.sh\nfiles: [a.sh]\ntrigger: manual\n#")
    follow(APPLY, place)


def test_unshared_limit(reader, follow):
    def share(name):
        def step(reader, screen):
            files = {f"{name}.yaml": limited(name, f", {screen.advice('shared')}")}
            reader.write(files)
            return reader.type(f"jobctl apply -f {name}.yaml")

        return step

    def limited(name, more=""):
        return f"name: {name}\n{STEP}concurrency: {{max: 1, key: gpu{more}}}"

    reader.write({f"{name}.yaml": limited(name) for name in "ab"})
    follow("jobctl apply -f a.yaml -f b.yaml", share("a"), share("b"))


def test_untracked_cache_input(spec, follow):
    spec("name: a\ncmd: cat\nargs: [/srv/data]\ncache: 1h")
    follow(SUBMIT, editing("set cache.version", "1h", "{ttl: 1h, version: 1}"))


@pytest.mark.parametrize(
    ("words", "new"),
    [("in its `gate`", "gate: {timeout: 1h}"), ("`timeout: null`", "gate: {}, timeout: null")],
)
def test_unused_default(spec, follow, words, new):
    spec("name: a\ndefaults: {timeout: 1h}\njobs: {s: {cmd: 'true'}, g: {gate: {}}}")
    follow(APPLY, editing(words, "gate: {}", new))


def test_useless_grant(reader, spec, follow):
    spec(SAVED)
    done(reader, APPLY)
    step = typing("grant job/a instead", "jobctl token create u --only job/a")
    follow("jobctl token create t --only trigger/a", step)


# Sent files and projects


def test_connection_in_env_file(reader, served, spec, follow):
    reader.write({"e": f"JOBD_URL={served.url}", "a.py": "1"})
    spec(f"name: a\ntype: python\nmodule: a.py\n{ELSEWHERE}env_file: e")
    other = f"environment: {{JOBD_URL: '{served.url}'}}"
    follow(SUBMIT, editing("JOBD_URL in `environment`", "env_file: e", other))


def test_credentials_in_build(reader, follow):
    reader.write({"Dockerfile": "FROM a", ".gitignore": "prod.env", "prod.env": ""})
    follow("jobctl run -d --build .", setting("prod.env", ".dockerignore"))


def test_credentials_not_sent(reader, spec, follow):
    index = "[[tool.uv.index]]\nname = 'own'\nurl = 'https://me:hush@index.invalid'"
    reader.write({"pyproject.toml": ABOUT + index, "value": "hush"})
    done(reader, "jobctl secret put login --from-file value")
    spec(f"{JOB}project: .\n#")
    login = "{UV_INDEX_OWN_USERNAME: {secret: login}, UV_INDEX_OWN_PASSWORD: {secret: login}}"
    give = editing("UV_INDEX_NAME_USERNAME", "#", f"environment: {login}")
    follow(SUBMIT, give, editing("login out of the URL", "//me:hush@", "//", "pyproject.toml"))


def test_database_copied(reader, follow):
    reader.write({"a": ""})
    database("site.db")
    follow("jobctl run -d --send . -- true", writing(".jobdignore", {".jobdignore": "site.db"}))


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


def test_pins_replaced(desk, follow):
    resume = typing(
        "`dependencies`", "jobctl run --resume j --project . --set dependencies=[own==1]"
    )
    follow(line_of(scenes.pins_replaced, desk), cancelling(desk, resume))
    assert "own==1" in spec_of_newest(desk)["dependencies"]


def test_resume_keeps_python(desk, follow):
    line = "echo 3.12 >.python-version && jobctl cancel j && jobctl run --resume j --project ."
    follow(line_of(scenes.resume_keeps_python, desk), typing("put 3.12 in", line))
    assert desk.node.state.get(keys.spec(newest(desk))).record.backend["python"] == "==3.12.*"


def test_edited_files(reader, desk, follow):
    reader.write({"a": "old"})
    done(reader, "jobctl run -d --name j --resumable --send a -- true")
    fail_newest(desk)
    reader.write({"a": "new"})
    follow("jobctl retry j --resume", cancelling(desk, command()))


def test_edited_files__of_a_saved_job(reader, desk, spec, follow):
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


def test_newest_job_unsuccessful(desk, follow):
    follow(line_of(scenes.newest_job_unsuccessful, desk), command())
    assert Path("a").read_text() == "result-0"


def test_newer_job_unfinished(desk, follow):
    def finish_and_look(reader, screen):
        desk.served.do(desk.node.run, screen.advice("jobctl logs").split()[-1])
        return command()(reader, screen)

    follow(line_of(scenes.newer_job_unfinished, desk), finish_and_look)


def test_one_job_of_sweep(desk, follow):
    def keep_the_first(reader, screen):
        return reader.type(f"jobctl job keep {re.search(r'01[0-9a-z]{6,}', screen.text)[0]}")

    follow(line_of(scenes.one_job_of_sweep, desk), command(), keep_the_first)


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


def test_newline_in_secret(desk, follow):
    line = line_of(scenes.newline_in_secret, desk)
    follow(line, typing("`printf %s`", f"printf %s hush >value && {line}"))
