"""The port to a container engine.

All methods block, and any thread may call them. Each of them raises EngineAwayError if the engine
doesn't respond, and can be called again later.
"""

from __future__ import annotations

import tarfile
from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple, Protocol, runtime_checkable

from actors.backends.engines.engine_files import Unlocker
from actors.backends.engines.owners import AccessChanger
from actors.backends.job_folders.sent_files import Stamp
from actors.backends.spool.endpoint import SEAT_SUFFIX
from actors.backends.spool.spool import directory_name
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import Check
from actors.core.supervisor.launch import Container, Launch
from actors.core.supervisor.supervisor_protocol import Exec
from actors.core.text.dockerfile import Dockerfile
from actors.errors import JobdError
from actors.model.notice import Notice
from actors.runners.job_supervisor.link_contents import AtHome

OWNER_LABEL: Final = "jobd.owner"
HOME_LABEL: Final = "jobd.home"
ATTEMPT_LABEL: Final = "jobd.attempt"
IMAGE_LABEL: Final = "jobd.image"


class EngineAwayError(Exception):
    """The engine doesn't respond, or is about to stop."""


class CopyError(Exception):
    """The engine responds, but files can't be copied out of a container. The text says why."""


class NoDigestError(Exception):
    """The engine can't learn which image a registry has. The text says why."""


COPY_ERRORS: Final = (CopyError, JobdError, OSError, tarfile.TarError)


class Image(NamedTuple):
    """An image that the engine has."""

    id: str = ""
    digest: str = ""  # by which its registry knows it; its id where none does
    directory: str = ""  # where its containers start
    volumes: tuple[str, ...] = ()  # paths for which each of its containers gets a volume
    names: int = 0  # how many tags it has
    processor: str = ""
    entrypoint: tuple[str, ...] = ()
    command: tuple[str, ...] = ()
    stop_signal: str = ""
    variables: frozenset[str] = frozenset()  # the names of those that it sets
    user: str = ""
    digests: tuple[str, ...] = ()  # all by which registries know it
    created_ms: int = 0
    tagged_ms: int = 0  # when it last got a tag, if the engine says so
    python_path: str = ""  # its PYTHONPATH


NO_IMAGE: Final = Image()  # sets nothing


class Found(NamedTuple):
    """A container as the engine has it. Times are Unix milliseconds, 0: not yet."""

    id: str
    is_running: bool
    started_ms: int
    ended_ms: int
    code: int
    out_of_memory: bool
    image: str

    @property
    def ran_ms(self) -> int:
        """How long it has run. Docker may date the start of a quick container after its exit."""
        return max(self.ended_ms - self.started_ms, 0)


class Written(NamedTuple):
    """How to tell the files that a job wrote from the other files in its container."""

    sent: Mapping[str, tuple[int, int]]  # sizes and times in seconds, by absolute path
    volumes: tuple[str, ...]  # in which only a file's time can tell
    ignored: Patterns = Patterns(())
    changed: frozenset[str] = frozenset()  # the written paths outside of those volumes
    avoided: Collection[str] = ()  # folders that may be large, and are read only if need be
    began_empty: bool = False  # those volumes had only sent files, so that any other is written


class Search(NamedTuple):
    """The files to take from the folder `base` of a container, under their paths in that folder."""

    base: str
    patterns: Patterns
    hidden: tuple[str, ...] = ()  # absolute paths that are never taken
    written: Written | None = None  # with this, only the files that the job wrote are taken
    takes_unwritten: bool = False  # despite `written`
    into: str = ""  # a folder that goes before their paths
    at_home: AtHome = iter  # if only a part of the archive will reach the user


class Contents(Protocol):
    """The files of an exited container, by their absolute paths. Methods raise `COPY_ERRORS`."""

    mounts: frozenset[str]
    image_volumes: frozenset[str]  # the mounts that its image has asked for, and that go with it

    def changes(self) -> frozenset[str]:
        """Return the paths outside of volumes that differ from the image. This can take seconds."""

    def is_untouched(self, search: Search, given: Mapping[str, tuple[int, int]]) -> bool:
        """Return whether a folder is small, and each match is as `given` or as in the image."""

    def written_in(self, volume: str, hidden: tuple[str, ...]) -> Collection[str]:
        """Return the files in a volume that are newer than the container's start."""

    def size_of(
        self, folder: str, paths: Collection[str], hidden: tuple[str, ...], until_s: float
    ) -> int:
        """Add up the sizes of some files in a folder, until the monotonic clock has a time."""

    def real_path(self, path: str) -> str:
        """Return a path without the links in it."""

    def homes(self) -> Collection[str]:
        """Return `$HOME`, and the homes of the image's users."""


