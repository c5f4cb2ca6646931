"""A node under a launcher that was started by hand is upgraded with real archives.

tests/unit/upgrade proves the rules. Here, real processes follow them while a job runs.
"""

from __future__ import annotations

import json
import os
import signal
import subprocess
from pathlib import Path

import pytest
from msgspec.structs import replace

from actors.model.codec import SCHEMA
from actors.runners.job_supervisor.origin import _packages
from jobd.upgrade.state import Setup, State, begun, on_trial
from jobd.upgrade.state_file import read_state, releases_folder, write_state
from tests.environments.install.archives import archive, environment
from tests.environments.install.unprivileged import unprivileged
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(900)

ONLY_IN_A_TRIAL = """
import json, os, time
if json.loads(os.environ["JOBD_LAUNCH"])["state"]["trial"]:
    {}
"""


@pytest.fixture
def as_user():
    with unprivileged() as words:
        yield words


class Pc(NodeProcess):
    def install(self, release: Path, folder: Path, as_user: tuple[str, ...]) -> None:
        self.bin = environment(release, folder) / "bin"
        self.jobctl = Jobctl(self.data, program=[self.bin / "jobctl"])
        self.prefix = (*as_user, "sh", "-c", 'shift; exec "$0" "$@"', str(self.bin / "python"))
        self.program = ("-I", "-m", "jobd.upgrade.launcher", str(self.data), str(self.bin / "jobd"))
        self.environment = {"JOBD_CFG_NODE__REMOTE_UPGRADES": "1", "JOBD_CFG_NODE__NAME": "pc"}

    @property
    def state(self):
        return read_state(releases_folder(self.data)) or State()

    @property
    def node_pid(self) -> int:
        return json.loads((self.data / "run/node.json").read_text())["pid"]

    def outcome(self, client: subprocess.Popen[bytes] | None, earlier):
        """Wait until a change after `earlier` has ended and the node is ready, and return it."""

        def has_ended():
            assert client is None or client.poll() is None or self.state.last != earlier
            last = self.state.last
            return last != earlier and last.state not in ("preparing", "trial")

        until(has_ended, 400)
        if client is not None:
            client.kill()  # each start has other ports
            client.communicate()
        until(lambda: self._found() and self._ready())
        return self.state.last

    def change(self, *arguments: object):
        earlier = self.state.last
        return self.outcome(self.jobctl.start("node", *arguments), earlier)

    def version(self) -> str:
        return self.call("GET", "/status")["version"]


def hang(pc: Pc, release: str) -> None:
    """Stop the service, and record a trial of eight seconds for a release."""
    pc.stop()
    state = on_trial(begun(pc.state, "hang", "upgrade"), Setup(release, schema=SCHEMA), SCHEMA)
    write_state(releases_folder(pc.data), replace(state, trial=replace(state.trial, seconds=8)))


def test_no_change_strands_the_node_or_its_job(tmp_path, monkeypatch, as_user):
    monkeypatch.setenv("UV_CACHE_DIR", str(tmp_path / "uv"))
    pc, go = Pc(tmp_path / "data", "--stop-jobs"), tmp_path / "go"
    folder = releases_folder(pc.data)
    pc.install(archive(tmp_path, version="8.0"), tmp_path / "first", as_user)
    try:
        pc.start()
        job = pc.submit(shell=f"until test -e {go}; do sleep 0.2; done")
        until(lambda: pc.job(job)["state"] == "running")

        broken = ONLY_IN_A_TRIAL.format("print('no luck', file=sys.stderr); os._exit(78)")
        last = pc.change("upgrade", "pc", archive(tmp_path, version="8.1", on_start=broken))
        assert (last.state, pc.version()) == ("rolled_back", "8.0")
        assert "code 78" in last.reason
        assert last.reason.endswith("no luck")
        until(lambda: not list(folder.glob("8.1-*")))

        client = pc.jobctl.start("node", "upgrade", "pc", good := archive(tmp_path, version="9.0"))
        until(lambda: list(folder.glob("9.0-*")), 120)
        os.kill(pc.node_pid, signal.SIGKILL)
        last = pc.outcome(client, last)
        assert (last.state, pc.version()) == ("failed", "8.0")
        until(lambda: not list(folder.glob("9.0-*")))  # which no installer uses any more

        client = pc.jobctl.start("node", "upgrade", "pc", good)
        until(lambda: pc.state.has_started_trial and pc._found() and pc._ready(), 400)
        pc.kill()
        pc.launch()
        assert (pc.outcome(client, last).state, pc.version()) == ("done", "9.0")

        assert pc.change("config", "pc", "--set", "node.slots=5").state == "done"
        assert (pc.version(), pc.call("GET", "/status")["slots_total"]) == ("9.0", 5)

        assert pc.ended(pc.submit(cmd="true"))["state"] == "succeeded"
        assert b"/releases/9.0-" in _packages(str(pc.supervisor_pid(seat=1)))
        go.touch()
        assert (pc.ended(job)["state"], pc.job(job)["attempt"]) == ("succeeded", 1)

        stuck = "from jobd.node.boot import *; NodeDirectory.open(Path(sys.argv[3]), new_id='')"
        stuck = ONLY_IN_A_TRIAL.format(f"{stuck}; time.sleep(600)")
        environment(archive(tmp_path, version="9.1", on_start=stuck), folder / "9.1")
        last = pc.state.last
        hang(pc, "9.1")
        pc.launch()
        assert "did not open a session" in pc.outcome(None, last).reason
        assert pc.version() == "9.0"

        assert pc.stop() == 0
        pc.install(archive(tmp_path, version="8.5"), tmp_path / "second", as_user)
        pc.start()
        assert (pc.version(), pc.call("GET", "/status")["slots_total"]) == ("8.5", 5)
        until(lambda: not list(folder.glob("9.1*")))
    except BaseException:
        print(pc.log())  # noqa: T201
        raise
    finally:
        go.touch()
        pc.end()


def test_a_remote_release_moves_with_the_data_directory(tmp_path, monkeypatch, as_user):
    monkeypatch.setenv("UV_CACHE_DIR", str(tmp_path / "uv"))
    pc, moved = Pc(tmp_path / "data"), Pc(tmp_path / "larger disk")
    first = archive(tmp_path, version="8.0")
    pc.install(first, tmp_path / "first", as_user)
    try:
        pc.start()
        assert pc.change("upgrade", "pc", archive(tmp_path, version="9.0")).state == "done"
        pc.stop()
        pc.data.rename(moved.data)
        (script,) = releases_folder(moved.data).glob("9.0-*/bin/jobd")
        subprocess.run([script, "--version"], check=True)  # as the launcher of 0.6.0 starts it
        script.write_text(f"#!{pc.data}/python\n{script.read_text()}")  # as 0.6.0 has built it
        moved.install(first, tmp_path / "first", as_user)
        assert moved.start().version() == "9.0"
        assert moved.ended(moved.submit(cmd="true"))["state"] == "succeeded"
    finally:
        pc.end()
        moved.end()
