"""Replace the local paths in a spec's `files` with the file sets that hold their contents.

The module of a WebAssembly job counts as one of its files, and so does JavaScript that is too large
for a spec, and the code of a job's `project`.
"""

from __future__ import annotations

import os
import posixpath
import shlex
from collections.abc import Callable, Iterator, Mapping, Sequence
from functools import cache, partial
from pathlib import Path, PurePath
from stat import S_ISLNK
from typing import Any, Final, NamedTuple

from actors.core.files.links import Links
from actors.core.files.nesting import is_inside
from actors.core.files.patterns import Patterns
from actors.core.files.times import encode_times
from actors.core.files.workspace_update import LOCAL_STATE
from actors.core.python.variables import ARGUMENT_FILES, OWN_PACKAGE
from actors.errors import InvalidInput
from actors.folders.first_line import SHELL_SUFFIXES, has_windows_line_ending
from actors.folders.packing import Packed, link_of, pack
from actors.folders.script_modules import read_modules
from actors.folders.walking import Found, walk
from actors.model.build import DOCKERFILE, DOCKERIGNORE, dockerfile_in_set
from actors.model.notice import Notice
from jobd.files.cache_files import is_news
from jobd.files.choosing.build_context import BuildChoices, named_by_build, select_context
from jobd.files.choosing.credential_names import is_suggestive
from jobd.files.choosing.ignore import IGNORED, JOBDIGNORE, is_never_needed
from jobd.files.choosing.selection import Selection, is_sent_whole, select_folder, select_modules
from jobd.files.digest_cache import DigestFile
from jobd.files.doubtful_files import check_doubts
from jobd.files.downloads.sent_sets import remember
from jobd.files.large_script import with_modules_sent
from jobd.files.local_paths import (
    has_project,
    local_build,
    map_files,
    map_jobs,
    map_sources,
    unlisted_module,
)
from jobd.files.output_folders import OutputFolders, output_folders
from jobd.files.outputs import EarlierJobs, Outputs, outputs_in, with_outputs
from jobd.files.projects.project import with_project
from jobd.files.projects.project_links import with_linked_files
from jobd.files.sizes import some_of
from jobd.files.transfer import Progress, counting
from jobd.notices import ignored_by

WINDOWS_ENDINGS: Final = Notice(
    "windows_line_endings", "Linux can't execute scripts with Windows line endings (CR LF)"
)
_NO_JOBS: Final = EarlierJobs()


class Source(NamedTuple):
    """A file or folder of this machine. A file gets `name` in its set; a folder has no name."""

    written: str  # as the user wrote it
    path: Path
    name: str
    is_temporary: bool = False  # JobD wrote it, so nothing is left out or remembered
    build: BuildChoices | None = None  # it is the context of a build
    has_modules: bool = False  # a JavaScript job gets it
    is_own_package: bool = False  # it goes with a function unasked, so its data stays behind
    is_addition: bool = False  # the job also gets a folder around it
    is_whole: bool = False  # it brings the files that Git ignores
    additions: tuple[str, ...] = ()  # its paths that the job gets from other sources
    outputs: Outputs = Outputs()
    has_only_folders: bool = False  # those of its `outputs`
    is_bookkeeping: bool = False  # the job never sees it
    chosen: Sequence[Found] | None = None  # its files, which a workspace has from earlier runs

    def digests(self) -> DigestFile:
        """Return the cache of its digests. Each kind of selection from a folder has its own."""
        if self.build is not None:
            return DigestFile(self.path / DOCKERIGNORE / "build")
        is_mixed = self.chosen is not None and not self.is_addition
        return DigestFile(self.path / LOCAL_STATE if is_mixed else self.path)


class Prepared(NamedTuple):
    """A source as a file set, with the paths that were left out, by reason, and notices."""

    source: Source
    packed: Packed
    left_out: dict[str, list[str]]
    notices: list[Notice]
    times: bytes = b""  # encoded
    fresh: Mapping[str, int] = {}  # the sizes of the chunks of files that are new or have changed

    def omissions(self, *, is_dry_run: bool = False) -> Iterator[str]:
        """Name the left-out paths that you may expect in a job. A dry run adds the ignored ones."""
        # Docker would send `.git`, and `RUN git describe` needs it.
        expected = (".git",) if self._has_new_dockerfile() else ()
        for reason, paths in sorted(self.left_out.items()):
            if reason == IGNORED and not is_dry_run:
                continue
            if notable := [
                e for e in paths if PurePath(e).name in expected or not is_never_needed(e)
            ]:
                yield f"left out ({reason}): {some_of(notable)}"

    def _has_new_dockerfile(self) -> bool:
        if self.source.build is None:
            return False
        name = dockerfile_in_set(self.source.build.dockerfile)
        chunks = (entry.chunks for entry in self.packed.entries if entry.path == name)
        dockerfile = self.source.path / self.source.build.dockerfile
        return is_news("dockerfiles", dockerfile, "".join(next(chunks, ())))


