"""Keep the work volume of an attempt, and read it through a container that never starts.

That *reader* pins the volume, so the job's own container, whose environment has its secrets, can be
removed as usual. The reader lacks the labels by which older job supervisors find leftovers.

An engine would follow the links in a requested path, so the whole volume is always read as one
stream. Simultaneous downloads from one volume are therefore slow.
"""

from __future__ import annotations

import io
import tarfile
import uuid
from collections.abc import Callable, Collection, Generator, Iterable, Iterator, Mapping
from contextlib import AbstractContextManager, closing, contextmanager, suppress
from functools import partial
from itertools import chain, starmap
from pathlib import Path
from typing import Any, Final

from docker.api.client import APIClient
from docker.errors import APIError
from docker.errors import NotFound as NotInEngine
from requests.exceptions import HTTPError

from actors import limits
from actors.backends.disks.disk import check_room, sync_path
from actors.backends.engines.owners import Changes
from actors.core.files.work_port import IN_CONTAINER, IN_ENGINE
from actors.errors import NotFound, Unavailable
from actors.folders.archives import TAR_END, member_pieces
from actors.folders.tar_reader import Readable
from actors.runners.job_supervisor.complaints import complain
from actors.runners.job_supervisor.containers.docker.contents import DockerContents
from actors.runners.job_supervisor.containers.docker.daemon import Daemon, remove_if_possible
from actors.runners.job_supervisor.containers.docker.files import (
    PIECE_BYTES,
    Pieces,
    access_archive,
    archive_at,
    members_at,
    open_folder,
)
from actors.runners.job_supervisor.containers.docker.names import (
    FOLDER_OWNER_LABEL,
    inspect,
    own_container,
    owner_of,
    reader_of,
    set_aside,
    volume_prefix,
    volumes_of,
)
from actors.runners.job_supervisor.containers.docker.readers import reader_request
from actors.runners.job_supervisor.containers.docker.search import Matches
from actors.runners.job_supervisor.containers.docker.work import is_work_volume, lack_of_room
from actors.runners.job_supervisor.containers.engine import (
    CopyError,
    EngineAwayError,
    PlanSearches,
    Search,
    is_same_directory,
    name_of,
)
from actors.runners.job_supervisor.containers.places import read_places
from actors.runners.job_supervisor.containers.work import WORK
from actors.runners.job_supervisor.containers.writes import Outcome, Writes

EMPTY_IMAGE: Final = "localhost/jobd-empty:latest"  # Podman gives an import no other tag
_ATTEMPT_LABEL: Final = "jobd.folder_of"
_DIRECTORIES_LABEL: Final = "jobd.folders_in"
_PROCESS_LABEL: Final = "jobd.node_process"
_THIS_PROCESS: Final = uuid.uuid4().hex


def _create_empty(
    client: APIClient, mount: object, labels: dict[str, str], name: str | None = None
) -> str:
    """Create a reader from an empty image, which is imported if the engine lacks it.

    The job's own image may be gone, and a reader would keep that image from being deleted.
    """
    request = reader_request(EMPTY_IMAGE, [mount], labels)
    with suppress(NotInEngine):
        return str(client.create_container_from_config(request, name)["Id"])
    repository, _, tag = EMPTY_IMAGE.partition(":")
    client.import_image_from_data(open_folder("jobd", 0) + TAR_END, repository, tag)
    return str(client.create_container_from_config(request, name)["Id"])


def _create_directory_reader(client: APIClient, root: Path, directory: Path) -> str:
    """Create a reader, and remove those that a crash of the node has left."""
    for each in client.containers(all=True, filters={"label": f"{_DIRECTORIES_LABEL}={root}"}):
        if each["Labels"].get(_PROCESS_LABEL) != _THIS_PROCESS:
            remove_if_possible(client.remove_container, each["Id"], v=True, force=True)
    mount = {"Type": "bind", "Source": str(directory), "Target": WORK}
    labels = {_DIRECTORIES_LABEL: str(root), _PROCESS_LABEL: _THIS_PROCESS}
    try:
        return _create_empty(client, mount, labels)
    except APIError as error:
        raise Unavailable(
            "the container engine can't create a container to read the job's folder: "
            f"{error.explanation}"
        ) from None


def _work_volume(container: dict[str, Any], attempt: str) -> str | None:
    names = (mount.get("Name", "") for mount in container["Mounts"])
    return next((name for name in names if is_work_volume(name, attempt)), None)


def _late_volume(container: dict[str, Any], attempt: str) -> str:
    """Return the name of the work volume that a container without one gets for its kept files."""
    return f"{volume_prefix(attempt)}{container['Id'][:8]}_work"


