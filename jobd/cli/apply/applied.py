"""Remember what `apply` created from each set of files, to find what they no longer contain.

A mark is a key-value entry, `applied/<noun>/<name>@<set>`. It holds the object's creation time, or
the ids of a spec's jobs, and the spec's file. A set has a name, or is a folder. Rules:
1. Only objects that `apply` created are marked. Applying a file to an existing object adds no mark.
2. An object belongs to one set: the one that applied it last. A file that is applied by itself
   belongs to its folder's set, unless its objects are in a named set.
3. A mark covers only the object created at that time, not a later object with the same name.
4. An object is created before its mark and deleted before its mark, so doubtful cases are kept.
5. A file that is applied by itself says nothing about the objects of other files.

Pruning by label would be unsafe because people copy labels, and pruning a whole namespace would
delete objects that were created by hand.
"""

from __future__ import annotations

import hashlib
import socket
from collections import Counter
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, Final, NamedTuple

from actors.errors import Forbidden, NotFound
from jobd.cli.base.output import note
from jobd.cli.base.session import Session
from jobd.cli.specs.documents import Document, files_of, id_of
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.flow import all_items
from jobd.client.operation import Operation, body_of

_NAMESPACE: Final = "applied"
_PAGE: Final = 500
_UNNAMED: Final = "files-"


class Mark(NamedTuple):
    """What was made, and from which file. The marks of 0.5.0 and earlier name no file."""

    made: str = ""
    file: str = ""


def set_of(files: Iterable[str]) -> str:
    """Return the name of a set of files that was given none: these paths, on this machine.

    Nothing for stdin: what comes from there has no place to be told by.
    """
    paths = sorted("" if file == "-" else str(Path(file).resolve()) for file in files)
    if not all(paths):
        return ""
    text = "\n".join([socket.gethostname(), *paths])
    return f"{_UNNAMED}{hashlib.sha256(text.encode()).hexdigest()[:16]}"


def name_of(id_: str) -> str:
    """Return the name in the id of a mark. That of a job's spec is followed by digests."""
    return id_.partition("/")[2].partition(":")[0]


def operation_on(verb: str, id_: str) -> Operation[Any]:
    """Return the operation that gets, pauses or deletes a definition."""
    return endpoint_named(f"{verb}_{id_.partition('/')[0]}")(name_of(id_))


