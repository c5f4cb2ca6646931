"""Decide which of your downloads a run sends, and ask you where only you can know.

A review changes the folder's state only in memory. `workspace_sending.py` stores that state.

Rules:
- A download from the workspace stays behind until you change it. Any other download is yours.
- You are asked about a deleted download or ignored file that the workspace may still have, about
  the download of an older version, and about an edit that would replace a version that you have
  never downloaded. If the node can't tell yet, it checks the last two at the run's turn.
- The answer `mine` holds until a run has acted on it. `theirs` holds until you change the file.
- An answer for a path replaces an earlier answer. One for all paths replaces only the last answers,
  and only if no question is open, because it may be meant for another file.
"""

from __future__ import annotations

from collections.abc import Callable, Iterable, Mapping
from functools import partial
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.core.files.nesting import is_inside
from actors.core.files.workspace_update import Download, LocalChanges
from actors.model.workspace_files import AskedFile, HeldFile
from jobd.files.answers import Answers, Question, Side
from jobd.files.downloads.received import with_jobs
from jobd.files.sizes import some_of
from jobd.files.workspaces.deletions import Deletions
from jobd.files.workspaces.download_states import Downloads
from jobd.files.workspaces.project_paths import ProjectPaths
from jobd.files.workspaces.second_thoughts import withdraw_answers
from jobd.files.workspaces.workspace_downloads import Ask
from jobd.notices import mention

_DELETED: Final = Question(
    "you have deleted or renamed {}, which the workspace still has",
    "continue without the workspace's copy",
    "keep using the workspace's copy",
)
_OLDER: Final = Question(
    "you have downloaded another version of {} than the workspace has",
    "use your download",
    "use the workspace's version",
)
_BOTH_CHANGED: Final = Question(
    "both you and a later run have changed {}", "use your version", "use the workspace's version"
)


class Cluster(NamedTuple):
    """`is_idle` means that no run is due. `has_set` keeps a set if the cluster has all of it.

    `is_upgraded` returns whether all nodes can set a deleted path aside.
    """

    ask: Ask
    is_idle: bool
    has_set: Callable[[str], bool]
    is_upgraded: Callable[[], bool]


def reviewed(
    project: ProjectPaths,
    downloads: Downloads,
    is_replaced: Callable[[str], bool],
    cluster: Cluster,
    answers: Answers,
) -> Review:
    """Ask the node and then you, but only if a file is in doubt. Raises Conflict.

    A path `is_replaced` if the run has another job's artifacts, a dataset or a volume there.
    """
    belongings, last = project.belongings, set(project.belongings.answered)
    look = partial(Review, project, downloads, is_replaced, cluster, answers)
    if (for_paths := answers.for_paths()).given:
        withdraw_answers(belongings, downloads, partial(for_paths.given_for, project.folder))
    review = look()

    def for_last(path: str) -> Side | None:
        return answers.given_for(project.folder, path) if path in last else None

    is_free = "" in answers.given and not review.has_questions()
    if is_free and withdraw_answers(belongings, downloads, for_last):
        review = look()
    review.settle()
    return review


