"""Get a job's image, and remove the images that JobD has pulled or built once they are unused.

Each of those images has a file that holds the name that JobD gave it. The file's modification time
is the image's last use. Other images have no such file, so they are never removed.

A pull reports its progress in the attempt's log, because each event would cost a transaction.
"""

from __future__ import annotations

import os
import time
from collections.abc import Callable, Mapping
from contextlib import suppress
from datetime import UTC, datetime
from pathlib import Path
from typing import Any, Final

from actors.backends.job_supervisor.containers.builds import Builds
from actors.backends.job_supervisor.containers.engine import NO_IMAGE, Engine, Image, Log
from actors.backends.job_supervisor.containers.problems import CannotStartError, naming_login
from actors.backends.job_supervisor.containers.tags import Tags
from actors.core.supervisor.launch import Container
from actors.core.text.image_names import short_name
from actors.limits import IMAGE_KEEP_S
from actors.model.build import LAST_BUILD
from actors.model.notice import Notice

_TELL_S: Final = 5.0  # between two words on a pull; of a long one, a quarter of its time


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
        self._tags = Tags(engine, directory.with_name("tags"))
        self._builds = Builds(engine)

    def build(self, container: Container, log: Log, is_given_up: Callable[[], bool]) -> Image:
        """Return the image of a job with a build. Raises CannotStartError."""
        with suppress(OSError):  # on a full disk, the build reports the cause
            self._directory.with_name(LAST_BUILD).touch()
        image = self._builds.get(container, log, is_given_up)
        if image is not NO_IMAGE:
            self._remember(image, container.image)
        return image

    def _remember(self, image: Image, name: str) -> None:
        self._directory.mkdir(exist_ok=True)
        self._file(image).write_text(name)

    def get(
        self, container: Container, log: Log, is_given_up: Callable[[], bool]
    ) -> tuple[Image, Notice | None]:
        """Return a job's image with any warning about it, and pull the image if need be.

        Raises CannotStartError.
        """
        before = self._engine.find_image(container.image)
        if before is not None and container.pull != "always":
            is_pulled = self._use(before) == short_name(container.image)
            return before, self._tags.warning(container, before, log.note, is_pulled=is_pulled)
        if container.pull == "never":
            raise CannotStartError(
                f"the image {container.image} is not on this node; pull it there, or leave out"
                " `pull: never`",
                "image",
            )
        self._pull(container, log.progress, is_given_up)
        image = self._engine.find_image(container.image)
        if image is None:
            return NO_IMAGE, None
        if not is_given_up():
            log.note(f"pulled {container.image}: {image.digest}")
            self._tags.note_pull(container, before, image)
        if before is None or before.id != image.id:
            self._remember(image, container.image)
        self._use(image)
        return image, None

    def _use(self, image: Image) -> str:
        """Record a use of an image. Return the name that JobD gave it, or "" for another image."""
        with suppress(FileNotFoundError):
            os.utime(self._file(image))
            return short_name(self._file(image).read_text())
        return ""

    def _pull(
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

    def _file(self, image: Image) -> Path:
        return self._directory / image.id.removeprefix("sha256:")

    def remove_unused(self) -> None:
        """Remove the images that no job has used for long, unless others use or have named them."""
        self._tags.forget_unused()
        for file in list(self._directory.glob("*")):
            is_old = time.time() - file.stat().st_mtime >= IMAGE_KEEP_S
            if is_old and self._remove(f"sha256:{file.name}", file.read_text()):
                file.unlink(missing_ok=True)

    def _remove(self, image_id: str, name: str) -> bool:
        image, named = self._engine.find_image(image_id), self._engine.find_image(name)
        if image is None:
            return True
        if named is not None and named.id == image_id:
            return self._engine.remove_image(image, name)
        # Its name has passed to a newer image.
        return bool(image.names) or self._engine.remove_image(image, image_id)
