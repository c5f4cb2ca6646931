"""Keep the directory in which a resumable container starts, even if its image has chosen it.

The node mounts the job's folder at /jobd/work. If the container starts elsewhere, such as in the
`/app` that has its code, the empty folder gets a copy of that directory and is mounted there too.
"""

from __future__ import annotations

from collections.abc import Callable
from pathlib import Path, PurePosixPath

from msgspec.structs import replace

from actors.backends.job_supervisor.containers.engine import Handle, Image
from actors.backends.job_supervisor.containers.problems import CannotStartError, cannot
from actors.backends.job_supervisor.containers.volumes import first_directory
from actors.backends.job_supervisor.containers.work import WORK, files_of, start_directory
from actors.backends.syncfs import sync_file_system
from actors.core.files.work_port import FROM_IMAGE
from actors.core.supervisor.launch import Launch, Volume


def with_start_kept(
    launch: Launch, image: Image, handle: Handle, note: Callable[[str], None]
) -> Launch:
    """Return a launch whose first directory outlasts it. Raises as `Handle.create` does."""
    if (container := launch.container) is None or not launch.folder:
        return launch
    start = start_directory(launch, image, first_directory(container)) or image.directory
    if any(PurePosixPath(start).is_relative_to(each.target) for each in container.volumes):
        return launch
    sent = files_of(launch.work) if launch.work is not None else ()
    if any(PurePosixPath("/", each.path).is_relative_to(start) for each in sent):
        raise CannotStartError(
            f"a resumable job can't get files in {start}, where it starts, because each attempt "
            "would replace them; give them a relative target",
            "files",
        )
    try:
        copied_from = _copy_once(launch, image, handle, start)
    except OSError as error:
        raise cannot("its folder can't be written", str(error)) from None
    if not copied_from:
        note(f"the job starts in {start}, but only {WORK} and its checkpoint outlast an attempt")
        return launch
    if copied_from != image.id:
        note(f"the image has changed, but {start} still has the files of the earlier attempts")
    volumes = (*container.volumes, Volume(launch.folder, start, is_own=True))
    return replace(launch, cwd=start, container=replace(container, volumes=volumes))


def _copy_once(launch: Launch, image: Image, handle: Handle, start: str) -> str:
    """Return the image whose directory is in the folder, or "" if the folder can't replace it."""
    folder = Path(launch.folder)
    marker = folder.with_name(FROM_IMAGE)
    if PurePosixPath(WORK).is_relative_to(start) or (not marker.exists() and any(folder.iterdir())):
        return ""
    marker.touch()
    if not marker.read_text():
        handle.copy_from_image(image, start, folder)
        sync_file_system(marker)
        marker.write_text(image.id)
        sync_file_system(marker)
    return marker.read_text()
