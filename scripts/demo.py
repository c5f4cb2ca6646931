"""Run a node for `scripts/run`, with demo jobs if its data directory is new.

Arguments are passed to `jobd start`. The data directory is ./jobd-data unless you set `--data` or
`JOBD_DATA`. Ctrl-C stops the node and its jobs.
"""

from __future__ import annotations

import json
import os
import shlex
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from contextlib import contextmanager, suppress
from datetime import UTC, datetime
from pathlib import Path

from actors.errors import Conflict, JobdError
from jobd.cli.base.client import Client
from jobd.cli.base.drawing.words import short
from jobd.cli.ui import invitation
from jobd.client.endpoints import Ops
from jobd.dev.demo import PIPELINE, demo_jobs
from jobd.discovery.choice import Given, discover
from jobd.ui.export import is_skipped

REPOSITORY = Path(__file__).parent.parent.absolute()
JOBCTL = (sys.executable, "-m", "jobd.cli")
LEARNING_RATES = ("0.0001", "0.001", "0.01")
TO_TRY = """
Then run a job, see how the stopped training resumed, or check on the node:

    jobctl run --send README.md -- sha256sum README.md
    jobctl logs {interrupted}
    jobctl status
"""


def main() -> int:
    """Run the node, the jobs and the report; return the node's exit code."""
    os.chdir(REPOSITORY)
    is_new = not any(Path(data_directory()).glob("*"))
    command = [sys.executable, "-m", "jobd", "start", "--stop-jobs", "--log-level", "warning"]
    node = subprocess.Popen([*command, *sys.argv[1:]])
    # Ctrl-C reaches the node by itself: it is in this terminal too. Here it only ends the waiting.
    signal.signal(signal.SIGTERM, lambda *_: node.terminate())
    try:
        client = find_node(node)
        if client is not None:
            with building_ui(node):
                interrupted = demonstrate(client) if is_new else None
            suggest(client, interrupted)
        node.wait()
    except KeyboardInterrupt:
        print("\nstopping …", flush=True)
    except JobdError as failure:
        print(f"{failure.message}\n{failure.remedy}", file=sys.stderr)
        node.terminate()
        node.wait()
        return 1
    code = node.wait()
    if code >= 0:
        return code
    print(f"\nThe node was killed by signal {-code}. Its jobs keep running for the next start.")
    return 128 - code


def demonstrate(client: Client) -> str:
    """Run the demo and show its results. Return the id of the training that was interrupted."""
    started = datetime.now(UTC)
    trainings = begin_sweep(client, f"demo-{started:%Y%m%d-%H%M%S}")
    run_id = begin_pipeline(client)
    wait_for(client, [*run_jobs(client), *trainings], run_id)
    show("The jobs", "ps", "--since", started.isoformat(timespec="seconds"))
    show("The pipeline", "get", run_id)
    show("The training runs, best first", "job", "compare", "--sort", "loss", *trainings)
    return trainings[0]


def data_directory() -> str:
    """Return where the node keeps its data."""
    given = (b for a, b in zip(sys.argv, sys.argv[1:], strict=False) if a == "--data")
    return next(given, os.environ.get("JOBD_DATA", "jobd-data"))


def find_node(node: subprocess.Popen[bytes]) -> Client | None:
    """Wait until the node takes work; None when it has ended instead.

    One that has the data directory already is another: ours is about to say so and end.
    """
    data = data_directory()
    note = Path(data, "run", "node.json")
    while node.poll() is None:
        try:
            if json.loads(note.read_bytes())["pid"] == node.pid:
                client = Client(lambda: discover(Given(data=data), os.environ))
                client.request("GET", "/readyz")
                return client
        except (JobdError, OSError):
            pass
        time.sleep(0.05)
    return None


@contextmanager
def building_ui(node: subprocess.Popen[bytes]) -> Iterator[None]:
    """Build the UI during the block, and then wait for it. A failed build only prints its error."""
    if is_skipped():
        yield
        return
    command = [*JOBCTL, "ui", "build"]
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True) as build:
        try:
            yield
            if build.poll() is None:
                print("\nwaiting for the admin UI's build …", flush=True)
            while build.poll() is None and node.poll() is None:
                time.sleep(0.1)
        finally:
            if build.poll() is None:
                os.killpg(build.pid, signal.SIGINT)


