"""Read the spec documents that `-f FILE|DIR|-` refers to.

A file holds one JSON value, or YAML documents separated by `---`. Each document is padded with
blank lines, so that errors from jobctl or the node have the line numbers of the original file.
"""

from __future__ import annotations

import itertools
import json
import re
import time
from collections.abc import Callable, Container, Iterable, Iterator, Mapping, Sequence
from contextlib import AbstractContextManager, suppress
from functools import lru_cache
from graphlib import CycleError, TopologicalSorter
from pathlib import Path
from typing import Any, Final, NamedTuple

import click

from actors.core.supervisor.volume import is_relative, volumes_of
from actors.errors import InvalidInput, InvalidSpec, Problem, TooLarge
from actors.model.ids import NAME_RE
from actors.model.notice import Notice
from actors.model.spec_kind import KIND_BY_KEY, kind_of_spec
from actors.model.spec_warning import SpecWarning
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure
from jobd.cli.base.given_input import input_key
from jobd.cli.base.output import note, note_problems, note_warnings, warn
from jobd.cli.specs.job_spec import read_spec
from jobd.files.spec_values import default_warnings, read_spec_values
from jobd.notices import ignored_by, ignoring

_KEPT: Final = 1024  # documents that are asked about again and again, and read once
SUFFIXES: Final = (".json", ".yaml", ".yml")
_BROADCAST_KEYS: Final = ("$.broadcast", "$.reduce")
_OF_OTHER_TOOLS: Final = re.compile(
    r"(\.?package(-lock)?|npm-shrinkwrap|[jt]sconfig(\..+)?|deno)\.json|pnpm-(lock|workspace)\.yaml"
)
_TRIGGERS: Final = (
    (("cron", "every", "every_secs", "every_ms"), "schedule"),
    (("event", "webhook", "stream", "serve"), "trigger"),
)
_ONLY_IN_STATUS: Final = ("recurrence", "emits", "steps")  # in the output of `jobctl get`
_DIVIDER: Final = re.compile(rb"---(?=\s|$)")
_JSON: Final = re.compile(rb'\s*(\{\s*["}]|\[)')

file_option: Final = click.option(
    "-f",
    "--file",
    "files",
    multiple=True,
    required=True,
    metavar="FILE|DIR|-",
    type=click.Path(allow_dash=True),
    help="A spec file, a directory of spec files, or `-` for stdin. Repeatable.",
)


class Document(NamedTuple):
    """One spec of a file, and the line that it begins in, or 0 if flags have changed it."""

    file: str
    line: int
    text: bytes
    original: bytes = b""  # the file's own text, if local paths in `text` have been replaced

    @property
    def place(self) -> str:
        """The file, and the line where it is not the first."""
        return self.file if self.line <= 1 else f"{self.file}:{self.line}"

    @property
    def folder(self) -> Path:
        """The folder at which the document's relative paths begin."""
        return Path(self.file).absolute().parent

    def placed_in_file(self, found: Iterable[Mapping[str, Any]]) -> list[Mapping[str, Any]]:
        """Return a node's problems or warnings with their positions in the file."""
        from actors.core.spec.document import read_document
        from actors.core.spec.form import AS_WRITTEN
        from actors.core.spec.problems import format_path

        if not (found := list(found)) or not self.original:
            return found
        reading = read_document(self.original, self.file, AS_WRITTEN).reading
        paths = {format_path(path): path for path in reading.offsets()}

        def placed(each: Mapping[str, Any]) -> Mapping[str, Any]:
            if each["line"] and each["path"] in paths:
                line, column = reading.place(paths[each["path"]])
                return {**each, "line": line, "column": column}
            return {**each, "line": 0}

        return list(map(placed, found))


def read_documents(files: Iterable[str], skipped: Container[str] = ()) -> list[Document]:
    """Return the documents of files and directories in their order; empty ones are none.

    Raises Failure for a file that can't be read, and when there is nothing at all.
    """
    found = [
        document
        for name in files
        for file in files_of(name)
        if file not in skipped
        for document in divide(file, read_spec(file))
    ]
    if not found:
        raise Failure(f"no specs found in {', '.join(files)}", exit_code=USAGE)
    return found