def with_sets(
    spec: Any, start: Path, send: Callable[[Source], str], earlier: EarlierJobs = _NO_JOBS
) -> Any:
    """Return a spec in which each local path is replaced by the digest that `send` returns for it.

    Relative paths begin at `start`. Raises InvalidInput before any is sent if one is missing.
    """

    def send_made(label: str, folder: Path) -> str:
        return send(Source(label, folder, "", is_temporary=True))

    start = start.absolute()
    read = partial(with_project, start=start, send=send_made, continues=bool(earlier.workspace))
    spec = map_jobs(spec, lambda job: read(job) if has_project(job) else job)
    has_shared_files = isinstance(spec, dict) and bool(spec.get("files"))
    spec = map_jobs(spec, lambda job: _with_module(job, start, has_shared_files))
    map_sources(spec, lambda written, target: _locate(written, target, start))
    folders = _unsent_folders(spec, start, is_resume=bool(earlier.resumed))
    spec = _with_contexts(spec, start, send, earlier)
    digests: dict[tuple[Source, frozenset[str]], str] = {}

    def replace(job: dict[str, Any], written: str, target: str | None) -> dict[str, str]:
        source, folder = _locate(written, target, start)
        if folder == ARGUMENT_FILES:
            return {"set": send_made("the arguments", source.path), "target": folder}
        source = source._replace(
            has_modules=job.get("type") == "js",
            is_own_package=folder.startswith(f"{OWN_PACKAGE}/"),
            is_addition=_is_addition(job, source.path, folder, start),
            is_whole=is_sent_whole(source.path, folder, start),
            additions=_additions(job, source.path, folder, start),
            outputs=_outputs(job, source, folder, earlier),
        )
        # A step that ignores a notice must not hide it from another step with the same files.
        if (key := (source._replace(written=""), ignored_by(job))) not in digests:
            digests[key] = send(source)
        return {"set": digests[key], "source": written} | ({"target": folder} if folder else {})

    spec = map_jobs(spec, lambda job: map_files(job, partial(replace, job)))
    if folders.made:
        empty = Source(
            "the output folders", start, "", outputs=Outputs(folders), has_only_folders=True
        )
        if (entry := {"set": send(empty)}) not in (files := spec.get("files") or ()):
            spec |= {"files": [entry, *files]}  # a printed spec has it already
    return map_jobs(spec, lambda job: with_modules_sent(job, send_made))


def located(job: dict[str, Any], start: Path) -> list[tuple[Path, str]]:
    """Return the local paths in a job's `files`, each with its path in the job."""
    found = []

    def note(written: str, target: str | None) -> None:
        source, folder = _locate(written, target, start)
        found.append((source.path, _normal(posixpath.join(folder, source.name))))

    map_files(job, note)
    return found


def _outputs(job: dict[str, Any], source: Source, place: str, earlier: EarlierJobs) -> Outputs:
    if place.startswith(("/", f"{OWN_PACKAGE}/")):
        return Outputs()
    if not source.name:
        return outputs_in(source.path, place, job, earlier)
    # A file that the user has named is always sent, so it is only mentioned.
    outputs = outputs_in(source.path.parent, place, job, earlier._replace(workspace=None))
    downloads = dict(outputs.downloads)
    if source.name != source.path.name or source.name not in downloads:
        return Outputs()
    return Outputs(downloads=((source.name, downloads[source.name]),))


