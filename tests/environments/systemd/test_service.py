"""`jobd install`, `jobd doctor` and `jobd uninstall` under a real systemd.

The tests are the steps in the life of one machine, so they run in order. Root installs a public
node, and the user `ann` installs a second node. The two don't form a cluster: test_join.py covers
joining.
"""

from __future__ import annotations

import re

import pytest

from tests.environments.systemd.guest import booted

pytestmark = pytest.mark.timeout(3600)  # the first test also builds and boots the machine

UNIT = "/etc/systemd/system/jobd.service"
RULE = "/etc/polkit-1/rules.d/50-jobd.rules"
MEMORY = 200 * 2**20


def words(output):
    return " ".join(output.split())


def start_job(guest, name, **spec):
    """Start a job that records each start, and that runs until its file is deleted."""
    script = f"echo $$ >>/tmp/{name}; while [ -e /tmp/{name} ]; do sleep 3; done; echo done"
    spec = {"name": name, "type": "command", "cmd": "sh", "args": ["-c", script], **spec}
    job = guest.api("POST", "/jobs", spec)["id"]
    guest.wait_for(f"test -s /tmp/{name}")
    return job, guest.run(f"cat /tmp/{name}")


@pytest.fixture(scope="module")
def guest(tmp_path_factory):
    with booted(tmp_path_factory.mktemp("guest")) as machine:
        yield machine


@pytest.fixture(scope="module")
def delegates(guest):
    return int(guest.run("systemctl --version").split()[1]) >= 254


@pytest.fixture(scope="module")
def installed(guest):
    """The output of root's installation, on a machine that has Docker's group."""
    guest.run("groupadd --system docker && useradd --create-home --shell /bin/bash ann")
    return guest.run("jobd install --public 127.0.0.1")


def test_root_gets_a_system_service(guest, installed, delegates):
    report = words(installed)
    assert re.search(r"ok node guest is a voter, running \S+ as jobd", report)
    assert f"{'ok' if delegates else 'warning'} cgroups" in report
    assert "ok sleep" in report
    assert "warning history" in report, "the emulated processor has no AVX2"
    assert "Open the TCP ports 8443 and 7800" in report
    assert "jobctl login " in report
    assert guest.run("stat -c '%U %a' /var/lib/jobd; find /var/lib/jobd ! -user jobd") == "jobd 700"
    assert guest.run(f"systemd-analyze verify {UNIT}") == ""


def test_a_repeated_install_restarts_the_node_under_a_running_job(guest, installed, delegates):
    job, pid = start_job(guest, "survivor", resources={"memory": "200MiB"})
    if delegates:
        limit = guest.run(f"cat /sys/fs/cgroup$(cut -d: -f3 /proc/{pid}/cgroup)/memory.max")
        assert limit == str(MEMORY)
    assert guest.run("getent group docker").split(":")[2] in guest.run(
        f"grep Groups /proc/{pid}/status"
    )
    guest.wait_for("systemd-inhibit --list | grep -E ' jobd .* sleep .* block'")
    node = guest.run("systemctl show --property MainPID jobd")

    guest.run(f"echo '# mine' >>{UNIT}")
    output = guest.run("jobd install")

    assert f"Kept {UNIT}" in output
    assert "/etc/jobd.yaml is up to date" in output
    assert "jobctl login" not in output
    assert guest.run("systemctl show --property MainPID jobd") != node
    assert guest.run("cat /tmp/survivor; rm /tmp/survivor") == pid
    assert guest.api("GET", f"/jobs/{job}?wait=60s&until=terminal")["state"] == "succeeded"


def test_a_user_gets_a_service_on_free_ports(guest, installed):
    report = words(guest.run("jobd install", user="ann"))
    assert re.search(r"ok node guest is a voter, running \S+ as ann", report)
    assert "http at 127.0.0.1:8081" in report
    assert "can read your files" in report
    assert guest.run("loginctl show-user ann --property Linger") == "Linger=yes"


def test_a_reboot_waits_for_no_job_and_brings_both_services_back(guest, installed):
    job, _ = start_job(guest, "interrupted", node_lost="fail")
    guest.reboot()
    assert "Waiting for process" not in guest.console.read_text(errors="replace")
    guest.wait_for("true </dev/tcp/127.0.0.1/8081")
    guest.wait_for(f'api GET /jobs/{job} | grep \'"state":"failed"\'')
    assert guest.api("GET", f"/jobs/{job}")["reason"] == "node_lost"


def test_a_user_uninstalls(guest, installed):
    programs_of_ann = "find /proc/[0-9]*/comm -user ann -exec cat {} + 2>/dev/null"
    assert "jobd" in guest.run(programs_of_ann, code=None)
    guest.run("jobd uninstall", user="ann")
    assert "jobd" not in guest.run(programs_of_ann, code=None)
    guest.run("cd ~ann; test -e .local/state/jobd/node.json -a ! -e .config/systemd/user/jobd*")


def test_uninstall_ends_the_jobs_and_a_new_install_runs_them_again(guest, installed):
    job, pid = start_job(guest, "requeued", idempotent=True)
    output = guest.run("jobd uninstall")
    assert "Stopping the running jobs (1)" in output
    assert guest.run("find /proc -maxdepth 1 -user jobd 2>/dev/null", code=None) == ""
    guest.run(f"test ! -e {UNIT} -a ! -e {RULE} && grep '# mine' {UNIT}.saved")

    report = words(guest.run("jobd doctor", code=1))
    assert "problem node the node in /var/lib/jobd is not running" in report
    assert "warning sleep" in report, "the checks run as jobd, which has lost its polkit rule"

    guest.run("jobd install")
    guest.wait_for(f"grep -vx {pid} /tmp/requeued")
    assert guest.api("GET", f"/jobs/{job}")["state"] == "running"