@lru_cache(_KEPT)
def values_of(document: Document) -> Any:
    """Return what a valid document says, as plain values: no comments, no layout."""
    return read_spec_values(document.text, document.file)


def with_input(document: Document, inputs: Sequence[str]) -> Document:
    """Return a job's document with the input of --input, if any. Raises Failure."""
    if not inputs:
        return document
    from jobd.cli.specs.overrides import overridden

    try:
        old = values_of(document)
    except (InvalidSpec, TooLarge):
        return document  # its errors are reported later
    return overridden(document, input_key(inputs, old))


def as_single_job(source: str, inputs: Sequence[str]) -> dict[str, Any]:
    """Return a stored spec as that of a new job that starts now, with the input of --input."""
    spec = read_spec_values(source.encode())
    kept = {key: value for key, value in spec.items() if key not in ("trigger", "idempotency")}
    return kept | input_key(inputs, spec)


@lru_cache(_KEPT)
def kind_of(document: Document) -> str:
    """Return what a document is.

    A `pipeline` has jobs, a `hook` on, a `trigger` by itself emits or starts a pipeline; any other
    is a `job`.
    """
    try:
        values = values_of(document)
    except (InvalidSpec, TooLarge):
        return "job"  # the reader of jobs reports what is wrong
    return kind_of_spec(values)


def noun_of(document: Document) -> str:
    """Return what a valid document is kept as: schedule, trigger, pipeline, hook, or job."""
    kind = kind_of(document)
    spec = values_of(document) if kind == "job" else None
    trigger = spec.get("trigger") if isinstance(spec, dict) else None
    if trigger == "manual":
        return "trigger"
    if isinstance(trigger, dict):
        for keys, noun in _TRIGGERS:
            if any(trigger.get(key) is not None for key in keys):
                return noun
    return kind


def id_of(document: Document) -> str:
    """Return a document's `NOUN/NAME`, or "" if it can't be read or has no name."""
    try:
        return f"{noun_of(document)}/{values_of(document)['name']}"
    except (InvalidSpec, TooLarge, KeyError, TypeError):
        return ""


def relative_paths(spec: Any) -> dict[str, str]:
    """Return where a job's spec has relative paths of this machine, and these paths.

    They are the `cwd` of a command or a Python job, and the sources of a container's volumes.
    """
    if not isinstance(spec, dict):
        return {}
    if spec.get("type") == "container":
        return {
            f"$.volumes[{i}].source": source
            for i, volume in enumerate(volumes_of(spec))
            if isinstance(source := volume.get("source"), str) and source and is_relative(source)
        }
    return {"$.cwd": spec["cwd"]} if has_local_cwd(spec) else {}


def has_local_cwd(job: dict[str, Any]) -> bool:
    """Return whether a job's `cwd` is a path that only this machine can resolve."""
    cwd = job.get("cwd") if job.get("type") in ("command", "python") else None
    return isinstance(cwd, str) and bool(cwd) and not cwd.startswith(("/", "${"))


def map_inner_jobs(spec: dict[str, Any], change: Callable[[dict[str, Any]], Any]) -> dict[str, Any]:
    """Return a spec in which the steps of a pipeline, or the job of a hook, are changed."""
    from jobd.cli.specs.module_files import map_steps

    if isinstance(job := spec.get("job"), dict):
        return spec | {"job": change(job)}
    return map_steps(spec, change)


def in_order(documents: Sequence[Document]) -> list[Document]:
    """Sort documents so that each pipeline comes before the definitions that start it.

    Children come before their parents, a definition before those whose filter names it, and
    standalone triggers and hooks last. Otherwise they stay as they are, as do those in a cycle.
    """
    names: dict[Document, str] = {}
    children: dict[str, list[str]] = {}
    for document in documents:
        kind = kind_of(document)
        if (awaited := _awaited(document)) or kind == "pipeline":
            values = values_of(document)
            name = names[document] = f"{kind}/{values.get('name')}"
            earlier = {f"pipeline/{each}" for each in (*awaited, *_children(values))}
            children.setdefault(name, []).extend(sorted(earlier - {name}))
    try:
        order = list(TopologicalSorter(children).static_order())
    except CycleError:
        order = []
    ranks = {name: rank for rank, name in enumerate(order, 1)}

    def rank(document: Document) -> tuple[bool, int]:
        return kind_of(document) in ("trigger", "hook"), ranks.get(names.get(document, ""), 0)

    return sorted(documents, key=rank)