def _unsent_folders(job: Any, start: Path, *, is_resume: bool) -> OutputFolders:
    """Return the local folders for a program's artifacts that none of its sources brings."""
    if not isinstance(job, dict) or "function" in job:
        return OutputFolders()
    files = job.get("files") or ()
    if not isinstance(files, list | tuple):
        return OutputFolders()
    if is_resume and any(isinstance(entry, dict) and "set" in entry for entry in files):
        return OutputFolders()  # it has inherited them with its other files
    sources = [(path, place) for path, place in located(job, start) if not place.startswith("/")]
    if (Path(os.path.realpath(start)), "") in sources:
        return OutputFolders()
    has_own_directory = job.get("type") == "container" or job.get("cwd")
    starts_in_build = job.get("build") and not job.get("cwd")
    if has_own_directory and not (sources or starts_in_build):
        return OutputFolders()
    brought = Patterns(place for _, place in sources if place)
    folders = output_folders(start, "", [job])
    if not folders.made and (build := local_build(job)):  # a printed spec may lie anywhere
        folders = output_folders(_locate(build["context"], None, start)[0].path, "", [job])
    return folders.without(brought)


def _additions(job: dict[str, Any], top: Path, place: str, start: Path) -> tuple[str, ...]:
    """Return the paths in one of a job's folders that its other entries send."""
    if not top.is_dir():
        return ()
    prefix = f"{place}/" if place else ""
    others = (
        (path, it.removeprefix(prefix)) for path, it in located(job, start) if it.startswith(prefix)
    )
    return tuple(inner for path, inner in others if inner and path == top / inner)


def _is_addition(job: dict[str, Any], path: Path, place: str, start: Path) -> bool:
    """Return whether another entry, which may have been sent earlier, brings the same folder."""
    for entry in job["files"] if place and not place.startswith("/") else ():
        given = entry if isinstance(entry, dict) else {"source": entry}
        if isinstance(source := given.get("source"), str | os.PathLike):
            top = Path(os.path.realpath(_named(os.fspath(source), start)))
            if path == top / place:
                return True
    return False


def _with_contexts(
    spec: Any, start: Path, send: Callable[[Source], str], earlier: EarlierJobs
) -> Any:
    """Return a spec in which each build has the set of its folder."""
    send_once = cache(send)

    def with_context(job: dict[str, Any]) -> dict[str, Any]:
        if not (build := local_build(job)):
            return job
        source, _ = _locate(build["context"], None, start)
        choices = BuildChoices(build.get("dockerfile", DOCKERFILE))
        # The output folders are laid over the image, because the Dockerfile might not copy them.
        outputs = outputs_in(source.path, "", spec, earlier)._replace(folders=OutputFolders())
        source = source._replace(name="", build=choices, outputs=outputs)
        return job | {"build": build | {"set": send_once(source)}}

    return map_jobs(spec, with_context)


def _with_module(job: dict[str, Any], start: Path, has_shared_files: bool) -> dict[str, Any]:
    """Return a job with its module first in its `files`, so that the others can replace it.

    A module that isn't on this machine must come from the other files, if there are any.
    """
    if not (module := unlisted_module(job)):
        return job
    files, named = job.get("files") or (), _named(module, start)
    if (files or has_shared_files) and not os.path.isfile(named):  # noqa: PTH113 - never raises
        return job | {"module": module}
    return job | {"module": _own_path(module, named), "files": [module, *files]}


def with_absolute_paths(spec: Any, start: Path) -> Any:
    """Return a spec whose local paths no longer depend on `start`, and keep their targets."""

    def replace(written: str, target: str | None) -> dict[str, str]:
        named = _named(written, start)
        return {"source": str(named), "target": target or _own_path(written, named)}

    return map_sources(spec, replace)


def _locate(written: str, target: str | None, start: Path) -> tuple[Source, str]:
    """Return a source, and the folder in the job's working directory into which its set goes."""
    if not written or "\0" in written:
        raise InvalidInput(f"{written!r} is not a path", remedy="Use `.` for the current folder.")
    named = _named(written, start)
    path = Path(os.path.realpath(named))
    if not os.path.exists(path):  # noqa: PTH110 - Path's raises for a name that is too long
        raise InvalidInput(
            f"{written} can't be sent, because {os.path.normpath(named)} doesn't exist"
        )
    own = _own_path(written, named)
    if path.is_dir():
        return Source(written, path, ""), _normal(target or own)
    if not path.is_file():
        raise InvalidInput(f"{written} can't be sent, because it is neither a file nor a folder")
    if target and (target.endswith("/") or target == "."):
        target = posixpath.join(target, posixpath.basename(own))
    folder, name = posixpath.split(target or own)
    return Source(written, path, name), _normal(folder)


def _named(written: str, start: Path) -> Path:
    return start / os.path.expanduser(written)  # noqa: PTH111 - Path's raises for `~nobody`