PlanSearches = Callable[[Contents], Iterable[Search]]


class ImageFolder(Unlocker, AccessChanger, Protocol):
    """A directory of an image, and the folder of the node that gets its files."""

    def stamps(self, check: Check) -> dict[str, Stamp]:
        """Return the entries of the image's directory."""

    def is_same(self, path: str, file: Path, check: Check) -> bool:
        """Return whether a file has the contents of an entry that `stamps` has returned."""

    def copy(self, stamps: Mapping[str, Stamp], check: Check) -> None:
        """Copy some of the entries that `stamps` has returned, and give them these times."""


class Log(Protocol):
    """An attempt's log, as the thread of its container sees it."""

    @property
    def spool(self) -> Path:
        """The directory that holds the log."""

    def write(self, stream: int, data: bytes) -> None:
        """Add output. This blocks while too much output waits to be written."""

    def note(self, text: str) -> None:
        """Add a sentence of JobD's own."""

    def mark_loss(self, cause: str) -> None:
        """Say that output is missing here."""

    def warn(self, notice: Notice) -> None:
        """Report something on which the user should act."""

    def progress(self, text: str) -> None:
        """Add a line about a build or a pull that is under way."""

    def settle(self) -> int | None:
        """Wait until the spool has all output, and return the number of its next record.

        Returns None if the masking of secrets still holds back some of the output.
        """

    def expect_repetition(self, seq: int) -> None:
        """Skip the output that the spool has from this record on, when it is written again."""


class Handle(Protocol):
    """The container of one attempt, which may not exist yet. It belongs to one thread."""

    reads_any_path: bool  # else a search finds only the files in /jobd/work

    def find(self) -> Found | None:
        """Return the container's state, or None if there is no container."""

    def image_has_any(self, image: Image, paths: Sequence[str]) -> bool:
        """Return whether an image is known to have one of these files. Raises as `create` does."""

    def image_folder(
        self, image: Image, source: str, directory: Path
    ) -> AbstractContextManager[ImageFolder]:
        """Open a directory of an image, to copy it to the node. Raises as `create` does."""

    def create(
        self, launch: Launch, image: Image, work_at: str, is_given_up: Callable[[], bool]
    ) -> str:
        """Create the container with its input and files, and return its id.

        `launch` has the checked volumes. None of the container's output is missed from then on.
        Files with relative targets go into `work_at`. Raises CannotStartError.
        """

    def start(self) -> None:
        """Start the container that was created. Raises CannotStartError."""

    def pid(self) -> int:
        """Return the container's first process on this machine, or 0."""

    def ports(self) -> tuple[str, ...]:
        """Return the running container's `ports`, each with the port that it has on the node."""

    def follow(self) -> None:
        """Log the output that the log lacks, until the container that was started or found ends."""

    def read_rest(self) -> None:
        """Log the output that the log lacks of a container that was found to have exited."""

    def loss(self, *, was_away: bool) -> str:
        """Return why the exit code that was found can't be trusted, or an empty text."""

    def fetch_output(self, path: Path, most: int) -> None:
        """Copy $JOBD_OUTPUT to a path. Raises OSError, TarError.

        An output of more than `most` bytes becomes a sparse file that is too large as well. One
        that is no readable file becomes a directory.
        """

    def changes(self) -> frozenset[str]:
        """Return the paths outside of volumes that differ from the image. Raises CopyError."""

    def copy_artifacts(self, search: Search, archive: BinaryIO) -> dict[str, Stamp]:
        """Append a tar archive of the matches to a file. Raises `COPY_ERRORS`.

        Returns the unwritten files in that archive, if the search `takes_unwritten`.
        """


class OnPause(Protocol):
    """Is told of an attempt whose container was paused, or goes on."""

    def __call__(self, attempt: str, *, is_paused: bool) -> None:
        """Note it."""


