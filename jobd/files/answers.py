"""Find out whose version of a file a job gets, where only you can know."""

from __future__ import annotations

import os
from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from pathlib import Path
from typing import Final, Literal, NamedTuple, TypeAlias, get_args

from actors.errors import Conflict, InvalidInput
from jobd.files.sizes import from_here, some_of

Side = Literal["mine", "theirs"]
Use: TypeAlias = "Side | Mapping[str, Side] | None"  # for all files, or by local path
SIDES: Final[tuple[Side, ...]] = get_args(Side)
_PROMPTS: Final = 4  # for one question; beyond that, one prompt has all of its paths


class Question(NamedTuple):
    """`fact` has `{}` in place of the paths. The other texts say what each answer does."""

    fact: str
    mine: str
    theirs: str
    paths: Collection[str] = ()
    folder: Path = Path()  # at which the paths begin

    def stated(self) -> str:
        """Return the fact with its paths, written as an answer has to name them."""
        return self.fact.format(some_of([from_here(self.folder / path) for path in self.paths]))


class Unanswered(Conflict):
    """A question has no answer, and nobody can be asked. The remedy has `lines`, one per answer."""

    def __init__(self, message: str, lines: Sequence[str]) -> None:
        super().__init__(message, remedy=" ".join(lines))
        self.lines = lines


class Answers(NamedTuple):
    """The answers that you have `given` by absolute path, with "" for all paths.

    `prompt` asks on a terminal. `advise` says how to give an answer without a terminal.
    """

    given: Mapping[str, Side] = {}
    prompt: Callable[[Question], Side] | None = None
    advise: Callable[[Side], str] = 'pass `use="{}"`'.format

    def given_for(self, folder: Path, path: str) -> Side | None:
        """Return the answer that names a path in a folder most closely, if any."""
        if not self.given:
            return None
        places = map(str, (folder / path, *(folder / path).parents, ""))
        return next((self.given[place] for place in places if place in self.given), None)

    def for_paths(self) -> Answers:
        """Return the answers without the one for all paths."""
        return self._replace(given={path: side for path, side in self.given.items() if path})

    def settle(self, folder: Path, questions: Sequence[Question]) -> dict[str, Side]:
        """Return the answer for each path of the questions. Raises Conflict."""
        paths = (path for question in questions for path in question.paths)
        sides = {path: side for path in paths if (side := self.given_for(folder, path))}
        left = (
            q._replace(paths=[p for p in q.paths if p not in sides], folder=folder)
            for q in questions
        )
        unanswered = [question for question in left if question.paths]
        if unanswered and self.prompt is None:
            raise self._refusal(unanswered)
        for question in unanswered:
            for part in _by_folder(question):
                assert self.prompt is not None, "there is a terminal"
                sides |= dict.fromkeys(part.paths, self.prompt(part))
        return sides

    def _refusal(self, questions: Sequence[Question]) -> Conflict:
        mine, theirs = questions[0].mine, questions[0].theirs
        if len(questions) > 1:
            mine, theirs = "use your files", "use those on the node"
        lines = f"To {mine}, {self.advise('mine')}.", f"To {theirs}, {self.advise('theirs')}."
        return Unanswered(", and ".join(question.stated() for question in questions), lines)


def _by_folder(question: Question) -> Iterator[Question]:
    groups: dict[str, list[str]] = {}
    for path in sorted(question.paths):
        groups.setdefault(path.partition("/")[0], []).append(path)
    for paths in groups.values() if len(groups) <= _PROMPTS else [list(question.paths)]:
        yield question._replace(paths=paths)


def by_path(use: Use) -> dict[str, Side]:
    """Return a user's answers as `Answers.given` has them. Raises InvalidInput."""
    given: dict[str, Side] = {}
    for path, side in use.items() if isinstance(use, Mapping) else [("", use)] if use else []:
        if side not in SIDES:
            raise InvalidInput(f"{side!r} is no answer", remedy="Write `mine` or `theirs`.")
        given[path and _absolute(path)] = side
    return given


def _absolute(path: str) -> str:
    """A link stands for itself, and not for its target."""
    folder, name = os.path.split(os.path.abspath(os.path.expanduser(path)))  # noqa: PTH100, PTH111
    is_folder = os.path.isdir(path)  # noqa: PTH112 - never raises
    return os.path.realpath(path) if is_folder else str(Path(os.path.realpath(folder), name))
