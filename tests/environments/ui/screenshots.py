"""Take the screenshots in docs/images. `scripts/ui screenshots` runs this file; no stage does."""

from __future__ import annotations

import sys
from contextlib import ExitStack
from pathlib import Path

import pytest

from jobd.dev.free_port import free_port
from tests.integration.node_process import running

ROOT = Path(__file__).parents[3]
IMAGES = ROOT / "docs" / "images"
WIDTH = 1200
RATES = ("0.0001", "0.0002", "0.0005", "0.001", "0.002")
SWEPT_RATES = ("0.0005", "0.001", "0.003", "0.01", "0.03", "0.1")

# Stand-ins for a user's scripts.
SCRIPTS = {
    "backup.sh": "echo dumping orders; sleep 1; echo 'pg_dump: no space left on device'; exit 1",
    "build.sh": "sleep 1",
    "test.sh": "sleep 2",
    "lint.sh": "sleep 1",
    "publish.sh": "true",
    # The demo's training. The third run stands still part of the way, for its picture.
    "train.sh": f"""'{sys.executable}' '{ROOT}/scripts/demo_training.py' "$@" 2>/dev/null |
        if [ "$2" = {RATES[2]} ]; then sed -u 32q; sleep 300; else cat; fi""",
}
SCHEDULE = {
    "Name": "backup",
    "Shell command": "pg_dump shop > ~/shop.sql",
    "Cron expression": "30 3 * * *",
    "Maximum attempts": "3",
}


@pytest.fixture
def cloud(tmp_path):
    """Yield the voter of a cluster that also has the worker `pc`."""
    address = f"127.0.0.1:{free_port()}"
    with ExitStack() as stack:

        def start(name, *flags):
            flags = (f"--name={name}", "--stop-jobs", *flags)
            node = stack.enter_context(running(tmp_path / name, *flags))
            stack.callback(node.stop)
            return node

        voter = start("cloud", "--slots=2", f"--cluster={address}")
        token = voter.call("POST", "/cluster/join-tokens", {"ttl": "10m"})["token"]
        start("pc", "--slots=1", f"--join={address}", f"--join-token={token}")
        yield voter


@pytest.fixture
def run_id(cloud, tmp_path):
    """Give the cluster some work, and yield a run that will need approval."""
    for name, text in SCRIPTS.items():
        (tmp_path / name).write_text(f"#!/bin/sh\n{text}\n")
        (tmp_path / name).chmod(0o755)

    def job(name, node, **keys):
        command = {"type": "command", "shell": f"./{name}.sh", "cwd": str(tmp_path)}
        return command | {"placement": {"node": node}} | keys

    cloud.ended(cloud.submit(name="backup", **job("backup", "cloud")))
    sweep = {"labels": {"sweep": "rates"}, "checkpoint": {}}
    trainings = [
        cloud.submit(name="train", **job("train", "pc", shell=f"./train.sh --lr {rate}", **sweep))
        for rate in RATES
    ]
    cloud.ended(trainings[1])
    steps = {
        "build": job("build", "cloud"),
        "test": job("test", "cloud", needs="build"),
        "lint": job("lint", "cloud", needs="build"),
        "confirm": {"needs": ["test", "lint"], "gate": {"description": "Replaces the live site"}},
        "publish": job("publish", "cloud", needs="confirm"),
    }
    inputs = {"properties": {"version": {"type": "string"}}}
    cloud.call("PUT", "/pipelines/deploy", {"name": "deploy", "inputs": inputs, "jobs": steps})
    yield cloud.call("POST", "/pipelines/deploy/trigger", {"inputs": {"version": "2.4"}})["run_id"]
    for training in reversed(trainings[2:]):
        cloud.call("POST", f"/jobs/{training}/cancel", {})


def swept_training(rate):
    return {
        "name": "train",
        "cmd": sys.executable,
        "args": [str(ROOT / "scripts" / "demo_training.py"), "--lr", rate],
        "labels": {"sweep": "sine"},
        "checkpoint": {},
        "artifacts": ["model.json"],
    }


def test_take_screenshots(cloud, run_id, new_tab, tmp_path):
    tab = new_tab(cloud, viewport={"width": WIDTH, "height": 1000}, timezone_id="UTC")

    def take(name, height):
        tab.settle()
        assert tmp_path.name not in tab.main.inner_text()
        tab.page.mouse.move(0, 0)
        clip = {"x": 0, "y": 0, "width": WIDTH, "height": height}
        tab.page.screenshot(path=IMAGES / f"{name}.png", clip=clip, animations="disabled")

    tab.log_in(f"/run?id={run_id}")
    tab.main.get_by_role("button", name="needs approval").click()
    tab.sees("Replaces the live site")
    take("run", 508)

    tab.page.goto("/")
    tab.sees("no space left on device")
    tab.sees("Replaces the live site")
    tab.sees("64%")
    take("overview", 867)

    for job in [cloud.submit(**swept_training(rate)) for rate in SWEPT_RATES]:
        cloud.ended(job)
    tab.page.goto("/jobs/compare?label=sweep=sine&scale=log")
    tab.sees("Download its files")
    take("training", 860)

    tab.page.goto("/definitions?kind=schedule")
    tab.button("New definition").click()
    for label, value in SCHEDULE.items():
        tab.main.get_by_label(label, exact=True).fill(value)
    tab.sees("At 03:30, every day")
    take("schedule", 779)
