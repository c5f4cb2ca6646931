"""Choose the image of a job with `build`, and build that image if the engine lacks it.

A job keeps the first image that it has used on this node. A new job gets the latest image of its
name, unless a base has changed in the engine, or the job asks for `no_cache` or `pull: always`.
"""

from __future__ import annotations

import threading
import time
from collections.abc import Callable, Iterable, Iterator
from contextlib import contextmanager, suppress
from pathlib import Path
from typing import Final, NamedTuple, Protocol
from weakref import WeakValueDictionary

from msgspec.structs import replace

from actors import limits
from actors.backends.reports.build_records import BuildRecord, BuildRecords
from actors.core.files.work_port import Check
from actors.core.supervisor.container_rules import PUSH_INSTEAD
from actors.core.supervisor.launch import Build, Container, SecretValues
from actors.core.text.image_names import registry_of
from actors.errors import JobdError
from actors.model.build import NOT_BUILT, lasting_name
from actors.model.notice import Notice
from actors.runners.job_supervisor.containers.build_contexts import Contexts
from actors.runners.job_supervisor.containers.build_files import build_files
from actors.runners.job_supervisor.containers.engine import (
    NO_IMAGE,
    BuildEngine,
    BuildFiles,
    Engine,
    Image,
    Log,
)
from actors.runners.job_supervisor.containers.problems import CannotStartError

_LOOK_S: Final = 0.2  # between two looks at whether a waiting attempt was cancelled


class _GivenUpError(Exception):
    """The attempt must not start any more."""


class KeptImages(Protocol):
    """The images that JobD removes once they are unused."""

    def pull(self, container: Container, log: Log, is_given_up: Callable[[], bool]) -> object:
        """Pull an image. Raises CannotStartError."""

    def remember(self, image: Image, name: str) -> None:
        """Record that JobD has given an image a name."""

    def use(self, image_id: str, bases: Iterable[str] = ()) -> None:
        """Record a use of an image and of its bases."""


class _Request(NamedTuple):
    """An attempt that needs an image."""

    container: Container
    build: Build
    log: Log
    is_given_up: Callable[[], bool]

    def check(self) -> None:
        """Raise _GivenUpError if the attempt must not start any more."""
        if self.is_given_up():
            raise _GivenUpError


class _Failure(NamedTuple):
    attempt: int
    text: str
    reason: str


