"""Decide whether the service starts through the launcher, and what the owner has to know of it."""

from __future__ import annotations

from collections.abc import Iterator
from functools import partial
from pathlib import Path

from actors.model.codec import SCHEMA
from jobd import __version__
from jobd.node.config import Config
from jobd.release.installed import lasting_program, own_release, release_in
from jobd.service.account import as_owner_of
from jobd.upgrade.launcher import own_installation
from jobd.upgrade.state import State
from jobd.upgrade.state_file import forget_state, read_state, releases_folder

LAUNCHER = "jobd.upgrade.launcher"


def launcher_command(config: Config) -> list[str]:
    """Return the words that go before the node's command, if it needs the launcher.

    After the owner has withdrawn the permission, the node still needs a remote release that is too
    new for this installation to take over from.
    """
    data = Path(config.node.data)
    if not config.node.remote_upgrades and _state(data).current.schema <= SCHEMA:
        return []
    return [str(lasting_program("python")), "-I", "-m", LAUNCHER, str(data)]


def replaced_release(config: Config) -> Iterator[str]:
    """Say that this installation is about to replace a remote release, which may be newer."""
    data, own = Path(config.node.data), own_release()
    state = _state(data)
    stays = state.installation == own_installation().stamp and launcher_command(config)
    if stays or not state.current.release or state.current.schema > SCHEMA:
        return
    remote = as_owner_of(data, partial(release_in, releases_folder(data) / state.current.release))
    if remote is None:
        return
    yield f"JobD {__version__} replaces the remote release {remote.version}."
    if own is not None and (lost := sorted({*remote.extras} - {*own.extras})):
        options = " ".join(f"--extra {extra}" for extra in lost)
        yield f"Warning: the remote release had more extras. To keep them, install with {options}."


def settle(config: Config, unit: Path | None) -> Iterator[str]:
    """Drop the remote changes that no longer apply, and yield the lines for the owner."""
    data = Path(config.node.data)
    folder, current = releases_folder(data), _state(data).current
    if not launcher_command(config):
        as_owner_of(data, partial(forget_state, folder))
        if current.release or current.overlay:
            yield "The node no longer uses the release or the settings that it received remotely."
        return
    if config.node.remote_upgrades:
        yield "Admins of the cluster may upgrade, configure and restart this node remotely."
    if current.release and current.schema > SCHEMA:
        yield (
            f"Warning: the node keeps running {folder / current.release}, because this "
            "installation is too old for its data. Install that release or a later one here."
        )
    if unit is not None and LAUNCHER not in unit.read_text(errors="replace"):
        yield (
            f"Warning: {unit} doesn't start the launcher, so the node rejects remote changes. "
            "Copy `ExecStart` from the output of `jobd install --dry-run`."
        )


def _state(data: Path) -> State:
    return as_owner_of(data, partial(read_state, releases_folder(data))) or State()
