"""Keep a request from replacing another project's definition, or other work, unasked."""

from __future__ import annotations

from collections.abc import Sequence
from typing import Final

from actors.core.define.marks import creation_time, mark_of
from actors.core.define.request import DefineRequest, Files
from actors.core.define.stored import is_defined
from actors.core.records.values import check_room_for_value
from actors.core.spec.ignored_codes import refusal_text
from actors.core.store.txn import Txn, as_read
from actors.core.store.view import View
from actors.errors import Conflict
from actors.model import keys
from actors.model.added_keys import REPLACED_WORK, own_codes
from actors.model.codec import encode
from actors.model.mark import given_name
from actors.model.project import PROJECTS, Project, ProjectMark
from actors.model.spec import JobSpec

_CHOICES: Final = "To keep both, choose another name.\nTo replace it, add --adopt."


def foreign_project(
    view: View, request: DefineRequest, namesakes: Sequence[str]
) -> Conflict | None:
    """Return the error for a change of these definitions, if another project has one of them."""
    if request.adopts:
        return None
    is_applied = isinstance(request.owner, Files)
    own_set = given_name(request.owner.set) if isinstance(request.owner, Files) else ""
    for key in namesakes:
        if not (owner := project_mark_of(view, key)).is_foreign_to(request.claim, own_set):
            continue
        named = owner.named_set
        joining = f"\nIf these are the files of that set, add `--set {named}`."
        return Conflict(
            f"{key} belongs to another project, {owner.shown}",
            remedy=_CHOICES + (joining if named and is_applied else ""),
        )
    return None


def project_mark_of(view: View, key: str) -> ProjectMark:
    """Return the project of a definition."""
    mark = mark_of(view, key)
    return ProjectMark(_project_of(view, key), given_name(mark.set) if mark else "")


def check_same_work(before: View, after: View, request: DefineRequest) -> None:
    """Raise Conflict if a submitted job would replace a namesake that does something else."""
    if not request.is_submitted or request.adopts:
        return
    old, new = (view.get(keys.template(request.name)) for view in (before, after))
    if old is None or new is None or REPLACED_WORK in own_codes(new.record):
        return
    was, now = _work(old.record), _work(new.record)
    if changed := " and ".join(part for part in now if now[part] != was[part]):
        cause = f"{request.key} already exists, and has another {changed}"
        if request.claim:
            raise Conflict(cause, remedy=_CHOICES)
        raise Conflict(refusal_text(REPLACED_WORK, cause, "to keep both, choose another name"))


def record_project(
    before: View, after: View, request: DefineRequest, old_keys: Sequence[str]
) -> Txn:
    """Return the change that stores a definition's project. Raises Busy at the limit of keys."""
    earlier = next(filter(None, (_project_of(before, key) for key in old_keys)), None)
    project = request.claim.project if request.claim else earlier
    if project is None:
        return Txn((), ())
    place, value = keys.kv(PROJECTS, request.key), project.value(creation_time(after, request.key))
    if (stored := before.get(place)) is None:
        check_room_for_value(before)
    elif stored.record == value:
        return Txn((), ())
    return Txn((as_read(before, place),), ((place, encode(value)),))


def forget_project(view: View, key: str) -> Txn:
    """Return the change that deletes the record of a definition's project."""
    place = keys.kv(PROJECTS, key)
    return Txn((), ((place, None),) if view.get(place) else ())


def _project_of(view: View, key: str) -> Project | None:
    entry = view.get(keys.kv(PROJECTS, key)) if is_defined(view, key) else None
    return Project.read(entry.record, creation_time(view, key)) if entry else None


def _work(spec: JobSpec) -> dict[str, object]:
    code = {key: spec.backend.get(key) for key in ("module", "function")}
    return {"command": spec.command_line, **code, "input": spec.input}
