"""A node builds the image of a job from the folder that a client sends."""

from __future__ import annotations

import gzip
import json
import os
import re
import shutil
import tarfile
from collections.abc import Iterator
from contextlib import suppress

import pytest

from actors.runners.job_supervisor.containers.docker.kept_volumes import EMPTY_IMAGE
from actors.runners.job_supervisor.containers.images import Images
from actors.runners.job_supervisor.containers.open_engine import open_engine
from jobd.client import Client
from tests.integration.containers.builds import (
    LOGIN,
    RANDOM,
    check_bases,
    check_cancel,
    check_keys_and_modes,
    check_no_cache,
    check_only_own_login,
    log_of,
    printed,
    project,
    slow_build,
    submit,
)
from tests.integration.containers.engines import Engine
from tests.integration.containers.jobs import IMAGE, lines
from tests.integration.containers.kills import kill_supervisor
from tests.integration.containers.variants import outside_ci, variant
from tests.integration.node_process import NodeProcess, Refused, running, until
from tests.support.jobctl import Laptop

GZIP = b"\x1f\x8b"
SHOW = 'WORKDIR /app\nCOPY . .\nCMD ["cat", "code"]'


@pytest.fixture(scope="module")
def node(engine: Engine, tmp_path_factory) -> Iterator[NodeProcess]:
    """A node whose user has a login and a proxy, and that gives every image its privileges."""
    home = tmp_path_factory.mktemp("home")
    (home / ".docker").mkdir()
    config = LOGIN | {"proxies": {"default": {"ftpProxy": "http://127.0.0.1:9/of-the-node"}}}
    (home / ".docker" / "config.json").write_text(json.dumps(config))
    environment = engine.environment | {"HOME": str(home)}
    for key in ("ENGINE_SOCKET", "HOST_NETWORK", "NEW_PRIVILEGES"):
        environment[f"JOBD_CFG_EXECUTION__CONTAINER__{key}"] = "*/*"
    with running(home / "data", "--slots=4", environment=environment) as node:
        yield node


def test_the_keys_of_compose_work_and_any_user_can_read_the_files(node, tmp_path) -> None:
    check_keys_and_modes(node, tmp_path)


@pytest.mark.thorough
def test_an_ignore_file_from_powershell_excludes_what_it_names(node, tmp_path) -> None:
    project(tmp_path, "WORKDIR /app\nCOPY . .\nCMD echo *", {"a.log": "", "keep.log": ""})
    (tmp_path / ".dockerignore").write_bytes("*.log\r\n!keep.log\r\n".encode("utf-16"))
    assert printed(node, submit(node, tmp_path)) == "Dockerfile keep.log"


@pytest.mark.thorough
def test_a_terminal_shows_the_output_of_a_build_only_if_it_fails(node, tmp_path) -> None:
    def left_lines(step: str, code: int) -> list[str]:
        project(tmp_path / "told", f"RUN {step}\n{SHOW}", {"code": "ran\n"})
        (screen, device), drawn = os.openpty(), b""
        with Laptop(node, tmp_path).start("run", "--build", "told", stderr=device) as jobctl:
            os.close(device)
            with suppress(OSError):  # Linux reports the end as an error
                while data := os.read(screen, 65_536):
                    drawn += data
        os.close(screen)
        assert jobctl.returncode == code, drawn
        return [line.rpartition("\r\x1b[K")[2] for line in drawn.decode().rstrip().split("\n")]

    built = left_lines("echo $((6 * 7)) apples", 0)
    assert "Built " in built[-2] and "42 apples" not in "".join(built), built
    assert "42 apples" in "".join(left_lines("echo $((6 * 7)) apples; false", 1))


def test_a_build_gets_only_its_own_login(engine, node, tmp_path) -> None:
    check_only_own_login(engine, node, tmp_path)