class Builds:
    """The builds of one job supervisor. Attempts with the same inputs take turns, so one builds."""

    def __init__(self, engine: Engine, kept: KeptImages, directory: Path) -> None:
        self._engine = engine
        self._kept = kept
        self.records = BuildRecords(directory)
        self._contexts = Contexts(directory.with_name("contexts"))
        self._failures: dict[str, _Failure] = {}  # by job; not on disk, as they may quote a secret
        self._turns: WeakValueDictionary[str, threading.Lock] = WeakValueDictionary()  # by image
        self._lock = threading.Lock()

    def get(
        self, container: Container, log: Log, is_given_up: Callable[[], bool]
    ) -> tuple[Image, Notice | None]:
        """Return a job's image, or NO_IMAGE if the job was given up.

        The notice says that the image differs from one that was removed.
        Raises CannotStartError, EngineAwayError.
        """
        name, build = container.image, container.build
        assert build is not None, "the job has a build"
        request, replacement = _Request(container, build, log, is_given_up), None
        with suppress(_GivenUpError), self._turn(name, log, request.check):
            if (image := self._earlier_image(request) or self._current_image(request)) is not None:
                log.note(f"{name} is already built from these files")
            else:
                removed = self._removed_build(name)
                image = self._build_once(request)
                replacement = _replacement(removed, self.records.of_name(name) or BuildRecord())
            if build.job:
                self.records.note_use(build.job, image.id)
            self._kept.use(image.id, (self.records.of_name(name) or BuildRecord()).bases.values())
            return image, replacement
        return NO_IMAGE, None

    def tidy(self, defined: Iterable[str]) -> None:
        """Delete the files of builds that no job or definition needs any more. Raises OSError."""
        self._contexts.tidy()
        self.records.tidy(lambda image_id: self._engine.find_image(image_id) is not None, defined)

    @contextmanager
    def _turn(self, name: str, log: Log, check: Check) -> Iterator[None]:
        with self._lock:
            turn = self._turns.setdefault(name, threading.Lock())
        if not turn.acquire(timeout=_LOOK_S):
            log.progress(f"waiting for another job or task that is building {name}")
            while not turn.acquire(timeout=_LOOK_S):
                check()
        try:
            yield
        finally:
            turn.release()

    def _earlier_image(self, request: _Request) -> Image | None:
        """Return the image of the job's earlier tasks and attempts."""
        job = request.build.job
        if not job or not (image_id := self.records.image_of_job(job)):
            return None
        if (image := self._engine.find_image(image_id)) is None:
            request.log.note("the image that this job has used before is no longer on this node")
        return image

    def _current_image(self, request: _Request) -> Image | None:
        """Return the image with the job's name, unless the job needs a newer one."""
        name = request.container.image
        image = self._engine.find_image(name)
        if image is None:
            return None
        record = self.records.of_name(name) or BuildRecord(image.id)
        is_asked_for = request.container.pull == "always" or _must_skip_cache(request.build, record)
        if is_asked_for or record.image != image.id:
            return None
        for base, old_id in record.bases.items():
            if id_of(self._engine, base) not in ("", old_id):  # deleting a base doesn't change it
                request.log.note(f"the base image {base} has changed since the last build")
                return None
        self._kept.remember(image, name)
        return image

    def _removed_build(self, name: str) -> BuildRecord:
        """Return the last build of a name if its image is gone, or else an empty record."""
        record = self.records.of_name(name) or BuildRecord()
        return BuildRecord() if id_of(self._engine, name) else record

    def _build_once(self, request: _Request) -> Image:
        """Build an image, unless another task has failed at that in the same attempt."""
        job, attempt = request.build.job, request.build.attempt
        if job and (failure := self._failures.get(job)) and attempt <= failure.attempt:
            request.log.note("the build has failed in another task, whose log has the output")
            raise CannotStartError(failure.text, failure.reason)
        try:
            return self._build(request)
        except CannotStartError as error:
            with self._lock:
                self._failures[job] = _Failure(attempt, str(error), error.reason)
                if len(self._failures) > limits.BUILD_JOBS:
                    del self._failures[next(iter(self._failures))]
            raise

    def _build(self, request: _Request) -> Image:
        name, began = request.container.image, time.monotonic()
        request.log.progress(f"building {name}")
        try:
            with build_files(request.container, self._contexts, request.check) as files:
                image = self._build_from(files, request)
        except JobdError as error:
            raise CannotStartError(f"{NOT_BUILT}: {error.message}", "files") from None
        except OSError as error:
            raise CannotStartError(f"{NOT_BUILT}: {error}", "files") from None
        request.log.note(f"built {name} in {time.monotonic() - began:.1f} s")
        return image

    def _build_from(self, files: BuildFiles, request: _Request) -> Image:
        if not isinstance(engine := self._engine, BuildEngine):
            raise CannotStartError(
                f"this node's containerd can't build images; {PUSH_INSTEAD}", "image"
            )
        name, build, began_ms = request.container.image, request.build, time.time_ns() // 10**6
        needed = files.instructions.needed_images(build.args, build.target, engine.processor())
        unpulled = self._pull_bases(needed, files.registry, request)
        bases = {base: id_of(self._engine, base) for base in needed}
        record = self.records.of_name(name) or BuildRecord()
        if (old := engine.find_image(name)) is None:
            record = replace(record, uncached_ms=0)
            self.records.put(name, record)  # so that a crash leaves no image without a record
        else:  # other jobs keep it, and containerd's store drops an image with its last name
            engine.add_name(old, lasting_name(old.id))
            self._kept.remember(old, lasting_name(old.id))
        skips_cache = _must_skip_cache(build, record)
        container = replace(request.container, build=replace(build, no_cache=skips_cache))
        try:
            engine.build(container, files, request.log, request.check)
        except CannotStartError as error:
            clearest = next((why for base, why in unpulled if base in str(error)), error)
            raise CannotStartError(str(clearest), error.reason) from None
        if (image := engine.find_image(name)) is None:
            raise CannotStartError("the built image was removed outside JobD; run the job again")
        uncached_ms = began_ms if skips_cache else record.uncached_ms
        self.records.put(name, BuildRecord(image.id, bases, uncached_ms))
        self._kept.remember(image, name)
        return image

    def _pull_bases(
        self, bases: list[str], registry: str, request: _Request
    ) -> list[tuple[str, CannotStartError]]:
        """Pull bases as if they were images of jobs, and return those that failed.

        Such a failure isn't final, because the engine may read the Dockerfile differently.
        """
        container, unpulled = request.container, []
        for base in bases:
            if container.pull != "always" and id_of(self._engine, base):
                continue
            wanted = replace(container, image=base, build=None)
            if registry_of(base) != registry:
                wanted = replace(wanted, login=SecretValues(), login_secret="")
            try:
                self._kept.pull(wanted, request.log, request.is_given_up)
            except CannotStartError as error:
                if container.pull == "always":
                    raise
                request.log.progress(error.cause)
                unpulled.append((base, error))
            request.check()
        return unpulled


def id_of(engine: Engine, name: str) -> str:
    """Return the id of an image, or "" if the engine lacks it. Raises EngineAwayError."""
    with suppress(CannotStartError):  # the engine reports a bad name when it pulls or builds
        return (engine.find_image(name) or NO_IMAGE).id
    return ""


def _replacement(removed: BuildRecord, built: BuildRecord) -> Notice | None:
    if removed.image in ("", built.image):
        return None
    moved = [base for base, old in removed.bases.items() if old not in ("", built.bases.get(base))]
    base = f"has another {moved[0]}, and " if moved else ""
    return Notice(
        "replaced_image",
        f"the node no longer had the image of earlier jobs, so the new build {base}may have other "
        "packages",
        "to get the same contents each time, pin the base images and the packages",
    )


def _must_skip_cache(build: Build, record: BuildRecord) -> bool:
    """The jobs of a sweep are submitted together, so they share one build."""
    return build.no_cache and record.uncached_ms < build.submitted_ms
