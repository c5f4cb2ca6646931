"""Check that the node is running, that it can listen on its ports, and that it reaches voters."""

from __future__ import annotations

import errno
import socket
from collections.abc import Iterator
from typing import Final

from actors.runtime.transport.binding import needs_root
from jobd.api.views.cluster_views import Member
from jobd.api.views.diagnosis_views import Finding
from jobd.discovery import is_starting_or_running
from jobd.node.doctor.subject import Subject, ok, problem, warning
from jobd.system.connecting import connect
from jobd.tls.acme import ACME_FAILED

_CONNECT_S: Final = 1.0


def node(subject: Subject) -> Iterator[Finding]:
    """Check that a running node accepts jobs."""
    if subject.running is None:
        return
    view = subject.running.node
    obstacles = [each.message for each in view.conditions if each.type == "not_ready"]
    if obstacles:
        remedy = f"Read its log with `jobctl node logs {view.name}`."
        yield problem("node", f"{view.name} is not ready: it {obstacles[0]}", remedy)
    elif view.cordoned and not view.drain:  # that is how you keep jobs off a small machine
        yield ok("node", f"{view.name} is a cordoned {view.role}, so it starts no jobs")
    elif view.cordoned:
        remedy = f"If you want it to run jobs, run `jobctl node uncordon {view.name}`."
        yield warning("node", f"{view.name} is cordoned, so it starts no new jobs", remedy)
    else:
        yield ok("node", f"{view.name} is a {view.role}, running {view.version} as {subject.user}")


def ports(subject: Subject) -> Iterator[Finding]:
    """List the ports of a running node, or check that a stopped node could listen on its ports."""
    if subject.running is not None:
        addresses = subject.running.node.addresses.items()
        yield ok("ports", ", ".join(f"{name} at {address}" for name, address in addresses))
        return
    if is_starting_or_running(subject.data):
        return  # the node holds the ports itself
    config = subject.config
    wanted = {
        "http.bind": config.http.bind,
        "http.public": config.http.public,
        "http.local": config.http.local,
        "cluster.bind": config.cluster.bind,
        "telemetry.metrics": config.telemetry.metrics,
        "streams.kafka.bind": config.streams.kafka.bind,
    }
    failures = [
        _cannot_listen(key, address, error)
        for key, address in wanted.items()
        if address and (error := listen_failure(address))
    ]
    yield from failures or [ok("ports", "the node's ports are free")]


def _cannot_listen(key: str, address: str, error: Exception) -> Finding:
    remedy = f"Change {key} to an address of this machine."
    if needs_root(address, error):
        remedy = f"Only root may listen on this port, so change {key} to a port from 1024 upward."
    elif getattr(error, "errno", None) == errno.EADDRINUSE:
        remedy = f"Stop the program that uses this port (`ss -ltnp` shows it), or change {key}."
    return problem("ports", f"the node can't listen on {address}: {_cause(error)}", remedy)


def listen_failure(address: str) -> Exception | None:
    """Return why this process can't listen on HOST:PORT, or None if it can."""
    try:
        host, port = _split(address)
        family = socket.AF_INET6 if ":" in host else socket.AF_INET
        with socket.socket(family) as listener:
            listener.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            listener.bind((host, port))
    except (OSError, ValueError, OverflowError) as error:
        return error
    return None


def public_certificate(subject: Subject) -> Iterator[Finding]:
    """Report why a running node can't obtain or renew its certificate."""
    for condition in subject.running.node.conditions if subject.running else ():
        if condition.type == ACME_FAILED:
            remedy = "To try sooner, run `sudo jobd install --acme`. Rate limits still apply."
            yield problem("acme", condition.message, remedy)


def voters(subject: Subject) -> Iterator[Finding]:
    """Check that a running node is in contact with the other voters."""
    if subject.running is None:
        return
    cluster = subject.running.cluster
    others = [m for m in cluster.members if m.role == "voter" and m.id != cluster.node]
    silent = [member for member in others if not member.alive or member.heard_ms is None]
    report = warning if cluster.reachable else problem
    for member in silent:
        yield report("voters", *_silence_of(member))
    if not others:
        yield ok("voters", "this node is the only voter")
    elif not silent:
        yield ok("voters", f"in contact with {', '.join(member.name for member in others)}")


def _silence_of(member: Member) -> tuple[str, str]:
    """Return why a voter is silent, and the remedy."""
    silent = f"no contact with the voter {member.name}"
    if not member.address:
        return f"{silent}, which has no address", f"Run `jobd doctor` on {member.name}."
    try:
        connect(_split(member.address), _CONNECT_S).close()
    except OSError as error:
        return (
            f"{silent} at {member.address}: {_cause(error)}",
            f"Check that {member.name} is running, and that its firewall allows this port. If its "
            "address has changed, pass a new invite to `jobd install --join` on this machine.",
        )
    return (
        f"{silent}, although {member.address} accepts connections",
        "Read the logs of both nodes with `jobctl node logs NODE`. They show why the link fails.",
    )


def _split(address: str) -> tuple[str, int]:
    host, _, port = address.rpartition(":")
    return host.strip("[]"), int(port)


def _cause(error: Exception) -> str:
    return str(getattr(error, "strerror", None) or error)
