"""Prepare the setup of a change beside the running node, which stays as it is if that fails."""

from __future__ import annotations

import asyncio
import hashlib
import os
import secrets
import sys
from collections.abc import Callable, Mapping
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors import limits
from actors.errors import DataDirectory, InvalidInput, JobdError
from actors.folders.windows_drive import real_free_bytes
from actors.model.codec import SCHEMA
from jobd.node.upgrade.overlay import encoded
from jobd.node.upgrade.steps import run_step
from jobd.release.installed import read_manifest, release_in
from jobd.release.installer.cleaning import remove_unused
from jobd.release.installer.manifest import Manifest
from jobd.system.atomic_file import write_atomically
from jobd.upgrade.changes import Fetch
from jobd.upgrade.launch import Launch
from jobd.upgrade.state import State

_INCOMING: Final = "incoming.zip"
_OVERLAYS: Final = "settings-*.json"
_MIB: Final = 1 << 20
_STEP_CHARACTERS: Final = 200


class Preparation:
    """The work for one change. Methods raise JobdError or OSError, and name their `step`."""

    def __init__(self, launch: Launch, level: Callable[[], int]) -> None:
        self.step = "recording the change"
        self.detail = ""
        self.setup = replace(launch.state.current, schema=SCHEMA)
        self._launch = launch
        self._folder = Path(launch.folder)
        self._level = level

    async def install(self, digest: str, extras: list[str], fetch: Fetch) -> None:
        """Build the environment of the release with a digest."""
        await self._need_room(limits.UPGRADE_ROOM_BYTES)
        self._enter("fetching the release")
        archive = self._folder / _INCOMING
        try:
            await asyncio.wait_for(fetch(archive), limits.UPGRADE_STEP_S)
        except TimeoutError:
            raise JobdError(f"it did not finish within {limits.UPGRADE_STEP_S} s") from None
        self._enter("checking the release")
        manifest = await asyncio.to_thread(_verified, archive, digest)
        _check_fit(manifest, extras, self._level())
        self._enter(f"installing {manifest.version}")
        environment = self._folder / f"{manifest.version}-{secrets.token_hex(4)}"
        command = [sys.executable, "-I", str(archive), "--environment", str(environment)]
        command += [word for extra in extras for word in ("--extra", extra)]
        await run_step(command, os.environ, limits.UPGRADE_STEP_S, self._report)
        if await asyncio.to_thread(release_in, environment) is None:
            raise JobdError("the installer left no complete environment")
        self.setup = replace(self.setup, release=environment.name, schema=manifest.schema)

    async def configure(self, settings: Mapping[str, str]) -> None:
        """Write an overlay with these settings."""
        self._enter("writing the settings")
        name = _OVERLAYS.replace("*", secrets.token_hex(4)) if settings else ""
        if name:
            file = self._folder / name
            await asyncio.to_thread(write_atomically, file, encoded(settings), sync=True)
        self.setup = replace(self.setup, overlay=name)

    async def check(self, formats: dict[str, int]) -> None:
        """Have the new setup's release check that it can take over."""
        await self._need_room(limits.RESTART_ROOM_BYTES)
        self._enter("checking the configuration")
        launch = replace(self._launch, state=State(current=self.setup))
        launch = replace(launch, checks_only=True, formats=formats)
        await run_step(launch.arguments, launch.environment, limits.CHANGE_CHECK_S)

    async def check_return(self, check: Callable[[], None]) -> None:
        """Check that a rollback would be able to start the node."""
        self._enter("checking that the node could return")
        await asyncio.to_thread(check)

    def _enter(self, step: str) -> None:
        self.step, self.detail = step, ""

    def _report(self, line: str) -> None:
        self.detail = line[:_STEP_CHARACTERS]

    async def _need_room(self, needed: int) -> None:
        self._enter("checking the disk")
        free = await asyncio.to_thread(real_free_bytes, self._folder)
        if free < needed:
            raise DataDirectory(
                f"{self._folder} has {free // _MIB} MiB free, and needs {needed // _MIB} MiB",
                remedy="Free up space on that disk.",
            )


def clean_up(folder: Path, states: list[State]) -> None:
    """Delete the environments and overlays that no state names and no process uses. Blocks."""
    setups = [setup for state in states for setup in (state.current, state.running)]
    remove_unused(folder, [folder / setup.release for setup in setups if setup.release])
    overlays = {setup.overlay for setup in setups}
    for file in (folder / _INCOMING, *folder.glob(_OVERLAYS)):
        if file.name not in overlays:
            file.unlink(missing_ok=True)


def _verified(archive: Path, digest: str) -> Manifest:
    with archive.open("rb") as file:
        found = hashlib.file_digest(file, "sha256").hexdigest()
    if found != digest:
        raise InvalidInput(f"its SHA-256 is {found} instead of {digest}", remedy="Send it again.")
    return read_manifest(archive)


def _check_fit(release: Manifest, extras: list[str], level: int) -> None:
    if release.schema < level:
        raise InvalidInput(
            f"{release.version} reads schema version {release.schema}, but the cluster uses "
            f"version {level}",
            remedy="Choose a newer release.",
        )
    if missing := [extra for extra in extras if extra not in release.extras]:
        raise InvalidInput(
            f"{release.version} has no extra {missing[0]!r}",
            remedy=f"Its extras are: {', '.join(release.extras)}.",
        )
