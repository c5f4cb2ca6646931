"""The variables with which the `to` of an artifact names a folder for each run."""

from __future__ import annotations

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from msgspec.structs import replace

from actors.core.spec.problems import Path
from actors.model.job_files import Upload
from actors.model.notice import Notice, Refusal
from actors.model.spec import JobSpec

UPLOAD_REMEDY: Final = "to give each run its own folder, use $JOBD_DATE or $JOBD_JOB_ID"
_VARIABLE: Final = re.compile(r"\$(JOBD_DATE|JOBD_JOB_ID)\b|\$\{(JOBD_DATE|JOBD_JOB_ID)\}")
_DATE: Final = re.compile(r"[0-9]{4}-[0-9]{2}-[0-9]{2}")
# The templates of pipelines and of other tools have their own warnings.
_PLACEHOLDER: Final = re.compile(
    r"\$[A-Za-z_]\w{0,60}|\$\(date\b|\$\{(?!item\})\w{1,60}\}|(?<![${])\{[\w.]{1,60}\}|%[YF]\b"
)


def upload_of(path: str, to: str) -> Upload:
    """Return the upload for an entry of `artifacts`."""
    return Upload(path, to, has_variables=_VARIABLE.search(to) is not None)


def with_upload_folders(spec: JobSpec, job_id: str, date: str) -> JobSpec:
    """Return a spec whose uploads have the values of their variables."""
    if spec.artifacts is None:
        return spec
    uploads = tuple(
        replace(upload, to=folder_of(upload, spec.environment, job_id, date))
        for upload in spec.artifacts.uploads
    )
    return replace(spec, artifacts=replace(spec.artifacts, uploads=uploads))


def folder_of(upload: Upload, environment: Mapping[str, str], job_id: str, date: str) -> str:
    """Return an upload's `to` with the values of its variables."""
    if not upload.has_variables:
        return upload.to
    # A spec may repeat an earlier day. Any other text could lead into another job's folder.
    if _DATE.fullmatch(own_date := environment.get("JOBD_DATE", "")):
        date = own_date
    values = {"JOBD_DATE": date, "JOBD_JOB_ID": job_id}
    return _VARIABLE.sub(lambda found: values[found[1] or found[2]], upload.to)


def unfilled(template: str, remedy: str, *, is_certain: bool = True) -> Notice:
    """Return the notice about a template that reaches its job as plain text."""
    kind = Refusal if is_certain else Notice
    return kind("unfilled_template", f"{template} is not filled in here", remedy)


def upload_warnings(job: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield each `to` with a placeholder that would become a part of the objects' keys."""
    path: Path = ("artifacts",)
    entries = job.get("artifacts")
    if isinstance(entries, dict):
        path, entries = (*path, "paths"), entries.get("paths")
    if not isinstance(entries, list):
        return
    for index, entry in enumerate(entries):
        folder = str(entry.get("to")) if isinstance(entry, dict) else ""
        if found := _PLACEHOLDER.search(_VARIABLE.sub("", folder)):
            yield (*path, index, "to"), unfilled(found[0], UPLOAD_REMEDY)