class Applied:
    """The marks of a cluster, and their relation to the files of one command."""

    def __init__(
        self, session: Session, files: Sequence[str], documents: Sequence[Document], name: str = ""
    ) -> None:
        self._session, self._name = session, name
        folders = [file for file in files if file != "-" and Path(file).is_dir()]
        self._singles = {_path(file) for file in files if file not in ("-", *folders)}
        self._read = {_path(each) for file in files for each in files_of(file)} - {""}
        self._folders = {Path(file).parent for file in self._read}
        self._whole = {name} if name else {set_of(files), *(set_of([each]) for each in folders)}
        self._partial = set() if name else {set_of([str(each)]) for each in self._folders}
        ids = [id_of(document) for document in documents]
        unreadable = {_path(each.file) for each, id_ in zip(documents, ids, strict=True) if not id_}
        self._doubtful = unreadable | {""} if unreadable else set()
        self._set = ""  # of the current document
        self._marks: dict[str, Mark] = {}
        self.contained = set(ids)  # a job's digests are added once its files have been read
        self.names = Counter(map(name_of, ids))
        self._unseen = self.names.copy()  # the documents that are still to come, or have failed
        self.jobs: dict[str, str] = {}  # the current job of each spec
        self.refusal: Forbidden | None = None  # why the marks can't be read

    def begin(self, document: Document, id_: str) -> None:
        """Turn to a document, which is marked under this id."""
        self._set = self._set_for(document)
        self.contained.add(id_)
        self._unseen[name_of(id_)] -= 1

    def mark(self, id_: str) -> Mark:
        """Return the mark of an object, which is empty if there is none."""
        if id_ not in self._marks and id_ in self._sets:
            with suppress(NotFound):
                read = Ops.get_value(_NAMESPACE, f"{id_}@{self._sets[id_]}").reading(body_of)
                text = self._session.client.call(read).decode(errors="surrogateescape")
                self._marks[id_] = Mark(*text.split("\n", 1))
        return self._marks.get(id_, Mark())

    def take(self, item: dict[str, Any], document: Document) -> None:
        """Mark a definition that has been applied, if `apply` created it (1, 2)."""
        id_, is_new = str(item["id"]), item["result"] == "created"
        is_changed = item["result"] not in ("created", "unchanged")
        if not (set_name := self._set):
            if is_changed:
                note(f"{item['file']}: {id_} already existed and has been replaced")
            return
        mark, owner, file = self.mark(id_), self._sets.get(id_), _path(document.file)
        if not is_new and (owner is None or (owner, mark.file) == (set_name, file)):
            return
        made = self._made(id_)
        if not made or not (is_new or mark.made == made):
            return
        is_same_file = owner == set_name and _may_be_same(mark.file, file)
        if is_changed and not (is_same_file or self._is_own(id_)):
            note(f"{item['file']}: {id_} was defined by another file and has been replaced")
        self.put(id_, made, document)

    def put(self, id_: str, made: str, document: Document) -> None:
        """Store a mark, unless the document has no set."""
        set_name, mark = self._set, Mark(made, _path(document.file))
        if not set_name or (self._sets.get(id_), self.mark(id_)) == (set_name, mark):
            return
        if self._sets.get(id_, set_name) != set_name:
            self.forget(id_)  # first: two marks would be two owners
        body = "\n".join(mark).encode(errors="surrogateescape")
        self._session.client.call(Ops.put_value(_NAMESPACE, f"{id_}@{set_name}", body=body))
        self._sets[id_], self._marks[id_] = set_name, mark

    def forget(self, id_: str) -> None:
        """Delete a mark, if there is one and the caller may."""
        self._marks.pop(id_, None)
        if (owner := self._sets.pop(id_, None)) and not self._session.is_dry_run:
            with suppress(NotFound, Forbidden):
                self._session.client.call(Ops.delete_value(_NAMESPACE, f"{id_}@{owner}"))

    def dropped_jobs(self, name: str = "") -> dict[str, list[str]]:
        """Return the jobs of each marked spec that the files no longer contain."""
        return {
            id_: [job for job in self.mark(id_).made.split() if job not in self.jobs.values()]
            for id_ in self._dropped(name)
            if id_.startswith("job/") and not self._unseen[name_of(id_)]
        }

    def dropped(self, name: str = "") -> dict[str, dict[str, Any]]:
        """Return the definitions that these files created and no longer contain (3)."""
        found = {id_: self.own(id_) for id_ in self._dropped(name) if not id_.startswith("job/")}
        return {id_: stored for id_, stored in found.items() if stored is not None}

    def own(self, id_: str) -> dict[str, Any] | None:
        """Return a definition, if these files created it. An outdated mark is deleted (3)."""
        if not self._is_own(id_):
            return None
        stored = self._session.client.find(operation_on("get", id_))
        # A pipeline can take over the trigger of its name, which then has no spec of its own.
        if stored and stored.get("spec") and stored.get("created_at") == self.mark(id_).made:
            return stored
        self.forget(id_)
        return None

    def delete(self, id_: str) -> None:
        """Delete a definition, then its mark (4)."""
        with suppress(NotFound):  # it is gone already
            self._session.client.call(operation_on("delete", id_))
        self.forget(id_)

    def _dropped(self, name: str) -> list[str]:
        ids = [each for each in self._sets if name in ("", name_of(each))]
        return [each for each in ids if each not in self.contained and self._is_own(each)]

    def _is_own(self, id_: str) -> bool:
        """Return whether the files would contain a marked object, had nobody removed it (5)."""
        owner = self._sets.get(id_, _UNNAMED)
        is_namesake = not self._name and not owner.startswith(_UNNAMED) and self.names[name_of(id_)]
        if not (owner in self._whole or owner in self._partial or is_namesake):
            return False
        if (file := self.mark(id_).file) in self._doubtful:
            return False
        is_left_out = bool(file) and Path(file).parent in self._folders and Path(file).exists()
        return file in self._read or (owner in self._whole and not is_left_out)

    def _set_for(self, document: Document) -> str:
        """Return the set of a document. It is also that of a definition which this replaces (2)."""
        if self._name or not (file := _path(document.file)):
            return self._name
        name = name_of(id_of(document))
        named = (
            owner
            for id_, owner in self._sets.items()
            if file in self._singles and name_of(id_) == name and not owner.startswith(_UNNAMED)
            if _may_be_same(self.mark(id_).file, file)
        )
        return next(named, set_of([str(Path(file).parent)]))

    @cached_property
    def _sets(self) -> dict[str, str]:
        """The set of each marked object. A token that can only run jobs sees no marks."""
        try:
            marks = self._session.current.run(all_items(Ops.list_values(_NAMESPACE, limit=_PAGE)))
        except Forbidden as refusal:
            self.refusal = refusal
            return {}
        return {id_: owner for id_, _, owner in (mark["key"].rpartition("@") for mark in marks)}

    def _made(self, id_: str) -> str:
        """Return when a thing was made; "" for none, and where an older node doesn't say."""
        found = self._session.client.find(operation_on("get", id_))
        return str(found.get("created_at") or "") if found is not None else ""


def _path(file: str) -> str:
    """Return a file's absolute path. A link stays in the folder in which it was found."""
    return "" if file == "-" else str(Path(file).parent.resolve() / Path(file).name)


def _may_be_same(marked: str, file: str) -> bool:
    """Return whether a mark may be from this file, perhaps in another checkout."""
    return Path(marked).name in ("", Path(file).name)
