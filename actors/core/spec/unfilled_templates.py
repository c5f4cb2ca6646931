"""Find the templates that nothing fills in, so that a job would get them as plain text."""

from __future__ import annotations

import re
from collections.abc import Collection, Iterator
from typing import Any, Final

from actors.core.spec.problems import Path
from actors.core.spec.upload_folders import UPLOAD_REMEDY, unfilled
from actors.model.notice import Notice, Refusal

_OF_PIPELINES: Final = re.compile(r"\$\{\s*(inputs?|steps?|event|webhook|item|run)\.[\w.-]+\s*\}")
# Go templates such as {{.Name}} and {{end}} don't match: docker and kubectl take them as arguments.
_FOREIGN: Final = re.compile(
    r"""
      \$\{\{ [^{}\n]{1,100} \}\}                                        # GitHub Actions
    | \{\{ [ ]? (?!(?:end|else)\b) [A-Za-z_][\w.-]{0,100}               # Jinja, Airflow, Argo
        (?: [ ]?[|(\[] [^{}\n]{0,100} )? [ ]? \}\}
    | \{% -? [ ]? (?:if|for|set) [ ] [^{}\n]{1,100} %\}                 # Jinja
    | \{\{ -? [ ]? \.(?:Values|Release|Chart)\. [^{}\n]{1,100} \}\}     # Helm
    | \$\( (?:params|tasks|workspaces|results) \.[\w.-]{1,100} \)       # Tekton
    | \$\( [A-Z][A-Z0-9_]{1,100} \)                                     # Kubernetes
    | << [ ]? (?:parameters|pipeline) \.[\w.-]{1,100} [ ]? >>           # CircleCI
    """,
    re.VERBOSE,
)
_OPENING: Final = re.compile(rb"\$[{(]|\{[{%]|<<")
_NOT_TEXT: Final = frozenset(("input_schema", "output_schema", "code", "modules"))
_FILLED_IN_JOBS: Final = ("concurrency", "idempotency")


def may_have_templates(source: bytes) -> bool:
    """Return whether the text of a spec is worth searching. Most specs have no template."""
    return _OPENING.search(source) is not None


def unfilled_in_job(job: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield the templates of pipelines and of other tools in a job. Its input is only data."""
    for path, text in _texts(job, (), _NOT_TEXT | {"input"}):
        is_upload = (path[0], path[-1]) == ("artifacts", "to")
        remedy = UPLOAD_REMEDY if is_upload else "a job reads its input from $JOBD_INPUT"
        if path[0] not in _FILLED_IN_JOBS and (hole := _OF_PIPELINES.search(text)):
            yield path, unfilled(_quoted(path, hole), remedy, is_certain=_is_only_value(path, text))
        elif found := _FOREIGN.search(text):
            yield path, _foreign(_quoted(path, found), remedy)


def _is_only_value(path: Path, text: str) -> bool:
    """Return whether a text is neither prose nor code, where JavaScript has the same syntax."""
    is_script = path[0] == "shell" or path == ("command",)
    return path[0] != "description" and not is_script and "`" not in text


def unfilled_in_schedule(inputs: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield the inputs of a pipeline's schedule that look like templates."""
    for name, value in inputs.items():
        if "${" in str(value):
            kind = Refusal if _OF_PIPELINES.search(str(value)) else Notice
            text = "a schedule's inputs aren't templates, so this text stays as it is"
            remedy = "use a template such as ${run.date} in the steps instead"
            yield (name,), kind("unfilled_template", text, remedy)


def unfilled_in_step(step: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield the templates of other tools in a step of a pipeline."""
    for path, text in _texts(step, (), _NOT_TEXT):
        if found := _FOREIGN.search(text):
            yield (
                path,
                _foreign(_quoted(path, found), "a pipeline's templates look like ${inputs.NAME}"),
            )


def _quoted(path: Path, found: re.Match[str]) -> str:
    """Return the words for a template. Readers see warnings, but not the values of variables."""
    return "part of the value" if path[0] == "environment" else found[0]


def _foreign(template: str, remedy: str) -> Notice:
    text = f"{template} looks like another tool's template, and JobD won't fill it in"
    return Notice("foreign_template", text, remedy)


def _texts(value: Any, path: Path, skipped: Collection[str] = ()) -> Iterator[tuple[Path, str]]:
    if isinstance(value, str):
        yield path, value
    elif isinstance(value, dict | list):
        for key, item in value.items() if isinstance(value, dict) else enumerate(value):
            if key not in skipped:
                yield from _texts(item, (*path, key))
