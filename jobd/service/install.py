"""`jobd install`: set up the service, start it, check the machine, and print the next steps."""

from __future__ import annotations

import os
import pwd
import shlex
import time
from collections.abc import Callable
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final, NamedTuple

from actors.core.security.invite_text import NodeInvite
from actors.core.spec.job_types import JOB_TYPES
from actors.errors import ConfigError, Conflict, DataDirectory, Unavailable
from actors.model.ids import NAME_RE
from jobd.cli.base.client import Client
from jobd.cli.base.findings import print_findings
from jobd.client.endpoints import Ops
from jobd.discovery import is_alive
from jobd.node.data.invite_note import leave_contacts
from jobd.node.doctor.apparmor import OLD_PROFILE
from jobd.node.telemetry.own_log import read_own_log
from jobd.release.line import JOIN_NOTES, LOGIN_NOTES
from jobd.service.account import ENGINE_GROUP, as_owner_of
from jobd.service.acme import await_certificate, end_back_off, switch_port_80
from jobd.service.apparmor import load_profile, remove_profile
from jobd.service.diagnosis import diagnose
from jobd.service.enrolment import enrol, has_joined, has_served
from jobd.service.layout import Layout
from jobd.service.local_node import (
    check_other_members,
    drained_by_uninstall,
    older_members,
    running_node,
    why_not_ready,
)
from jobd.service.packages import install_packages
from jobd.service.plan import Plan, make_plan
from jobd.service.remote_upgrades import replaced_release, settle
from jobd.service.restoring import check_restore, restore_service
from jobd.service.sharing import share
from jobd.service.systemd import Systemd
from jobd.service.wsl import is_under_wsl, windows_steps
from jobd.system.user_folders import SYSTEM_USER
from jobd.tls.recovery_key import RecoveryKey

if TYPE_CHECKING:
    from jobd.client.json_views import NewInviteJson


Say = Callable[[str], None]

_READY_S: Final = 180.0
_LOOK_S: Final = 1.0
_LINES_PER_LOOK: Final = 1000
_WRITTEN: Final = {
    "create": "Wrote {}.",
    "update": "Updated {}.",
    "keep": "Kept {}, which was edited. `jobd install --dry-run` shows this version's text.",
    "none": "{} is up to date.",
}
_WOULD_WRITE: Final = {
    "create": "would be created",
    "update": "would be updated",
    "keep": "was edited and would be kept",
    "none": "is up to date",
}


class Options(NamedTuple):
    """The checked options of the command: a host for `--public`, and an invite.

    Without a choice about `remote_upgrades`, the earlier choice stands.
    """

    public: str = ""
    invite: NodeInvite | None = None
    dry_run: bool = False
    remote_upgrades: bool | None = None
    shares: tuple[Path, ...] = ()
    restore: Path | None = None
    skip_damaged: bool = False
    hold: bool | None = None
    local_network: bool | None = None
    isolate: bool | None = None
    acme: str | None = None  # a directory URL, or "" for the earlier or default authority


def install(layout: Layout, systemd: Systemd | None, options: Options, say: Say) -> None:
    """Install or update the service. Repeating this restarts the node. Raises JobdError."""
    data, invite = Path(layout.load_config().node.data), options.invite
    if ignored := ", ".join(_ignored_variables(data)):
        say(f"Warning: JobD's service ignores {ignored}. Put its settings in {layout.config}.")
    if invite and has_served(data):
        _decline_invite(data, say)
        invite = None
    plan = make_plan(
        layout,
        systemd,
        options.public,
        joins=bool(invite),
        remote_upgrades=options.remote_upgrades,
        shares=options.shares,
        local_network=options.local_network,
        isolate=options.isolate,
        acme=options.acme,
    )
    if options.restore:
        check_restore(plan, options.restore)
    check_other_members(plan.data)
    if options.dry_run:
        for file in plan.files:
            say(f"==> {file.path} {_WOULD_WRITE[file.change]} <==\n{file.text}")
        return
    if systemd is not None and is_alive(plan.data) and not systemd.is_running():
        raise ConfigError(
            f"the node in {plan.data} is running, and systemd didn't start it",
            remedy="Stop the node with SIGTERM or Ctrl-C, and repeat this command.",
        )
    if options.restore:
        restore_service(
            plan,
            options.restore,
            options.public,
            say,
            skip_damaged=options.skip_damaged,
            hold=options.hold,
        )
    _set_up(layout, plan, invite, say)
    if options.invite and not invite:
        as_owner_of(data, partial(leave_contacts, data, options.invite.nodes))
    for line in replaced_release(plan.config):
        say(line)
    client = None
    if systemd is None:
        say("\nThis machine doesn't run systemd, so start the node yourself:")
        say(_by_hand(layout, plan))
    else:
        client = _start_with_certificate(layout, systemd, plan, options, say)
    for line in settle(plan.config, None if systemd is None else layout.unit):
        say(line)
    _say_findings(plan, options, client, say)
    if is_under_wsl(os.uname().release):
        ports = _reachable_ports(plan)
        say(f"\n{windows_steps(os.environ, has_systemd=systemd is not None, ports=ports)}")
    _say_next_steps(layout, plan, options, client, say)
    for folder in options.shares:  # last, so that a failure doesn't waste the invite
        share(folder, plan.data, layout.config, say)


