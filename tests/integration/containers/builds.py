"""Folders with a Dockerfile, and the checks of builds that both Docker and Podman must pass."""

from __future__ import annotations

import json
import os
import subprocess
from base64 import b64encode
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Any

from tests.integration.containers.engines import IMAGE, Engine
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Laptop

LOGIN = {"auths": {"127.0.0.1:5000": {"auth": b64encode(b"jobd:secret").decode()}}}


def project(
    folder: Path, instructions: str, files: Mapping[str, str] = {}, base: str = IMAGE
) -> Path:
    for name, text in {"Dockerfile": f"FROM {base}\n{instructions}\n", **files}.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    return folder


def submit(node: NodeProcess, folder: Path, *flags: str) -> str:
    ran = Laptop(node, folder)("run", "-d", "-o", "json", "--build", ".", *flags, code=0)
    return json.loads(ran.text)["id"]


def log_of(node: NodeProcess, job_id: str, **query: Any) -> str:
    return "".join(record["text"] for record in node.logs(job_id, **query))


def check_keys_and_modes(node: NodeProcess, folder: Path) -> None:
    instructions = f"""
        ARG WORD
        RUN --mount=type=cache,target=/cache echo "step with $WORD"
        COPY . /app
        USER 10001
        CMD cd /app && stat -c '%a %n' $(find . -mindepth 1 | sort)
        FROM {IMAGE}
        RUN false
    """
    files = dict.fromkeys(("app/lib/a.py", "app/run", "app/data/big", "app/.env"), "")
    project(
        folder, instructions, files | {"app/.dockerignore": "data\n.docker*"}, f"{IMAGE} AS app"
    )
    (folder / "app/run").chmod(0o700)
    flags = ("--dockerfile=../Dockerfile", "--target", "app", "--build-arg", "WORD=1.10")
    words = ("run", "--build", "app", *flags)
    first, second = (Laptop(node, folder)(*words, code=0) for _ in range(2))
    assert first.text == second.text == "755 ./lib\n644 ./lib/a.py\n755 ./run\n", first.both
    assert "step with 1.10" in first.err
    assert ".dockerignore sends it): .env" in first.err
    assert "building" not in second.err


def check_only_own_login(engine: Engine, node: NodeProcess, folder: Path) -> None:
    private = "127.0.0.1:5000/base:1"
    engine.build(private, project(folder, "LABEL only=base"))
    engine.move_to_registry(private)
    project(folder, "RUN env; readlink /proc/self/ns/net", base=private)
    of_podman = engine.directory / "auth.json"
    of_podman.write_text(json.dumps(LOGIN))
    refused = node.ended(submit(node, folder))
    of_podman.unlink()
    assert refused["reason"] == "login", refused
    node.call("PUT", "/secrets/base", b"jobd:secret", {"Content-Type": "application/octet-stream"})
    job = node.ended(submit(node, folder, "--set=registry_auth=secret/base", "-e", "A=of-the-job"))
    log = log_of(node, job["id"])
    assert job["state"] == "succeeded", log
    assert "of-the-" not in log
    assert "net:[" in log
    assert str(Path(f"/proc/{engine.pid}/ns/net").readlink()) not in log


RANDOM = "cat /proc/sys/kernel/random/uuid"


def printed(node: NodeProcess, job_id: str, task: int = 0) -> str:
    """Return the last line of a task, whose job must succeed."""
    job = node.ended(job_id)
    assert job["state"] == "succeeded", log_of(node, job_id)
    return log_of(node, job_id, task=task).splitlines()[-1]


def check_no_cache(node: NodeProcess, folder: Path) -> None:
    project(folder, f"RUN {RANDOM} >/made\nCMD cat /made")
    old = printed(node, submit(node, folder))
    job_id = submit(node, folder, "--no-cache", "--tasks=2", "--parallelism=1")
    new = printed(node, job_id)
    assert old != new == printed(node, job_id, 1) == printed(node, submit(node, folder))


def check_bases(engine: Engine, node: NodeProcess, folder: Path, base: str) -> None:
    """`base` is a name for tests/moving on the engine's registry."""
    pushed = "127.0.0.1:5000/tests/moving"

    def publish(version: str) -> None:
        engine.build(pushed, project(folder / "base", f"RUN echo {version} >/version"))
        engine.move_to_registry(pushed)

    def version(edit: str, *flags: str) -> str:
        project(folder / "app", "COPY . /app\nCMD cat /version", {"code": edit}, base)
        return printed(node, submit(node, folder / "app", "--set=registry_auth=secret/hub", *flags))

    node.call("PUT", "/secrets/hub", b"jobd:secret", {"Content-Type": "application/octet-stream"})
    publish("one")
    assert version("first") == "one"
    engine.tag(base, "pulled")
    publish("two")
    engine.tag("pulled", base)
    engine.remove_image("pulled")
    assert version("second") == "one"
    assert version("second", "--pull=always") == "two"


def slow_build(node: NodeProcess, folder: Path) -> tuple[str, Callable[[], set[bytes]]]:
    """Return a job whose build is in a silent step, and a function for that step's processes."""
    sleep = f"sleep 200.{os.getpid()}"

    def steps() -> set[bytes]:
        found = subprocess.run(["pgrep", "-xf", sleep], capture_output=True, check=False)
        return set(found.stdout.split())

    job_id = submit(node, project(folder, f"RUN echo step $((6 * 7)); {sleep}; true"))
    until(lambda: steps() and "step 42" in log_of(node, job_id))
    return job_id, steps


def check_cancel(engine: Engine, node: NodeProcess, folder: Path) -> None:
    job_id, steps = slow_build(node, folder)
    waiting = submit(node, folder)
    until(lambda: "waiting for another job" in log_of(node, waiting))
    for cancelled in (waiting, job_id):
        Laptop(node, folder)("cancel", cancelled, code=0)
        assert node.ended(cancelled)["state"] == "cancelled"
    until(lambda: not steps(), 20)
    until(lambda: not engine.containers() and not list(node.data.glob("work/*/build")))