def test_a_step_mounts_the_secrets_of_its_job_and_leaves_no_trace(engine, node, tmp_path) -> None:
    instructions = """
        RUN --mount=type=secret,id=TOKEN,required=true --mount=type=secret,id=npm-login \\
            cat /run/secrets/*; cat /run/secrets/TOKEN /run/secrets/npm-login | wc -c >/count
        COPY . /app
        CMD cat /count; ls -A /app
    """
    project(tmp_path, instructions)
    refused = node.ended(submit(node, tmp_path))
    assert "`--secret TOKEN=SECRET`" in refused["detail"], refused
    for name in ("hf", "npm-login"):
        headers = {"Content-Type": "application/octet-stream"}
        node.call("PUT", f"/secrets/{name}", f"hush-{name}-value".encode(), headers)
    job = node.ended(submit(node, tmp_path, "--secret=TOKEN=hf", "--secret=OTHER=npm-login"))
    log = log_of(node, job["id"])
    assert log.endswith("33\nDockerfile\n") and "***" in log and "hush-" not in log, log
    (image,) = re.findall(r"built (localhost\S+)", log)
    engine.docker("save", "--output", str(tmp_path / "image.tar"), image)
    with tarfile.open(tmp_path / "image.tar") as archive:
        parts = [archive.extractfile(part).read() for part in archive if part.isreg()]
    assert not any(b"hush-" in (gzip.decompress(p) if p[:2] == GZIP else p) for p in parts)
    assert not list(node.data.glob("work/*/build"))

    (tmp_path / "image.tar").unlink()
    node.call("PUT", "/secrets/hf", b"hush-another-value", headers)
    job = node.ended(submit(node, tmp_path, "--secret=TOKEN=hf", "--secret=OTHER=npm-login"))
    assert f"{image} is already built" in log_of(node, job["id"]), "its name has no secret"


@pytest.mark.thorough
def test_no_cache_rebuilds_once_for_all_tasks_and_later_jobs(node, tmp_path) -> None:
    check_no_cache(node, tmp_path)


@outside_ci
def test_a_sweep_shares_its_fresh_build_and_a_resume_keeps_it(node, tmp_path) -> None:
    jobctl = Laptop(node, project(tmp_path, f"RUN {RANDOM} >/made\nWORKDIR /app"))
    first = jobctl(
        "run", "--build=.", "--no-cache", "--resumable", "cat /made | tee a; false", code=1
    )
    (job,) = node.call("GET", "/jobs?limit=1")["items"]
    resumed = jobctl("run", "--resume", job["id"], code=1)
    assert resumed.text == first.text and "no_cache" not in resumed.err
    jobctl("run", "--build=.", "--no-cache", "--sweep=n=1,2", "-eN={n}", "cat /made", code=0)
    (made,) = {printed(node, job["id"]) for job in node.call("GET", "/jobs?limit=2")["items"]}
    assert made not in first.text


@outside_ci
def test_an_image_without_a_record_stays_in_use(node, tmp_path) -> None:
    printed(node, submit(node, project(tmp_path, "CMD echo of 0.7.0")))
    shutil.rmtree(node.data / "containers/builds")
    assert "already built" in log_of(node, node.ended(submit(node, tmp_path))["id"])


@outside_ci
def test_a_base_is_pulled_once_and_renewed_on_request(engine, node, tmp_path) -> None:
    check_bases(engine, node, tmp_path, "127.0.0.1:5000/tests/moving")


@pytest.mark.thorough
def test_a_rebuilt_base_reaches_new_jobs_but_no_later_attempt(engine, node, tmp_path) -> None:
    def rebuild(version: str) -> None:
        engine.build("mybase", project(tmp_path / "base", f"ENV VERSION={version}"))

    rebuild("one")
    script = "echo $VERSION; test -e /checkpoint/a || { touch /checkpoint/a; sleep 600; }"
    app = project(tmp_path / "app", f"CMD {script}", base="mybase")
    jobctl, held = Laptop(node, app), submit(node, app, "--checkpoint", "--set=kill_grace=1s")
    until(lambda: lines(node, {"id": held}) == ["one"])
    jobctl("job", "hold", held, code=0)
    rebuild("two")
    assert printed(node, submit(node, app, "echo $VERSION")) == "two"
    jobctl("job", "release", held, code=0)
    assert printed(node, held) == "one"
    assert "already built" in log_of(node, held, attempt=2)
    engine.remove_image("mybase")


@pytest.mark.thorough
def test_a_failed_build_is_repeated_for_a_retry_but_not_for_each_task(node, tmp_path) -> None:
    flags = ("--tasks=3", "--retry=1", "--set=retry.delay=1ms", "--set=min_success=1")
    job = node.ended(submit(node, project(tmp_path, f"RUN {RANDOM}; false"), *flags))
    logs = (log_of(node, job["id"], task=task, attempt=n) for task in range(3) for n in (1, 2))
    assert "".join(logs).count("] building ") == 2
    assert "the job's log has the output of that step" in job["sentence"]