def _decline_invite(data: Path, say: Say) -> None:
    if not has_joined(data):
        raise DataDirectory(
            f"{data} already belongs to a cluster, so this node can't join another cluster",
            remedy=f"Run `jobd uninstall`, move {data} and its configuration file elsewhere, "
            "and repeat this command.",
        )
    say(f"The node in {data} already belongs to a cluster, so the invite was not used up.")
    say("If the invite is from that cluster, the node learns any new address from it.")


def _say_findings(plan: Plan, options: Options, client: Client | None, say: Say) -> None:
    """Print the doctor's findings, except for those that the next steps take care of."""
    # Few users need an optional job type, so only `jobd doctor` mentions a missing package.
    skipped = {name for name, job_type in JOB_TYPES.items() if job_type.extra is not None}
    if client is None:
        skipped.add("node")
    elif options.public:
        skipped.add("recovery")
    say("")
    findings = diagnose(plan.config).findings
    print_findings([finding for finding in findings if finding.check not in skipped])


def _ignored_variables(data: Path) -> list[str]:
    """Return the variables that would configure `jobd start`, but never reach a service."""
    names = sorted(name for name in os.environ if name.startswith("JOBD_CFG_"))
    is_elsewhere = Path(os.environ.get("JOBD_DATA") or data).absolute() != data
    return [*names, "JOBD_DATA"] if is_elsewhere else names


def _set_up(layout: Layout, plan: Plan, invite: NodeInvite | None, say: Say) -> None:
    if invite:
        say("Joining the cluster...")
    enrol(plan, invite, home=layout.home)
    for file in plan.files:
        change = file.change
        file.write()
        say(_WRITTEN[change].format(file.path))
    if layout.root is not None:
        for line in remove_profile(layout.root, OLD_PROFILE):
            say(line)
        install_packages(say)
    if plan.profile is not None:
        for line in load_profile(plan.profile.path):
            say(line)
    if not layout.is_system and not plan.config.execution.isolate:
        say("Warning: jobs run as you, so anyone who may submit jobs can read your files.")
    elif ENGINE_GROUP in plan.groups:
        say(f"Warning: the node is in the group {ENGINE_GROUP}, which lets its jobs become root.")


def _by_hand(layout: Layout, plan: Plan) -> str:
    joined = [word for group in plan.groups for word in ("-G", group)]
    groups = ["-g", SYSTEM_USER, *joined] if joined else []
    prefix = ["runuser", "-u", SYSTEM_USER, *groups, "--"] if layout.is_system else []
    return f"  {shlex.join([*prefix, *plan.command])}"


def _start_with_certificate(
    layout: Layout, systemd: Systemd, plan: Plan, options: Options, say: Say
) -> Client | None:
    """Start the service. With `--acme`, also wait for the result of its order."""
    switch_port_80(layout, systemd, is_wanted=bool(plan.config.http.tls.acme))
    renewal = None if options.acme is None else end_back_off(plan.config)
    client = _start(layout, systemd, plan.data, say)
    if renewal is not None:
        await_certificate(plan.data, renewal, say)
    return client


def _start(layout: Layout, systemd: Systemd, data: Path, say: Say) -> Client | None:
    """Start or restart the service, and return a client once the node is ready.

    Return None if it waits for the upgrade of other nodes, which is the owner's next step.
    """
    if not layout.is_system and not systemd.linger(user := pwd.getpwuid(os.geteuid()).pw_name):
        say(f"Warning: the node stops when you log out. Run `sudo loginctl enable-linger {user}`.")
    seen = max((line.seq for line in read_own_log(data / "run", None, 1)), default=0)
    systemd.restart()
    say("Waiting for the node...")
    deadline = time.monotonic() + _READY_S
    while (reason := why_not_ready(data)) or (node := running_node(data)) is None:
        is_waiting = bool(older_members(data))  # first, so that the warning is in the log
        seen = _say_obstacles(data, seen, say)
        if is_waiting:
            return None
        remedy = f"Read its log with `{systemd.journal_command}`, or run `jobd doctor`."
        if not systemd.is_running():
            remedy += f" Its configuration is in {layout.config}."
            raise ConfigError(f"the service failed{_last_error(data)}", remedy=remedy)
        if time.monotonic() > deadline:
            cause = f"the node is not ready after {_READY_S:g} s: {reason}"
            raise Unavailable(cause, remedy=f"The service keeps trying. {remedy}")
        time.sleep(_LOOK_S)
    _say_obstacles(data, seen, say)
    client, node_id = node
    if drained_by_uninstall(data).exists():
        client.call(Ops.uncordon_node(node_id))
        drained_by_uninstall(data).unlink()
    return client


