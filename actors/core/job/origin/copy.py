"""Decide what a changed copy of a job takes from its original: swept values, and the origin.

Every copy passes through `changed_copy`. A resume or a retry names its original in the request,
and a printed spec names it in a label, which survives any client's edits.
"""

from __future__ import annotations

from contextlib import suppress
from typing import Final

from msgspec.structs import replace

from actors.core.job.origin.parameters import arguments, leaves, texts_by_name, words_of
from actors.model.labels import COPY_OF, SWEEP, SWEEP_ID, SWEPT, swept_values, without_original
from actors.model.origin import Origin
from actors.model.spec import JobSpec

_CODE: Final = ("code", "modules")


def printed_labels(spec: JobSpec, job_id: str) -> dict[str, str]:
    """Return the labels of a job's spec in a text that you may edit.

    Such a text has no swept values, because your edit could make them false. It names its job
    instead, if that has anything to pass on. A resume needs no `job_id`.
    """
    labels = {label: value for label, value in spec.labels.items() if not label.startswith(SWEPT)}
    passes_on = spec.origin is not None or labels != spec.labels
    return labels | {COPY_OF: job_id} if job_id and passes_on else labels


def changed_copy(original: JobSpec, copy: JobSpec) -> JobSpec:
    """Return a copy with its labels, its origin and its project. Both specs must be `whole`."""
    labels, origin = _labels(original, copy), _origin(original, copy)
    project = copy.project_mark or original.project_mark
    return replace(copy, labels=labels, origin=origin, project_mark=project)


def _labels(original: JobSpec, copy: JobSpec) -> dict[str, str]:
    labels, values = without_original(copy.labels), swept_values(original.labels)
    has_left_sweep = SWEEP in original.labels and SWEEP not in labels
    if has_left_sweep or not (values or SWEEP_ID in original.labels):
        return labels
    before, after = _places(original), _places(copy)
    for name, value in values.items():
        if labels.setdefault(SWEPT + name, value) != value:
            continue  # you have given the label a new value yourself
        if _has_changed(name, value, before, after):
            del labels[SWEPT + name]
    if SWEEP in labels and not swept_values(labels):
        labels.setdefault(SWEEP_ID, original.labels.get(SWEEP_ID, labels[SWEEP]))
    return labels


def _places(spec: JobSpec) -> dict[str, str]:
    """Return the texts that a sweep can fill in, by flag, position or path."""
    named = list(arguments(words_of(spec)))
    positional = enumerate(word for flag, word in named if not flag)
    backend = spec.backend
    others = {
        "environment": {k: v for k, v in spec.environment.items() if not k.startswith("JOBD_")},
        "input": spec.input,
        "image": backend.get("image", ""),
        "volumes": backend.get("volumes", ""),
        "build": backend.get("build", {}) | {"set": ""},
        "cwd": spec.cwd or "",
    }
    flags = ((f"--{flag}", text) for flag, text in named if flag)
    return texts_by_name((*flags, *((f"${i}", word) for i, word in positional), *leaves(others)))


def _has_changed(name: str, value: str, before: dict[str, str], after: dict[str, str]) -> bool:
    """Return whether a copy differs where a swept value has stood.

    A stored job has no placeholders, so in doubt every place counts that may have been one.
    """
    changed = {place for place in before | after if before.get(place) != after.get(place)}
    namesakes = {place for place in before | after if _is_named(place, name)}
    if changed & namesakes:
        return True
    holders = {place for place, text in before.items() if _holds(place, text, value)}
    if holders & namesakes:
        return False
    return bool(changed & holders if holders else changed)


def _is_named(place: str, name: str) -> bool:
    """`lr` is the name of `--lr`, `input.lr` and `environment.LR`."""
    return f".{place.removeprefix('--')}".lower().endswith(f".{name}".lower())


def _holds(place: str, text: str, value: str) -> bool:
    with suppress(ValueError):  # an input has `1e-5` as a number, which is spelled differently
        if float(text) == float(value):
            return True
    return value in text or place.removeprefix("--") == value.lstrip("-")


def _origin(original: JobSpec, copy: JobSpec) -> Origin | None:
    """Return the origin of the files that a copy runs."""
    inherited = original.origin
    if inherited is None:
        return copy.origin
    has_own_files = _has_own_files(original, copy)
    # A client takes the code in a printed spec for a file of the folder that holds that spec.
    if copy.origin is not None and (has_own_files or COPY_OF not in copy.labels):
        return copy.origin
    if copy.origin is not None and copy.origin.submitted_in:
        inherited = replace(inherited, submitted_in=copy.origin.submitted_in)
    return replace(inherited, has_edits=True) if has_own_files and inherited.commit else inherited


def _has_own_files(original: JobSpec, copy: JobSpec) -> bool:
    if not set(copy.file_sets) <= set(original.file_sets):
        return True
    return any(copy.backend.get(key) not in (None, original.backend.get(key)) for key in _CODE)
