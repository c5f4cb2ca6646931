"""The directory of one attempt on a Ray worker.

<home>/
    work/                 the working directory, unless the job has a `cwd`
    checkpoint/           $JOBD_CHECKPOINT
    environment/          the thin environment of a command with a project
    input.json, output    $JOBD_INPUT and $JOBD_OUTPUT
    .jobd-*/              the large arguments and results of a Python function
"""

from __future__ import annotations

import asyncio
import tarfile
from contextlib import ExitStack, suppress
from pathlib import Path

from actors.backends.job_folders.other_files import LastCopy, OtherFiles
from actors.backends.job_folders.regular_copies import copy_regularly
from actors.core.files.patterns import Patterns
from actors.core.python.variables import ARGUMENT_FILES, ARGUMENTS, RESULT_FILES, RESULTS
from actors.errors import InvalidInput
from actors.folders.removing import remove_tree
from actors.folders.state_archive import CHECKPOINT, WORK
from actors.runners.ray_gateway.wire import Channel, Launch, Message, archives_of
from actors.runners.ray_gateway.worker.archives import extract, receive_archive, send_matches
from actors.runners.ray_gateway.worker.datasets import CachedDataset
from actors.runners.ray_gateway.worker.saved_state import SavedState, WrittenFiles


class Home:
    """`variables` tell the job where its files are."""

    def __init__(self, channel: Channel, launch: Launch, path: Path) -> None:
        self.path = path
        self.output = path / "output"
        self.cwd = Path(launch["cwd"] or path / WORK)
        self.variables = {"JOBD_OUTPUT": str(self.output)}
        state = launch["state"]
        self._left_out = left_out = set(state["left_out"] if state else ())
        skips = left_out.__contains__
        self.state = SavedState(channel, path, state["folders"], skips) if state else None
        self._written = WrittenFiles(channel, path, left_out)
        self._others: OtherFiles | None = None
        self._channel = channel
        self._launch = launch
        self._work = path / WORK
        self._datasets = list(map(CachedDataset, launch["datasets"]))
        self._secrets: list[Path] = []
        self._sent: list[str] = []  # the paths of the artifacts
        self.in_use = ExitStack()

    async def fill(self, given: bytes) -> None:
        """Write the job's input and files, and wait for `go`. Raises OSError, TarError."""
        channel, launch, work = self._channel, self._launch, self._work
        self.path.mkdir(0o700, exist_ok=True)
        work.mkdir(0o700)
        if launch["has_input"]:
            self.variables["JOBD_INPUT"] = str(self.path / "input.json")
            (self.path / "input.json").write_bytes(given)
        if launch["has_result_files"]:
            self.variables[RESULTS] = str(self.path / RESULT_FILES)
        if self.state is not None:
            (self.path / CHECKPOINT).mkdir(0o700)
            self.variables["JOBD_CHECKPOINT"] = str(self.path / CHECKPOINT)
        if launch["files"]:
            await receive_archive(channel, launch["files"], self._unpack)
        with suppress(FileNotFoundError):  # the artifacts must not include a call's arguments
            moved = (work / ARGUMENT_FILES).rename(self.path / ARGUMENT_FILES)
            self.variables[ARGUMENTS] = str(moved)
        for dataset in self._datasets:
            await dataset.place(channel, work, self.in_use)
        for target, value in launch["secret_files"].items():
            self._write_secret(target, value)
        if self.state is not None:
            await self.state.note_start()
        if not launch["cwd"] and (terms := launch["folder_terms"]):
            await self._written.note_start()
            paths = [name.removeprefix(f"{WORK}/") for name in self._written.given]
            self._others = OtherFiles(self._written, terms[0], paths, launch["artifacts"])
        if archives_of(launch):
            channel.post("ready")
            await channel.receive()

    def _unpack(self, archive: tarfile.TarFile, _size_bytes: int) -> None:
        extract(archive, self.path if self.state else self._work, is_state=self.state is not None)

    def _write_secret(self, target: str, value: str) -> None:
        file = (self._work / target).parent.resolve() / Path(target).name
        if not file.is_relative_to(self._work.resolve()) or file.is_dir():
            raise OSError(f"other files are in the way of {target}; change the secret's target")
        file.parent.mkdir(0o700, parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        file.touch(0o600)
        file.write_bytes(value.encode())
        self._secrets.append(file)
        self._left_out.add(str(file.relative_to(self.path.resolve())))  # it may be behind a link

    def start_copies(self) -> list[asyncio.Task[None]]:
        """Start the tasks that make regular copies."""
        state, copies = self._launch["state"], []
        if self.state is not None and state and state["copy_every_s"]:
            copies.append(copy_regularly(self.state, state["copy_every_s"]))
        if self._others is not None and (every_s := self._launch.get("copy_every_s")):
            copies.append(self._others.copy_regularly(every_s))
        return list(map(asyncio.create_task, copies))

    def obey(self, order: Message) -> None:
        """Take an order of the gateway, if it is about copies."""
        if order["op"] == "reserved":
            self._written.reservations.put_nowait((order["wait_s"], order["room_bytes"]))
        for carrier in filter(None, (self.state, self._written)):
            if order["op"] == "start_over" and order["part"] == carrier.part:
                carrier.start_over()

    async def dataset_damage(self) -> str:
        """Return why a job that has ended may have read wrong data, or an empty text."""
        found = [await asyncio.to_thread(each.damage) for each in self._datasets]
        return next(filter(None, found), "")

    async def send_state(self) -> str:
        """Send the saved state, or return why that fails."""
        try:
            if self.state is not None:
                await self.state.send_last()
        except OSError as error:
            return str(error)
        return ""

    async def send_artifacts(self, *, has_succeeded: bool) -> str:
        """Send the artifacts and a function's result, but no secret, or return why that fails."""
        try:
            for file in self._secrets:
                with suppress(FileNotFoundError, IsADirectoryError, NotADirectoryError):
                    file.unlink()
            top = self.cwd.resolve() if self._launch["cwd"] else self.cwd
            wanted = {top: self._launch["artifacts"]} if self._launch["artifacts"] else {}
            if has_succeeded and (self.path / RESULT_FILES).exists():
                wanted[self.path] = [RESULT_FILES]
            if wanted:
                self._sent = await send_matches(self._channel, wanted)
        except (OSError, tarfile.TarError, InvalidInput) as error:
            return f"its artifacts can't be read on the Ray worker: {error}"
        return ""

    async def send_others(self, ran_s: float, exit_code: int | None) -> LastCopy:
        """After the artifacts, send the other files. A job that was stopped has no `exit_code`."""
        if self._others is None:
            return LastCopy()
        sent, unmatched = set(self._sent), Patterns(self._launch["artifacts"]).unmatched(self._sent)
        return await self._others.send_last(sent, ran_s, exit_code, has_unmatched=bool(unmatched))

    def remove(self) -> None:
        """Delete the directory, and release the datasets and the environment."""
        self.in_use.close()
        with suppress(OSError):
            remove_tree(self.path)