def _say_obstacles(data: Path, seen: int, say: Say) -> int:
    """Repeat the node's new warnings about what it waits for, and return the last `seq`."""
    for line in read_own_log(data / "run", seen, _LINES_PER_LOOK):
        seen = line.seq
        if line.logger.endswith((".link_trouble", ".gate")):
            say(f"Warning: {line.message}.")
    return seen


def _last_error(data: Path) -> str:
    """Return the last message of the node's log for a sentence's end, if it is an error."""
    lines = read_own_log(data / "run", None, 1)
    return "".join(f": {line.message}" for line in lines if line.level == "error")


def _reachable_ports(plan: Plan) -> list[str]:
    """Return the ports to which other machines connect."""
    http = plan.config.http
    addresses = [http.public, plan.config.cluster.bind] if http.public else []
    if http.local:
        addresses.append(http.local)
    ports = [address.rpartition(":")[2] for address in addresses]
    return ["80", *ports] if http.tls.acme else ports


def _say_next_steps(
    layout: Layout, plan: Plan, options: Options, client: Client | None, say: Say
) -> None:
    jobctl = f"{'sudo ' if layout.is_system else ''}jobctl --data {shlex.quote(str(plan.data))}"
    say(f"\nOn this machine, use the node like this:\n  {jobctl} status")
    if local_port := plan.config.http.local.rpartition(":")[2]:
        say(f"\nIf this machine has a firewall, open TCP port {local_port} for the local network.")
    elif options.invite and options.local_network is None:
        say("\nTo let a laptop in this network connect directly: `jobd install --local-network`.")
    if not options.public:
        return
    addresses = (plan.config.http.public, plan.config.cluster.bind)
    ports = " and ".join(address.rpartition(":")[2] for address in addresses)
    ports = f"80, {ports}" if plan.config.http.tls.acme else ports
    say(f"\nOpen the TCP ports {ports} in this machine's firewall.")
    if options.invite:
        return
    if options.restore:
        say(f"\nPoint {options.public} at this machine. Your logins then work as before.")
        say("To bring a worker back, run this on your laptop: `jobctl cluster adopt NODE`")
        return
    name = os.environ.get("SUDO_USER") or os.environ.get("USER", "")
    name = name if NAME_RE.fullmatch(name) and name != "root" else "owner"
    if client is None:
        say("\nOnce the node is running, invite another node and yourself:")
        say(f"  {jobctl} invite --node\n  {jobctl} invite {name} --scope admin")
        say(f"Then create a recovery key:\n  {jobctl} backup key")
        return
    # A person's invite waits for the node's certificate, which both lines need.
    person = client.call(Ops.create_invite(body={"name": name, "scopes": ["admin"]}))
    node = client.call(Ops.create_node_invite(body={}))
    say("\nTo add a machine that runs jobs, run this there:")
    say(_use_of(node, "sudo jobd install --join", JOIN_NOTES))
    say("\nTo use the cluster as an admin, run this on your laptop:")
    say(_use_of(person, "jobctl login", LOGIN_NOTES))
    say("\nEach invite works once, within 24 hours. Keep them secret. `jobctl invite` makes more.")
    say("\nKeep a spare login in case you lose the laptop. Run this command there, and save its")
    say("output in your password manager: `jobctl context export --name spare --scope admin`")
    key = RecoveryKey.generate()
    with suppress(Conflict):  # the cluster has a key already
        client.call(Ops.put_recovery_key(body=key.public_keys()))
        say("\nSave this recovery key there too. It is shown only once. If you lose this machine,")
        say(f"the key lets you restore the cluster from any other node:\n  {key.text}")


def _use_of(made: NewInviteJson, command: str, notes: tuple[str, ...]) -> str:
    """Return an invite's line with its notes, or else the command for a machine that has JobD."""
    if line := made.get("install_line"):
        return "\n".join(("", f"  {line}", "", *notes))
    return f"  {command} {made['invite']}"