def _own_path(written: str, named: Path) -> str:
    """Return where a source goes by default: a path inside the folder stays, others lose theirs."""
    relative = PurePath(os.path.normpath(written))
    if relative.anchor or written.startswith("~") or ".." in relative.parts:
        return PurePath(os.path.normpath(named)).name
    return relative.as_posix()


def _normal(folder: str) -> str:
    normal = posixpath.normpath(folder)
    return "" if normal == "." else normal


def prepare(source: Source, progress: Progress | None = None) -> Prepared:
    """Read a source and return its file set. Raises InvalidInput, TooLarge, InDoubt."""
    selection = with_outputs(source.path, select(source).besides(source.additions), source.outputs)
    _check_credentials(source, selection.found)
    if source.has_modules:
        files = ((each.path, Path(each.source)) for each in selection.found)
        list(read_modules((name, file) for name, file in files if file.is_file()))
    ignore_file = JOBDIGNORE if source.build is None else DOCKERIGNORE
    _check_links(selection.found, ignore_file)
    cache = source.digests()
    total = sum(each.stat.st_size for each in selection.found)
    fresh: dict[str, int] = {}
    packed = pack(
        selection.found,
        store=lambda digest, data: fresh.setdefault(digest, len(data)),
        cache=cache,
        progress=counting(progress, "reading", total),
    )
    if not (source.is_temporary or source.has_only_folders):
        cache.save()
    if not source.is_temporary:
        remember(packed, source.path.parent if source.name else source.path)
    for skipped in packed.skipped:
        selection.left_out.setdefault("not a regular file", []).append(skipped.path)
    selection.notices.extend(_notices(source, selection, packed, ignore_file))
    prepared = Prepared(source, packed, selection.left_out, selection.notices, fresh=fresh)
    if source.is_temporary or source.is_own_package:
        return prepared
    times = {each.path: each.stat.st_mtime_ns for each in selection.found}
    return prepared._replace(times=encode_times([times[each.path] for each in packed.entries]))


def select(source: Source) -> Selection:
    """Return the files of a source, without reading them. Raises InvalidInput, TooLarge."""
    if source.has_only_folders or source.chosen is not None:
        return Selection(list(source.chosen or ()), {}, [])
    if source.name or source.is_temporary:
        return Selection(list(walk(source.path, source.name)), {}, [])
    if source.build is not None:
        return select_context(source.path, source.build)
    if source.is_own_package:
        return select_modules(source.path)
    return with_linked_files(source.path, select_folder(source.path, is_whole=source.is_whole))


def _check_credentials(source: Source, found: list[Found]) -> None:
    if source.name or source.is_temporary or (source.is_whole and is_suggestive(source.path.name)):
        return
    if source.build is not None:
        check_doubts(source.path, found, named_by_build(source.path, source.build))
    else:
        check_doubts(source.path, found, partial(is_inside, source.additions))


def _notices(
    source: Source, selection: Selection, packed: Packed, ignore_file: str
) -> Iterator[Notice]:
    """Warn of the files that won't work in a job as they do here."""
    is_partial = source.chosen is not None or source.outputs.in_workspace  # others have the rest
    if not is_partial and (dangling := Links(packed.entries).dangling()):
        text = f"the targets of these links aren't sent: {some_of(dangling)}"
        remedy = f"send the targets too, or leave the links out with {ignore_file}"
        yield Notice("link_target_not_sent", text, remedy)
    executable = {entry.path for entry in packed.entries if entry.is_executable}
    executable |= {entry.path for entry in packed.entries if entry.path.endswith(SHELL_SUFFIXES)}
    programs = (file for file in selection.found if file.path in executable)
    if scripts := [file.path for file in programs if has_windows_line_ending(Path(file.source))]:
        yield WINDOWS_ENDINGS._replace(remedy=f"save these with LF: {some_of(scripts)}")


def _check_links(found: list[Found], ignore_file: str) -> None:
    for link in (each for each in found if S_ISLNK(each.stat.st_mode)):
        try:
            link_of(link)
        except InvalidInput as error:
            ignoring_it = f"the line `/{link.path}` to {ignore_file}"
            remedy = (
                f"Add {ignoring_it}. If the job needs the link's target, also name the link, as in "
                f"`--send {shlex.quote(link.path)}`."
            )
            if Path(link.source).is_file():  # such as a model's weights in Hugging Face's cache
                remedy = (
                    "Send a copy of the folder without links, as `cp -rL` makes it. If the job "
                    f"doesn't need that file, add {ignoring_it}."
                )
            raise InvalidInput(error.message, remedy=remedy) from None