def begin_sweep(client: Client, sweep: str) -> list[str]:
    """Submit a training job for each learning rate, interrupt the first, and return their ids."""
    ids = []
    for rate in LEARNING_RATES:
        spec = {
            "name": "demo-train",
            "type": "command",
            "cmd": sys.executable,
            "args": [str(REPOSITORY / "scripts" / "demo_training.py"), "--lr", rate],
            "labels": {"sweep": sweep},
            "checkpoint": {},
            "artifacts": ["model.json"],
        }
        ids.append(client.call(Ops.submit_job(body=spec))["id"])
        announce("Submitted", "demo-train", ids[-1], f"fit at learning rate {rate}")
    with suppress(Conflict):  # the job has ended already
        interrupt(client, ids[0])
    return ids


def interrupt(client: Client, job_id: str) -> None:
    """Stop a training job once it has made some progress, and put it back in the queue."""
    while client.call(Ops.get_job(job_id, until="running").waiting(30))["state"] == "running":
        if any(
            "loss" in (line["text"] or "") for line in client.call(Ops.read_logs(job_id))["items"]
        ):
            client.call(Ops.hold_job(job_id))
            while client.call(Ops.get_job(job_id))["state"] == "running":
                time.sleep(0.05)
            client.call(Ops.release_job(job_id))
            announce("Stopped", "demo-train", job_id, "it resumes from a checkpoint")
            return
        time.sleep(0.2)


def begin_pipeline(client: Client) -> str:
    """Put the demo pipeline and begin a run of it; return its id."""
    client.call(Ops.put_pipeline(str(PIPELINE["name"]), body=PIPELINE))
    body = {"inputs": {"day": "today"}}
    run_id: str = client.call(Ops.trigger_pipeline(str(PIPELINE["name"]), body=body))["run_id"]
    announce("Started", str(PIPELINE["name"]), run_id, "four steps that pass on their data")
    return run_id


def run_jobs(client: Client) -> list[str]:
    """Submit all jobs at once, cancel the endless job, and return their ids."""
    ids = []
    for title, spec in demo_jobs(REPOSITORY, ("README.md", "docs"), "*.md").items():
        ids.append(client.call(Ops.submit_job(body={"type": "command", **spec}))["id"])
        announce("Submitted", spec["name"], ids[-1], title)
    endless = ids[-1]
    client.call(Ops.get_job(endless, until="running").waiting(10))
    client.call(Ops.cancel_job(endless, body={"reason": "the demo has seen enough"}))
    return ids


def wait_for(client: Client, job_ids: list[str], run_id: str) -> None:
    """Wait until the jobs and the run have finished."""
    for job_id in job_ids:
        client.call(Ops.get_job(job_id, until="terminal").waiting(30))
    client.call(Ops.get_run(run_id).waiting(30))


def announce(action: str, name: str, id_: str, purpose: str) -> None:
    """Print one step of the demo."""
    print(f"{action} {name} ({short(id_)}): {purpose}", flush=True)


def show(title: str, *words: str) -> None:
    """Print a screen of jobctl."""
    print(f"\n{title}:", flush=True)
    subprocess.run([*JOBCTL, "--data", data_directory(), *words], check=False)


def suggest(client: Client, interrupted: str | None) -> None:
    """Print how to connect, what to try after a demo, and the link to the UI."""
    to_try = TO_TRY.format(interrupted=short(interrupted)) if interrupted else ""
    print(
        f"""
The node is running at {client.url}. Connect another terminal to it:

    source .venv/bin/activate
    export JOBD_DATA={shlex.quote(str(Path(data_directory()).resolve()))}
{to_try}
{invitation(client)}

Ctrl-C ends the node and its jobs.""",
        flush=True,
    )


if __name__ == "__main__":
    sys.exit(main())
