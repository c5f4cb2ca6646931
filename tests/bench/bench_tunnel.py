"""A tunnel from a laptop through a cloud machine to a PC, beside `ssh -J -L` on the same path.

`scripts/bench tunnel [ROUNDS]` needs root, `tc`, `iptables` and Debian's openssh-server. The
machines are network namespaces. SSH gets a forwarded port in the PC's router; JobD needs none.

No node may be declared lost during the downloads over a slow uplink. A download that nobody reads
holds 1.2 to 1.4 MiB in `jobctl` and in the job's node, and 2.7 MiB in the node between them, apart
from the kernel's socket buffers. Most of that is in the fixed buffers of aiohttp and TLS.
"""

from __future__ import annotations

import json
import os
import shutil
import subprocess
import sys
import tempfile
import time
from contextlib import ExitStack, contextmanager
from pathlib import Path
from statistics import median

from tests.bench import tunnel_client
from tests.bench.processes import cpu_s, rss_mib, tree
from tests.bench.report import Report, percentile
from tests.environments.pools.engine import in_network
from tests.integration.node_process import until
from tests.integration.service.three_machines import CLOUD, networks, set_up, throttled
from tests.integration.tunnels import server
from tests.integration.tunnels.forwards import Forwarded

JOB_PORT = 6006
STALLED = 20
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
        yield [stack.enter_context(ended_afterwards(subprocess.Popen(each))) for each in commands]


def jobd_tunnel(laptop):
    serve = (sys.executable, server.__file__, str(JOB_PORT), "127.0.0.1")
    forward = f"--forward={LOCAL_PORTS['JobD']}:{JOB_PORT}"
    command = ("jobctl", "run", "--name=server", "--node=pc", forward, "--", *serve)
    return ended_afterwards(laptop.start(*command, stdout=subprocess.DEVNULL))


def measure(inside, system, what, *, check=True):
    script = (sys.executable, "-IS", tunnel_client.__file__, str(LOCAL_PORTS[system]), what)
    ran = subprocess.run([*inside["laptop"], *script], capture_output=True, text=True)
    assert ran.returncode == 0 or not check, f"{system}: {ran.stderr}"
    return json.loads(ran.stdout or "[]")


def medians(inside, processes, what, rounds):
    """Return the medians of JobD and of SSH, which take turns, and their CPU time per value."""
    values = {system: [] for system in processes}
    spent_s = dict.fromkeys(processes, 0.0)
    for _ in range(rounds):
        for system, pids in processes.items():
            before = cpu_s(pids)
            values[system] += measure(inside, system, what)
            spent_s[system] += cpu_s(pids) - before
    return (
        {system: median(found) for system, found in values.items()},
        {system: spent_s[system] / len(found) for system, found in values.items()},
    )


def compare(report, inside, processes, rounds):
    def add(what, unit, cpu_unit, scale):
        found, spent_s = medians(inside, processes, what.replace(" ", "_"), rounds)
        for system in processes:
            report.add(f"{what}, {system}", found[system], unit)
            report.add("  CPU time", spent_s[system] * scale, cpu_unit)
        return found["JobD"], found["ssh"]

    for what in ("upload", "download"):
        own, ssh = add(what, "MB/s", "s/GB", 1000 / tunnel_client.BLOCKS)
        report.add(f"{what}, JobD / ssh", own / ssh, "x", at_least=1 / 3)
    own, ssh = add("round trips", "ms", "ms", 1000)
    report.add("round trips, JobD - ssh", own - ssh, "ms", at_most=2, signed=True)
    add("new connections", "ms", "ms", 1000)


def stall(report, home, jobctl):
    """Report what a download that nobody reads costs the process at each stop."""
    processes = {"jobctl": jobctl, **home.nodes}
    before = {name: rss_mib(each.pid)[0] for name, each in processes.items()}
    with in_network(jobctl.pid), ExitStack() as stack:
        for _ in range(STALLED):
            stack.enter_context(Forwarded(LOCAL_PORTS["JobD"]).connect("download 1000")).recv(1)
        time.sleep(5)
        for name, each in processes.items():
            grown = rss_mib(each.pid)[0] - before[name]
            report.add(f"memory of a stalled download, {name}", grown / STALLED, "MiB", signed=True)


def congest(report, inside, laptop):
    for system in LOCAL_PORTS:
        with throttled(inside["router"], "wan", "10mbit"):
            *delays, rate = measure(inside, system, "keystrokes")
        goal = 200 if system == "JobD" else None
        report.add(f"six downloads at 10 Mbit/s, {system}", rate, "Mbit/s")
        report.add("  keystroke, p50", median(delays), "ms", at_most=goal)
        report.add("  keystroke, p95", percentile(delays, 95), "ms", at_most=goal)
        report.add("  keystroke, slowest", max(delays), "ms")
    events = json.loads(laptop.run("jobctl", "api", "GET", "/events?types=jobd:node:*"))
    types = [each["type"] for each in events["items"]]
    assert "jobd:node:joined" in types, "the log doesn't reach back to the start"
    report.add("nodes declared lost", types.count("jobd:node:lost"), at_most=0)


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
            jobd_tunnel(home.laptop) as jobctl,
            ssh_tunnel(inside, folder, sshd) as ssh,
        ):
            for system in LOCAL_PORTS:
                until(lambda system=system: measure(inside, system, "round_trips", check=False))
            processes = {  # the job is below the PC's node, and counts for neither
                "JobD": [jobctl.pid, *tree(home.nodes["cloud"].pid), home.nodes["pc"].pid],
                "ssh": [pid for each in ssh for pid in tree(each.pid)],
            }
            stall(report, home, jobctl)
            compare(report, inside, processes, rounds)
            congest(report, inside, home.laptop)
            home.laptop.run("jobctl", "job", "cancel", "server")
        report.keep()


if __name__ == "__main__":
    main()
