"""One container of Docker or Podman: its state, its output and the files that it leaves."""

from __future__ import annotations

import io
import signal
import socket
import threading
import time
from collections.abc import Callable, Iterable, Iterator, Sequence
from contextlib import AbstractContextManager, closing, contextmanager, nullcontext, suppress
from ipaddress import IPv4Address
from pathlib import Path
from typing import Any, BinaryIO, Final

from docker.api.client import APIClient
from docker.errors import APIError
from requests.exceptions import HTTPError

from actors.backends.job_folders.sent_files import Stamp
from actors.core.supervisor.launch import Launch
from actors.core.text.named_paths import named_paths
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.docker.creation import OUTLIVES_LABEL, create
from actors.runners.job_supervisor.containers.docker.daemon import HTTP_ERRORS, Daemon, refusing
from actors.runners.job_supervisor.containers.docker.files import fetch_output
from actors.runners.job_supervisor.containers.docker.image_folder import (
    DockerImageFolder,
    has_any_file,
)
from actors.runners.job_supervisor.containers.docker.kept_output import KeptOutput, pieces
from actors.runners.job_supervisor.containers.docker.kept_volumes import (
    temporary_reader,
)
from actors.runners.job_supervisor.containers.docker.names import is_set_aside, own_container
from actors.runners.job_supervisor.containers.docker.podman_links import PodmanLinks
from actors.runners.job_supervisor.containers.docker.readers import unstarted
from actors.runners.job_supervisor.containers.docker.search import Matches, changes_of
from actors.runners.job_supervisor.containers.docker.standby import Standby
from actors.runners.job_supervisor.containers.docker.work import copy_in, lay_over
from actors.runners.job_supervisor.containers.engine import (
    ATTEMPT_LABEL,
    IMAGE_LABEL,
    OWNER_LABEL,
    CopyError,
    EngineAwayError,
    Found,
    Image,
    ImageFolder,
    Log,
    Search,
)
from actors.runners.job_supervisor.containers.images import time_ms
from actors.runners.job_supervisor.containers.problems import (
    DISPLACED,
    ENGINE_STOPPED,
    NOT_STARTED,
)
from actors.runners.job_supervisor.containers.volumes import has_dataset_in_work
from actors.runners.job_supervisor.containers.work import WORK, normal_path

_READ_BYTES: Final = 64 * 1024
# Of containers that the engine has ended itself, or whose end it has missed.
_CODES_OF_ENGINE: Final = (128 + signal.SIGTERM, 128 + signal.SIGKILL, 255)


