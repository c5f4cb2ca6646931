"""Get a job's image, and remove the images that JobD has pulled or built once they are unused.

Each of those images has a file that holds the name that JobD gave it. The file's modification time
is the image's last use. Other images have no such file, so they are never removed.
An image that a definition names is never unused. If it is gone all the same, and the next pull or
build gives another image, the job gets a notice.

A pull reports its progress in the attempt's log, because each event would cost a transaction.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Iterable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from typing import Any, Final

from actors.backends.reports.defined_images import DefinedImages
from actors.core.supervisor.launch import Container
from actors.core.text.image_names import short_name
from actors.limits import IMAGE_KEEP_S
from actors.model.build import LAST_BUILD
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.builds import Builds, id_of
from actors.runners.job_supervisor.containers.engine import NO_IMAGE, Engine, Image, Log
from actors.runners.job_supervisor.containers.problems import CannotStartError, naming_login
from actors.runners.job_supervisor.containers.tags import Tags, replaced_by_pull

_TELL_S: Final = 5.0  # between two words on a pull; of a long one, a quarter of its time
# Images are deleted in the order of their last use, which the node reads in whole milliseconds.
# A base can only go after the images that were built from it, so its use counts as this much later.
_BASE_LEAD_S: Final = 0.002


def image_of(
    image_id: str, digests: list[str], names: int, processor: str, config: Mapping[str, Any]
) -> Image:
    """Return an image. `config` has its settings in the form of the OCI image specification."""
    assignments = (assignment.partition("=") for assignment in config.get("Env") or ())
    variables = {name: value for name, _, value in assignments}
    return Image(
        id=image_id,
        digest=next(iter(digests), image_id).rpartition("@")[2],
        digests=tuple(digest.rpartition("@")[2] for digest in digests),
        directory=config.get("WorkingDir", ""),
        volumes=tuple(config.get("Volumes") or ()),
        names=names,
        processor=processor,
        entrypoint=tuple(config.get("Entrypoint") or ()),
        command=tuple(config.get("Cmd") or ()),
        user=config.get("User") or "",
        stop_signal=config.get("StopSignal") or "",
        variables=frozenset(variables),
        python_path=variables.get("PYTHONPATH", ""),
    )


def time_ms(text: str | None) -> int:
    """Read a time of the engine or of an image. Return 0 if it is missing, or in the year 1."""
    try:
        moment = datetime.fromisoformat(text or "").astimezone(UTC)
    except (ValueError, OverflowError):
        return 0
    return max(0, int(moment.timestamp() * 1000))


class Images:
    """The images of one data directory. Its methods raise EngineAwayError."""

    def __init__(self, engine: Engine, directory: Path) -> None:
        self._engine = engine
        self._directory = directory
        self._defined = DefinedImages(directory)
        self._tags = Tags(engine, directory.with_name("tags"))
        self._builds = Builds(engine, self, directory)

    def build(
        self, container: Container, log: Log, is_given_up: Callable[[], bool]
    ) -> tuple[Image, Notice | None]:
        """Return the image of a job with a build, and any warning. Raises CannotStartError."""
        with suppress(OSError):  # on a full disk, the build reports the cause
            self._directory.with_name(LAST_BUILD).touch()
        image, replacement = self._builds.get(container, log, is_given_up)
        return image, self._if_unwanted(replacement, container)

    def _if_unwanted(self, replacement: Notice | None, container: Container) -> Notice | None:
        """Return a notice if a definition names the image, and the job didn't ask for a new one."""
        is_asked_for = container.pull == "always" or (container.build and container.build.no_cache)
        if replacement is None or is_asked_for:
            return None
        with suppress(OSError):
            if short_name(container.image) not in map(short_name, self._defined.read() or ()):
                return None
        return replacement

    def remember(self, image: Image, name: str) -> None:
        """Record that JobD has given an image a name."""
        self._directory.mkdir(exist_ok=True)
        self._file(image.id).write_text(name)

    def get(
        self, container: Container, log: Log, is_given_up: Callable[[], bool]
    ) -> tuple[Image, Notice | None]:
        """Return a job's image with any warning about it, and pull the image if need be.

        Raises CannotStartError.
        """
        before = self._engine.find_image(container.image)
        if before is not None and container.pull != "always":
            self.use(before.id)
            is_pulled = self._given_name(before) == short_name(container.image)
            finding = self._tags.check(container, before, log.note, is_pulled=is_pulled)
            if finding.should_pull:
                try:
                    return self.pull(container, log, is_given_up)
                except CannotStartError as error:
                    log.note(f"using this node's copy of {container.image}: {error.cause}")
            return before, finding.warning
        if container.pull == "never":
            raise CannotStartError(
                f"the image {container.image} is not on this node; pull it there, or leave out"
                " `pull: never`",
                "image",
            )
        image, replacement = self.pull(container, log, is_given_up)
        return image, self._if_unwanted(replacement, container)

    def pull(
        self, container: Container, log: Log, is_given_up: Callable[[], bool]
    ) -> tuple[Image, Notice | None]:
        """Pull an image, or return NO_IMAGE if the job was given up. Raises CannotStartError.

        The notice says that the image differs from one that was removed.
        """
        before, replacement = self._engine.find_image(container.image), None
        self._download(container, log.progress, is_given_up)
        image = self._engine.find_image(container.image)
        if image is None:
            return NO_IMAGE, None
        if not is_given_up():
            log.note(f"pulled {container.image}: {image.digest}")
            if self._tags.note_pull(container, before, image):
                replacement = replaced_by_pull(container.image)
        if before is None or before.id != image.id:
            self.remember(image, container.image)
        self.use(image.id)
        return image, replacement

    def use(self, image_id: str, bases: Iterable[str] = ()) -> None:
        """Record a use of an image and of its bases."""
        now = time.time()
        self._note_use(image_id, now)
        for base in filter(None, bases):
            self._note_use(base, now + _BASE_LEAD_S)

    def _note_use(self, image_id: str, at: float) -> None:
        with suppress(FileNotFoundError):
            os.utime(self._file(image_id), (at, at))

    def _given_name(self, image: Image) -> str:
        """Return the name that JobD gave an image, or "" for another image."""
        with suppress(FileNotFoundError):
            return short_name(self._file(image.id).read_text())
        return ""

    def _download(
        self, container: Container, note: Callable[[str], None], is_given_up: Callable[[], bool]
    ) -> None:
        began = time.monotonic()
        tell_at = began + _TELL_S

        def goes_on(progress: object) -> bool:
            nonlocal tell_at
            if (now := time.monotonic()) >= tell_at:
                tell_at = now + max(_TELL_S, (now - began) / 4)
                note(f"pulling {container.image}: {progress}")
            return not is_given_up()

        note(f"pulling {container.image}")
        try:
            self._engine.pull(container, goes_on)
        except CannotStartError as error:
            raise naming_login(error, container.login_secret) from None

    def _file(self, image_id: str) -> Path:
        return self._directory / image_id.removeprefix("sha256:")

    def remove_unused(self) -> None:
        """Remove the images that no job has used for long, unless others use or have named them."""
        if (defined := self._defined.read()) is None:
            return
        self._tags.forget_unused(defined)
        built_from = self._builds.records.images_by_base()
        defined_ids = cache(lambda: {id_of(self._engine, name) for name in defined})
        for file in sorted(self._directory.glob("*"), key=os.path.getmtime):
            image_id = f"sha256:{file.name}"
            if time.time() - file.stat().st_mtime < IMAGE_KEEP_S or image_id in defined_ids():
                continue
            if any(map(self._engine.find_image, built_from.get(image_id, ()))):
                continue
            if self._remove(image_id, file.read_text()):
                file.unlink(missing_ok=True)
        self._builds.tidy(defined)

    def _remove(self, image_id: str, name: str) -> bool:
        image, named = self._engine.find_image(image_id), self._engine.find_image(name)
        if image is None:
            return True
        if named is not None and named.id == image_id:
            return self._engine.remove_image(image, name)
        # Its name has passed to a newer image.
        return bool(image.names) or self._engine.remove_image(image, image_id)
