"""One container of containerd: its state, its output and the files that it leaves."""

from __future__ import annotations

import os
import re
import signal
import time
from collections.abc import Callable, Sequence
from pathlib import Path
from typing import BinaryIO, Final, NoReturn

from actors.backends.cri import messages as cri
from actors.backends.cri.client import CriError
from actors.backends.job_folders.sent_files import Stamp
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.log_record import STDERR
from actors.folders.archives import TAR_END
from actors.runners.job_supervisor.containers.cri.creation import SECRETS_LABEL, Site, create
from actors.runners.job_supervisor.containers.cri.directories import stray_mark
from actors.runners.job_supervisor.containers.cri.errors import refusing, responding
from actors.runners.job_supervisor.containers.cri.files import (
    copy_paths,
    fetch_output,
    files_root,
    write_artifacts,
)
from actors.runners.job_supervisor.containers.cri.log_file import LogFile
from actors.runners.job_supervisor.containers.cri.ports import published_by
from actors.runners.job_supervisor.containers.engine import IMAGE_LABEL, Found, Image, Log, Search
from actors.runners.job_supervisor.containers.problems import (
    DISPLACED,
    ENGINE_STOPPED,
    NOT_STARTED,
    REMOVED,
    CannotStartError,
    cannot,
)
from actors.runners.job_supervisor.containers.work import WORK, is_within, normal_path

# CRI has no call that waits, so a container is polled: often at first, and less often with time.
_POLL_S: Final = (0.005, 0.2)
_POLL_SHARE: Final = 0.05  # of the time since its last output
_REMOVAL_S: Final = 0.5  # whoever removes a sandbox kills its container first, and then stops it
_CANT_EXEC: Final = re.compile(r'exec: ("[^"]*": .*?)(: unknown)?$')
_MISSING: Final = re.compile("not found|no such file")