@pytest.mark.thorough
def test_only_changes_are_transferred_even_with_the_same_size_and_time(node, tmp_path) -> None:
    def run(code: str, modified_s: int) -> bool:
        (tmp_path / "code").write_text(code)
        os.utime(tmp_path / "code", (modified_s, modified_s))
        job_id = submit(node, tmp_path)
        assert printed(node, job_id) == code
        return bool(re.search(r"transferring context: [\d.]+MB", log_of(node, job_id)))

    project(tmp_path, SHOW, {"large": "x" * 2_000_000})
    for name in ("Dockerfile", "large"):  # a set may shift the times of recent files
        os.utime(tmp_path / name, (500, 500))
    edits = [("a", 1000), ("b", 2000), ("c", 2000)]
    assert [run(*edit) for edit in edits] == [True, False, True]
    assert not list(node.data.glob("containers/contexts/*/files"))


@pytest.mark.thorough
def test_a_cancellation_ends_the_running_step(engine, node, tmp_path) -> None:
    check_cancel(engine, node, tmp_path)


@pytest.mark.thorough
def test_a_build_dies_with_its_supervisor_and_starts_again(node, tmp_path) -> None:
    job_id, steps = slow_build(node, tmp_path)
    first = steps()
    kill_supervisor(node)
    until(lambda: steps() and not steps() & first)
    Laptop(node, tmp_path)("cancel", job_id, code=0)
    until(lambda: not steps())


def test_a_saved_job_keeps_its_code_and_tasks_share_a_build(node, tmp_path) -> None:
    spec = "{name: saved, type: container, build: app, trigger: manual}"
    (tmp_path / "job.yaml").write_text(spec)
    jobctl = Laptop(node, tmp_path)
    project(tmp_path / "app", SHOW, {"code": "first"})
    jobctl("apply", "-f", "job.yaml", code=0)
    project(tmp_path / "app", SHOW, {"code": "second"})
    job = node.ended(submit(node, tmp_path / "app", "--tasks=3"))
    assert (job["name"], job["state"]) == ("app", "succeeded")
    logs = "".join(log_of(node, job["id"], task=task) for task in range(3))
    assert (logs.count("] building "), logs.count("second")) == (1, 3)
    assert jobctl("trigger", "run", "saved", "--follow", code=0).text.endswith("first")


@pytest.mark.thorough
def test_the_library_sends_the_builds_of_jobs_and_steps(node, tmp_path) -> None:
    project(tmp_path / "app", "ARG N\nENV N=$N")
    (tmp_path / "steps.yaml").write_text(
        """
        name: steps
        defaults: {type: container, build: {context: app, args: {N: 1.10}}}
        jobs:
          built: {command: 'test $N = 1.10'}
          pulled: {image: 'busybox:test', command: 'test -z "$N"'}
        """
    )
    build = {"context": tmp_path / "app", "args": ["N=1.10"]}
    with Client(node.url, token=node.token) as client:
        client.pipelines.put("steps", tmp_path / "steps.yaml")
        Laptop(node, tmp_path)("pipeline", "trigger", "steps", "--wait", code=0)
        made = client.submit({"name": "a", "type": "container", "build": build})
    assert node.ended(made.id)["state"] == "succeeded"
    assert "is already built" in log_of(node, made.id)


def test_a_resume_keeps_its_build_until_the_folder_is_sent_again(node, tmp_path) -> None:
    script = "touch /checkpoint/saved; echo $A $(cat /code); exit 1"
    project(tmp_path, f"ARG A\nENV A=$A\nCOPY code /\nCMD {script}", {"code": "old"})
    jobctl = Laptop(node, tmp_path)
    jobctl("run", "--name=fix", "--checkpoint", "--build=.", "--set=build.args.A=a", code=1)
    (tmp_path / "code").write_text("new")
    assert "you have changed code" in jobctl("run", "--resume=fix", code=76).err
    assert jobctl("run", "--resume=fix", "--use=theirs", code=1).text == "a old\n"
    assert jobctl("run", "--resume=fix", "--use=mine", code=1).text == "a new\n"


@pytest.mark.thorough
def test_a_resume_s_build_omits_the_results_of_the_jobs_that_it_continues(node, tmp_path) -> None:
    jobctl = Laptop(node, project(tmp_path, "WORKDIR /app\nCOPY . ."))
    flags = "--build=.", "--get=out"
    jobctl("run", "--name=long", "--resumable", *flags, "mkdir out; echo 1 >out/1", code=0)
    for number in (2, 3):
        ran = jobctl("run", "--resume=long", *flags, f"cat out/* && echo {number} >out/{number}")
        assert "warning" not in ran.err
    assert ran.text == "1\n2\n"


