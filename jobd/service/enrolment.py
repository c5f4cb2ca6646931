"""Prepare the data directory of a new service: its owner, its keys and its place in a cluster.

The node joins its cluster before the service exists. A bad invite is thus reported at once, leaves
nothing behind, and a good one is never stored.
"""

from __future__ import annotations

import json
import os
import pwd
import shutil
import subprocess
from contextlib import ExitStack, suppress
from functools import partial
from pathlib import Path

from actors.core.security.invite_text import NodeInvite
from actors.errors import ConfigError, DataDirectory
from jobd.node.data.data_directory import restored_from
from jobd.node.data.link_keys import LinkKeys
from jobd.release.installed import lasting_program
from jobd.service.account import as_owner_of, create_system_user, remove_system_user, system_user
from jobd.service.plan import Plan


def has_joined(data: Path) -> bool:
    """Return whether a cluster has admitted the node of a data directory."""
    with suppress(OSError, ValueError, KeyError):
        identity = json.loads((data / "node.json").read_text())
        return bool(identity["cluster"] != identity["id"])
    return False


def has_served(data: Path) -> bool:
    """Return whether a node has ever accepted requests with this data directory."""
    return (data / "admin.token").exists()


def enrol(plan: Plan, invite: NodeInvite | None, *, home: Path | None) -> None:
    """Create the parts that are missing, and join with an invite if there is one.

    A system service gets a user with this `home`. If anything fails before a cluster has admitted
    the node, remove the new parts again. Raises the errors of joining, ConfigError, DataDirectory
    and OSError.
    """
    data = plan.data
    with ExitStack() as undo:
        user = None if home is None else _user_with_home(home, undo)
        try:
            if not data.exists():
                data.parent.mkdir(parents=True, exist_ok=True)
                data.mkdir(mode=0o700)
                undo.callback(shutil.rmtree, data)
            if user is not None and {entry.name for entry in data.iterdir()} <= {"lost+found"}:
                os.chown(data, user.pw_uid, user.pw_gid)
            elif user is not None and restored_from(data) and not has_served(data):
                _hand_over(data, user)
        except OSError as error:
            remedy = "Set node.data to a directory that this user can create."
            raise DataDirectory(f"{data} can't be used: {error.strerror}", remedy=remedy) from None
        try:
            as_owner_of(data, partial(_enrol_as_owner, plan, invite))
        except BaseException:
            if has_joined(data):  # the invite is used up, so the next attempt continues from here
                undo.pop_all()
            raise
        undo.pop_all()


def _hand_over(data: Path, user: pwd.struct_passwd) -> None:
    """Give the service's user a directory that root has restored, without following links."""
    for _, folders, files, fd in os.fwalk(data.resolve(), topdown=False):
        for name in (*folders, *files):
            os.chown(name, user.pw_uid, user.pw_gid, dir_fd=fd, follow_symlinks=False)
    os.chown(data, user.pw_uid, user.pw_gid)


def _user_with_home(home: Path, undo: ExitStack) -> pwd.struct_passwd:
    """Return the user of the system service. An existing user keeps its home directory."""
    if (user := system_user()) is None:
        user = create_system_user(home)
        undo.callback(remove_system_user)
    if Path(user.pw_dir) == home:
        if not home.exists():
            home.mkdir(mode=0o700)
            undo.callback(shutil.rmtree, home)
        os.chown(home, user.pw_uid, user.pw_gid)
    return user


def _enrol_as_owner(plan: Plan, invite: NodeInvite | None) -> None:
    _check_program(str(lasting_program("jobd")))
    keys = LinkKeys(plan.data)
    if plan.config.http.public and keys.own() is None:
        keys.make()
    if invite:
        from jobd.node import boot  # it loads a whole node

        boot.join(plan.config, invite)


def _check_program(program: str) -> None:
    try:
        subprocess.run([program, "--version"], capture_output=True, text=True, check=True)  # noqa: S603
    except (OSError, subprocess.CalledProcessError) as error:
        cause = getattr(error, "strerror", None) or "it can't import JobD"
        raise ConfigError(
            f"the service's user can't run {program}: {cause}",
            remedy="Install JobD into a virtual environment that every user can read, such as "
            "/usr/local/jobd, and run `jobd install` from there.",
        ) from None