class Engine(Protocol):
    """The engine of this machine, and its containers that belong to one data directory."""

    def handle(self, attempt: str, launch: Launch, log: Log) -> Handle:
        """Return the handle for an attempt's container, without calling the engine."""

    def attempts(self) -> Collection[str]:
        """Return the attempts of which anything exists."""

    def foreign_containers(self) -> dict[str, dict[str, str]]:
        """Return the labels of the running containers of other data directories, by id."""

    def mark_stray(self, container: str, labels: dict[str, str]) -> None:
        """Mark another owner's container, so that `Handle.loss` rejects its exit code."""

    def clear(self, attempt: str) -> None:
        """Kill an attempt's container, and remove it with all that belongs to it alone."""

    def copy_to_folder(self, attempt: str, directory: Path, plan: PlanSearches) -> bool:
        """Add files of an attempt's container to its folder. Raises `COPY_ERRORS`.

        Returns False if there was nothing to copy.
        """

    def keep_folder(self, attempt: str, directory: Path) -> bool:
        """Make an attempt's working directory outlast `clear`, for the node to read.

        `directory` is the attempt's directory on the node. Returns False if that is impossible for
        now, so that the exited container has to stay.
        """

    def drop_folder(self, attempt: str) -> None:
        """Remove everything that `keep_folder` has left in the engine."""

    def signal(self, container: str, number: int) -> None:
        """Send a signal to the program of a container."""

    def ask_to_stop(
        self, container: str, kill_signal: str, grace_s: float, *, is_ctrl_c: bool = False
    ) -> None:
        """Send a container its stop signal; the programs behind its shell get the signal, too."""

    def watch(self, on_pause: OnPause) -> None:
        """Report containers that somebody pauses, for as long as the engine can tell."""

    def processor(self) -> str:
        """Return the machine's architecture, as images name it."""

    def find_image(self, name: str) -> Image | None:
        """Return an image, or None if the engine lacks it. Raises CannotStartError."""

    def pull(self, container: Container, goes_on: Callable[[object], bool]) -> None:
        """Pull an image. Raises CannotStartError.

        `goes_on` is given the progress from time to time, and ends the pull by returning False.
        """

    def registry_digest(self, container: Container) -> str:
        """Ask the registry which digest a job's image has there. Raises NoDigestError."""

    def was_pulled_since(self, name: str, since_ms: int) -> bool:
        """Return whether the engine remembers a pull of this name since then."""

    def remove_image(self, image: Image, name: str) -> bool:
        """Take a name from an image, and remove the image if it has no other name.

        `name` may be the image's id. Returns False if a container or another image needs it.
        """


class Execution(Protocol):
    """A client's command that runs in a container. One thread reads, and another one writes."""

    def output(self) -> Iterator[tuple[int, bytes]]:
        """Yield the command's output with its stream, until it ends. Raises OSError."""

    def has_exited(self) -> bool:
        """Return whether the command's process is known to be gone. This never blocks."""

    def write(self, data: bytes) -> None:
        """Send input. Raises OSError."""

    def end_input(self) -> None:
        """Close the command's standard input. Raises OSError."""

    def resize(self, rows: int, columns: int) -> None:
        """Set the size of the command's terminal."""

    def signal(self, number: int) -> None:
        """Send a signal to the command's process group."""

    def hang_up(self) -> None:
        """Send SIGHUP to the command, and only then end its input and output."""

    def finish(self) -> int | None:
        """Release the connection after the output, and return the exit code if it is known."""


@runtime_checkable
class ExecEngine(Protocol):
    """An engine that can start commands in its running containers."""

    def execute(self, container: str, request: Exec) -> Execution:
        """Start a command. Raises CannotStartError."""


class BuildFiles(NamedTuple):
    """The temporary files of a build."""

    context: Path
    dockerfile: Path
    home: Path  # a private folder for the engine's command
    registry: str  # the one registry that gets the job's login; empty without a login
    instructions: Dockerfile
    identity: str  # under which the engine may keep the context for the next build


@runtime_checkable
class BuildEngine(Protocol):
    """An engine that can build images."""

    def build(self, container: Container, files: BuildFiles, log: Log, check: Check) -> None:
        """Build a container's image. Raises CannotStartError, OSError, and as `check` does."""

    def add_name(self, image: Image, name: str) -> None:
        """Give an image another name."""


def name_of(attempt: str) -> str:
    """Return the name of an attempt's container."""
    return f"jobd-{directory_name(attempt)}"


def is_same_directory(owner: str, other: str) -> bool:
    """Return whether two owners are seats of the same data directory."""
    return SEAT_SUFFIX.sub("", owner) == SEAT_SUFFIX.sub("", other)
