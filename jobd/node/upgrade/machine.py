"""Carry out changes in a running node, confirm its trial, and clean up after both."""

from __future__ import annotations

import asyncio
import logging
import os
import signal
from collections.abc import Callable
from contextlib import suppress
from importlib.util import find_spec
from pathlib import Path
from typing import Final, Protocol, cast

from msgspec.structs import replace

from actors import limits
from actors.errors import Conflict, DataDirectory, Forbidden, InvalidInput, JobdError
from actors.model.codec import SCHEMA
from actors.model.extras import EXTRAS
from jobd import __version__
from jobd.node.config import Config
from jobd.node.upgrade import overlay
from jobd.node.upgrade.preparation import Preparation, clean_up
from jobd.release.installed import own_release
from jobd.release.installer.manifest import environment_manifest
from jobd.upgrade import changes
from jobd.upgrade.changes import Change, Fetch, MachineStatus, Progress
from jobd.upgrade.launch import Launch
from jobd.upgrade.state import State, advertised_schema, begun, confirmed, ended, on_trial
from jobd.upgrade.state_file import has_had_state, read_state, releases_folder, write_state

_log: Final = logging.getLogger(__name__)
_LOOK_S: Final = 0.25
_RESPONSE_S: Final = 1.0  # for the response to the request that began the change
_EXIT_S: Final = 30 + limits.ALERT_SEND_S
_CLEANING_S: Final = 600.0
_ID_CHARACTERS: Final = 128


class RunningNode(Protocol):
    """The node whose machine this is. A node that restarts from a snapshot is a new object."""

    @property
    def level(self) -> int:
        """The cluster schema version."""

    @property
    def waits_for(self) -> str:
        """What the node waits for before it takes work, or an empty string."""

    def stay_awake(self) -> None:
        """Ask the machine not to sleep for a while."""