class DockerHandle:
    """Implements `Handle`.

    Output is read from a stream that is attached before the start, and never left unread, because
    that blocks the engine's responses about the container. If the stream breaks, the rest comes
    from the engine's own log.
    """

    reads_any_path = True

    def __init__(
        self, daemon: Daemon, standby: Standby, attempt: str, launch: Launch, log: Log
    ) -> None:
        self._daemon = daemon
        self._standby = standby
        self._attempt = attempt
        self._launch = launch
        self._log = log
        self._labels = {OWNER_LABEL: daemon.owner, ATTEMPT_LABEL: attempt}
        self._id = ""
        self._found: dict[str, Any] = {}  # as the engine last described the container
        self._stream: Any = None  # attached, and not read yet
        self._is_read = False  # all of the output
        self._kept: KeptOutput | None = None

    @contextmanager
    def _client(self) -> Iterator[APIClient]:
        try:
            with self._daemon.client() as client:
                yield client
        except EngineAwayError:
            self._is_read = False
            raise

    def find(self) -> Found | None:
        """Return the container's state, or None if there is no container."""
        stream, self._stream = self._stream, None
        if stream is not None:  # it is part of a reference cycle, and would stay open
            stream._response.close()
        with self._client() as client:
            found = own_container(client, self._daemon.owner, self._attempt)
        if found is None or found["State"]["Status"] == "removing":
            return None
        labels, state = found["Config"]["Labels"], found["State"]
        self._id, self._found = found["Id"], found
        return Found(
            id=self._id,
            is_running=state["Running"] or state["Status"] in ("paused", "stopping"),  # in Podman
            started_ms=time_ms(state["StartedAt"]),
            ended_ms=time_ms(state["FinishedAt"]),
            code=state["ExitCode"],
            out_of_memory=state["OOMKilled"],
            image=labels.get(IMAGE_LABEL, ""),
        )

    def image_has_any(self, image: Image, paths: Sequence[str]) -> bool:
        """Return whether an image has one of these files."""
        with (
            self._client() as client,
            refusing(NOT_STARTED),
            unstarted(client, image, self._labels) as reader,
        ):
            return has_any_file(client, reader, paths)

    @contextmanager
    def image_folder(self, image: Image, source: str, directory: Path) -> Iterator[ImageFolder]:
        """Open a directory of an image, to copy it to the node."""
        with (
            self._client_beside_disk() as client,
            refusing(NOT_STARTED),
            unstarted(client, image, self._labels) as reader,
            unstarted(client, image, self._labels, directory) as writer,
            closing(DockerImageFolder(client, image, source, reader, writer)) as folder,
        ):
            yield folder

    def create(
        self, launch: Launch, image: Image, work_at: str, is_given_up: Callable[[], bool]
    ) -> str:
        """Create the container, and attach to it. Podman already sets it up for that."""
        with self._client() as client, refusing(NOT_STARTED):
            self._id = create(client, self._daemon, self._attempt, launch, image, work_at)
            self._copy_in(client, launch, work_at, is_given_up)
            self._stream = _attach(
                client, self._id, launch.input_json if launch.stdin_input else None
            )
        return self._id

    def _copy_in(
        self, client: APIClient, launch: Launch, work_at: str, is_given_up: Callable[[], bool]
    ) -> None:
        if launch.work is None:
            return
        if work_at == WORK:
            copy_in(client, self._id, launch.work, is_given_up)
        elif left_out := lay_over(client, self._id, launch, work_at, is_given_up):
            text = f"the job's volumes hide these sent files: {named_paths(left_out)}"
            remedy = "send them to another path, or mount the volume elsewhere"
            self._log.warn(Notice("hidden_sent_files", text, remedy))

    def start(self) -> None:
        """Start the container that was created."""
        with self._client() as client, refusing(NOT_STARTED):
            client.start(self._id)

    def pid(self) -> int:
        """Return the container's first process on this machine, or 0."""
        with self._client() as client:
            return int(client.inspect_container(self._id)["State"]["Pid"])

    def ports(self) -> tuple[str, ...]:
        """Return the running container's `ports`, each with the port that it has on the node."""
        with self._client() as client:
            bindings = client.inspect_container(self._id)["NetworkSettings"]["Ports"] or {}
        ports = []
        for inside, published in bindings.items():
            for binding in published or ():
                address = binding["HostIp"] or str(IPv4Address(0))
                if ":" not in address:  # the engine lists each port again for IPv6
                    ports.append(f"{address}:{binding['HostPort']}:{inside}")
        return tuple(ports)

    # -- output

    def follow(self) -> None:
        """Log the output that the log lacks, until the container ends."""
        standby = self._standby.attending(self._id) if self._launch.checkpoint else nullcontext()
        with standby, self._client() as client:
            stream, self._stream = self._stream, None
            if stream is None and self._read_missed(client, follow=True):
                stream = _attach(client, self._id, None)
            if stream is not None:
                self._pass_on(pieces(io.BufferedReader(stream, _READ_BYTES)))
                self._is_read = True
            client.wait(self._id)

    def read_rest(self) -> None:
        """Log the output that the log lacks of a container that has exited."""
        if not self._is_read:
            with self._client() as client:
                self._read_missed(client, follow=False)

    def _read_missed(self, client: APIClient, *, follow: bool) -> bool:
        """Read the engine's log. Return True if there is none, but new output may be logged."""
        if self._found["HostConfig"]["LogConfig"]["Type"] != "none":
            self._read_kept(client, follow=follow)
            return False
        if self._launch.container is None:  # its secrets aren't known
            return False
        self._log.note(
            "output may be missing here: it was not read for a while, and the container engine "
            "keeps no output of jobs with secrets"
        )
        return True

    def _read_kept(self, client: APIClient, *, follow: bool) -> None:
        try:
            if self._kept is None:
                self._log.settle()
                is_text = not self._daemon.traits(client).podman
                self._kept = KeptOutput(client, self._id, self._log.spool, is_text=is_text)
                if not self._kept.is_whole:
                    self._log.note(
                        "some lines may be missing or duplicated here, because the output was not "
                        "read for a while"
                    )
            self._pass_on(self._kept.read(client, follow=follow))
        except HTTPError as error:  # it answers, but not that
            self._log.mark_loss(f"the container engine can't read it: {error}")

    def _pass_on(self, output: Iterable[tuple[int, bytes]]) -> None:
        for stream, data in output:
            self._log.write(stream, data)

    # -- its end

    def loss(self, *, was_away: bool) -> str:
        """Return why the exit code that was found can't be trusted, or an empty text."""
        if is_set_aside(self._found):
            return DISPLACED
        # Its output ends with the engine, too, and another one may have answered since.
        if self._is_read and self._found["State"]["ExitCode"] not in _CODES_OF_ENGINE:
            return ""
        with self._client() as client:
            return ENGINE_STOPPED if self._was_ended(client, was_away=was_away) else ""

    def _was_ended(self, client: APIClient, *, was_away: bool) -> bool:
        """Return whether the container may have ended by the engine's own end, and not by itself.

        One that handles TERM often ends with 0 then. An engine that leaves its containers running
        ends some all the same that have just begun, and says 255 of those that it lost sight of.
        """
        state, made_ms = self._found["State"], time_ms(self._found["Created"])
        if not time_ms(state["FinishedAt"]):  # it lost sight of it, and knows no code either
            return True
        traits = self._daemon.traits(client)
        if traits.podman:  # each container has a monitor of its own, which outlives the service
            return bool(state["ExitCode"] < 0)
        if OUTLIVES_LABEL in self._found["Config"]["Labels"] and traits.has_live_restore:
            return state["ExitCode"] in _CODES_OF_ENGINE and (
                was_away
                or _has_restarted(client, made_ms)
                or not _saw_end(client, self._id, made_ms)
            )
        return _has_restarted(client, made_ms)

    def fetch_output(self, path: Path, most: int) -> None:
        """Copy $JOBD_OUTPUT to a path."""
        try:
            with self._copying() as client:
                fetch_output(client, self._id, path, most)
        except CopyError as error:
            self._log.note(f"the container engine can't read $JOBD_OUTPUT: {error}")
            path.mkdir(exist_ok=True)

    def changes(self) -> frozenset[str]:
        """Return the paths that differ from the image."""
        with self._copying() as client:
            return changes_of(client, self._id)

    def copy_artifacts(self, search: Search, archive: BinaryIO) -> dict[str, Stamp]:
        """Append a tar archive of the matches to a file."""
        with self._copying() as client, self._source_of(client, search) as source:
            if not self._daemon.traits(client).podman:
                return Matches(client, source, search).write(archive)
            mounts = [normal_path(mount["Destination"]) for mount in self._found["Mounts"]]
            links = PodmanLinks(client, source, mounts)
            return Matches(client, source, search, links).write(archive)

    def _source_of(self, client: APIClient, search: Search) -> AbstractContextManager[str]:
        if search.base == WORK and self._has_mounts_in_work_volume():
            # An archive of the container itself would include the whole dataset.
            return temporary_reader(client, self._daemon.owner, self._attempt, self._found)
        return nullcontext(self._id)

    def _has_mounts_in_work_volume(self) -> bool:
        kinds = {mount["Destination"]: mount["Type"] for mount in self._found["Mounts"]}
        return kinds.get(WORK) == "volume" and has_dataset_in_work(self._launch)

    @contextmanager
    def _copying(self) -> Iterator[APIClient]:
        with self._client_beside_disk() as client:
            try:
                yield client
            except HTTPError as error:
                raise CopyError(getattr(error, "explanation", None) or error) from None

    @contextmanager
    def _client_beside_disk(self) -> Iterator[APIClient]:
        """Like `_client`, but an OSError is a failure of this machine's disk."""
        with self._client() as client:
            try:
                yield client
            except HTTP_ERRORS:
                raise
            except OSError as error:
                failure = error
            else:
                return
        raise failure


