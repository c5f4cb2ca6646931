"""The commands that look after this machine. Their work is imported only when they run."""

from __future__ import annotations

import os
import sys
from collections.abc import Iterator
from contextlib import contextmanager
from pathlib import Path

import click

from actors.errors import ActorUnavailable, ConfigError, InvalidInput, JobdError, Unavailable
from jobd.cli.base.hold import hold_option
from jobd.cli.long_help import LongHelp
from jobd.system.platforms import require_linux


@click.command()
@click.option(
    "--config",
    "config_file",
    type=click.Path(path_type=Path),
    help="Check the node that has this configuration file.",
)
@click.option("--data", help="Check the node that has this data directory.")
@click.option(
    "--save-gpu",
    "recording",
    type=click.Path(path_type=Path),
    metavar="FILE",
    help="Instead of checking, save the NVIDIA driver's raw responses for a bug report.",
)
def doctor(config_file: Path | None, data: str | None, recording: Path | None) -> None:
    """Check this machine for problems, and explain how to fix them.

    By default, this checks the installed service, or the node in ./jobd-data if there is no
    service. The checks run as the node's user and change nothing. The exit code is 1 if they find
    a problem. To check another machine, use `jobctl node doctor`.
    """
    require_linux("jobd doctor")
    from jobd.cli.base.findings import exit_code_of_findings, print_findings
    from jobd.node.doctor.gpu_recording import SECONDS, save_recording
    from jobd.service.diagnosis import chosen_config, diagnose

    if recording is not None:
        click.echo(f"recording for {SECONDS} seconds", err=True)
        click.echo(save_recording(recording, os.environ), err=True)
        return
    findings = diagnose(chosen_config(config_file, data, os.environ)).findings
    print_findings(findings)
    sys.exit(exit_code_of_findings(findings))


@click.command(
    cls=LongHelp,
    examples={
        "Set up a node for this machine alone.": "sudo jobd install",
        "Let other machines join this node.": "sudo jobd install --public jobs.example.org",
        "Join a cluster with an invite.": "sudo jobd install --join invite.txt",
    },
    sections={
        "Connecting machines": "--public --join --acme --local-network",
        "Access to this machine": "--share --isolate --remote-upgrades",
        "Restoring a backup": "--restore --skip-damaged --hold",
    },
)
@click.option(
    "--public",
    metavar="NAME",
    help="Accept other machines, which reach this machine at this host name or IP address.",
)
@click.option(
    "--acme",
    is_flag=False,
    flag_value="",
    metavar="[URL]",
    help="Obtain and renew a certificate that browsers trust, and accept its authority's terms. "
    "This needs port 80. URL is an ACME directory.  [default: Let's Encrypt, or your earlier URL]",
)
@click.option(
    "--join",
    "invite",
    metavar="INVITE|FILE|-",
    help="Join a cluster with an invite from `jobctl invite --node`. You can also give a file "
    "that contains the invite, or `-` for stdin.",
)
@click.option(
    "--remote-upgrades/--no-remote-upgrades",
    default=None,
    help="Allow or forbid the cluster's admins to upgrade, configure and restart this node "
    "remotely.  [default: forbidden, or your earlier choice]",
)
@click.option(
    "--share",
    "shares",
    multiple=True,
    metavar="DIR",
    help="Let jobs read this folder, and let containers mount it. Repeatable. If you join a "
    "cluster at a terminal, you are asked for a folder.",
)
@click.option(
    "--restore",
    metavar="BACKUP",
    type=click.Path(path_type=Path),
    help="Restore a lost cluster from this backup. A worker's backup needs the recovery key, "
    "which you can type or pass on stdin.",
)
@click.option("--skip-damaged", is_flag=True, help="With --restore, leave out damaged files.")
@hold_option
@click.option(
    "--local-network/--no-local-network",
    default=None,
    help="Accept or refuse direct TLS connections from the local network. If you join a cluster "
    "at a terminal, you are asked.  [default: refused, or your earlier choice]",
)
@click.option(
    "--isolate/--no-isolate",
    default=None,
    help="Isolate all commands and Python jobs, or only those that ask for it. If you join a "
    "cluster at a terminal, you are asked.  [default: no, or your earlier choice]",
)
@click.option("--dry-run", is_flag=True, help="Print the files instead of writing them.")
def install(
    public: str | None,
    acme: str | None,
    invite: str | None,
    remote_upgrades: bool | None,
    shares: tuple[str, ...],
    restore: Path | None,
    skip_damaged: bool,
    hold: bool | None,
    local_network: bool | None,
    isolate: bool | None,
    dry_run: bool,
) -> None:
    """Run a node as a service that starts with this machine.

    As root, this creates the user `jobd` and a system service. Otherwise, it creates a service
    that runs as you. Without options, a new node accepts requests only from this machine.

    Run the command again after you upgrade JobD. It restarts the node without stopping its jobs,
    and keeps files that you have edited.
    """
    require_linux("jobd install")
    from actors.core.security.invite_text import parse_node_invite
    from jobd.discovery.invite_source import read_invite
    from jobd.service import install as installation
    from jobd.service.isolation import ask_for_isolation
    from jobd.service.layout import own_layout
    from jobd.service.settings import ask_for_local_network, public_host
    from jobd.service.shareable import ask_for_folders, shareable
    from jobd.service.systemd import Systemd

    if (skip_damaged or hold) and restore is None:
        raise click.UsageError("--skip-damaged and --hold work only with --restore")
    if restore is not None and invite is not None:
        raise click.UsageError("--restore creates a cluster, so it can't be combined with --join")
    try:
        options = installation.Options(
            "" if public is None else public_host(public),
            None if invite is None else parse_node_invite(read_invite(invite)),
            dry_run,
            remote_upgrades,
            acme=acme,
            hold=hold,
        )
    except InvalidInput as error:
        raise ConfigError(error.message, remedy=error.remedy) from None
    layout = own_layout(os.environ)
    with _explaining_failures():
        folders = tuple(shareable(text, layout, os.environ) for text in shares)
        if invite is not None and not (dry_run or layout.config.exists()):
            folders = folders or ask_for_folders(layout, os.environ)
            if local_network is None and not public:
                local_network = ask_for_local_network()
            isolate = ask_for_isolation() if isolate is None else isolate
        options = options._replace(
            restore=restore, skip_damaged=skip_damaged, shares=folders, local_network=local_network
        )
        options = options._replace(isolate=isolate)
        installation.install(layout, Systemd.find(is_system=layout.is_system), options, click.echo)


@click.command()
def uninstall() -> None:
    """Stop the node and its jobs, and remove its service.

    Running jobs are interrupted. The configuration and the data are kept, so `jobd install` brings
    the same node back.
    """
    require_linux("jobd uninstall")
    from jobd.service import uninstall as removal
    from jobd.service.layout import own_layout
    from jobd.service.systemd import Systemd

    layout = own_layout(os.environ)
    with _explaining_failures():
        removal.uninstall(layout, Systemd.find(is_system=layout.is_system), click.echo)


@contextmanager
def _explaining_failures() -> Iterator[None]:
    """Turn a failed request to the node, or a failed file operation, into a JobdError."""
    try:
        yield
    except JobdError as error:
        if error.status or isinstance(error, ActorUnavailable):
            raise Unavailable(error.message, remedy=error.remedy) from None
        raise
    except OSError as error:
        if error.filename is None:
            raise
        remedy = "Fix that path or its permissions, and repeat this command."
        raise ConfigError(f"{error.filename}: {error.strerror}", remedy=remedy) from None