class LocalMachine:
    """Implements `Machine` for the life of a node's process. Without a `launch`, it refuses.

    `formats` are those of the node's files, and `stop` makes the node exit without its jobs.
    `check_return` blocks, and raises JobdError if the node couldn't start again as it is.
    """

    def __init__(
        self,
        config: Config,
        launch: Launch | None,
        formats: dict[str, int],
        stop: Callable[[], None],
        check_return: Callable[[], None] = lambda: None,
    ) -> None:
        self._folder = releases_folder(Path(config.node.data))
        self._launch = launch
        self._formats = formats
        self._stop = stop
        self._check_return = check_return
        self._refusal = _refusal(config, launch, self._folder)
        self._state = State() if launch is None else launch.state
        self._settings = overlay.read_settings(launch.overlay if launch else None)
        self._release = own_release()
        self._extras = self._release.extras if self._release else _extras_from_pip()
        self._commands = _other_commands(launch)
        self._node: RunningNode | None = None
        self._work: Preparation | None = None
        self._trial_step = "starting the node"
        self._turn = asyncio.Lock()  # for the folder
        self._upkeep: asyncio.Task[None] | None = None
        self._changing: asyncio.Task[None] | None = None
        self.is_restarting = False

    @property
    def schema(self) -> int:
        """The newest schema that the node may tell the cluster that it reads."""
        return advertised_schema(self._state, SCHEMA)

    def status(self) -> MachineStatus:
        """Return the current status."""
        progress = None
        if (last := self._state.last) is not None:
            kind, state = cast(changes.Kind, last.kind), cast(changes.State, last.state)
            step = self._step if self._is_busy else ""
            progress = Progress(last.id, kind, state, step, last.reason)
        digest = self._release.digest if self._release else ""
        return MachineStatus(
            __version__,
            self._refusal,
            digest,
            self._extras,
            self._settings,
            progress,
            self._commands,
        )

    def begin(self, change: Change, fetch: Fetch | None = None) -> MachineStatus:
        """Start a change in the background. Raises Forbidden, InvalidInput, Conflict."""
        if self._refusal:
            remedy = "Its owner can allow them with `jobd install --remote-upgrades` there."
            raise Forbidden(self._refusal, remedy=remedy)
        if not 0 < len(change.id) <= _ID_CHARACTERS:
            raise InvalidInput(f"the id of a change has 1 to {_ID_CHARACTERS} characters")
        if self._state.knows(change.id):
            return self.status()
        if change.kind == "upgrade" and os.geteuid() == 0:
            raise Forbidden(
                "the node runs as root, and root never runs code from the data directory",
                remedy="Upgrade it on the machine itself, or run it as another user.",
            )
        settings = overlay.changed(self._settings, change)
        if self._is_busy:
            raise Conflict(
                f"the node is in the middle of another change: {self._step}",
                remedy="Try again when that change has ended.",
            )
        assert self._launch is not None, "else the node refuses"
        self._state = begun(self._state, change.id, change.kind)
        work = self._work = Preparation(replace(self._launch, state=self._state), self._level)
        self._changing = asyncio.create_task(self._carry_out(change, work, settings, fetch))
        return self.status()

    def attach(self, node: RunningNode) -> None:
        """Serve this node from now on."""
        self._node = node

    def start(self) -> None:
        """Begin the background work, once the node serves requests. Repeating this is harmless."""
        self._upkeep = self._upkeep or asyncio.create_task(self._look_after())

    @property
    def _is_busy(self) -> bool:
        return self._state.last is not None and self._state.last.state in ("preparing", "trial")

    @property
    def _step(self) -> str:
        if self._work is None:
            return self._trial_step
        return ": ".join(filter(None, (self._work.step, self._work.detail)))

    def _level(self) -> int:
        assert self._node is not None, "requests arrive through a node"
        return self._node.level

    async def _save(self, state: State) -> None:
        """Continue with a state once it is durable. Raises DataDirectory."""
        await asyncio.to_thread(write_state, self._folder, state)
        self._state = state

    # -- a change

    async def _carry_out(
        self, change: Change, work: Preparation, settings: dict[str, str], fetch: Fetch | None
    ) -> None:
        _log.info("preparing a remote %s (%s)", change.kind, change.id)
        awake = asyncio.create_task(self._stay_awake())
        async with self._turn:
            try:
                await self._prepare(change, work, settings, fetch)
                await self._save(on_trial(self._state, work.setup, SCHEMA))
            except Exception as error:  # a change must never end the node
                reason = f"{work.step} failed: {_cause(error)}"
                _log.warning("the remote %s is given up: %s", change.kind, reason)
                self._state = ended(self._state, "failed", reason)
                await self._tidy()
            else:
                await self._restart()
            finally:
                awake.cancel()

    async def _prepare(
        self, change: Change, work: Preparation, settings: dict[str, str], fetch: Fetch | None
    ) -> None:
        await self._save(self._state)
        await work.check_return(self._check_return)
        if change.kind == "upgrade":
            assert fetch is not None, "an upgrade has an archive"
            await work.install(change.digest, sorted({*self._extras, *change.extras}), fetch)
        if change.set or change.unset:
            await work.configure(settings)
        await work.check(self._formats)
        await work.check_return(self._check_return)  # an installation takes a while

    async def _restart(self) -> None:
        _log.info("restarting for a trial; running jobs continue")
        self._work, self._trial_step, self.is_restarting = None, "restarting", True
        await asyncio.sleep(_RESPONSE_S)
        signal.alarm(_EXIT_S)  # the kernel ends a process that hangs on its way out
        self._stop()

    async def _stay_awake(self) -> None:
        while self._node is not None:
            self._node.stay_awake()
            await asyncio.sleep(limits.TRIAL_STEADY_S)

    # -- the trial, and afterwards

    async def _look_after(self) -> None:
        while self._state.has_started_trial:
            await self._hold_session()
            try:
                await self._save(confirmed(self._state))
            except DataDirectory as error:
                _log.error("the trial can't be confirmed: %s", error.message)
            else:
                _log.info("the trial has succeeded")
        while True:
            async with self._turn:
                if not self._is_busy:
                    await self._tidy()
            await asyncio.sleep(_CLEANING_S)

    async def _hold_session(self) -> None:
        """Return once the node has been ready for work for TRIAL_STEADY_S without a break."""
        steady_s = 0.0
        while steady_s < limits.TRIAL_STEADY_S:
            assert self._node is not None, "the node serves requests"
            self._node.stay_awake()
            missing = self._node.waits_for
            step = f"waiting for {missing}" if missing else "checking that the node stays up"
            if step != self._trial_step:
                _log.log(logging.WARNING if missing else logging.INFO, "trial: %s", step)
                self._trial_step = step
            await asyncio.sleep(_LOOK_S)
            steady_s = 0.0 if missing else steady_s + _LOOK_S

    async def _tidy(self) -> None:
        """Store a state that a full disk kept in memory, and delete unused files."""
        try:
            await asyncio.to_thread(self._tidy_files, self._state)
        except OSError as error:
            _log.warning("%s can't be cleaned up: %s", self._folder, error)

    def _tidy_files(self, state: State) -> None:
        if not has_had_state(self._folder):
            return
        stored = read_state(self._folder)
        if stored is not None and stored != state and not self._refusal:
            with suppress(DataDirectory):
                write_state(self._folder, state)
                stored = state
        clean_up(self._folder, [state, stored or state])


def _other_commands(launch: Launch | None) -> str:
    """Return the version of the original installation, unless it is this one."""
    if launch is None or not launch.state.running.release:
        return ""
    manifest = environment_manifest(Path(launch.command[0]).resolve().parent.parent)
    version = launch.state.installation if manifest is None else manifest.version  # pip has none
    return "" if version == __version__ else version


def _refusal(config: Config, launch: Launch | None, folder: Path) -> str:
    if not config.node.remote_upgrades:
        return "the node was installed without --remote-upgrades, so it accepts no remote changes"
    if launch is None:
        return "the node was started without its launcher, so it accepts no remote changes"
    if Path(launch.folder).resolve() != folder.resolve():
        return "the node's launcher uses another data directory, so it accepts no remote changes"
    return ""


def _extras_from_pip() -> tuple[str, ...]:
    # `find_spec` raises if the parent package is missing.
    found = [extra for extra in EXTRAS if find_spec(extra.package.partition(".")[0])]
    return tuple([extra.name for extra in found if find_spec(extra.package)])


def _cause(error: Exception) -> str:
    if isinstance(error, JobdError):
        return ". ".join(filter(None, (error.message, error.remedy)))
    return str(error) if isinstance(error, OSError) else repr(error)
