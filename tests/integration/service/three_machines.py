"""A cloud machine, a PC behind a home router and a laptop, each of which is a network namespace."""

from __future__ import annotations

import os
import shutil
import subprocess
from contextlib import ExitStack, contextmanager
from typing import NamedTuple

from tests.integration.service.machine import Machine

CLOUD = "198.51.100.1"
NETWORK = f"""
cloud  ip link add wan type bridge
cloud  ip link add to-router master wan up type veth peer name wan netns {{router}}
cloud  ip link add to-laptop master wan up type veth peer name wan netns {{laptop}}
router ip link add lan up type bridge
router ip link add to-pc master lan up type veth peer name wan netns {{pc}}
cloud  ip address add {CLOUD}/24 dev wan
router ip address add 198.51.100.2/24 dev wan
laptop ip address add 198.51.100.3/24 dev wan
router ip address add 192.168.1.1/24 dev lan
pc     ip address add 192.168.1.2/24 dev wan
cloud  ip link set wan up
router ip link set wan up
laptop ip link set wan up
pc     ip link set wan up
pc     ip route add default via 192.168.1.1
router sysctl -q net.ipv4.ip_forward=1
router iptables -w -t nat -A POSTROUTING -o wan -j MASQUERADE
router iptables -w -A FORWARD -i wan -m conntrack --ctstate NEW -j DROP
"""
LAPTOP_AT_HOME = """\
laptop ip link delete wan
router ip link add to-laptop master lan up type veth peer name wan netns {laptop}
laptop ip address add 192.168.1.3/24 dev wan
laptop ip link set wan up
laptop ip route add default via 192.168.1.1
"""


@contextmanager
def networks(*, at_home=False):
    """Give, for each machine, the prefix that runs a command in its network. This needs root."""
    spaces = {name: f"story{os.getpid()}-{name}" for name in ("cloud", "router", "pc", "laptop")}
    prefixes = {name: (shutil.which("ip"), "netns", "exec", at) for name, at in spaces.items()}
    with ExitStack() as cleanup:
        for space in spaces.values():
            subprocess.run(["ip", "netns", "add", space], check=True)
            cleanup.callback(subprocess.run, ["ip", "netns", "delete", space], check=True)
            subprocess.run(["ip", "-n", space, "link", "set", "lo", "up"], check=True)
        commands = NETWORK + LAPTOP_AT_HOME if at_home else NETWORK
        for line in commands.format(**spaces).strip().splitlines():
            name, *command = line.split()
            subprocess.run([*prefixes[name], *command], check=True)
        yield prefixes


class Home(NamedTuple):
    """The machines, the invites that they have used, and the processes of the nodes by name."""

    cloud: Machine
    pc: Machine
    laptop: Machine
    invites: tuple[str, str]
    nodes: dict[str, subprocess.Popen]


@contextmanager
def set_up(inside, folder, *pc_flags, **pc_environment):
    """Set the machines up as the guide describes."""
    cloud = Machine(folder / "cloud", inside["cloud"])
    pc = Machine(folder / "pc", inside["pc"], **pc_environment)
    laptop = Machine(folder / "laptop", inside["laptop"])
    with cloud.running(cloud.run("jobd", "install", "--public", CLOUD)) as voter:
        invite = ("jobctl", "--data", cloud.data, "invite")
        for_pc = cloud.run(*invite, "--node").strip()
        for_laptop = cloud.run(*invite, "owner", "--scope", "admin").strip()
        with pc.running(pc.run("jobd", "install", "--join", for_pc, *pc_flags)) as worker:
            laptop.run("jobctl", "login", for_laptop)
            yield Home(cloud, pc, laptop, (for_pc, for_laptop), {"cloud": voter, "pc": worker})


def home_bytes(inside):
    """Return how many bytes have crossed the home connection, in both directions."""
    counters = [f"/sys/class/net/wan/statistics/{way}_bytes" for way in ("rx", "tx")]
    return sum(map(int, subprocess.check_output([*inside["router"], "cat", *counters]).split()))


@contextmanager
def filtered(inside, machine, *rules):
    for rule in rules:
        subprocess.run([*inside[machine], "iptables", "-w", "-A", *rule.split()], check=True)
    try:
        yield
    finally:
        subprocess.run([*inside[machine], "iptables", "-w", "-F"], check=True)


@contextmanager
def throttled(prefix, device, rate, burst="32kbit"):
    """Limit what a machine sends through a device, with the queue of a home router."""
    qdisc = (*prefix, "tc", "qdisc")
    shape = ("tbf", "rate", rate, "burst", burst, "latency", "50ms")
    subprocess.run([*qdisc, "add", "dev", device, "root", *shape], check=True)
    try:
        yield
    finally:
        subprocess.run([*qdisc, "delete", "dev", device, "root"], check=True)