def _create_reader(client: APIClient, owner: str, attempt: str, original: dict[str, Any]) -> None:
    volume = _work_volume(original, attempt) or _late_volume(original, attempt)
    mount = {"Type": "volume", "Source": volume, "Target": WORK, "VolumeOptions": {"NoCopy": True}}
    labels = {FOLDER_OWNER_LABEL: owner, _ATTEMPT_LABEL: attempt}
    if (reader := inspect(client, reader_of(attempt))) is not None:
        if is_same_directory(owner_of(reader) or "", owner):
            return
        set_aside(client, reader)
    _create_empty(client, mount, labels, reader_of(attempt))


@contextmanager
def temporary_reader(
    client: APIClient, owner: str, attempt: str, original: dict[str, Any]
) -> Iterator[str]:
    """Yield the name of a reader, which shows the work volume without the mounts inside it."""
    _create_reader(client, owner, attempt, original)
    try:
        yield reader_of(attempt)
    finally:
        remove_if_possible(client.remove_container, reader_of(attempt), v=True, force=True)


@contextmanager
def _job_folder_reader(
    client: APIClient, owner: str, attempt: str, job_folder: str
) -> Iterator[str]:
    """Like `temporary_reader`, for the folder of a resumable job."""
    mount = {"Type": "bind", "Source": job_folder, "Target": WORK}
    labels = {FOLDER_OWNER_LABEL: owner, _ATTEMPT_LABEL: attempt}
    remove = partial(remove_if_possible, client.remove_container, reader_of(attempt), force=True)
    remove()  # a crash may have left it
    try:
        yield _create_empty(client, mount, labels, reader_of(attempt))
    finally:
        remove()


def fill_volume(
    client: APIClient, owner: str, attempt: str, directory: Path, plan: PlanSearches
) -> bool:
    """Copy files of an attempt's container into its folder, as `copy_to_folder` describes."""
    if (original := own_container(client, owner, attempt)) is None:
        return False
    open_reader = partial(temporary_reader, client, owner, attempt, original)
    if job_folder := read_places(directory).job_folder:
        open_reader = partial(_job_folder_reader, client, owner, attempt, job_folder)
    has_copied = False
    try:
        for search in plan(DockerContents(client, attempt, original)):
            if not (search.written and (search.written.changed or search.written.volumes)):
                continue
            if not (matches := Matches(client, original["Id"], search)).roots:
                continue
            _refuse_partial_copy(client, original["Id"], directory, search)
            with closing(matches.pieces()) as pieces:
                if (first := next(pieces)) != TAR_END:
                    has_copied = True
                    archive = _while_there_is_room(directory, chain([first], pieces))
                    with open_reader() as reader:
                        client.put_archive(reader, WORK, archive)
    except HTTPError as error:
        raise CopyError(error) from None
    return has_copied


def _refuse_partial_copy(
    client: APIClient, container: str, directory: Path, search: Search
) -> None:
    """Raise CopyError unless the matches fit, because nobody could delete a part of them again.

    They are only measured if the container has written more than would fit.
    """
    listed = client.containers(all=True, size=True, filters={"id": container})
    if lack_of_room(client, directory, sum(each.get("SizeRw") or 0 for each in listed)):
        size_bytes = sum(map(len, Matches(client, container, search).pieces()))
        if why := lack_of_room(client, directory, size_bytes):
            raise CopyError(why)


def _while_there_is_room(directory: Path, pieces: Iterable[bytes]) -> Iterator[bytes]:
    for piece in pieces:
        try:
            check_room(directory, len(piece))
        except OSError as error:  # the client would take this for a broken connection
            raise CopyError(error.strerror) from None
        yield piece


def keep_volume(client: APIClient, owner: str, attempt: str, directory: Path) -> bool:
    """Create an attempt's reader, as `Engine.keep_folder` describes."""
    original = own_container(client, owner, attempt)
    if original is None:
        return True
    has_only_copy = (directory / IN_CONTAINER).exists()
    if has_only_copy and original["State"]["Running"]:
        client.kill(original["Id"])
    if _work_volume(original, attempt) is None:
        if read_places(directory).job_folder:
            return not has_only_copy
        if not has_only_copy and _late_volume(original, attempt) not in volumes_of(client, attempt):
            return True
    try:
        (directory / IN_ENGINE).touch()
        sync_path(directory)
    except OSError as error:
        complain(f"the folder of {attempt} can't be marked: {error.strerror}")
    if has_only_copy:
        return False
    try:
        _create_reader(client, owner, attempt, original)
    except APIError as error:
        complain(f"the container of {attempt} stays for its folder: {error.explanation}")
        return bool(original["State"]["Running"])
    return True


def kept_attempts(client: APIClient, owner: str) -> list[str]:
    """Return the attempts that have a reader, which may outlast the seat that made it."""
    found = client.containers(all=True, filters={"label": FOLDER_OWNER_LABEL})
    labels = (each["Labels"] for each in found)
    ours = (each for each in labels if is_same_directory(each[FOLDER_OWNER_LABEL], owner))
    return [each[_ATTEMPT_LABEL] for each in ours]