def _awaited(document: Document) -> list[Any]:
    """Return the pipelines and schedules in the filter of a spec's trigger."""
    with suppress(InvalidSpec, TooLarge):  # its errors are reported later
        match values_of(document):
            case {"trigger": {"filter": dict(where)}}:
                named = where.get("pipeline") or where.get("schedule") or []
                return named if isinstance(named, list) else [named]
    return []


def _children(pipeline: dict[str, Any]) -> Iterator[str]:
    for steps in (pipeline.get("jobs"), pipeline.get("finally")):
        for step in steps.values() if isinstance(steps, dict) else ():
            child = step.get("pipeline") if isinstance(step, dict) else None
            if isinstance(child, str) and child != pipeline.get("name"):
                yield child


def is_valid(document: Document, *, warns: bool) -> bool:
    """Return whether a document is a spec; print everything that is wrong.

    `warns`: print the warnings, too.
    """
    try:
        problems, warnings = findings(document)
    except TooLarge as e:
        note(f"{document.place}: {e.message}")
        note(f"  {e.remedy}")
        return False
    if problems and (name := _name_in_status(document)):
        note(f"{document.place}: this is the output of `get`, not a spec. To print the spec, run:")
        note(f"  jobctl get {name} --spec")
        return False
    unplaced = {} if document.line else {"line": 0}
    note_problems(document.file, [each._asdict() | unplaced for each in problems])
    if any(each.path in _BROADCAST_KEYS for each in problems):
        note(f"  To start a broadcast, use `jobctl broadcast run -f {document.file}`.")
    if warns:
        note_warnings(document.file, [each.as_fields() | unplaced for each in warnings])
    return not problems


def _name_in_status(document: Document) -> str:
    """Return a definition's name if the document is its status, and otherwise ""."""
    with suppress(InvalidSpec, TooLarge):
        match values_of(document):
            case {"name": str(name), "revision": _, "spec": _, **rest} if NAME_RE.fullmatch(name):
                return name if rest.keys() & _ONLY_IN_STATUS else ""
    return ""


def findings(document: Document) -> tuple[Sequence[Problem], Sequence[SpecWarning]]:
    """Return a document's problems and warnings. Raises TooLarge.

    Paths of this machine are no problem, because they are resolved before the spec is sent.
    """
    try:
        return (), _parse(document)
    except InvalidSpec as e:
        problems = e.problems
    try:
        values = values_of(document)
    except InvalidSpec:
        return problems, ()
    if not isinstance(values, dict):
        return problems, ()
    from actors.core.spec.form import UNREAD_ENV_FILE
    from jobd.cli.specs.module_files import with_module_names
    from jobd.files.env_files import with_env_files

    local = {*relative_paths(values), *_local_cwds(values)}
    local |= {each.path for each in problems if each.message == UNREAD_ENV_FILE}
    if (
        named := with_module_names(values, document.folder)
    ) != values:  # the second parse checks the others
        local |= {each.path for each in problems if each.path.endswith(".module")}
    if others := [each for each in problems if each.path not in local]:
        return others, ()
    try:
        values = with_env_files(named, document.folder, lambda _: None)  # sending it warns
    except InvalidInput as e:
        return [Problem("$", 0, 0, ". ".join(filter(None, (e.message, e.remedy))))], ()
    # The later checks and the warnings need a spec that is valid so far.
    rooted = map_inner_jobs(_with_root_cwd(values), _with_root_cwd)
    rooted.pop("volumes", None)
    try:
        warnings = _parse(document._replace(text=json.dumps(rooted).encode()))
    except InvalidSpec as e:
        return [each._replace(line=0) for each in e.problems], ()
    placed = default_warnings(document.text, document.file) if "jobs" in values else []
    return (), [*placed, *(each._replace(line=0) for each in warnings)]


