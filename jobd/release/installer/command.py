"""The installer's command line, and the order of its steps."""

from __future__ import annotations

import argparse
import errno
import os
import subprocess
import sys
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import Final

from .archive import Archive
from .environment import build_environment, starts, without_python_settings
from .failure import InstallError
from .installation import SYSTEM, Installation, user_installation
from .interpreter import why_not_shared
from .programs import is_root, locked, program, run, say
from .repair_notice import add_repair_notice

_INTERRUPTED: Final = 130
_PIPE_BYTES: Final = 4096  # any pipe holds this much, and no valid invite is longer
_DESCRIPTION: Final = (
    "Install or upgrade JobD, and run a node as a service. As root, this installs into "
    f"{SYSTEM.root.as_posix()}, and otherwise into ~/.local. After a failure, repeat the command."
)


def make_parser(name: str | None = None) -> argparse.ArgumentParser:
    """Return the parser of the options."""
    parser = argparse.ArgumentParser(name, description=_DESCRIPTION, allow_abbrev=False)
    add = parser.add_argument
    add("--public", metavar="NAME", help="accept other machines, which reach this one at NAME")
    add(
        "--acme",
        metavar="URL",
        nargs="?",
        const="",
        help="get a certificate for NAME from Let's Encrypt or from URL, and accept its terms",
    )
    add("--join", metavar="INVITE", help="join a cluster; INVITE may be a file, or - for stdin")
    add("--restore", metavar="BACKUP", type=Path, help="restore a lost cluster from a backup")
    add("--skip-damaged", action="store_true", help="with --restore, leave out damaged files")
    add("--hold", action="store_const", const=True, help="with --restore, start no work yet")
    add("--no-hold", action="store_const", const=False, dest="hold", help="don't ask about --hold")
    add("--remote-upgrades", action="store_true", help="let admins upgrade and configure this node")
    add("--local-network", action="store_true", help="let laptops nearby connect directly")
    add("--share", metavar="DIR", action="append", default=[], help="let containers mount DIR")
    add(
        "--login",
        metavar="INVITE",
        nargs="?",
        const="",
        help="run no node: install the commands for your user, and log in if you give an invite",
    )
    add(
        "--extra",
        metavar="NAME",
        action="append",
        default=[],
        help="add an extra, such as s3; the installed extras are kept",
    )
    add("--environment", metavar="DIR", type=Path, help="only build an environment in DIR")
    return parser


def check_options(parser: argparse.ArgumentParser, options: argparse.Namespace) -> None:
    """Exit if the options contradict each other, or don't fit this machine."""
    for_node = bool(_node_options(options)) or options.join is not None
    logs_in = options.login is not None
    if options.environment and (for_node or logs_in):
        parser.error("--environment can be combined only with --extra")
    if logs_in and for_node:
        parser.error("--login runs no node, so it can be combined only with --extra")
    if options.join == "":
        parser.error("the invite of --join is empty")
    if for_node and sys.platform != "linux":
        parser.error("a node needs Linux; on Windows, run this command in WSL 2")
    if logs_in and is_root() and os.environ.get("SUDO_USER", "root") != "root":
        parser.error("--login installs for your own user, so run it without sudo")


def main(path: Path, arguments: Sequence[str]) -> int:
    """Install the archive at a path, and return the exit code."""
    parser = make_parser(path.name)
    options = parser.parse_args(arguments)
    check_options(parser, options)
    return reporting_failures(lambda: _carry_out(Archive(path.read_bytes()), options, arguments))


def reporting_failures(work: Callable[[], int]) -> int:
    """Do work whose files every user can read. Return its exit code, or explain its failure."""
    os.umask(0o022)
    try:
        if sys.platform != "win32" and is_root():
            _leave_foreign_home()
        return work()
    except InstallError as error:
        cause, remedy = error.cause, error.remedy
    except OSError as error:
        cause = f"{error.filename}: {error.strerror}" if error.filename else str(error)
        is_full = error.errno in (errno.ENOSPC, errno.EDQUOT)
        action = "Free 1 GiB on that disk" if is_full else "Fix that path or its permissions"
        remedy = f"{action}, and repeat the command."
    except KeyboardInterrupt:
        sys.stderr.write("\nInterrupted. Repeat the command to finish the installation.\n")
        return _INTERRUPTED
    sys.stderr.write(f"error: {cause}\n{remedy}\n")
    return 1


def _leave_foreign_home() -> None:
    """Where sudo keeps HOME, neither read settings from there nor leave root's files there."""
    if Path.home().exists() and Path.home().stat().st_uid != 0:
        os.environ["HOME"] = str(Path("~root").expanduser())
        for name in ("XDG_CACHE_HOME", "XDG_CONFIG_HOME", "UV_CACHE_DIR"):
            os.environ.pop(name, None)


