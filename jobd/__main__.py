"""The `jobd` command, which runs a node, a development cluster or the REPL."""

from __future__ import annotations

import os
import re
import sys
from collections.abc import Callable
from functools import cache, partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.text.decoding import decoded
from actors.errors import (
    ActorUnavailable,
    ConfigError,
    Corrupt,
    DataDirectory,
    Forbidden,
    InvalidInput,
    JobdError,
    StorageFailed,
    Unauthenticated,
)
from jobd.cli.base.stdio import exit_code_of, streams
from jobd.cli.long_help import LongHelp
from jobd.node import config as configuration
from jobd.node.keys_command import keys
from jobd.service import commands as service
from jobd.system.loading import permanent_imports
from jobd.system.platforms import require_linux

if TYPE_CHECKING:
    from actors.core.security.invite_text import NodeInvite

# sysexits.h: data, unavailable, can't create, I/O, no permission, configuration.
_EXIT_CODES: Final[dict[type[JobdError], int]] = {
    Corrupt: 65,
    ActorUnavailable: 69,
    DataDirectory: 73,
    StorageFailed: 74,
    Forbidden: 77,
    Unauthenticated: 77,
    ConfigError: 78,
}
_PASSING: Final = 75  # what may be well when it is tried again
_INTERNAL: Final = 70


class _Commands(click.Group):
    def invoke(self, ctx: click.Context) -> Any:
        """Run a command. If it fails, print the cause and the remedy, and exit with their code."""
        try:
            return super().invoke(ctx)
        except JobdError as error:
            _say(error)
            sys.exit(_exit_code(error))


@click.group(cls=_Commands, context_settings={"help_option_names": ["-h", "--help"]})
@click.version_option(package_name="jobd-cluster", prog_name="jobd")
def cli() -> None:
    """Run a JobD node.

    Use `jobctl` to submit and manage jobs.
    """


@cli.command(
    cls=LongHelp,
    examples={
        "Start a node that keeps its data in ./jobd-data.": "jobd start",
        "Take the settings from a file.": "jobd start --config jobd.yaml",
        "Join a cluster with an invite.": "jobd start --join invite.txt --name pc",
    },
    sections={
        "Common options": "--config --data --name --slots --label",
        "Addresses": "--http --cluster --metrics",
        "Joining a cluster": "--join --join-token --join-token-file",
    },
)
@click.option(
    "--config",
    "config_file",
    type=click.Path(path_type=Path),
    help="Read the configuration from this YAML file.",
)
@click.option("--data", help="The data directory.  [default: ./jobd-data]")
@click.option("--name", help="The node's name.  [default: the host name]")
@click.option(
    "--http",
    metavar="HOST:PORT",
    help="Address to serve the HTTP API on.  [default: 127.0.0.1:8080]",
)
@click.option(
    "--cluster",
    metavar="HOST:PORT",
    help="Address to listen on for other nodes, the Python client and user actors.  "
    "[default: 127.0.0.1:7800]",
)
@click.option(
    "--metrics",
    metavar="HOST:PORT",
    help="Address to serve Prometheus metrics on.  [default: 127.0.0.1:9090]",
)
@click.option(
    "--slots",
    type=click.IntRange(1, 1024),
    help="How many jobs the node runs at the same time.  [default: one per CPU core]",
)
@click.option(
    "--label",
    "labels",
    multiple=True,
    metavar="K=V",
    help="Give the node a label that jobs can select. Repeatable.",
)
@click.option(
    "--log-level",
    type=click.Choice(["debug", "info", "warning", "error"]),
    help="The lowest severity to log.  [default: info]",
)
@click.option(
    "--log-format",
    type=click.Choice(["json", "pretty"]),
    help="The format of the node's log.  [default: pretty]",
)
@click.option(
    "--join",
    "join",
    multiple=True,
    metavar="INVITE|FILE|HOST:PORT",
    help="Join an existing cluster with an invite from `jobctl invite --node`, or with a file that "
    "contains it (`-` for stdin). With a join token, give a node's address instead, and repeat the "
    "option for more nodes.",
)
@click.option(
    "--join-token", metavar="TOKEN", help="The join token from `jobctl cluster token create`."
)
@click.option(
    "--join-token-file",
    metavar="FILE|-",
    help="Read the join token from a file, or from stdin with `-`. This is safer than "
    "--join-token, which other users can see in the process list.",
)
@click.option("--stop-jobs", is_flag=True, help="Cancel the node's running jobs when it stops.")
@click.option(
    "--insecure-no-auth",
    is_flag=True,
    help="Accept requests without a token. Only allowed if the HTTP API listens on loopback.",
)
def start(
    config_file: Path | None,
    stop_jobs: bool,
    join: tuple[str, ...],
    join_token: str | None,
    join_token_file: str | None,
    **options: Any,
) -> None:
    """Start a node and run it until SIGTERM or SIGINT.

    Running jobs keep running when the node stops, unless you pass --stop-jobs.
    """
    require_linux("jobd start")
    from jobd.node.upgrade.overlay import read_overlay
    from jobd.upgrade.launch import take_launch

    launch = take_launch()
    overlay = read_overlay(launch.overlay if launch else None)
    given = (config_file, dict(os.environ), _flags(options), overlay)
    load = partial(configuration.load, *given, inherits=True)
    config = load()
    with permanent_imports():
        from jobd.discovery.invite_source import may_block
        from jobd.node import boot
        from jobd.node.telemetry import logs

    logs.configure(config.log.level, config.log.format)
    token = partial(_join_token, join_token, join_token_file)
    invite = _invite(join, has_token=bool(join_token or join_token_file))
    peers, blocks = () if invite else join, any(map(may_block, join))
    boot.run(
        config, boot.Options(stop_jobs, peers, token, invite, launch, load, blocks, config_file)
    )


