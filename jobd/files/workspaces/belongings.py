"""The paths that belong to a project because you have sent or downloaded them."""

from __future__ import annotations

from collections.abc import Callable, Collection, Mapping
from functools import partial
from itertools import filterfalse

import msgspec

from actors import limits
from actors.core.files.nesting import innermost, is_inside
from jobd.files.answers import Side
from jobd.files.downloads.receipt import new_id


class NamedPath(msgspec.Struct, frozen=True, omit_defaults=True):
    """A file or folder that you have sent by its name, or a sent folder that Git now ignores."""

    source: bytes = b""  # its real path, unless that is its place in the project's folder
    is_whole: bool = True  # Git's patterns, such as `*.pt`, leave out none of its files
    fingerprint: str = ""  # of its files, when they were last sent
    contents: str = ""  # identifies those files without their times and modes, for credentials
    key: str = ""  # the fingerprint and all else from which `set` follows
    set: str = ""


class Belongings(msgspec.Struct):
    """All paths are those in the workspace."""

    files: list[str] = []  # those of the project itself, as the last run has sent them
    ignored: list[str] = []  # the other paths that runs have sent
    named: dict[str, NamedPath] = {}
    downloaded: list[str] = []  # whole folders
    strangers: list[str] = []  # paths there or in a build that are neither downloads nor additions
    # The time and the contents of each ignored file that only the last build has got.
    built: dict[str, tuple[int, str]] = {}
    dockerfile: str = ""  # of that build
    deleted: dict[str, Side] = {}  # the workspace keeps its copy of those with `theirs`
    answered: list[str] = []  # the paths of the last questions
    # Each run repeats these deletions, because the run that brought them may never have started.
    gone: list[str] = []
    given_up: dict[str, str] = {}  # the id of each answer, until a run has acted on it

    def doubt_deletions(self) -> None:
        """Let the next run ask before it deletes any file, as it does for an ignored file."""
        self.files, self.ignored = [], [*self.ignored, *self.files]

    def doubt_again(self, paths: Collection[str]) -> None:
        """Withdraw the answers about some deleted paths."""
        self.ignored += paths
        self.deleted |= dict.fromkeys(paths, "mine")
        self.given_up = {path: id_ for path, id_ in self.given_up.items() if path not in paths}

    def forget(self, tops: Collection[str]) -> None:
        """Stop counting some paths, and all below them."""
        if not tops:
            return
        self._forget_files(is_forgotten := partial(is_inside, set(tops)))
        self.downloaded = list(filterfalse(is_forgotten, self.downloaded))
        self.named = {path: it for path, it in self.named.items() if not is_forgotten(path)}

    def vacate(self, sides: Mapping[str, Side]) -> None:
        """Stop counting the files at some deleted paths. What you put there later is sent again."""
        if not sides:
            return
        self._forget_files(partial(is_inside, sides))
        inner = {path: sides[top] for path in self.deleted if (top := innermost(path, sides))}
        newest = list({**self.deleted, **inner, **sides}.items())[-limits.FILE_SET_ENTRIES :]
        self.deleted = dict(newest)

    def kept(self) -> list[str]:
        """Return the deleted paths that the workspace keeps for your answer."""
        return [path for path, side in self.deleted.items() if side == "theirs"]

    def give_up(self, paths: Collection[str]) -> None:
        """Let the next run set the workspace's copies aside."""
        self.given_up |= dict.fromkeys(paths, new_id())

    def _forget_files(self, is_forgotten: Callable[[str], bool]) -> None:
        self.files = list(filterfalse(is_forgotten, self.files))
        self.ignored = list(filterfalse(is_forgotten, self.ignored))

    def delete(self, paths: Collection[str]) -> None:
        """Let runs delete sent paths, unless a job has written them."""
        self.forget(paths)
        self.gone = [*self.gone, *paths][-limits.FILE_SET_ENTRIES :]

    def note_sent(self, files: Collection[str], others: Collection[str]) -> None:
        """Note the paths that a run sends as the project's own `files`, and its other paths."""
        earlier = dict.fromkeys((*self.ignored, *self.files, *others))
        self.ignored = [path for path in earlier if path not in files]
        self.ignored = self.ignored[-2 * limits.FILE_SET_ENTRIES :]
        self.files = list(files)
        self.gone = [path for path in self.gone if path not in files and path not in others]