def _carry_out(archive: Archive, options: argparse.Namespace, arguments: Sequence[str]) -> int:
    if options.environment:
        build_environment(archive, options.environment.absolute(), options.extra, may_move=True)
        return 0
    runs_node = sys.platform == "linux" and options.login is None
    installation = SYSTEM if runs_node and is_root() else user_installation()
    if installation is SYSTEM and (reason := why_not_shared(SYSTEM.root / "releases")):
        raise InstallError(
            f"root and the service can't share {SYSTEM.root}: {reason}",
            "Give that folder to root, set its mode to 755, and repeat the command.",
        )
    if not runs_node and installation.has_user_service():
        if options.extra:
            raise InstallError(
                "--login keeps the JobD that runs your node, so it can't add an extra",
                "Leave out --login to install this release and the extra for that node.",
            )
        say("Keeping the installed JobD, which runs your node. To upgrade it, leave out --login.")
        return _log_in(installation.root / "current", options.login)
    # Whoever pastes a line wants to use its invite, and not to roll back to the cluster's release.
    if (options.join or options.login) and (newer := installation.newer_than(archive)):
        copy, version = newer
        say(f"Keeping JobD {version}, which is newer than {archive.manifest.version}.")
        return _hand_over([sys.executable, "-I", copy, *arguments], None)
    archive.checked_extras(options.extra)
    with locked(installation.root):
        folder = _install(archive, installation, options, runs_node=runs_node)
        if runs_node:
            command = [str(program(folder, "jobd")), "install", *_node_options(options)]
            code = _hand_over([*command, "--join"] if options.join else command, options.join)
        else:
            code = _log_in(folder, options.login)
    if notice := installation.path_notice():
        say(f"\n{notice}")
    return code


def _install(
    archive: Archive, installation: Installation, options: argparse.Namespace, *, runs_node: bool
) -> Path:
    """Build the environment, and switch to it if it accepts this machine's configuration."""
    previous = installation.current()
    extras = {*options.extra, *installation.kept_extras(archive)}
    if not runs_node:
        extras.add("numpy")  # so that the prompt can receive arrays
    folder = installation.folder_for(archive, extras)
    if folder == previous and not starts(folder):
        folder = folder.with_name(f"{folder.name}-repaired")  # never touch the current environment
    build_environment(
        archive, folder, extras, is_shared=installation is SYSTEM, is_service=runs_node
    )
    add_repair_notice(folder, installation, runs_node=runs_node)
    if runs_node:
        _rehearse(folder, archive.manifest.version, options)
    installation.switch_to(folder)
    say(f"Installed jobd and jobctl {archive.manifest.version} in {installation.commands}.")
    if previous is None and (notice := installation.pip_notice(archive, extras)):
        say(notice)
    if previous != folder:
        installation.clean(keep=[folder, previous])
    return folder


def _rehearse(folder: Path, version: str, options: argparse.Namespace) -> None:
    """Raise InstallError if `jobd install` would reject the settings, invite or cluster."""
    words, invite = _node_options(options), options.join or ""
    if os.path.isfile(invite):  # noqa: PTH113 - Path may raise
        words, invite = [*words, f"--join={invite}"], ""
    elif invite not in ("", "-"):  # stdin can be read only once
        words.append("--join=-")
    run(
        [program(folder, "jobd"), "install", "--dry-run", *words],
        failure=f"JobD {version} can't run this machine's node",
        remedy="The commands and the service are unchanged.",
        environment=without_python_settings(),
        stdin=invite,
    )


def _log_in(folder: Path, invite: str | None) -> int:
    return _hand_over([program(folder, "jobctl"), "login"], invite) if invite else 0


def _node_options(options: argparse.Namespace) -> list[str]:
    words = [] if options.public is None else [f"--public={options.public}"]
    words += [] if options.acme is None else [f"--acme={options.acme}"]
    words += [f"--restore={options.restore.absolute()}"] if options.restore else []
    words += ["--skip-damaged"] if options.skip_damaged else []
    words += [] if options.hold is None else ["--hold" if options.hold else "--no-hold"]
    words += ["--local-network"] if options.local_network else []
    words += ["--remote-upgrades"] if options.remote_upgrades else []
    return words + [f"--share={folder}" for folder in options.share]


def _hand_over(command: Sequence[str | Path], invite: str | None) -> int:
    """Run a command of JobD. It reads the invite from a pipe, where other users can't see it."""
    words, text, pipes = [str(word) for word in command], None, []
    if invite and (invite == "-" or os.path.isfile(invite)):  # noqa: PTH113 - Path may raise
        words.append(invite)
    elif invite and sys.platform == "linux" and os.isatty(0):  # JobD may have a question
        source, sink = os.pipe()
        os.write(sink, os.fsencode(invite)[:_PIPE_BYTES])
        os.close(sink)
        words, pipes = [*words, f"/dev/fd/{source}"], [source]
    elif invite:
        words, text = [*words, "-"], os.fsencode(invite)
    environment = without_python_settings()
    code = subprocess.run(words, input=text, env=environment, pass_fds=pipes).returncode  # noqa: S603
    return code if code >= 0 else 1
