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
    keys = ("dockerfile=../Dockerfile", "target=app", "args.WORD=1.10")
    words = ("run", "--build", "app", *(f"--set=build.{key}" for key in keys))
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
