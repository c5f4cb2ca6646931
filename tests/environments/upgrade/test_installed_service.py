"""An installation, a remote upgrade and a removal, for CI. The stage `install` has more."""

import json
import re
import shutil
import stat

import pytest

from jobd.service.apparmor import PROFILE_TEXT
from jobd.service.managed_file import ManagedFile
from tests.environments.install.archives import archive
from tests.support.machines.machine import machines

JOBCTL = "jobctl --data /var/lib/jobd"
WAITS = "echo $$ >>/tmp/started; until [ -e /tmp/go ]; do sleep 0.2; done; echo survived"
OLD_PROFILE = "etc/apparmor.d/jobd-bwrap"
# The system's own records and backups, and the files of the packages that stay.
UNCOMPARED = re.compile(
    r"etc/\w+-$|var/(cache|log|tmp|lib/(apt|dpkg|systemd))/|usr/.*(bwrap|bubblewrap|make)"
)


def state_of(machine):
    """Return the mode and the owner of each file, with its content if it is in /etc."""
    state = set()
    for path in machine.root.rglob("*"):
        if not UNCOMPARED.match(name := str(path.relative_to(machine.root))):
            status = path.lstat()
            is_setting = name.startswith("etc/") and stat.S_ISREG(status.st_mode)
            state.add((name, status.st_mode, status.st_uid, is_setting and path.read_bytes()))
    return state


def compile_the_profile(pc):
    """Only unpack AppArmor's package, because it would load its profiles into the shared kernel."""
    (pc.root / "srv/profile").write_text(PROFILE_TEXT)
    pc.run("cd /tmp && apt-get download -qq apparmor && dpkg --extract apparmor_*.deb aa")
    options = "--skip-kernel-load --skip-cache --base /tmp/aa/etc/apparmor.d"
    pc.run(f"/tmp/aa/usr/sbin/apparmor_parser {options} /srv/profile")


def uninstall_and_follow_the_advice(pc):
    said = pc.run("sudo jobd uninstall", user="ann")
    kept = ("/etc/jobd.yaml", "/var/lib/jobd", "/var/lib/jobd-home")
    for name in (*kept, "bubblewrap", "package make", "/usr/local/bin/jobd.saved"):
        assert name in said
    pc.run(f"rm -r {' '.join(kept)}")
    for command in re.findall(r"(?m)^  (sudo .*)", said):
        pc.run(command, user="ann")
    pc.run("mv /usr/local/bin/jobd{.saved,}")


@pytest.mark.timeout(900)  # it may have to build the Debian first
def test_a_blank_machine_is_installed_upgraded_while_a_job_runs_and_restored(tmp_path):
    with machines(tmp_path, "pc") as (pc,):
        for version in ("7.1", "7.2"):
            shutil.copy(archive(tmp_path, version=version), pc.root / "srv")
        pc.run("apt-get update -qq && apt-get install -qq -y acl >/dev/null")
        compile_the_profile(pc)
        pc.run("mkdir -p /etc/apparmor.d /etc/polkit-1/rules.d; touch /usr/local/bin/jobd")
        pc.run("umask 077; chmod 700 ~; mkdir sets; touch sets/x; sudo true", user="ann")
        before = state_of(pc)
        (old_profile := ManagedFile(pc.root / OLD_PROFILE, "")).write()
        options = "--public pc --remote-upgrades --share ~/sets"
        pc.run(f"sudo python3 /srv/jobd-7.1.zip {options}", user="ann")
        assert not old_profile.path.exists()
        job = pc.run(f"{JOBCTL} job create waits -o name -- sh -c '{WAITS}' 2>/dev/null")
        pc.wait_for("test -s /tmp/started")

        pc.run(f"{JOBCTL} node upgrade pc /srv/jobd-7.2.zip")

        assert json.loads(pc.run(f"{JOBCTL} status -o json"))["version"] == "7.2"
        assert "survived" in pc.run(f"touch /tmp/go; {JOBCTL} job logs -f {job}")
        assert pc.run("wc -l </tmp/started") == "1"
        assert pc.run(f"{JOBCTL} run -- id -un").endswith("jobd")

        old_profile.write()
        assert OLD_PROFILE in pc.run(f"{JOBCTL} node doctor pc", code=1)
        uninstall_and_follow_the_advice(pc)
        assert sorted({name for name, *_ in state_of(pc) ^ before}) == []