@pytest.mark.thorough
def test_a_resume_replaces_a_shell_line_with_its_shell(node, tmp_path) -> None:
    jobctl = Laptop(node, project(tmp_path, "WORKDIR /app"))
    jobctl("run", "--name=line", "--resumable", "--build=.", "echo saved > a && false", code=1)
    assert jobctl("run", "--resume=line", "--", "cat", "a", code=0).text == "saved\n"


def test_a_built_image_has_no_privileges(node, tmp_path) -> None:
    project(tmp_path, "CMD grep NoNewPrivs /proc/self/status; ls /var/run/docker.sock")
    assert lines(node, node.ended(submit(node, tmp_path))) == ["NoNewPrivs:\t1"]
    job = node.ended(submit(node, tmp_path, "--set=network=host"))
    assert "a built image can't have `network: host`" in job["detail"]


@pytest.mark.parametrize(
    ("instructions", "words"),
    [
        variant("RUN exit 3", "the job's log has the output of that step"),
        ("COPY missing /", "that it wasn't left out"),
        variant("RNU true", "RNU"),
        ("RUN --network=host true", "remove --network=host"),
        pytest.param("#\n" * 2**19, "DOCKERFILE_BYTES", id="large"),
    ],
)
@pytest.mark.limits("DOCKERFILE_BYTES")
def test_a_failed_build_names_its_cause(node, tmp_path, instructions, words) -> None:
    job = node.ended(submit(node, project(tmp_path, instructions)))
    assert job["state"] == "failed"
    assert words in job["detail"]
    until(lambda: not list(node.data.glob("work/*/build")))


@pytest.mark.thorough
def test_nothing_is_downloaded_after_a_failed_build(node, tmp_path) -> None:
    jobctl = Laptop(node, project(tmp_path, "RNU true"))
    ran = jobctl("run", "--resumable", "--build", ".", "--get", "model/", code=1)
    assert "RNU" in ran.err and "artifacts" not in ran.err


@pytest.mark.thorough
def test_old_builds_go_even_if_they_have_the_same_layers(engine, node, tmp_path) -> None:
    before = set(engine.images())
    for value, unused in ("a1", "a2", "b2"):
        project(tmp_path / "app", f"ENV A={value}", {"unused": unused})
        assert node.ended(submit(node, tmp_path / "app"))["state"] == "succeeded"
    until(lambda: all(name.endswith(".folder") for name in engine.containers()))
    records = node.data / "containers" / "images"
    *old, newest = sorted(records.iterdir(), key=os.path.getmtime)
    for record in old:
        os.utime(record, (0, 0))
    Images(open_engine(engine.host, "tests", tmp_path), records).remove_unused()
    built = {name for name in engine.images() if "jobd-build" in name}
    assert built - before == {newest.read_text()}
    Laptop(node, tmp_path)("node", "prune", node.call("GET", "/nodes")["items"][0]["name"], code=0)
    assert set(engine.images()) <= {*before, EMPTY_IMAGE}


@outside_ci
def test_a_base_stays_while_an_image_that_was_built_from_it_does(engine, node, tmp_path) -> None:
    base, jobctl = "127.0.0.1:5000/tests/staying:1", Laptop(node, tmp_path)
    engine.build(base, project(tmp_path, "RUN touch /staying"))
    engine.move_to_registry(base)
    node.call("PUT", "/secrets/own", b"jobd:secret", {"Content-Type": "application/octet-stream"})
    project(tmp_path, "RUN touch /built", base=base)
    log = log_of(node, node.ended(submit(node, tmp_path, "--set=registry_auth=secret/own"))["id"])
    until(lambda: not engine.containers())
    records = node.data / "containers" / "images"
    (record,) = (file for file in records.iterdir() if file.read_text() == base)
    os.utime(record, (0, 0))
    Images(open_engine(engine.host, "tests", tmp_path), records).remove_unused()
    assert base in engine.images()

    node.ended(submit(node, tmp_path))  # which counts as a use of the base
    assert record.stat().st_mtime_ns // 10**6 > max(
        file.stat().st_mtime_ns // 10**6 for file in records.iterdir() if file != record
    ), "or the node would try to delete the base first"
    until(lambda: not engine.containers())
    engine.tag(re.findall(r"built (localhost\S+)", log)[0], "wanted")
    prune = ("node", "prune", node.call("GET", "/nodes")["items"][0]["name"])
    jobctl(*prune, code=0)
    assert base in engine.images()
    engine.remove_image("wanted")
    jobctl(*prune, code=0)
    assert base not in engine.images()