def drop_volume(client: APIClient, attempt: str) -> None:
    """Remove an attempt's work volume, with the containers that pin it."""
    for name in (reader_of(attempt), name_of(attempt)):
        remove_if_possible(client.remove_container, name, v=True, force=True)
    for volume in volumes_of(client, attempt):
        remove_if_possible(client.remove_volume, volume)


def _pieces_in_container(
    client: APIClient, attempt: str, directory: Path, found: dict[str, Any]
) -> Generator[bytes, None, None]:
    """Yield the archive of a folder whose files couldn't be copied out of their container."""
    places = read_places(directory)
    with (
        suppress(NotInEngine),
        members_at(client, found["Id"], f"{places.built or WORK}/.") as source,
    ):
        for member in source:
            yield from member_pieces(member, source)
    if places.keeps_all:
        writes = Writes(DockerContents(client, attempt, found), directory, places, Outcome())
        yield from Matches(client, found["Id"], writes.rest()).pieces()
    else:
        yield TAR_END


class DockerVolumes:
    """Implements `KeptVolumes`, in the node. `measure` is the node's `measure_engine`."""

    def __init__(self, host: str, data: Path, measure: Callable[[str, float], Any]) -> None:
        self._data = data
        self._measure = measure
        self._daemon = Daemon(host, owner="")

    @contextmanager
    def _client(self) -> Iterator[APIClient]:
        try:
            with self._daemon.client() as client:
                yield client
        except EngineAwayError as error:
            raise Unavailable(
                f"the container engine that has the job's folder is not responding: {error}",
                remedy="`jobctl node doctor NODE` checks the engine.",
            ) from None

    @contextmanager
    def archive(self, attempt: str, directory: Path) -> Iterator[Readable]:
        """Open the archive of a whole volume. In a deeper path, the engine would follow links."""
        with self._client() as client:
            is_in_container = (directory / IN_CONTAINER).exists()  # a reader would lack files
            reader = None if is_in_container else inspect(client, reader_of(attempt))
            if (found := reader or inspect(client, name_of(attempt))) is None:
                raise NotFound("the container that kept the job's folder was removed outside JobD")
            opened: AbstractContextManager[Iterator[bytes]]
            if reader is None and (is_in_container or _work_volume(found, attempt) is None):
                opened = closing(_pieces_in_container(client, attempt, directory, found))
            else:  # without the dot, Docker puts the folder's name before each path, unlike Podman
                opened = archive_at(client, found["Id"], f"{WORK}/.")
            with opened as pieces:
                yield io.BufferedReader(Pieces(pieces), PIECE_BYTES)

    @contextmanager
    def _mounted(self, directory: Path) -> Iterator[tuple[APIClient, str]]:
        with self._client() as client:
            reader = _create_directory_reader(client, self._data, directory.absolute())
            try:
                yield client, reader
            finally:
                remove_if_possible(client.remove_container, reader, v=True, force=True)

    @contextmanager
    def directory_archive(self, directory: Path) -> Iterator[Readable]:
        """Open the archive of a whole directory."""
        with self._mounted(directory) as mounted, archive_at(*mounted, f"{WORK}/.") as pieces:
            yield io.BufferedReader(Pieces(pieces), PIECE_BYTES)

    def unlock(self, directory: Path, folders: Mapping[str, int]) -> None:
        """Open some folders to all users. Unpacking a folder that exists sets its mode and time."""
        headers = b"".join(starmap(open_folder, folders.items()))
        with self._mounted(directory) as (client, reader):
            client.put_archive(reader, WORK, headers + TAR_END)

    def change_access(self, directory: Path, changes: Changes) -> None:
        """Change the owners of some files and folders."""
        with self._mounted(directory) as (client, reader):
            try:
                client.put_archive(reader, WORK, access_archive(changes))
            except APIError as error:
                raise Unavailable(f"the container engine failed: {error.explanation}") from None

    def sizes(self, attempts: Collection[str]) -> dict[str, int]:
        """Return the size of each attempt's volume."""
        try:
            usage = self._measure(self._daemon.socket, limits.DISK_STEP_S / 3)
        except OSError as error:
            raise Unavailable(f"the container engine failed: {error}") from None
        sizes = {each["Name"]: each["UsageData"]["Size"] for each in usage.get("Volumes") or ()}
        return {
            each: sum(max(0, size) for name, size in sizes.items() if is_work_volume(name, each))
            for each in attempts
        }

    def empty_folders(self, attempt: str, paths: Collection[str]) -> None:
        """Replace some folders with files, and those with folders, as no request deletes files."""
        headers = (tarfile.TarInfo(e).tobuf(tarfile.PAX_FORMAT) + open_folder(e, 0) for e in paths)
        with self._client() as client:
            try:
                client.put_archive(reader_of(attempt), WORK, b"".join(headers) + TAR_END)
            except APIError as error:
                raise Unavailable(f"the container engine failed: {error.explanation}") from None

    def drop(self, attempt: str) -> None:
        """Remove an attempt's volume."""
        with self._client() as client:
            drop_volume(client, attempt)