def _local_cwds(spec: dict[str, Any]) -> Iterator[str]:
    """Yield the path of each local `cwd` in the steps of a pipeline, or in the job of a hook."""
    from actors.core.spec.problems import format_path

    marked = map_inner_jobs(spec, has_local_cwd)
    if marked.get("job") is True:
        yield "$.job.cwd"
    for key in ("jobs", "finally"):
        if isinstance(steps := marked.get(key), dict):
            if True in steps.values():
                yield "$.defaults.cwd"
            yield from (format_path((key, name, "cwd")) for name in steps if steps[name] is True)


def _with_root_cwd(job: dict[str, Any]) -> dict[str, Any]:
    return job | {"cwd": "/"} if has_local_cwd(job) else job


def _parse(document: Document) -> Sequence[SpecWarning]:
    """Return the warnings of a document. Raises InvalidSpec, TooLarge."""
    now_ms, kind = time.time_ns() // 1_000_000, kind_of(document)
    if kind == "hook":
        from actors.core.spec.hook import parse_hook

        return parse_hook(document.text, now_ms=now_ms).warnings
    if kind == "trigger":
        from actors.core.spec.trigger_document import parse_trigger

        return parse_trigger(document.text).warnings
    if kind == "pipeline":
        from actors.core.pipeline_spec import parse_pipeline

        return parse_pipeline(document.text, now_ms=now_ms, filename=document.file).warnings
    from actors.core.spec import parse_job

    warnings: list[SpecWarning] = []
    parse_job(document.text, now_ms=now_ms, filename=document.file, warnings=warnings)
    return warnings


def warn_about(document: Document, notice: Notice) -> None:
    """Print a warning about a whole document, unless the document ignores that warning."""
    if notice.code not in ignored_by(values_of(document)):
        warn(notice, document.place)


def ignoring_in(spec: Document | dict[str, Any]) -> AbstractContextManager[None]:
    """Silence the notices that the top of a spec ignores. Most documents need no reading."""
    if isinstance(spec, Document) and b"ignore" in spec.text:
        with suppress(InvalidSpec, TooLarge):
            return ignoring(values_of(spec))
    return ignoring(spec)


def check(documents: Iterable[Document], *, warns: bool = True) -> None:
    """Raise Failure unless all documents are valid; print everything that is wrong."""
    if wrong := [document for document in documents if not is_valid(document, warns=warns)]:
        from actors.core.spec.problems import keys_remedy

        raise Failure(
            f"{len(wrong)} specs are invalid" if len(wrong) > 1 else "",
            remedy=keys_remedy(kind_of(wrong[0])),
            exit_code=INVALID_SPEC,
        )


def files_of(name: str) -> Iterator[str]:
    """Yield a file itself, or the spec files of a directory. Those of npm and TypeScript aren't."""
    path = Path(name)
    if name == "-" or not path.is_dir():
        yield name
        return
    for file in sorted(path.iterdir()):
        if file.suffix in SUFFIXES and not _is_of_other_tool(file):
            yield str(file)


def _is_of_other_tool(file: Path) -> bool:
    """The contents count too, because `package.json` may be the spec of a job named package."""
    if not _OF_OTHER_TOOLS.fullmatch(file.name):
        return False
    try:
        values = json.loads(file.read_bytes())
    except (OSError, ValueError, RecursionError):  # TypeScript allows comments
        return True
    if not isinstance(values, dict) or values.get("type") in ("commonjs", "module"):
        return True
    return values.keys().isdisjoint(KIND_BY_KEY)


def divide(file: str, text: bytes) -> Iterator[Document]:
    """Yield the documents in the text of a file."""
    if file.endswith(".json") or _JSON.match(text):
        yield Document(file, 1, text)
        return
    lines = text.splitlines(keepends=True)
    starts = [0, *(i for i, line in enumerate(lines) if _DIVIDER.match(line)), len(lines)]
    for start, end in itertools.pairwise(starts):
        part = [b"   " + line[3:] if _DIVIDER.match(line) else line for line in lines[start:end]]
        for i in range(len(part)):  # `%YAML 1.2` says how to read the document behind it
            if part[i].startswith(b"%"):
                part[i] = b"\n"
            elif _says(part[i]):
                break
        first = next((i for i, line in enumerate(part) if _says(line)), None)
        if first is not None:
            yield Document(file, start + first + 1, b"\n" * start + b"".join(part))


def _says(line: bytes) -> bool:
    return bool(line.strip()) and not line.lstrip().startswith(b"#")
