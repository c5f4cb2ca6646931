"""On real nodes with small disks, a workspace survives the maintenance of its node."""

import os
import re
import shlex
import shutil

import pytest

from actors.core.files.volumes import CACHES, VOLUME_PREFIX
from actors.core.supervisor.isolation import ISOLATED_HOMES
from tests.cluster.home import MIB, home_with
from tests.integration.node_process import until
from tests.support.jobctl import Jobctl

pytestmark = pytest.mark.timeout(600)  # of a busy machine


def _project(home, name):
    """Return a function that runs a script in the workspace of a new folder."""
    (folder := home.folder / name).mkdir()
    jobctl = Jobctl(home.cloud.data, folder)

    def run(script, *flags, code=0):
        return jobctl("run", "--workspace", ".", *flags, "--", "sh", "-c", script, code=code)

    return run


@pytest.mark.thorough
def test_an_evacuation_names_the_new_node_and_leaves_what_exceeds_its_share(tmp_path):
    with home_with(tmp_path, cloud=300, pc=500) as home:
        home.install("cloud")
        home.install("pc")
        for name in ("birds", "cats"):
            _project(home, name)(f"head -c {90 * MIB} /dev/zero > model", "--node", "pc")
        until(lambda: home.jobctl("workspace", "list", code=0).text.count("90.") == 2)
        assert "moves workspaces" in home.jobctl("node", "drain", "pc", "--wait", code=0).err

        told = home.jobctl("node", "drain", "pc", "--evacuate", code=1).err
        assert re.search(r"moved the workspace \w+ of \S*birds \(90.\d MiB\) to node cloud", told)
        remaining = told.split("Only node pc has:\n")[1].splitlines()[0]
        assert "cats" in remaining and "share for files" in remaining
        assert "copying the workspace" not in told and "can't run" not in told
        assert len(list(home.cloud.data.glob("work/workspace-*"))) == 1
        (tmp_path / "data.bin").write_bytes(os.urandom(8 * MIB))
        home.jobctl("run", "--send", "data.bin", "--", "true", code=0)

        line = re.search(r"`jobctl (run .*?)`", remaining)[1]
        line = line.replace("DIR", "cats").replace("NODE", "cloud")
        home.jobctl(*shlex.split(line), code=0)
        assert "moved" not in home.jobctl("node", "drain", "pc", "--evacuate", code=0).err


def _follow(advice, data):
    """Delete what a message says to delete."""
    exceptions = re.search(r"data directory except ([^;]*)", advice)
    _delete_except(data, [data / path for path in re.findall(r"[\w./]+/", exceptions[1])])


def _delete_except(folder, kept):
    for entry in set(folder.iterdir()).difference(kept):
        if any(path.is_relative_to(entry) for path in kept):
            _delete_except(entry, kept)
        else:
            shutil.rmtree(entry) if entry.is_dir() else entry.unlink()


def test_a_removed_node_that_follows_its_advice_brings_its_workspace_back(tmp_path):
    with home_with(tmp_path, cloud=200, pc=200) as home:
        home.install("cloud")
        home.install("pc")
        pc, run = home.machines["pc"], _project(home, "birds")
        run("echo trained > model", "--node", "pc")
        pc.switch_off()
        until(lambda: " lost " in home.jobctl("node", "list", code=0).text)
        removal = home.jobctl("cluster", "remove", "pc", code=0).err
        listed = home.jobctl("workspace", "list", code=0).text
        refusal = run("cat model", code=None).err

        pc.node.launch()
        advice = until(lambda: re.search(r"if this node was removed.*", pc.node.log()))[0]
        pc.node.end()
        homes = (".", *ISOLATED_HOMES.values())  # the first is that of an older service
        volumes = [*(f"{each}/{CACHES}/{VOLUME_PREFIX}a" for each in homes), "containers/volumes/a"]
        for volume in volumes:
            (pc.node.data / volume).mkdir(parents=True)
        _follow(advice, pc.node.data)
        home.install("pc")
        assert [volume for volume in volumes if not (pc.node.data / volume).is_dir()] == []
        until(lambda: "(removed)" not in home.jobctl("workspace", "list", code=0).text)
        assert "trained" in run("cat model").text

        assert "birds" in removal and "work/" in removal
        assert "pc (removed)" in listed
        assert "was on node pc," in refusal and "work/" in refusal
