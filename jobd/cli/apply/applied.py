"""Remember what `apply` created from each set of files, to find what they no longer contain.

The node marks a definition when it stores it, and jobctl marks the jobs that run only once
(`actors/model/mark.py`). Only objects that `apply` has created or adopted have a mark, which
doesn't cover a later object with the same name. In case of doubt, an object is kept.

Pruning by label would be unsafe because people copy labels, and pruning a whole namespace would
delete objects that were created by hand.
"""

from __future__ import annotations

import hashlib
import json
import os
import socket
from collections import Counter, defaultdict
from collections.abc import Iterable
from contextlib import suppress
from functools import cached_property
from pathlib import Path
from typing import Any, Final

from actors.errors import Forbidden, NotFound
from actors.model.mark import FOLDER_SET, MARKS, Mark, is_named
from actors.model.project import PROJECTS, Claim, Project
from jobd.cli.apply.listed_values import ListedValues
from jobd.cli.apply.spec_tree import SpecTree
from jobd.cli.base.session import Session
from jobd.cli.specs.documents import Document, files_of, id_of, noun_of, values_of
from jobd.client.endpoints import Ops, endpoint_named
from jobd.client.left_records import deleting
from jobd.client.operation import Operation
from jobd.files.project_identity import has_moved, project_of

_OF_JOBS: Final = ("schedule/", "trigger/")


def set_of(files: Iterable[str]) -> str:
    """Return the name of a set of files that was given none: these paths, on this machine.

    Nothing for stdin: what comes from there has no place to be told by.
    """
    paths = sorted("" if file == "-" else str(Path(file).resolve()) for file in files)
    if not all(paths):
        return ""
    text = "\n".join([socket.gethostname(), *paths])
    return f"{FOLDER_SET}{hashlib.sha256(text.encode()).hexdigest()[:16]}"


def canonical_text(values: Any) -> bytes:
    """Comments, the order of keys and the choice of YAML or JSON don't count as content."""
    return json.dumps(values, sort_keys=True, ensure_ascii=False, separators=(",", ":")).encode()


def digest_of(values: Any) -> str:
    """Return the digest of a spec, or of a part of it."""
    return hashlib.sha256(canonical_text(values)).hexdigest()[:32]


def written_values(document: Document) -> Any:
    """Return what a document says in its file, before any local path is replaced."""
    return values_of(document._replace(text=document.original or document.text))


def written_digest(document: Document) -> str:
    """Return a short digest by which a node tells a spec from its namesakes."""
    return digest_of(written_values(document))[:8]


def name_of(id_: str) -> str:
    """Return the name in the id of a mark. That of a job's spec is followed by digests."""
    return id_.partition("/")[2].partition(":")[0]


def operation_on(verb: str, id_: str) -> Operation[Any]:
    """Return the operation that gets or deletes a definition."""
    return endpoint_named(f"{verb}_{id_.partition('/')[0]}")(name_of(id_))


