"""Warn a job whose tag names another image than its author expects.

Each tag has a file with its `TagRecord`, because a job supervisor exits when it is idle. The file's
lock makes concurrent tasks share one request to the registry. No failure here fails a job.

An attempt that pulls or builds its image gets no warning. Podman and containerd may not notice a
move to an older image. The registry gets at most two seconds to respond.

If the node has removed a definition's image, and the next job builds or pulls a different image,
that job gets the notice `replaced_image`.
"""

from __future__ import annotations

import fcntl
import hashlib
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import BinaryIO, Final, NamedTuple

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.supervisor.launch import Container
from actors.core.supervisor.tag_record import (
    TagRecord,
    has_moved,
    is_deprived,
    is_other_image,
    pulled,
    seen,
    should_ask,
    used_by,
)
from actors.core.text.image_names import is_latest, short_name
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.engine import (
    Engine,
    EngineAwayError,
    Image,
    NoDigestError,
)

_SHORT_ID_DIGITS: Final = 12


class Finding(NamedTuple):
    """The warning for a job that runs the node's copy, and whether to try a pull instead."""

    warning: Notice | None = None
    should_pull: bool = False


class Tags:
    """The tags that the jobs of one data directory have used."""

    def __init__(self, engine: Engine, directory: Path) -> None:
        self._engine = engine
        self._directory = directory

    def note_pull(self, container: Container, before: Image | None, image: Image) -> bool:
        """Record that JobD has just pulled a tag. Return whether it replaces a removed image."""
        with suppress(OSError), self._locked(container.image) as file:
            record = _read(file)
            after = pulled(record, before.id if before else "", image.id, _now_ms())
            _write(file, used_by(after, container.definition))
            return before is None and is_other_image(record, image.id)
        return False

    def check(
        self, container: Container, image: Image, note: Callable[[str], None], *, is_pulled: bool
    ) -> Finding:
        """Judge an image that the node already had."""
        name, submitted_ms = container.image, _now_ms() - container.waited_ms
        if "@" in name or _is_id_of(image, name):
            return Finding()  # a digest or an id can't move
        with suppress(OSError, EngineAwayError), self._locked(name) as file:
            before = _read(file)
            record = seen(before, image.id, _now_ms())
            is_jobds = is_pulled or record.is_pulled
            follows_registry = is_jobds and is_latest(name) and container.pull != "never"
            if follows_registry and should_ask(
                record, container.definition, submitted_ms, _now_ms()
            ):
                record = self._after_asking(record, container, note)
            is_outdated = follows_registry and record.registry_digest not in ("", *image.digests)
            # A sweep or a fan-out that has begun with this copy keeps it.
            if is_outdated and container.wants_newest and before.last_seen_ms < submitted_ms:
                _write(file, replace(record, last_seen_ms=before.last_seen_ms))
                return Finding(_outdated(name), should_pull=True)
            _write(file, used_by(record, container.definition))
            if is_deprived(record, container.definition):
                return Finding(replaced_by_pull(name))
            is_wanted = container.wants_newest and record.is_pulled
            if not is_wanted and self._has_moved(record, name, image, submitted_ms):
                return Finding(_moved(name))
            if is_outdated:
                return Finding(_outdated(name))
        return Finding()

    def _after_asking(
        self, record: TagRecord, container: Container, note: Callable[[str], None]
    ) -> TagRecord:
        try:
            record = replace(record, registry_digest=self._engine.registry_digest(container))
        except NoDigestError as error:
            note(
                f"using this node's copy of {container.image}; JobD can't tell whether the "
                f"registry has a newer image: {error}"
            )
        return replace(record, asked_ms=_now_ms())

    def _has_moved(self, record: TagRecord, name: str, image: Image, submitted_ms: int) -> bool:
        if (known := has_moved(record, submitted_ms)) is not None:
            return known
        # An image from a machine with a wrong clock can have a date in the future.
        if any(submitted_ms < at_ms <= _now_ms() for at_ms in (image.created_ms, image.tagged_ms)):
            return True
        had_other_image = record.other_seen_ms > 0
        return had_other_image and self._engine.was_pulled_since(name, submitted_ms)

    def forget_unused(self, defined: Iterable[str]) -> None:
        """Delete the records of the tags that no job has used for long, unless they are defined."""
        for path in set(self._directory.glob("*")) - set(map(self._file, defined)):
            if time.time() - path.stat().st_mtime >= limits.IMAGE_KEEP_S:
                path.unlink(missing_ok=True)

    @contextmanager
    def _locked(self, name: str) -> Iterator[BinaryIO]:
        self._directory.mkdir(exist_ok=True)
        path = self._file(name)
        path.touch()
        with path.open("r+b") as file:
            fcntl.flock(file, fcntl.LOCK_EX)
            yield file

    def _file(self, name: str) -> Path:
        return self._directory / hashlib.sha256(short_name(name).encode()).hexdigest()


def _moved(name: str) -> Notice:
    return Notice(
        "moved_tag",
        f"the image {name} was built, pulled or tagged after the job was submitted, so it may have "
        "other code",
        "a job keeps its code if you use `build` or a digest",
    )


def _outdated(name: str) -> Notice:
    return Notice(
        "outdated_image",
        f"the registry has a newer {name} than the copy that this job uses",
        "to get it, set `pull: always`, or add `--pull always` to `jobctl run`",
    )


def replaced_by_pull(name: str) -> Notice:
    """Return the notice for a job whose removed image differs from the one that was pulled."""
    return Notice(
        "replaced_image",
        f"the node no longer had the image of earlier jobs, and the registry has another {name}",
        "to keep one version, name the image by its digest",
    )


def _is_id_of(image: Image, name: str) -> bool:
    digits = name.removeprefix("sha256:")
    return len(digits) >= _SHORT_ID_DIGITS and image.id.startswith(f"sha256:{digits}")


def _read(file: BinaryIO) -> TagRecord:
    try:
        return msgspec.json.decode(file.read(), type=TagRecord)
    except msgspec.DecodeError:  # it is new, or a crash has cut it short
        return TagRecord()


def _write(file: BinaryIO, record: TagRecord) -> None:
    file.seek(0)
    file.write(msgspec.json.encode(record))
    file.truncate()


def _now_ms() -> int:
    return time.time_ns() // 1_000_000
