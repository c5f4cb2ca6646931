"""From blank Debian machines to the first job, with the commands that a user would paste."""

import re
import shutil
import subprocess

import pytest

from jobd.release.build import CHECKOUT
from tests.environments.install.archives import archive
from tests.environments.upgrade.releases import COMMITS
from tests.support.machines.machine import machines

pytestmark = pytest.mark.timeout(1800)

JOB = """\
# /// script
# dependencies = ["six"]
# ///
import socket, six
print("six", six.PY3, "on", socket.gethostname())
"""
NO_BUILDS = shutil.ignore_patterns("__pycache__", "node_modules", "static")
JOBCTL = "sudo jobctl --data /var/lib/jobd"


def publish(machine):
    """Put a repository with the working tree's files on a machine."""
    folder = machine.root / "srv/jobd"
    listing = ["git", "ls-files", "-z", "--cached", "--others", "--exclude-standard"]
    for name in subprocess.check_output(listing, cwd=CHECKOUT, text=True).split("\0"):
        if (CHECKOUT / name).is_file():
            (folder / name).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(CHECKOUT / name, folder / name)
    machine.run("apt-get update -qq && apt-get install -qq --no-install-recommends git >/dev/null")
    machine.run("chown -R ann: /srv/jobd")
    commit = "git -c user.name=Ann -c user.email=ann@example.org commit -qm JobD"
    machine.run(f"cd /srv/jobd && git init -qb main && git add . && {commit}", user="ann")


def test_five_steps_lead_to_the_first_job(tmp_path):
    with machines(tmp_path, "cloud", "pc", "laptop") as (cloud, pc, laptop):
        publish(cloud)
        (laptop.root / "srv/job.py").write_text(JOB)

        cloud.run("git clone -q /srv/jobd", user="ann")
        printed = cloud.run("cd jobd && sudo ./scripts/install --public cloud", user="ann")
        (join,) = re.findall(r"(?m)^  (sudo python3 .*)", printed)
        (login,) = re.findall(r"(?m)^  (python3 .*)", printed)
        pc.run(f"umask 077; {join}", user="ann")
        laptop.run(login, user="ann")
        said = laptop.run("jobctl run --node pc -t python /srv/job.py", user="ann")
        assert "six True on pc" in said

        assert cloud.run("git -C jobd status --short --ignored", user="ann") == ""
        assert cloud.run("find ~ ! -user ann", user="ann") == ""
        assert cloud.run("ls /usr/local/jobd/current/lib/*/*/jobd/ui/static/index.html")
        writable = "find /usr/local/jobd ! -type l -writable"
        assert pc.run(f"cd /; runuser -u jobd -- {writable}") == ""

        # The invites are used up, so both lines run the archive that they have installed.
        assert "the invite was not used" in pc.run(join, user="ann")
        assert "Logged in" in laptop.run(login, user="ann")
        assert "six True on pc" in laptop.run(
            "jobctl run --node pc -t python /srv/job.py", user="ann"
        )

        # A line that can't work leaves a node's release alone.
        shutil.copy(archive(tmp_path, version="7.1"), cloud.root / "srv")
        for invite in (join.split()[-2], join.split()[-2][:-9], login.split()[-1]):
            assert "unchanged" in cloud.run(f"python3 /srv/jobd-7.1.zip --join {invite}", code=1)
        assert "7.1" not in cloud.run("jobd --version")

        removal = re.findall(r"(?m)^  (sudo rm .*)", pc.run("sudo jobd uninstall", user="ann"))
        pc.run(*removal, user="ann")
        assert pc.run("find /usr/local -name 'job*'") == ""


def test_an_installation_by_pip_is_taken_over(tmp_path):
    with machines(tmp_path, "pc") as (pc,):
        (pc.root / "srv/old").mkdir()
        old = subprocess.check_output(["git", "archive", COMMITS["0.2.0"]], cwd=CHECKOUT)
        subprocess.run(["tar", "-x", "-C", pc.root / "srv/old"], input=old, check=True)
        pc.run("apt-get update -qq && apt-get install -qq python3-venv >/dev/null")
        pc.run("""set -e; cd /srv/old; export JOBD_SKIP_UI=1
            python3 -m venv /usr/local/jobd
            pip='/usr/local/jobd/bin/pip install -q --no-compile'
            $pip --require-hashes -r scripts/requirements.lock
            $pip --no-deps . botocore cowsay
            ln -s /usr/local/jobd/bin/jobd /usr/local/jobd/bin/jobctl /usr/local/bin/
            jobd install
            echo '# edited' >>/etc/systemd/system/jobd.service""")
        waits = (
            "sh -c 'touch /tmp/started; until [ -e /tmp/go ]; do sleep 0.2; done; echo survived'"
        )
        job = pc.run(f"{JOBCTL} job create waits -o name -- {waits} 2>/dev/null")
        pc.wait_for("test -e /tmp/started")
        for name in ("actors", "jobd", "scripts"):
            shutil.copytree(CHECKOUT / name, pc.root / "srv/new" / name, ignore=NO_BUILDS)
        shutil.copy(archive(tmp_path, version="7.1"), pc.root / "srv")
        install = "sudo /srv/new/scripts/install --release /srv/jobd-7.1.zip"

        assert "unchanged" in pc.run(f"{install} --public 'no host'", user="ann", code=1)
        assert "0.2.0" in pc.run("jobd --version")
        said = pc.run(install, user="ann")
        assert "lacks these packages from there: cowsay." in said
        pc.run("/usr/local/jobd/current/bin/python -c 'import botocore'")
        assert "7.1" in pc.run(f"{JOBCTL} node list -o json")
        pc.run("touch /tmp/go")
        assert "survived" in pc.run(f"{JOBCTL} job logs -f {job}")