@cli.command()
@click.option(
    "--nodes",
    type=click.IntRange(1, 7),
    default=3,
    show_default=True,
    help="How many nodes to start.",
)
@click.option(
    "--data", help="Where to keep the nodes' data.  [default: ./jobd-dev, deleted on exit]"
)
@click.option(
    "--http",
    default="127.0.0.1:8080",
    show_default=True,
    metavar="HOST:PORT",
    help="Address of the first node's HTTP API. The other nodes use the following ports.",
)
def dev(nodes: int, data: str | None, http: str) -> None:
    """Run a local test cluster with demo jobs.

    Use `jobctl dev` to simulate failures and see how the cluster recovers.
    """
    require_linux("jobd dev")
    from jobd.dev.fork_server import ForkServer

    fork_server = ForkServer()  # it imports while this process does

    from jobd.dev import parent

    parent.run(nodes, data, http, fork_server)


@cli.command("force-epoch")
@click.option(
    "--data", required=True, help="The data directory of the surviving node, which must be stopped."
)
@click.option(
    "--new-cluster-id",
    is_flag=True,
    required=True,
    help="Confirm that the node leaves its old cluster permanently.",
)
@click.option("--yes", is_flag=True, help="Don't ask for confirmation.")
def force_epoch(data: str, new_cluster_id: bool, yes: bool) -> None:
    """Recover from the permanent loss of a quorum.

    This turns one stopped node into a new cluster in which it is the only voter. Any write that
    reached only the lost nodes is gone, even if it was acknowledged. The other nodes can't rejoin
    with their old data: delete everything in their data directories except keys/, work/, .cache/,
    isolated/ and containers/volumes/, and add them as new nodes.
    """
    require_linux("jobd force-epoch")
    from jobd.node.offline import force_alone

    force_alone(Path(data), confirm=None if yes else click.confirm, say=click.echo)


@cli.command()
@click.argument("address", required=False)
@click.option("--token", help="The API token.  [env: JOBD_TOKEN]")
def repl(address: str | None, token: str | None) -> None:
    """Open a Python prompt connected to a cluster.

    ADDRESS is the HOST:PORT of a node's cluster port, or its URL. It defaults to JOBD_ADDRESS, or
    to the cluster that jobctl would use. A program on stdin is run instead of the prompt.
    """
    from jobd.repl import console

    sys.stdout = sys.__stdout__  # a program hears itself that it can't write
    sys.exit(console.run(address, token))


def _invite(join: tuple[str, ...], *, has_token: bool) -> Callable[[], NodeInvite] | None:
    """Return the function that reads the invite of --join, or None if --join names addresses."""
    from actors.core.security.invite_text import is_invite, parse_node_invite
    from jobd.discovery.invite_source import read_invite

    is_address = all(re.fullmatch(r"[^/]*:[0-9]+", each) for each in join)
    if is_address or (has_token and not any(map(is_invite, join))):
        return None
    if len(join) > 1 or has_token:
        raise ConfigError(
            "an invite can't be combined with a join token or another --join",
            remedy="give only the invite, which contains the addresses and the token",
        )

    @cache  # stdin can be read only once
    def read() -> NodeInvite:
        try:
            return parse_node_invite(read_invite(join[0]))
        except InvalidInput as error:
            raise ConfigError(f"--join: {error.message}", remedy=error.remedy) from None

    return read


def _join_token(text: str | None, file: str | None) -> str:
    """Return the token to join with, "" for none. Raises ConfigError for an unreadable file."""
    if file is None:
        return text or ""
    try:
        return decoded(sys.stdin.buffer.read() if file == "-" else Path(file).read_bytes()).strip()
    except (OSError, UnicodeDecodeError) as error:
        why = getattr(error, "strerror", None) or "it is not a text file"
        raise ConfigError(f"--join-token-file {file}: {why}") from None


def _exit_code(error: JobdError) -> int:
    return _EXIT_CODES.get(type(error), _PASSING if error.retryable else _INTERNAL)


def _say(error: JobdError) -> None:
    click.echo(f"jobd: {error.message}", err=True)
    if error.remedy:
        click.echo(f"      {error.remedy}", err=True)


def _flags(options: dict[str, Any]) -> dict[str, Any]:
    names = {
        "data": "node.data",
        "name": "node.name",
        "slots": "node.slots",
        "http": "http.bind",
        "cluster": "cluster.bind",
        "metrics": "telemetry.metrics",
        "log_level": "log.level",
        "log_format": "log.format",
    }
    flags = {
        names[key]: value for key, value in options.items() if key in names and value is not None
    }
    if options["insecure_no_auth"]:
        flags["auth.enabled"] = False
    if options["labels"]:
        flags["node.labels"] = dict(_label(text) for text in options["labels"])
    return flags


def _label(text: str) -> tuple[str, str]:
    name, equals, value = text.partition("=")
    if not equals or not name:
        raise ConfigError(
            f"--label {text!r} must have the form K=V", remedy="for example --label zone=a"
        )
    return name, value


cli.add_command(keys)
cli.add_command(service.doctor)
cli.add_command(service.install)
cli.add_command(service.uninstall)


def main() -> None:
    """Run the command line."""
    with streams(stderr=False):  # a node's log goes on there when a full disk has room again
        code = exit_code_of("jobd", partial(cli, prog_name="jobd"))
    sys.exit(code)


if __name__ == "__main__":
    main()
