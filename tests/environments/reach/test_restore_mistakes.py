"""Restores that go wrong, on real nodes on loopback. Each gets a clear error, and loses nothing."""

from __future__ import annotations

import shutil
import signal
import subprocess
import time
from contextlib import ExitStack
from pathlib import Path

import pytest

from actors import limits
from jobd.node.data.link_keys import LinkKeys
from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.support.jobctl import SCRIPT, Jobctl

pytestmark = pytest.mark.timeout(300)


def answer(node, *arguments, key="", fails=False):
    """Return a command's stdout, or its stderr if it is expected to fail."""
    ran = Jobctl(node.data, program=SCRIPT)(*arguments, stdin=key.encode())
    assert bool(ran.code) == fails and "Traceback" not in ran.err, ran.err
    return ran.err if fails else ran.text.strip()


def cluster_of(node):
    return node.call("GET", "/cluster")["cluster"]


class Site:
    """A voter with a recovery key, and a worker with a running job."""

    def __init__(self, stack, folder):
        self._stack, self.folder = stack, folder
        self.cloud = self.own(public_node(folder / "cloud")).start()
        self.key = answer(self.cloud, "backup", "key")
        self.pc = self.own(NodeProcess(folder / "pc", "--name=pc", self.invite())).start()
        self.pc_id = self.pc.call("GET", "/status")["node"]
        waits = f"echo up; until [ -e {folder}/go ]; do sleep 0.2; done"
        self._job = self.pc.submit(shell=waits, placement={"node": "pc"})
        until(lambda: self.pc.logs(self._job))

    def own(self, node):
        self._stack.callback(node.end)
        return node

    def invite(self):
        return f"--join={answer(self.cloud, 'invite', '--node')}"

    def backup(self, node):
        return Path(answer(node, "backup", "create", self.folder / f"of-{node.data.name}"))

    def successor(self, name, backup=None):
        """Return a node with the voter's addresses, which is not started yet."""
        port = next(word for word in self.cloud._args if word.startswith("--cluster="))
        node = self.own(NodeProcess(self.folder / name, f"--name={name}", port))
        node.environment = self.cloud.environment
        if backup:
            answer(node, "backup", "restore", "--no-hold", backup, key=self.key)
        return node

    def check_adoption(self, voter):
        answer(voter, "cluster", "adopt", "pc")
        (self.folder / "go").touch()
        job = voter.ended(self._job)
        assert (job["state"], job["attempt"]) == ("succeeded", 1)
        assert voter.call("GET", "/datasets")["items"] == []


@pytest.fixture
def site(tmp_path):
    with ExitStack() as stack:
        yield Site(stack, tmp_path)


def test_a_worker_stays_while_it_reaches_an_old_voter_and_then_refuses_that_voter(site):
    second = site.own(public_node(site.folder / "second", site.invite(), has_keys=False)).start()
    answer(site.cloud, "cluster", "add", "second")
    old, new = cluster_of(site.pc), site.successor("new", site.backup(site.cloud))
    site.cloud.kill()
    new.start().call("POST", f"/nodes/{site.pc_id}/adopt")

    until(lambda: cluster_of(new) in site.pc.log())
    time.sleep(2 * limits.ADOPTION_SILENCE_S)
    assert cluster_of(site.pc) == old

    second.kill()
    site.check_adoption(new)
    restored = cluster_of(new)
    new.kill()
    second.launch()
    stray = site.cloud.start().submit(cmd="true", placement={"node": "pc"})
    until(lambda: "wasn't restored from a backup of this node's cluster" in site.pc.log())
    assert cluster_of(site.pc) == restored
    assert site.cloud.job(stray)["state"] == "pending"


def test_a_worker_follows_neither_a_foreign_cluster_nor_an_unconfirmed_restore(site):
    old, backup = cluster_of(site.pc), site.backup(site.cloud)
    other = site.own(public_node(site.folder / "other")).start()
    foreign = site.successor("foreign", site.backup(other))
    other.kill()
    site.cloud.kill()

    assert "pc" in answer(foreign.start(), "cluster", "adopt", "pc", fails=True)
    time.sleep(2 * limits.ADOPTION_SILENCE_S)
    assert cluster_of(site.pc) == old and "can't be reached" in site.pc.log()
    foreign.kill()

    with_old_keys = site.successor("emptied")
    with_old_keys.data.mkdir(0o700)
    shutil.copytree(site.cloud.data / "keys", with_old_keys.data / "keys")
    assert LinkKeys(with_old_keys.start().data).own() == LinkKeys(site.cloud.data).own()
    time.sleep(limits.ADOPTION_SILENCE_S)
    assert cluster_of(site.pc) == old
    with_old_keys.kill()

    new = site.successor("new", backup).start()
    time.sleep(limits.ADOPTION_SILENCE_S)
    until(lambda: "run `jobctl cluster adopt`" in site.pc.log())
    assert cluster_of(site.pc) == old
    site.check_adoption(new)


DAMAGES = {
    "sha256 does not match": lambda file: file.write_bytes(file.read_bytes()[::-1]),
    "size does not match": lambda file: file.write_bytes(file.read_bytes()[:-1]),
    "is missing": Path.unlink,
}


def test_a_restore_works_after_damaged_backups_wrong_keys_and_interruptions(site):
    backup, new = site.backup(site.pc), site.successor("new")
    other = site.own(public_node(site.folder / "other")).start()

    def refusal(source=backup, key=site.key, node=new):
        error = answer(node, "backup", "restore", "--no-hold", source, key=key, fails=True)
        assert not any(new.data.glob("*"))
        return error

    for number, (error, damage) in enumerate(DAMAGES.items()):
        copy = shutil.copytree(backup, site.folder / f"copy{number}")
        damage(max(copy.rglob("*"), key=lambda file: file.stat().st_size))
        assert error in refusal(copy)
        assert error in answer(new, "backup", "verify", copy, fails=True)
    (manifest,) = copy.glob("[mM]*")
    manifest.write_bytes(manifest.read_bytes()[:100])
    assert "is damaged" in refusal(copy)
    assert "not a complete backup" in refusal(backup.parent)
    assert "doesn't belong to this backup" in refusal(key=answer(other, "backup", "key"))
    assert "mistyped" in refusal(key=site.key[:-1])
    assert "is not empty" in refusal(node=other)
    assert other.ended(other.submit(cmd="true"))["state"] == "succeeded"
    site.cloud.kill()

    for ending in signal.SIGINT, signal.SIGKILL:
        jobctl = Jobctl(new.data, program=SCRIPT)
        with jobctl.start(
            "backup", "restore", "--no-hold", backup, stdin=subprocess.PIPE
        ) as awaiting_key:
            until(lambda: any(new.data.glob("state.*")))
            awaiting_key.send_signal(ending)
            awaiting_key.wait()
    new.launch()
    assert new.exit_code() != 0 and "restore" in new.log()

    answer(new, "backup", "restore", "--no-hold", backup, key=site.key)
    site.check_adoption(new.start())
