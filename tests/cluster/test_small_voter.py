"""A small cloud machine and a PC, with real disks and clocks that jump: who keeps which files."""

import os
from contextlib import ExitStack

import pytest

from tests.cluster.files import download
from tests.integration.faults.full_disk import fill_to
from tests.integration.node_process import until
from tests.integration.year.machines import LIBFAKETIME, Calendar, Machine
from tests.support.jobctl import Jobctl
from tests.support.parts import need
from tests.support.small_disk import mounted_disk

MIB = 1 << 20
SHARE_BYTES = 20 * MIB
MODEL_BYTES = SHARE_BYTES * 8 // 100


class Home:
    def __init__(self, folder, cloud, pc):
        self.folder, self.cloud, self.pc = folder, cloud, pc
        self.calendar = Calendar([cloud, pc], days=10)
        self.jobctl = Jobctl(cloud.folder / "cloud", folder)

    def train(self):
        shell = f"head -c {MODEL_BYTES} /dev/urandom > model"
        spec = {"artifacts": ["model"], "checkpoint": {}, "placement": {"node": "pc"}}
        job_id = self.cloud.node.submit(shell=shell, **spec)
        until(lambda: self.holders(job_id) == {"cloud", "pc"})
        return job_id

    def holders(self, job_id):
        node = self.cloud.node
        names = {member["id"]: member["name"] for member in node.call("GET", "/cluster")["members"]}
        kept = [part for part in node.job(job_id).get("kept", ()) if part["kind"] == "artifacts"]
        return {names[holder] for part in kept for holder in part["nodes"]}

    def send(self, size_bytes, *options):
        (self.folder / "data.bin").write_bytes(os.urandom(size_bytes))
        return self.jobctl("run", "--send", "data.bin", *options, "--", "echo", "heard")

    def needs_attention(self, text):
        return text in str(self.cloud.node.call("GET", "/attention")["items"])


@pytest.fixture
def home(tmp_path, monkeypatch):
    need("faketime", LIBFAKETIME is not None, "install the package faketime")
    with ExitStack() as stack:
        cloud = Machine(stack.enter_context(mounted_disk(tmp_path / "cloud", 200)))
        pc = Machine(stack.enter_context(mounted_disk(tmp_path / "pc", 400)))
        for machine in (cloud, pc):
            stack.callback(lambda machine=machine: machine.node and machine.node.end())
        made = Home(tmp_path, cloud, pc)
        monkeypatch.setenv("JOBD_CFG_STORAGE__FILES__MAX_PERCENT", "10")
        cloud.install()
        yield made


def test_the_pc_keeps_its_models_and_their_copies_block_no_upload(home):
    home.pc.install(home.jobctl("invite", "--node", code=0).text.strip())
    models = [home.train() for _ in range(14)]
    cached = [model for model in models if "cloud" in home.holders(model)]
    assert cached == models[-9:], "the newest copies fill three quarters of the share"

    assert home.send(SHARE_BYTES // 2).code == 0
    assert [model for model in models if "cloud" in home.holders(model)] == models[-6:]

    home.calendar.jump(0, 14)
    game = fill_to(home.pc.folder, 94.5)
    until(lambda: home.needs_attention("leaves no room for files"))
    game.unlink()
    home.jobctl("node", "prune", "pc", code=0)
    assert all("pc" in home.holders(model) for model in models)

    home.calendar.jump(8, 14)
    models.append(home.train())
    home.jobctl("node", "prune", "cloud", code=0)
    for model in models:
        assert home.holders(model) == {"pc"}
        assert len(download(home.cloud.node, model)) > MODEL_BYTES


def test_old_recordings_make_room_for_new_ones_and_a_refusal_needs_attention(home):
    def transcribe(number):
        return home.send(SHARE_BYTES * 22 // 100, "--resumable", "--name", f"talk-{number}")

    assert [transcribe(number).code for number in range(4)] == [0] * 4
    assert "has room for only" in transcribe(4).err, "no job ended over an hour ago"
    until(lambda: home.needs_attention("it has refused 4.4 MiB of files"))
    listing = home.jobctl("node", "disk", "cloud", code=0).text.splitlines()
    assert any("inputs" in line and "talk-0" in line for line in listing)

    home.calendar.jump(1, 12)
    assert [transcribe(number).code for number in (4, 5)] == [0, 0]
    until(lambda: not home.needs_attention("it has refused"))
    assert home.jobctl("logs", "talk-0", code=0).text == "heard\n"
    assert "jobctl run --send data.bin" in home.jobctl("retry", "talk-0").err
    home.jobctl("retry", "talk-2", "--wait", code=0)
