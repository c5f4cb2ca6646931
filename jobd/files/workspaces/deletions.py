"""Find the files that you have deleted, and decide what becomes of them in the workspace.

A deleted file of the project itself goes there too. You may have deleted a download or an ignored
file only to make room, so that needs your answer, unless the run names the ignored path.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping
from itertools import accumulate, filterfalse
from typing import Final

from actors.core.files.nesting import folders_of, is_inside
from actors.errors import Conflict
from actors.model.workspace_files import HeldFile
from jobd.files.answers import Answers, Side
from jobd.files.downloads.received import Received
from jobd.files.sizes import some_of
from jobd.files.workspaces.project_paths import ProjectPaths
from jobd.notices import mention

_ASKED_FILES: Final = 1000  # of one deleted folder; beyond that, the node is asked about the folder


class Deletions:
    """The deletions since the last run. `downloads` are the downloads that are gone."""

    def __init__(
        self,
        project: ProjectPaths,
        received: Received,
        downloads: Collection[str],
        is_replaced: Callable[[str], bool],
    ) -> None:
        self._project, self._belongings, self._received = project, project.belongings, received
        self._downloads = {path for path in downloads if project.absences.outermost(path)}
        for path in set(downloads) - self._downloads:  # a folder of yours has taken its place
            received.forget(path)
        own, ignored = map(project.deleted, (self._belongings.files, self._belongings.ignored))
        folders = self._folders = folders_of((*own, *ignored, *self._downloads))
        ignored += [path for path in own if project.is_ignored(path, is_a_folder=path in folders)]
        self._plain = set(own).difference(ignored, self._downloads)
        self._known = {*ignored, *self._belongings.downloaded}
        self._files: dict[str, list[str]] = {}  # those in doubt, by the path that you have deleted
        for path in {*ignored, *self._downloads} - folders:
            if not (is_replaced(path) or project.is_withheld(path)) or self._is_secret(path):
                self._files.setdefault(self._top_of(path), []).append(path)
        self._gone_there: set[str] = set()

    def _is_secret(self, path: str) -> bool:
        return path in self._known and self._project.holds_credentials(path)

    def _top_of(self, path: str) -> str:
        """Return a file, or else the outermost folder that you had got or sent as a whole."""
        missing = self._project.absences.outermost(path)
        parts = accumulate(path.split("/"), "{}/{}".format)
        for part in (part for part in parts if len(part) >= len(missing)):
            if part in self._known or is_inside(self._belongings.downloaded, part):
                return part
        return path

    def _asked_for(self, top: str) -> list[str]:
        return self._files[top] if len(self._files[top]) <= _ASKED_FILES else [top]

    def asked(self) -> Iterator[str]:
        """Yield the paths about which the node has to be asked."""
        yield from self._belongings.given_up
        for top in self._files:
            yield from self._asked_for(top)

    def in_doubt(self, held: Mapping[str, HeldFile], *, is_idle: bool) -> list[str]:
        """Return the paths that need your answer, given those of the node."""
        given_up = self._belongings.given_up
        # A path that you have downloaded again is no longer deleted.
        there = set(self._received).difference(self._downloads) if given_up else set()
        returned = {path for path in there if self._received.receipts[path].contents}
        for path in given_up.keys() & {*returned, *folders_of(returned)}:
            del given_up[path]
        for path in given_up.keys() & held.keys():
            if held[path].settled >= given_up[path]:
                del given_up[path]

        doubts = []
        for top, files in self._files.items():
            is_missing = all(p in held and held[p].there == "missing" for p in self._asked_for(top))
            has_downloads = not self._downloads.isdisjoint(files)
            if is_missing and (is_idle or self._downloads.issuperset(files)):
                self._gone_there.add(top)
            elif has_downloads or not is_inside(self._project.named, top):
                doubts.append(top)
        return doubts

    def _delete_for_good(self, tops: Collection[str], sides: Mapping[str, Side]) -> None:
        """The previous release's nodes set nothing aside, but they delete under a named path."""
        if answered := sides.keys() & tops:
            raise not_upgraded(answered)
        self._belongings.delete([path for top in tops for path in self._files[top]])

    def settle(
        self, sides: Mapping[str, Side], answers: Answers, is_upgraded: Callable[[], bool]
    ) -> None:
        """Note the deletions that runs have to make, and forget the deleted paths."""
        folder, tops = self._project.folder, self._files.keys()
        answered = {top: sides.get(top) or answers.given_for(folder, top) for top in tops}
        mine = [top for top in tops - self._gone_there if answered[top] != "theirs"]
        if mine and not is_upgraded():
            self._delete_for_good(mine, sides)
        self._belongings.give_up(mine)
        returned = filterfalse(self._project.absences.outermost, self._belongings.kept())
        self._belongings.deleted |= dict.fromkeys(returned, "mine")
        for path in (path for files in self._files.values() for path in files):
            self._received.forget(path)
        plain = sorted(path for path in self._plain if not is_inside(tops, path))
        kept = (tops - self._gone_there).difference(mine)
        self._belongings.vacate({top: "theirs" if top in kept else "mine" for top in tops})
        self._belongings.delete(plain)
        if files := [path for path in plain if path not in self._folders]:
            count = f"{len(files):,} files" if len(files) > 1 else "1 file"
            mention(f"the run deletes {count} in the workspace: {some_of(files)}")


def not_upgraded(paths: Collection[str]) -> Conflict:
    """Return the refusal of a run for which a node would have to set some paths aside."""
    return Conflict(
        f"the workspace can set {some_of(paths)} aside only once all nodes are upgraded",
        remedy="Until then, download its copy if you need it, and delete that copy with "
        "`jobctl workspace delete DIR PATH`.",
    )
