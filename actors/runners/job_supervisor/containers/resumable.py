"""Keep the directory in which a resumable container starts, even if its image has chosen it.

The node mounts the job's folder at /jobd/work. If the container starts elsewhere, such as in the
`/app` that has its code, the folder gets the files of that directory and is mounted there too.
"""

from __future__ import annotations

import posixpath
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Final

from msgspec.structs import replace

from actors.backends.job_folders.sent_files import FOLDER, SentFiles, commit, read_sent, stamp_at
from actors.core.files.patterns import Patterns
from actors.core.files.work_port import FROM_IMAGE
from actors.core.supervisor.launch import Launch, Volume
from actors.errors import Conflict
from actors.folders.collecting import note_seen_at
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.engine import Handle, Image
from actors.runners.job_supervisor.containers.image_files import ImageUpdate
from actors.runners.job_supervisor.containers.problems import CannotStartError
from actors.runners.job_supervisor.containers.start import Start
from actors.runners.job_supervisor.containers.work import WORK, files_of, is_within, normal_path

ROOT: Final = "0"  # by number, because an image may have no list of users


class JobFolder:
    """The folder of a resumable container. Methods raise OSError, and as `Handle.create` does."""

    def __init__(
        self,
        launch: Launch,
        image: Image,
        handle: Handle,
        warn: Callable[[Notice], None],
        is_given_up: Callable[[], bool],
    ) -> None:
        assert launch.container is not None, "a launch of this runner has a container"
        self._mounted = [normal_path(volume.target) for volume in launch.container.volumes]
        self._in_memory = list(map(normal_path, launch.container.tmpfs))
        self._work = launch.work
        self._user = _user_of(launch, image)
        self._image = image
        self._handle = handle
        self._warn = warn
        self._is_given_up = is_given_up
        self._top = Path(launch.folder)
        self._marker = self._top.with_name(FROM_IMAGE)
        self._sent = read_sent(self._top.parent)

    def sent_paths(self) -> set[str]:
        """Return the paths in the container of the files that were sent to the folder."""
        return {f"{WORK}/{path}" for path in self._sent.files}

    def earlier_start(self) -> str:
        """Return the directory in which the last attempt started, or ""."""
        if self._sent.start:
            return self._sent.start
        own_directory = normal_path(self._image.directory)
        is_earlier_copy = self._marker.exists() and own_directory != "/"  # by 0.6.0 or before
        return own_directory if is_earlier_copy else ""

    def mounts_for(self, start: Start) -> list[Volume]:
        """Bring the folder up to date, and return its further mounts, the outermost first."""
        if is_within(WORK, [start.directory]) and start.directory != WORK:
            # This start isn't recorded, so that a resume can follow the advice.
            self._warn_of_unkept(
                f"the job starts in {start.directory}, whose files aren't kept for the next "
                "attempt",
                "give the image a WORKDIR such as /app, or save to $JOBD_CHECKPOINT",
            )
            return []
        self._check_user()
        mounts = []
        if directory := self._replaced_directory(start):
            self._refuse_files_in(directory)
            self._update(directory, start)
            note_seen_at(self._top, directory)
            mounts = [Volume(str(self._top), directory, is_own=True), *self._volumes_in(directory)]
        if self._sent.start != start.directory:
            self._record(replace(self._sent, start=start.directory))
        return mounts

    def _record(self, sent: SentFiles) -> None:
        self._check()
        commit(self._top.parent, sent)
        self._sent = sent

    def _check_user(self) -> None:
        """Record the folder's first user, or warn a later user that its files may be read-only."""
        first = self._sent.first_user
        if not first:
            self._record(replace(self._sent, first_user=self._user))
        elif self._user not in (first, ROOT):
            text = (
                f"the job now runs as user {self._user}, who may be unable to change the files "
                f"that it saved as user {first}"
            )
            self._warn(
                Notice(
                    "resumed_as_other_user", text, f"if it fails, resume it with `--user {first}`"
                )
            )

    def _warn_of_unkept(self, text: str, remedy: str) -> None:
        self._warn(Notice("not_kept_for_resume", text, remedy))

    def _replaced_directory(self, start: Start) -> str:
        """Return the directory of the image that the folder stands for, or ""."""
        if is_within(start.directory, self._mounted):
            return ""
        if (copied := self._sent.image) is not None:
            is_inside = is_within(start.directory, [copied.directory])
            return copied.directory if is_inside else start.directory
        if start.is_work or self._marker.exists() or not any(self._top.iterdir()):
            return start.directory
        self._warn_of_unkept(
            f"the job starts in {start.directory}, but only {WORK} and its checkpoint outlast an "
            "attempt",
            "save its progress in one of those places",
        )
        return ""

    def _refuse_files_in(self, directory: str) -> None:
        if any(is_within(f"/{entry.path}", [directory]) for entry in files_of(self._work)):
            raise CannotStartError(
                f"a resumable job can't get files in {directory}, where it starts, because each "
                f"attempt would replace them; use {WORK} as their target and as `cwd`, as in "
                f"`-v .:{WORK} -w {WORK}`",
                "files",
            )

    def _update(self, directory: str, start: Start) -> None:
        image, copied = self._image, self._sent.image
        if copied is not None and (copied.id, copied.directory) == (image.id, directory):
            return
        if copied is None and self._marker.exists() and self._marker.read_text() == image.id:
            return
        artifacts = self._work.artifacts if self._work else ()
        results = Patterns(posixpath.join(start.directory, path) for path in artifacts)

        def is_result(path: str) -> bool:
            return results.covers(f"{directory}/{path}".lstrip("/"))

        with self._handle.image_folder(image, directory, self._top) as source:
            update = ImageUpdate(self._top, source, directory, self._check)
            try:
                notices = update.run(image.id, is_result)
            except Conflict as error:
                raise CannotStartError(error.message, "files") from None
        self._marker.write_text(image.id)
        self._sent = read_sent(self._top.parent)
        for notice in notices:
            self._warn(notice)

    def _volumes_in(self, directory: str) -> Iterator[Volume]:
        """Yield a part of the folder for each VOLUME in it, which a new volume would hide."""
        for target in map(normal_path, self._image.volumes):
            is_given = is_within(target, [*self._mounted, *self._in_memory])
            if is_given or target == directory or not is_within(target, [directory]):
                continue
            path = posixpath.relpath(target, directory)
            if (
                stamp_at(self._top, path) == FOLDER
            ):  # the engine would follow a link on this machine
                yield Volume(str(self._top / path), target, is_own=True)
            else:
                self._warn_of_unkept(
                    f"the image's volume {target} isn't kept for the next attempt",
                    "mount a volume there, or save to $JOBD_CHECKPOINT",
                )

    def _check(self) -> None:
        """Stop writing once the attempt has ended, because the next attempt may use the folder."""
        if self._is_given_up():
            raise CannotStartError("the attempt was stopped")


def _user_of(launch: Launch, image: Image) -> str:
    """Return the name or number of a container's user, without the group."""
    user, _, _group = (launch.user or image.user).partition(":")
    return ROOT if user in ("", "root") else user
