"""A tunnel from a laptop through a cloud machine to a PC, beside `ssh -J -L` on the same path.

`scripts/bench tunnel [ROUNDS]` needs root, `tc`, `iptables` and Debian's openssh-server. The
machines are network namespaces. SSH gets a forwarded port in the PC's router; JobD needs none.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median

from tests.bench import tunnel_client
from tests.bench.report import Report, percentile
from tests.integration.node_process import until
from tests.integration.service.three_machines import CLOUD, networks, set_up, slow_uplink
from tests.integration.tunnels import server

JOB_PORT = 6006
LOCAL_PORTS = {"JobD": 7001, "ssh": 7002}
ROUTER = """
iptables -w -t nat -A PREROUTING -i wan -p tcp --dport 22 -j DNAT --to-destination 192.168.1.2
iptables -w -I FORWARD -p tcp --dport 22 -j ACCEPT
"""
SSHD = """
HostKey {key}
AuthorizedKeysFile {key}.pub
StrictModes no
PidFile none
PasswordAuthentication no
"""
SSH = f"""
IdentityFile {{key}}
IdentitiesOnly yes
BatchMode yes
StrictHostKeyChecking no
UserKnownHostsFile /dev/null
LogLevel ERROR
ConnectionAttempts 10
Host cloud
    HostName {CLOUD}
Host pc
    HostName 198.51.100.2
"""


@contextmanager
def ended_afterwards(process):
    with process:
        try:
            yield process
        finally:
            process.terminate()


@contextmanager
def ssh_tunnel(inside, folder, sshd):
    key = folder / "key"
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    (folder / "sshd").write_text(SSHD.format(key=key))
    (folder / "ssh").write_text(SSH.format(key=key))
    Path("/run/sshd").mkdir(exist_ok=True)
    for line in ROUTER.strip().splitlines():
        subprocess.run([*inside["router"], *line.split()], check=True)
    forward = f"{LOCAL_PORTS['ssh']}:127.0.0.1:{JOB_PORT}"
    commands = [(*inside[name], sshd, "-D", "-f", folder / "sshd") for name in ("cloud", "pc")]
    commands.append(
        (*inside["laptop"], "ssh", "-F", folder / "ssh", "-N", "-J", "cloud", "-L", forward, "pc")
    )
    with ExitStack() as stack:
        for command in commands:
            stack.enter_context(ended_afterwards(subprocess.Popen(command)))
        yield


def jobd_tunnel(laptop):
    serve = (sys.executable, server.__file__, str(JOB_PORT), "127.0.0.1")
    forward = f"--forward={LOCAL_PORTS['JobD']}:{JOB_PORT}"
    command = ("jobctl", "run", "--name=server", "--node=pc", forward, "--", *serve)
    quiet = dict.fromkeys(("stdout", "stderr"), subprocess.DEVNULL)
    return ended_afterwards(laptop.start(*command, **quiet))


def measure(inside, system, what, *, check=True):
    script = (sys.executable, "-IS", tunnel_client.__file__, str(LOCAL_PORTS[system]), what)
    ran = subprocess.run([*inside["laptop"], *script], capture_output=True, text=True)
    assert ran.returncode == 0 or not check, ran.stderr
    return json.loads(ran.stdout or "[]")


def medians(inside, what, rounds):
    """Return the medians of JobD and of SSH, which take turns."""
    values = {system: [] for system in LOCAL_PORTS}
    for _ in range(rounds):
        for system, found in values.items():
            found += measure(inside, system, what)
    return median(values["JobD"]), median(values["ssh"])


def compare(report, inside, rounds):
    for what in ("download", "upload"):
        own, ssh = medians(inside, what, rounds)
        report.add(f"{what}, JobD", own, "MB/s")
        report.add(f"{what}, ssh", ssh, "MB/s")
        report.add(f"{what}, JobD / ssh", own / ssh, "x", at_least=1 / 3)
    own, ssh = medians(inside, "round_trips", rounds)
    report.add("round trip, JobD", own, "ms")
    report.add("round trip, ssh", ssh, "ms")
    report.add("round trip, JobD - ssh", own - ssh, "ms", at_most=2)
    own, ssh = medians(inside, "connections", rounds)
    report.add("new connection to its first response, JobD", own, "ms")
    report.add("new connection to its first response, ssh", ssh, "ms")


def congest(report, inside, laptop):
    for system in LOCAL_PORTS:
        with slow_uplink(inside):
            *delays, rate = measure(inside, system, "keystrokes")
        goal = 200 if system == "JobD" else None
        report.add(f"six downloads at 10 Mbit/s, {system}", rate, "Mbit/s")
        report.add("  keystroke, p50", median(delays), "ms", at_most=goal)
        report.add("  keystroke, p95", percentile(delays, 95), "ms", at_most=goal)
        report.add("  keystroke, slowest", max(delays), "ms")
    lost = json.loads(laptop.run("jobctl", "api", "GET", "/events?types=jobd:node:lost"))
    report.add("nodes declared lost", len(lost["items"]), at_most=0)


def main():
    rounds = int(sys.argv[1]) if len(sys.argv) > 1 else 5
    sshd = shutil.which("sshd", path="/usr/sbin")
    if os.geteuid() != 0 or sshd is None:
        sys.exit("This benchmark needs root and Debian's openssh-server.")
    with tempfile.TemporaryDirectory() as name, networks() as inside:
        folder = Path(name)
        report = Report("tunnel", folder)
        with (
            set_up(inside, folder) as home,
            jobd_tunnel(home.laptop),
            ssh_tunnel(inside, folder, sshd),
        ):
            for system in LOCAL_PORTS:
                until(lambda system=system: measure(inside, system, "round_trips", check=False))
            compare(report, inside, rounds)
            congest(report, inside, home.laptop)
            home.laptop.run("jobctl", "job", "cancel", "server")
        report.keep()


if __name__ == "__main__":
    main()