@outside_ci
def test_the_image_has_the_files_that_docker_would_send(engine, node, tmp_path) -> None:
    ignore = (
        "# a\n*.md\n!READ*\n/data/ \n!data/small/*.csv\n**/tmp?\n*/[a-b].o\n**.log\nDocker*\nc/**"
    )
    names = "a a.md A.MD README.md s/a.md data/big data/small/a.csv data/small/b s/data/a tmp1/a"
    names += " s/t/tmp2 s/tmp a.o s/a.o s/c.o s/t/a.o s/t/a.log c/d/e"
    files = dict.fromkeys(names.split(), "") | {".dockerignore": ignore}
    engine.build("ignoring", project(tmp_path, "COPY . /app\nCMD find /app | sort", files))
    expected = engine.docker("run", "--rm", "ignoring").split()
    assert lines(node, node.ended(submit(node, tmp_path))) == expected


def test_a_node_refuses_a_folder_that_was_not_sent(node) -> None:
    job = {"type": "container", "build": "."}
    with pytest.raises(Refused, match="a path on your machine"):
        node.submit(**job)
    with pytest.raises(Refused, match="a path on your machine"):
        node.call("PUT", "/pipelines/unsent", {"name": "unsent", "jobs": {"a": job}})


@pytest.mark.thorough
def test_an_interactive_job_says_where_its_build_is_logged(node, tmp_path) -> None:
    jobctl = Laptop(node, project(tmp_path, "RUN echo step $((5 * 7))"))
    said = jobctl("run", "-i", "--build=.", "true", code=0).err
    (command,) = re.findall(r"`jobctl (logs .+?)`", said)
    assert "step 35" in jobctl(*command.split(), code=0).both


@pytest.mark.thorough
def test_an_artifact_that_is_only_the_link_to_the_directory_gets_a_warning(node, tmp_path) -> None:
    (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nWORKDIR /app")
    Laptop(node, tmp_path)("run", "--build", ".", "--get", "/jobd/work", "echo program-started")
    before, started, _ = newest_log(node).partition("program-started")
    assert started
    assert "can't collect /jobd/work, which is only a link to /app" in before


@pytest.mark.thorough
def test_a_resume_as_another_user_gets_a_warning_whose_remedy_works(node, tmp_path) -> None:
    jobctl, dockerfile = Laptop(node, tmp_path), tmp_path / "Dockerfile"
    line = "echo 1 >>saved && chmod 644 saved && exit 3"
    dockerfile.write_text(f"FROM {IMAGE}\nWORKDIR /app\nCMD {line}\n")
    jobctl("run", "--name", "users", "--resumable", "--build", ".", code=3)

    dockerfile.write_text(dockerfile.read_text() + "USER 1234")
    jobctl("run", "--resume", "users", "--build", ".", "--send", "Dockerfile", code=1)
    before, denied, _ = newest_log(node).partition("Permission denied")
    assert denied
    assert "`--user 0` [resumed_as_other_user]" in before

    jobctl("run", "--resume", "users", "--user", "0", code=3)
    assert "--user" not in newest_log(node)


@pytest.mark.thorough
@pytest.mark.parametrize(("start", "saves"), [("/app", "."), ("/", "$JOBD_CHECKPOINT")])
def test_a_job_that_starts_in_the_root_keeps_its_saves_as_advised(node, tmp_path, start, saves):
    def train(start: str, saves: str, *flags: str) -> str:
        command = f"echo saved >>{saves}/model; cat {saves}/model; exit 3"
        (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}\nWORKDIR {start}\nCMD {command}")
        Laptop(node, tmp_path)("run", *flags, "--build", ".", code=3)
        return newest_log(node)

    said = train("/", ".", "--name", "root", "--resumable")
    assert "WORKDIR such as /app, or save to $JOBD_CHECKPOINT [not_kept_for_resume]" in said
    train(start, saves, "--resume", "root")
    said = train(start, saves, "--resume", "root")
    assert "saved\nsaved" in said
    assert ("[not_kept_for_resume]" in said) == (start == "/")  # JobD can't know where a job saves


@pytest.mark.thorough
def test_a_build_replaces_the_image_of_a_resumed_job_without_a_warning(node, tmp_path) -> None:
    jobctl = Laptop(node, tmp_path)
    (tmp_path / "Dockerfile").write_text(f"FROM {IMAGE}")
    jobctl("run", "--name", "swap", "--resumable", "--image", IMAGE, "echo 1 >a; false", code=1)
    for flags in (("--build", "."), ("--image", IMAGE)):
        assert "drops" not in jobctl("run", "--resume", "swap", *flags, code=1).err


def newest_log(node: NodeProcess) -> str:
    (job,) = node.call("GET", "/jobs?limit=1")["items"]
    return log_of(node, job["id"])
