"""Name the definitions that another clone has applied, and that these files don't contain.

A folder is a clone if its marks put one of these definitions into the same file of a repository.
Applying takes those marks over, so the place where each missing spec would be in this clone is
recorded too. Nothing is pruned, because the other clone may be ahead of this one.
"""

from __future__ import annotations

from contextlib import suppress
from pathlib import Path, PurePath
from typing import Final

from actors.errors import Busy, Forbidden, NotFound
from actors.model.mark import Mark
from actors.model.notice import Notice
from jobd.cli.apply.applied import Applied, absolute_path, set_of
from jobd.cli.apply.spec_tree import SpecTree
from jobd.cli.base.ending import jobctl_line
from jobd.cli.base.session import Session
from jobd.cli.specs.documents import id_of
from jobd.client.endpoints import Ops
from jobd.client.flow import all_items
from jobd.client.operation import body_of
from jobd.files.choosing.repository import is_repository
from jobd.files.sizes import some_of

_MISSING: Final = "applied-missing"  # the namespace of those records, whose keys are the ids
_Tops = dict[PurePath, Path]  # the top folder of each other clone, and its counterpart here


def clone_notice(session: Session, tree: SpecTree, marks: Applied) -> Notice | None:
    """Return the notice about definitions that were left behind. Call it before any is applied."""
    if not marks.owners:
        return None
    tops, records = _clones(tree, marks), _records(session, marks)
    left = []
    for id_ in marks.absent_ids():
        if not tops and id_ not in records:
            continue
        mark, record = marks.mark(id_), records.get(id_, Mark())
        files = [_counterpart(mark, tops)]
        if record.made == mark.made:
            files += [record.file if _is_local(record) else "", _counterpart(record, tops)]
        file = next((file for file in files if file and marks.would_contain(file)), "")
        if file and marks.marked(id_):
            left.append(id_)
            here = Mark(_folder_set(file), mark.made, file)
            if here != record:
                _record(session, id_, here)
    return _notice(left, marks) if left else None


def _clones(tree: SpecTree, marks: Applied) -> _Tops:
    tops: _Tops = {}
    for document in tree.documents:
        if document.file == "-" or not marks.is_of_another_folder(document):
            continue
        if marks.is_of_project(id_of(document), document) is False:
            continue
        file, mark = Path(absolute_path(document.file)), marks.mark(id_of(document))
        top, theirs = _top_of(file, tree), _portable(mark.file)
        inner = file.relative_to(top).parts
        if theirs.parts[-len(inner) :] == inner and not _has_moved_from(mark):
            tops[PurePath(*theirs.parts[: -len(inner)])] = top
    return tops


def _top_of(file: Path, tree: SpecTree) -> Path:
    """Return the top of a file's repository. Without one, clones share the given folder's name."""
    given = {Path(path).resolve() for path in tree.given}
    folder = next((folder for folder in file.parents if folder in given), file.parent)
    return next(filter(is_repository, (folder, *folder.parents)), folder.parent)


def _has_moved_from(mark: Mark) -> bool:
    """Return whether a spec has left a folder of this machine that is still there."""
    file = Path(mark.file)
    return _is_local(mark) and file.parent.is_dir() and not file.exists()


def _is_local(mark: Mark) -> bool:
    return bool(mark.file) and mark.set == _folder_set(mark.file)


def _folder_set(file: str) -> str:
    return set_of([str(Path(file).parent)])


def _portable(file: str) -> PurePath:
    """Return the path in a mark, which may come from Windows."""
    return PurePath(file.replace("\\", "/"))


def _counterpart(mark: Mark, tops: _Tops) -> str:
    """Return the path that a clone's file would have here, or "" for any other file."""
    file = _portable(mark.file)
    top = next((folder for folder in file.parents if folder in tops), None)
    return "" if top is None else str(tops[top] / file.relative_to(top))


def _records(session: Session, marks: Applied) -> dict[str, Mark]:
    """Return the records. Those of deleted definitions, and of these files' own, are deleted."""
    records = {}
    for item in session.client.run(all_items(Ops.list_values(_MISSING))):
        id_ = item["key"]
        with suppress(NotFound, Forbidden):
            if id_ not in marks.contained and marks.marked(id_):
                value = session.client.call(Ops.get_value(_MISSING, id_).reading(body_of))
                set_name, _, rest = value.partition(b"\n")
                records[id_] = Mark.read(set_name.decode(errors="replace"), rest)
            elif not session.is_dry_run:
                session.client.call(Ops.delete_value(_MISSING, id_))
    return records


def _record(session: Session, id_: str, mark: Mark) -> None:
    if not session.is_dry_run:
        with suppress(Forbidden, Busy):  # the notice then appears only this time
            value = f"{mark.set}\n".encode() + mark.value
            session.client.call(Ops.put_value(_MISSING, id_, body=value))


def _notice(left: list[str], marks: Applied) -> Notice:
    them = "them" if len(left) > 1 else "it"
    return Notice(
        "left_by_clone",
        f"these files don't contain {some_of(left)}, which another clone has applied (see its "
        f"{marks.mark(left[0]).shown_file}), so --prune can't delete {them}",
        f"If your files are up to date, delete {them}: `{jobctl_line('delete', *left)}`",
    )
