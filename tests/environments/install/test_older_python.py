"""The previous release runs as a service on an older Python, and nobody logs in to upgrade it."""

import json
import shutil

import pytest

from jobd.release.installer.interpreter import PYTHON
from tests.environments.install.archives import archive
from tests.environments.upgrade.releases import archive_of
from tests.support.machines.machine import machines

pytestmark = pytest.mark.timeout(1800)

JOBCTL = "jobctl --data /var/lib/jobd"
WAITS = "echo $$ >>/tmp/started; until [ -e /tmp/go ]; do sleep 0.2; done; echo survived"
FAILS_ITS_TRIAL = """import os
if '"trial":{' in os.environ["JOBD_LAUNCH"]: sys.exit(78)"""
APP = """
import sys
import jobd

app = jobd.App("saved", deployed=True)

def version():
    return "%d.%d" % sys.version_info[:2]

@app.job
def plain():
    return version()

@app.job(dependencies=["six"])
def with_package():
    import six
    return version()

@app.job(dependencies=["six"], isolated=True)
def isolated():
    import six
    return version()

@app.job(python="OLD")
def pinned():
    return version()
"""
CALLS = """
import saved
for job in (saved.plain, saved.with_package, saved.isolated, saved.pinned):
    print(job.submit().result(), end=" ")
"""


def status(pc):
    found = json.loads(pc.run(f"{JOBCTL} node config pc -o json"))
    return found["version"], found["last_change"]["state"]


def pythons_of_saved_jobs(pc):
    python = "JOBD_DATA=/var/lib/jobd /usr/local/jobd/current/bin/python"
    return pc.run(f"{python} /srv/app/calls.py").splitlines()[-1].split()


@pytest.mark.parametrize(("suite", "old"), [("bookworm", "3.11"), ("trixie", "3.13")])
def test_a_remote_upgrade_brings_its_python_or_changes_nothing(tmp_path, suite, old):
    with machines(tmp_path, "pc", suite=suite) as (pc,):
        shutil.copy(archive_of("0.9.0"), pc.root / "srv")
        shutil.copy(archive(tmp_path, version="7.1", on_start=FAILS_ITS_TRIAL), pc.root / "srv")
        shutil.copy(archive(tmp_path, version="7.2"), pc.root / "srv")
        (pc.root / "srv/app").mkdir()
        (pc.root / "srv/app/saved.py").write_text(APP.replace("OLD", old))
        (pc.root / "srv/app/calls.py").write_text(CALLS)
        pc.run("python3 /srv/jobd-0.9.0.zip --public pc --remote-upgrades")
        pc.run(f"cd /srv/app; {JOBCTL} app deploy saved:app")
        assert pythons_of_saved_jobs(pc) == [old] * 4
        job = pc.run(f"{JOBCTL} job create waits -o name -- sh -c '{WAITS}' 2>/dev/null")
        pc.wait_for("test -s /tmp/started")
        upgrade = f"{JOBCTL} node upgrade pc /srv/jobd-{{}}.zip".format

        pc.run("mv /srv/mirror/python.tar.gz /srv")
        said = " ".join(pc.run(upgrade("7.2"), code=1).split())
        assert f"JobD needs Python {PYTHON}" in said and "python-install-mirror" in said
        assert status(pc) == ("0.9.0", "failed")

        pc.run("mv /srv/python.tar.gz /srv/mirror")
        assert "code 78" in pc.run(upgrade("7.1"), code=1)
        assert status(pc) == ("0.9.0", "rolled_back")
        assert pythons_of_saved_jobs(pc) == [old] * 4

        pc.run(upgrade("7.2"))
        assert status(pc) == ("7.2", "done")
        assert pythons_of_saved_jobs(pc) == [PYTHON, PYTHON, PYTHON, old]
        assert "survived" in pc.run(f"touch /tmp/go; {JOBCTL} job logs -f {job}")
        assert pc.run("wc -l </tmp/started") == "1"

        # The old launcher starts the new Python after a reboot, and the next upgrade reuses it.
        pc.run("rm /srv/mirror/python.tar.gz")
        pc.power_off()
        pc.boot()
        pc.wait_for(f"{JOBCTL} api GET /readyz")
        shutil.copy(archive(tmp_path, version="7.3"), pc.root / "srv")
        pc.run(upgrade("7.3"))
        assert status(pc) == ("7.3", "done")