class Applied:
    """The marks of a cluster, and their relation to the files of one command."""

    def __init__(
        self, session: Session, tree: SpecTree, name: str = "", *, adopts: bool = False
    ) -> None:
        self._session, self.name, self.adopts = session, name, adopts
        folders = [path for path in tree.paths if path != "-" and Path(path).is_dir()]
        self._read = {absolute_path(file) for path in tree.paths for file in files_of(path)} - {""}
        self._folders = {Path(file).parent for file in self._read}
        self._other_files = tree.other_files
        self._recursed = {Path(folder).resolve() for folder in folders if tree.is_recursive}
        self._whole_sets = {set_of(tree.given), *(set_of([folder]) for folder in folders)}
        self._projects: dict[Path, Project] = {}
        self._left_out = {id_of(document) for document in tree.left_out}
        documents = (*tree.documents, *tree.left_out)
        self._unreadable = {document.file for document in documents if not id_of(document)}
        ids = [id_of(document) for document in tree.documents]
        self._marks: dict[str, Mark] = {}
        self.contained = set(ids)  # a job's digests are added once its files have been read
        self.names = Counter(map(name_of, ids))
        self._in_sets: defaultdict[tuple[str, str], list[str]] = defaultdict(list)
        for document, id_ in zip(tree.documents, ids, strict=True):
            if id_.startswith("job/"):
                self._in_sets[self.set_for(document), id_].append(written_digest(document))
        self._unseen = self.names.copy()  # the documents that are still to come, or have failed
        self.jobs: dict[str, str] = {}  # the current job of each spec
        self.refusal: Forbidden | None = None  # why the marks can't be read

    def begin(self, id_: str) -> None:
        """Turn to a document, which is marked under this id."""
        self.contained.add(id_)
        self._unseen[name_of(id_)] -= 1

    def knows(self, document: Document) -> bool:
        """Return whether a document has been applied before, and so is probably unchanged."""
        return noun_of(document) != "job" and id_of(document) in self.owners

    def set_for(self, document: Document) -> str:
        """Return the set from which a document is applied: the named set, or its folder's."""
        file = absolute_path(document.file)
        if self.name or not file:
            return self.name
        return set_of([str(Path(file).parent)])

    def namesakes(self, document: Document) -> list[str]:
        """Return the `written_digest` of each other job with a job's name in its set."""
        others = Counter(self._in_sets[self.set_for(document), id_of(document)])
        others[written_digest(document)] -= 1
        return list(+others)

    def owner_query(self, document: Document) -> dict[str, Any]:
        """Return the parameters that tell the node where a document comes from."""
        file = absolute_path(document.file).encode(errors="replace").decode()
        return {"set": self.set_for(document) or None, "file": file or "-", "adopt": self.adopts}

    def claim_for(self, document: Document) -> Claim:
        """Return a document's project. That of stdin is the current folder's."""
        folder = Path(document.file).parent.resolve()
        tree = next(filter(folder.is_relative_to, sorted(self._recursed)), None)
        claim = Claim(self._project_of(folder), self._project_of(tree) if tree else None)
        name, own_set = name_of(id_of(document)), self.set_for(document)
        for id_ in (f"{noun}{name}" for noun in (*_OF_JOBS, "pipeline/", "hook/")):
            other = self._project_for(id_) if self.owners.get(id_, own_set) != own_set else None
            if other and not claim.covers(other) and has_moved(other, folder):
                return claim._replace(former=other)
        return claim

    def is_of_project(self, id_: str, document: Document) -> bool | None:
        """Return whether a marked definition is of a document's project, or None if it has none."""
        project = self._project_for(id_)
        return self.claim_for(document).covers(project) if project else None

    def _project_for(self, id_: str) -> Project | None:
        """Return the project that is recorded for a marked object."""
        with suppress(NotFound, Forbidden):
            return Project.read(self._listed_projects.get(id_), self.mark(id_).made)
        return None

    @cached_property
    def _listed_projects(self) -> ListedValues:
        return ListedValues(self._session.client, PROJECTS)

    @cached_property
    def _listed_marks(self) -> ListedValues:
        return ListedValues(self._session.current, MARKS)

    def _project_of(self, folder: Path) -> Project:
        if folder not in self._projects:
            self._projects[folder] = project_of(folder)
        return self._projects[folder]

    def mark(self, id_: str) -> Mark:
        """Return the mark of an object, which is empty if there is none."""
        if id_ not in self._marks and id_ in self.owners:
            with suppress(NotFound):
                value = self._listed_marks.get(f"{id_}@{self.owners[id_]}")
                self._marks[id_] = Mark.read(self.owners[id_], value)
        return self._marks.get(id_, Mark())

    def is_from_same_file(self, document: Document, mark: Mark) -> bool:
        """Return whether a mark of a document's name may be from its file, or that has moved."""
        return _may_be_same(mark.file, document.file) or self._covers(mark)

    def _is_from(self, document: Document, mark: Mark) -> bool:
        """Return whether a mark of a document's name is from these files, or from their clone."""
        if not mark.set or document.file == "-":
            return self._covers(mark)
        is_clone_of_named_set = is_named(mark.set) and not self.name
        may_be_own_set = is_clone_of_named_set or mark.set == self.set_for(document)
        return (may_be_own_set and _may_be_same(mark.file, document.file)) or self._covers(mark)

    def given_up_for(self, document: Document) -> list[str]:
        """Return the definitions of a document's name that the document may replace."""
        own_id = id_of(document)
        name = name_of(own_id)
        given_up = [id_ for id_ in self.dropped_ids(name) if not id_.startswith("job/")]
        others = (self.contained | self._left_out) - {own_id}
        if self.adopts and not own_id.startswith("hook/"):
            started = f"pipeline/{values_of(document).get('pipeline')}"  # by a standalone trigger
            namesakes = [noun + name for noun in (*_OF_JOBS, "pipeline/")]
            given_up += [id_ for id_ in namesakes if id_ not in others and id_ != started]
        elif own_id.startswith((*_OF_JOBS, "job/")):
            # A job has a schedule or a trigger, so even a clone knows that the other is gone.
            namesakes = [noun + name for noun in _OF_JOBS if noun + name not in others]
            given_up += [id_ for id_ in namesakes if self._was_defined_by(id_, document)]
        return list(dict.fromkeys(given_up))

    def _was_defined_by(self, id_: str, document: Document) -> bool:
        """Return whether a definition comes from a document's file, in any clone."""
        if not (mark := self.mark(id_)).set:
            return False
        are_named = bool(self.name) and is_named(mark.set)
        if are_named or (is_own := self.is_of_project(id_, document)) is None:
            return self._is_from(document, mark)
        return is_own and self.is_from_same_file(document, mark)

    def put(self, id_: str, made: str, document: Document) -> None:
        """Store the mark and the project of a job's spec, unless the document has no set."""
        old, set_name = self.mark(id_), self.set_for(document)
        mark = old.taken_by(set_name, absolute_path(document.file), adopts=self.adopts)._replace(
            made=made
        )
        if not set_name or mark == old:
            return
        if old.set != mark.set:
            self.forget(id_)  # first: two marks would be two owners
        project = self.claim_for(document).project
        self._session.client.call(Ops.put_value(PROJECTS, id_, body=project.value(mark.made)))
        self._session.client.call(Ops.put_value(MARKS, f"{id_}@{mark.set}", body=mark.value))
        self.owners[id_], self._marks[id_] = mark.set, mark

    def note_deletion(self, id_: str) -> None:
        """Record that the node has deleted a definition together with its mark."""
        self._marks.pop(id_, None)
        self.owners.pop(id_, None)

    def forget(self, id_: str) -> None:
        """Delete a mark, if there is one and the caller may."""
        self._marks.pop(id_, None)
        if (owner := self.owners.pop(id_, None)) and not self._session.is_dry_run:
            with suppress(NotFound, Forbidden):
                self._session.client.call(Ops.delete_value(MARKS, f"{id_}@{owner}"))
                if id_.startswith("job/"):  # the node deletes the project of a definition
                    self._session.client.call(Ops.delete_value(PROJECTS, id_))

    def dropped_jobs(self, name: str = "") -> dict[str, list[str]]:
        """Return the jobs of each marked spec that the files no longer contain."""
        dropped = {}
        for id_ in self.dropped_ids(name):
            if id_.startswith("job/") and not self._unseen[name_of(id_)]:
                made = self.mark(id_).made.split()
                dropped[id_] = [job for job in made if job not in self.jobs.values()]
        return dropped

    def dropped(self, name: str = "") -> dict[str, dict[str, Any]]:
        """Return the definitions that these files created and no longer contain."""
        found = {
            id_: self.marked(id_) for id_ in self.dropped_ids(name) if not id_.startswith("job/")
        }
        return {id_: stored for id_, stored in found.items() if stored is not None}

    def marked(self, id_: str) -> dict[str, Any] | None:
        """Return a definition if its mark is valid. An outdated mark is deleted."""
        stored: dict[str, Any] | None = self._session.client.find(operation_on("get", id_))
        # A pipeline can take over the trigger of its name, which then has no spec of its own.
        if stored and stored.get("spec") and stored.get("created_at") == self.mark(id_).made:
            return stored
        self.forget(id_)
        return None

    def delete(self, id_: str) -> None:
        """Delete a definition, then its mark."""
        delete = endpoint_named(f"delete_{id_.partition('/')[0]}")
        with suppress(NotFound):  # it is gone already
            self._session.client.run(deleting(delete, name_of(id_)))
        self.forget(id_)

    def dropped_ids(self, name: str = "") -> list[str]:
        """Return the marked ids, of one name or of all, that the files no longer contain."""
        ids = [id_ for id_ in self.owners if name in ("", name_of(id_))]
        missing = [id_ for id_ in ids if id_ not in self.contained and not self._has_moved(id_)]
        return [id_ for id_ in missing if self._is_own(id_)]

    def is_of_another_folder(self, document: Document) -> bool:
        """Return whether a document's definition was last applied from another folder."""
        owner = self.owners.get(id_of(document), "")
        return bool(owner) and not is_named(owner) and owner != self.set_for(document)

    def absent_ids(self) -> list[str]:
        """Return the definitions of other folders whose names these files don't have."""
        names = {*self.names, *map(name_of, self._left_out)}
        return [
            id_
            for id_, owner in self.owners.items()
            if not (is_named(owner) or owner in self._own_sets or id_.startswith("job/"))
            and name_of(id_) not in names
        ]

    def would_contain(self, file: str) -> bool:
        """Return whether the command would include a spec in this file, had nobody removed it."""
        return self._covers(Mark(self.name or set_of([str(Path(file).parent)]), "", file))

    def _has_moved(self, id_: str) -> bool:
        """Return whether a subfolder that isn't applied defines an object, or its successor."""
        if self.names[name_of(id_)]:
            return id_.partition(":")[0] in self._left_out
        return name_of(id_) in map(name_of, self._left_out)

    def _is_own(self, id_: str) -> bool:
        owner = self.owners[id_]
        if is_named(owner) and not self.name:
            # Without the set's name, a file may replace its definition, but it prunes nothing.
            return bool(self.names[name_of(id_)]) and self.mark(id_).file in self._read
        # Judging a mark looks at the disk, so the marks of unrelated sets are skipped.
        may_be_own = owner in self._own_sets or bool(self._recursed)
        return may_be_own and self._covers(self.mark(id_)) and not self._is_of_predecessor(id_)

    def _is_of_predecessor(self, id_: str) -> bool:
        """Return whether an object is of another project that was checked out in its folder."""
        file = self.mark(id_).file
        if self.name or not file or not (project := self._project_for(id_)):
            return False
        return not Claim(self._project_of(Path(file).parent)).covers(project)

    @cached_property
    def _own_sets(self) -> set[str]:
        if self.name:
            return {self.name}
        return self._whole_sets | {set_of([str(folder)]) for folder in self._folders}

    def _covers(self, mark: Mark) -> bool:
        """Return whether the files would contain a marked object, had nobody removed it."""
        if not mark.set or any(_may_be_same(mark.file, file) for file in self._unreadable):
            return False
        if any(_is_same_or_clone(mark.file, other) for other in self._other_files):
            return False  # its spec may only be damaged
        file = Path(mark.file)
        if mark.set not in self._own_sets:
            return not self.name and self._is_of_deleted_subfolder(mark)
        if mark.file in self._read:
            return True
        if not self._folders.isdisjoint(file.parents) and os.path.lexists(file):
            return False  # the file is there, but this command doesn't include it
        # A file that is applied by itself says nothing about the other files of its folder.
        return bool(self.name) or mark.set in self._whole_sets

    def _is_of_deleted_subfolder(self, mark: Mark) -> bool:
        folder = Path(mark.file).parent
        if mark.set != set_of([str(folder)]) or os.path.lexists(folder):
            return False
        return next(filter(os.path.lexists, folder.parents), None) in self._recursed

    @cached_property
    def owners(self) -> dict[str, str]:
        """The set of each marked object. A token that can only run jobs sees no marks."""
        try:
            keys = self._listed_marks.encoded
        except Forbidden as refusal:
            self.refusal = refusal
            return {}
        return {id_: owner for id_, _, owner in (key.rpartition("@") for key in keys)}


def absolute_path(file: str) -> str:
    """Return a file's absolute path. A link stays in the folder in which it was found."""
    return "" if file == "-" else str(Path(file).parent.resolve() / Path(file).name)


def _is_same_or_clone(marked: str, file: str) -> bool:
    """Compare the folder's name too, because data may share its file's name with a spec."""
    return Path(marked).parts[-2:] == Path(absolute_path(file)).parts[-2:]


def _may_be_same(marked: str, file: str) -> bool:
    """Return whether a mark may be from this file, perhaps in another checkout."""
    return Path(marked).name in ("", Path(file).name)