def _has_restarted(client: APIClient, since_ms: int) -> bool:
    """Return whether the engine may have begun after a time.

    It makes its network `bridge` again when it starts, unless containers run on meanwhile.
    """
    try:
        return since_ms < time_ms(client.inspect_network("bridge")["Created"])
    except APIError as error:
        if error.status_code == 404:
            return False
        raise


def _saw_end(client: APIClient, container: str, made_ms: int) -> bool:
    """Return whether the engine saw a container end since it started itself.

    It has the last 256 events in its memory alone, and notes none for an end that it has missed.
    """
    ends = client.events(
        since=made_ms // 1000,
        until=f"{time.time():.6f}",  # whole seconds would leave out the latest
        filters={"container": container, "event": "die"},
        decode=True,
    )
    return any(True for _ in ends)


def _attach(client: APIClient, container: str, stdin: bytes | None) -> Any:
    """Return the stream of a container's output, and send its standard input there."""
    wanted = {"stdout": 1, "stderr": 1, "stream": 1}
    if stdin is None:
        return client.attach_socket(container, wanted)
    stream = client.attach_socket(container, {**wanted, "stdin": 1})
    # The container may write before it reads.
    threading.Thread(target=_feed, args=(stream._sock, stdin), daemon=True).start()
    return stream


def _feed(connection: socket.socket, data: bytes) -> None:
    with suppress(OSError):  # it ended without reading all
        connection.sendall(data)
        connection.shutdown(socket.SHUT_WR)
