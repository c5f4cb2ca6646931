"""A small cloud machine and a PC, with real disks and clocks that jump: who keeps which files."""

import shutil

import pytest

from tests.cluster.files import download
from tests.cluster.home import MIB, home_with
from tests.integration.faults.full_disk import fill_to
from tests.integration.node_process import until

SHARE_BYTES = 20 * MIB
MODEL_BYTES = SHARE_BYTES * 8 // 100


@pytest.fixture
def home(tmp_path, monkeypatch):
    monkeypatch.setenv("JOBD_CFG_STORAGE__FILES__MAX_PERCENT", "10")
    with home_with(tmp_path, cloud=200, pc=400) as made:
        made.install("cloud")
        yield made


def test_the_pc_keeps_its_models_and_their_copies_block_no_upload(home):
    home.install("pc")
    models = [home.train(MODEL_BYTES) for _ in range(14)]
    cached = [model for model in models if "cloud" in home.holders(model)]
    assert cached == models[-9:], "the newest copies fill three quarters of the share"

    assert home.send(SHARE_BYTES // 2).code == 0
    assert [model for model in models if "cloud" in home.holders(model)] == models[-6:]

    home.calendar.jump(0, 14)
    disk, games = home.machines["pc"].folder, []

    def is_short_after_cleaning():
        usage = shutil.disk_usage(disk)
        if usage.free > 0.059 * usage.total:  # the folders that only duplicate the models may go
            games.append(fill_to(disk, 94.5 + len(games) / 1000))
        return home.needs_attention("leaves no room for files")

    until(is_short_after_cleaning)
    for game in games:
        game.unlink()
    home.jobctl("node", "prune", "pc", code=0)
    assert all("pc" in home.holders(model) for model in models)

    home.calendar.jump(8, 14)
    models.append(home.train(MODEL_BYTES))
    home.jobctl("node", "prune", "cloud", code=0)
    for model in models:
        assert home.holders(model) == {"pc"}
        assert len(download(home.cloud, model)) > MODEL_BYTES


@pytest.mark.thorough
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
