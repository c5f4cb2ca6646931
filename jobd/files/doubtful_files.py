"""Ask whether to send an untracked file whose name only suggests credentials.

The answer is a line in `.jobdignore`, also for a build, so nobody is asked twice. Naming the file
is an answer too, and so is naming a folder around it such as `secrets`.
"""

from __future__ import annotations

import os
import re
from collections.abc import Callable, Iterator, Sequence
from contextlib import suppress
from pathlib import Path
from stat import S_ISLNK
from typing import Final

from actors.errors import InvalidInput
from actors.folders.walking import Found, is_folder
from jobd.files.answers import Unanswered
from jobd.files.choosing.credential_names import is_likely, is_suggestive
from jobd.files.choosing.dockerignore import with_folders
from jobd.files.choosing.ignore import JOBDIGNORE, IgnoreRules, spelled
from jobd.files.choosing.ignore_files import ignore_text
from jobd.files.sizes import from_here, some_of

_PROMPTS: Final = 4  # beyond that, one prompt has all paths
_ADVISED_LINES: Final = 20
_SPECIAL: Final = re.compile(r"[\[*?\\]")  # in a line of an ignore file


class InDoubt(Unanswered):
    """Some `paths` in a folder may hold credentials. Those of folders end with a slash."""

    def __init__(self, folder: Path, paths: Sequence[str]) -> None:
        self._file, self._paths = folder / JOBDIGNORE, sorted(paths)
        it, lines = ("them", "the lines") if paths[1:] else ("it", "the line")

        def advice(prefix: str) -> str:
            shown = (f"`{prefix}{_line(path)}`" for path in self._paths[:_ADVISED_LINES])
            return f"add {lines} {', '.join(shown)} to `{from_here(self._file)}`."

        super().__init__(
            f"{self._fact(self._paths)}, and Git doesn't track {it}",
            [f"To send {it}, {advice('!')}", f"To leave {it} out, {advice('')}"],
        )

    def _fact(self, paths: Sequence[str]) -> str:
        names = [from_here(self._file.parent / path) for path in paths]
        return f"{some_of(names)} may contain credentials"

    def settle(self, confirm: Callable[[str], bool]) -> None:
        """Ask the user, and save the answers. Raises InvalidInput."""
        lines, paths = [], self._paths
        for group in [[path] for path in paths] if len(paths) <= _PROMPTS else [paths]:
            is_sent = confirm(
                f"the name suggests that {self._fact(group)}. Your answer goes into "
                f"{from_here(self._file)}. Send {'them' if group[1:] else 'it'}?"
            )
            lines += [f"{'!' if is_sent else ''}{_line(path)}\n" for path in group]
        try:
            _append(self._file, "".join(lines))
        except OSError as error:
            raise InvalidInput(
                f"your answer can't be saved in {self._file}: {error.strerror}",
                remedy="Make that file writable, or name each file that the job needs.",
            ) from None


def check_doubts(folder: Path, found: Sequence[Found], is_named: Callable[[str], bool]) -> None:
    """Raise InDoubt if nobody has decided about some of a folder's files."""
    if os.getenv("JOBD_JOB_ID"):  # a job's files are in the cluster already, and have no Git
        return
    likely = [each for each in found if is_likely(each.path) and not S_ISLNK(each.stat.st_mode)]
    own = [each for each in likely if Path(each.source) == folder / each.path]
    if own and (paths := list(_undecided(IgnoreRules(folder), own, is_named))):
        raise InDoubt(folder, paths)
    for each in (each for each in likely if Path(each.source) != folder / each.path):
        # The file comes from elsewhere, through a link or from a workspace's `../shared`.
        file = Path(each.source)
        top = file.parents[min(each.path.count("/"), len(file.parents) - 1)]
        alone = [each._replace(path=file.name)]
        if paths := list(_undecided(IgnoreRules(file.parent, top=top), alone, lambda _: False)):
            raise InDoubt(file.parent, paths)


def _undecided(
    rules: IgnoreRules, likely: Sequence[Found], is_named: Callable[[str], bool]
) -> Iterator[str]:
    folders: set[str] = set()  # that are in doubt as a whole
    for each in likely:
        path, is_a_folder = each.path, is_folder(each.stat)
        around = [outer for outer in with_folders(path)[:-1] if is_suggestive(outer)]
        if any(it in folders or is_named(it) or rules.asks_for(it, True) for it in around):
            continue
        if is_named(path) or rules.asks_for(path, is_a_folder):
            continue
        if rules.is_doubtful(path, is_a_folder):
            folders.add(path)
            yield f"{path}/" if is_a_folder else path


def _line(path: str) -> str:
    return "/" + _SPECIAL.sub(r"\\\g<0>", spelled(path)).replace("\n", "?")


def _append(file: Path, lines: str) -> None:
    text = ""
    with suppress(FileNotFoundError):
        text = ignore_text(file.read_bytes(), file)  # PowerShell writes UTF-16
    if text and not text.endswith("\n"):
        text += "\n"
    file.write_bytes((text + lines).encode(errors="surrogateescape"))