class CriHandle:
    """Implements `Handle`."""

    reads_any_path = False

    def __init__(self, site: Site, attempt: str, launch: Launch, log: Log) -> None:
        self._site = site
        self._client = site.client
        self._attempt = attempt
        self._launch = launch
        self._log = log
        self._places = site.directories.of(attempt)
        self._id = ""
        self._state = cri.ContainerState()  # as it was last found
        self._file: LogFile | None = None

    def find(self) -> Found | None:
        """Return the container's state, or None if there is no container."""
        with responding():
            listed = self._client.containers(self._site.labels(self._attempt))
            ids = [each.id for each in listed if self._id in ("", each.id)]
            state = self._client.state(ids[0]) if ids else None
        if state is None:
            return None
        self._id, self._state = ids[0], state
        started_ns, code = state.started_ns, state.exit_code
        if not started_ns and (failure := _CANT_EXEC.search(state.message)):
            # With Docker, the init process starts and then exits as a shell does.
            started_ns, code = state.finished_ns, 127 if _MISSING.search(failure[1]) else 126
        return Found(
            id=self._id,
            is_running=state.state == cri.RUNNING,
            started_ms=started_ns // 1_000_000,
            ended_ms=state.finished_ns // 1_000_000,
            code=code,
            out_of_memory=state.reason == "OOMKilled",
            image=state.labels.get(IMAGE_LABEL, ""),
        )

    def image_has_any(self, image: Image, paths: Sequence[str]) -> bool:
        """Return False, because CRI can't read an image."""
        return False

    def image_folder(self, image: Image, source: str, directory: Path) -> NoReturn:
        """Refuse, because CRI can't read an image."""
        raise CannotStartError(
            f"this node's containerd can't keep the image's directory {source} for a workspace "
            "or a resumable job; set `cwd: /jobd/work`, or run the job on a node with Docker or "
            "Podman"
        )

    def create(
        self, launch: Launch, image: Image, work_at: str, is_given_up: Callable[[], bool]
    ) -> str:
        """Create the sandbox and the container."""
        try:
            with refusing(NOT_STARTED):
                self._id = create(self._site, self._attempt, launch, image, is_given_up)
        except OSError as error:
            raise cannot("its directories can't be written", str(error)) from None
        self._file = LogFile(self._places.memory, self._log, is_inherited=False)
        return self._id

    def start(self) -> None:
        """Start the container that was created."""
        with refusing(NOT_STARTED):
            try:
                self._client.start(self._id)
            except CriError as error:
                if (failure := _CANT_EXEC.search(str(error))) is None:
                    raise
                self._log.write(STDERR, f"can't run {failure[1]}\n".encode())

    def pid(self) -> int:
        """Return the container's first process on this machine, or 0."""
        with responding():
            return self._client.pid(self._id)

    def ports(self) -> tuple[str, ...]:
        """Return the running container's `ports`, each with the port that it has on the node."""
        with responding():
            sandboxes = self._client.sandboxes(self._site.labels(self._attempt))
        return tuple(port for each in sandboxes for port in published_by(each))

    def _output(self) -> LogFile | None:
        """Return the container's output, unless it has secrets that are no longer known."""
        is_maskable = self._launch.container is not None or SECRETS_LABEL not in self._state.labels
        if self._file is None and is_maskable:
            self._file = LogFile(self._places.memory, self._log, is_inherited=True)
        return self._file

    def follow(self) -> None:
        """Log the output that the log lacks, until the container ends."""
        output, heard_at = self._output(), time.monotonic()
        least_s, most_s = _POLL_S
        while True:
            while output is not None and output.read():
                heard_at = time.monotonic()
            with responding():
                state = self._client.state(self._id)
            if state is None or state.state != cri.RUNNING:
                return
            time.sleep(min(least_s + (time.monotonic() - heard_at) * _POLL_SHARE, most_s))

    def read_rest(self) -> None:
        """Log the output that the log lacks of a container that has exited."""
        if (output := self._output()) is not None:
            output.read_rest()
        if 0 < self._state.finished_ns < self._client.started_ns():
            self._log.note(
                "its last output may be missing: containerd has restarted since it ended"
            )

    def loss(self, *, was_away: bool) -> str:
        """Return why the exit code can't be trusted. A monitor keeps it if containerd dies."""
        if stray_mark(self._site.owner, self._attempt).exists():
            return DISPLACED
        state = self._state
        if state.state != cri.EXITED or state.reason == "Unknown":
            return ENGINE_STOPPED
        if state.exit_code != 128 + signal.SIGKILL or state.reason == "OOMKilled":
            return ""
        time.sleep(_REMOVAL_S)
        with responding():
            sandboxes = self._client.sandboxes(self._site.labels(self._attempt))
        return REMOVED if all(each.is_stopped for each in sandboxes) else ""

    def fetch_output(self, path: Path, most: int) -> None:
        """Copy $JOBD_OUTPUT to a path."""
        fetch_output(self._places.disk, path, most)

    def changes(self) -> frozenset[str]:
        """Return no paths, because CRI can't read a container."""
        return frozenset()

    def copy_artifacts(self, search: Search, archive: BinaryIO) -> dict[str, Stamp]:
        """Append a tar archive of the matches to a file, and return its unwritten files."""
        launch = self._launch
        assert launch.work is not None, "a job with artifacts has a directory"
        root = files_root(self._places.disk, Path(launch.work.directory)).resolve()
        base = root / search.base.lstrip("/")
        if launch.folder and is_within(search.base, [WORK]):
            base = Path(launch.folder).resolve() / search.base.removeprefix(WORK).lstrip("/")
        mounted_whole = [WORK] if is_within(search.base, [WORK]) else copy_paths(launch.work)

        unwritten: dict[str, Stamp] = {}

        def is_wanted(name: str, stamp: Stamp) -> bool:
            path = normal_path(f"{search.base}/{name}")
            if not is_within(path, mounted_whole):
                return False
            as_sent = search.written.sent.get(path) if search.written else None
            if as_sent != (stamp.size_bytes, stamp.modified_ns // 10**9):
                return True
            if search.takes_unwritten:
                unwritten[name] = stamp
            return search.takes_unwritten

        has_links = os.path.realpath(base) != str(base)
        if has_links:
            archive.write(TAR_END)
        else:
            write_artifacts(base, search.patterns, archive, is_wanted)
        return unwritten