class Review:
    """The doubts about one run. Creating it asks the workspace's node."""

    def __init__(
        self,
        project: ProjectPaths,
        downloads: Downloads,
        is_replaced: Callable[[str], bool],
        cluster: Cluster,
        answers: Answers,
    ) -> None:
        self._project, self._downloads, self._answers = project, downloads, answers
        self._received, self._receipts = downloads.received, downloads.received.receipts
        self._cluster, self._is_replaced = cluster, is_replaced
        self._bases: list[AskedFile] = []
        self._yielding: set[str] = set()
        self._unchecked: list[Download] = []

        self._deletions = Deletions(project, downloads.received, downloads.deleted, is_replaced)
        self._edits = list(filter(self._is_open_edit, downloads.yours))
        self._choices = list(filter(self._is_open_choice, downloads.unchanged))
        named = list(filter(partial(is_inside, project.named), downloads.unchanged))
        self._held = self._ask_node(named)
        self._lost = set(filter(self._is_missing, (*named, *self._choices)))
        self._questions = self._find_questions()

    def _ask_node(self, named: Iterable[str]) -> Mapping[str, HeldFile]:
        """Ask whether the deleted and the named paths are there, and compare the other doubts."""
        asked = {path: AskedFile(path) for path in (*self._deletions.asked(), *named)}
        for path in (*self._edits, *self._choices):
            asked[path] = self._receipts[path].as_asked(path)
        return self._cluster.ask(list(asked.values())) if asked else {}

    def _find_questions(self) -> list[Question]:
        older = list(filter(self._is_older, self._choices))
        both_changed = self._both_changed(self._edits, self._cluster.ask)
        foreign = [path for path in both_changed if self._received.job_of(path) is not None]
        deleted = self._deletions.in_doubt(self._held, is_idle=self._cluster.is_idle)
        return [
            _DELETED._replace(paths=deleted),
            _OLDER._replace(paths=[*older, *foreign]),
            _BOTH_CHANGED._replace(paths=set(both_changed).difference(foreign)),
        ]

    def has_questions(self) -> bool:
        """Return whether any file needs an answer."""
        return any(question.paths for question in self._questions)

    def settle(self) -> None:
        """Get the answers, and note what follows from them. Raises Conflict."""
        sides = self._answers.settle(self._project.folder, self._questions)
        self._deletions.settle(sides, self._answers, self._cluster.is_upgraded)
        self._settle_choices(self._choices, sides)
        self._settle_edits(self._edits, sides)
        if sides:
            self._project.belongings.answered = list(sides)
        adopted = filter(self._counts, self._downloads.adopted)
        if jobs := {path: self._receipts[path].job_id for path in adopted}:
            mention(f"the workspace gets your download of {with_jobs(jobs)}")

    def _counts(self, path: str) -> bool:
        return not (self._is_replaced(path) or self._project.is_withheld(path))

    def _is_open_edit(self, path: str) -> bool:
        return not self._downloads.side_of(path) and self._counts(path)

    def _is_open_choice(self, path: str) -> bool:
        choice = self._receipts[path].choice
        return choice is not None and not choice.is_declined and self._counts(path)

    def _is_missing(self, path: str) -> bool:
        return path in self._held and self._held[path].there == "missing"

    def _is_older(self, path: str) -> bool:
        """Return whether a choice differs from the workspace's file. Forget it if it's settled."""
        choice, held = self._receipts[path].choice, self._held.get(path)
        assert choice is not None, "only a choice is compared"
        if held is None:
            return choice.differs
        lags = choice.stamp not in ("", held.stamp) and held.there != "sent"
        if lags or held.differs is False or held.settled >= choice.id:
            self._received.change(path, choice=None)
            return False
        return bool(held.differs) and held.there != "missing"

    def _both_changed(self, edits: Iterable[str], ask: Ask) -> list[str]:
        """Return the edits that would replace another version than your download or your edit."""
        suspects = []
        for path, held in ((path, self._held[path]) for path in edits if path in self._held):
            if held.received == self._downloads.contents(path):
                self._downloads.answer(path, "mine")
            elif self._may_lose(path, held) and (held.differs or not self._has_base(path)):
                suspects.append(self._downloads.yours[path])
        files = [AskedFile(e.path, e.chunks, e.size_bytes, e.target) for e in suspects]
        compared: Mapping[str, HeldFile] = ask(files) if files else {}
        return [path for path, held in compared.items() if held.differs]

    def _may_lose(self, path: str, held: HeldFile) -> bool:
        """A sent version counts too if you prefer it to a download that you haven't edited."""
        if held.there == "sent" and self._side_of(path, {}) == "theirs":
            return self._received.job_of(path) is not None
        return held.there == "written"

    def _has_base(self, path: str) -> bool:
        return self._receipts[path].chunks is not None

    def _side_of(self, path: str, sides: Mapping[str, Side]) -> Side | None:
        return sides.get(path) or self._answers.given_for(self._project.folder, path)

    def _settle_choices(self, paths: Iterable[str], sides: Mapping[str, Side]) -> None:
        """With an older run's file, you also get those of its files that the workspace lacks."""
        left = {path: it for path in paths if (it := self._receipts[path].choice) is not None}
        chosen_runs = {it.id for path, it in left.items() if sides.get(path) == "mine"}
        mine, absent = [], []
        for path, choice in left.items():
            side = self._side_of(path, sides)
            if side == "mine" or (not side and path in self._lost and choice.id in chosen_runs):
                mine.append(path)
            elif side or path in self._lost:
                absent += [] if side or is_inside(self._project.named, path) else [path]
                self._received.change(path, choice=replace(choice, is_declined=True))
            else:
                asked = self._receipts[path].as_asked(path)
                self._unchecked.append(Download(asked, choice.id, choice.stamp))
        self._downloads.take(mine)
        if absent:
            mention(f"the workspace no longer has {some_of(absent)}; --send brings your download")

    def _settle_edits(self, paths: Iterable[str], sides: Mapping[str, Side]) -> None:
        for path in paths:
            side = self._side_of(path, sides)
            if self._downloads.side_of(path):  # the workspace has received it
                continue
            if path in sides or side == "mine":
                self._downloads.answer(path, side or "mine")
                continue
            self._bases.append(self._receipts[path].as_asked(path))
            if side == "theirs":
                self._yielding.add(path)

    def unsent(self) -> set[str]:
        """Return the downloads that stay behind. You may name those that the workspace has lost."""
        downloads, named = self._downloads, self._project.named
        yielded = (path for path in downloads.yours if downloads.side_of(path) == "theirs")
        asked_for = (path for path in self._lost if is_inside(named, path))
        return downloads.unchanged.union(yielded, downloads.emptied).difference(asked_for)

    def changes(self) -> LocalChanges:
        """Return the changes that concern downloads."""
        downloads, named = self._downloads, self._project.named
        yours = {p: self._receipts[p].tag for p in downloads.yours}
        edited = {path: tag for path, tag in yours.items() if downloads.side_of(path) != "theirs"}
        others = downloads.unchanged | yours.keys() - edited.keys()
        return LocalChanges(
            downloads=frozenset(others & (self._lost | named.keys())),
            edited_downloads=edited,
            bases=tuple(self._bases),
            yielding=frozenset(self._yielding),
            older=tuple(self._unchecked),
        )
