"""Find out which files a Git repository tracks, and where its ignore rules and remotes are.

The `git` program knows every format and setting, so it is asked first. If it is missing or refuses,
as it does in the repository of another user, the repository's files are read instead. Neither way
runs a program that the repository's configuration names.
"""

from __future__ import annotations

import os
import subprocess
from collections.abc import Iterable, Sequence
from contextlib import suppress
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Final

from actors.errors import InvalidInput
from actors.model.notice import Notice
from jobd.system.client_extras import require_package

if TYPE_CHECKING:
    from dulwich.config import Config

# Git sets these for its hooks and aliases. They would override the repository that was found here.
_LOCATIONS: Final = ("GIT_DIR", "GIT_COMMON_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_CONFIG")
_CORE: Final = (b"core",)


class Repository:
    """The tracked paths of a repository, and its ignore files other than `.gitignore`.

    `exclude_files` has the strongest file first.
    """

    def __init__(
        self,
        tracked: Iterable[bytes],
        exclude_files: list[Path],
        ignores_case: bool,
        notices: Sequence[Notice] = (),
    ) -> None:
        self.exclude_files = exclude_files
        self.ignores_case = ignores_case
        self.notices = notices
        self._files = {self._key(os.fsdecode(path)) for path in tracked}
        self._folders: set[str] = set()
        for path in self._files:
            folder = path
            while (folder := folder.rpartition("/")[0]) and folder not in self._folders:
                self._folders.add(folder)

    def tracks(self, path: str) -> bool:
        """Return whether a path is a tracked file, link or submodule."""
        return self._key(path) in self._files

    def tracks_inside(self, folder: str) -> bool:
        """Return whether a folder contains a tracked path."""
        return self._key(folder) in self._folders

    def _key(self, path: str) -> str:
        return path.lower() if self.ignores_case else path


def is_repository(folder: Path) -> bool:
    """Return whether a folder is the top of a repository, a worktree or a submodule."""
    try:
        return (folder / ".git").is_file() or bool((folder / ".git/HEAD").lstat())
    except PermissionError:  # reading it will fail too, and say why
        return os.path.lexists(folder / ".git")
    except OSError:
        return False


def read_repository(top: Path, folder: str = "") -> Repository:
    """Return a repository with at least the tracked paths in one folder. Raises InvalidInput."""
    try:
        return _ask_git(top, folder)
    except FileNotFoundError:
        cause = "Git isn't installed"
    except OSError as error:
        cause = f"Git can't be started: {error.strerror}"
    except subprocess.CalledProcessError as error:
        said = error.stderr.decode(errors="replace").strip().partition("\n")[0]
        cause = f"Git says: {said or f'exit code {error.returncode}'}"
    try:
        return _read_files(top, cause)
    except (OSError, ValueError) as error:
        raise InvalidInput(
            f"nothing was sent, because JobD can't tell which files Git ignores in {top}: {error} "
            f"({cause})",
            remedy="Make `git status` work in that folder, or name each file that the job needs.",
        ) from None


def run_git(folder: Path, *arguments: str, timeout_s: float | None = None) -> bytes:
    """Return the output of a Git command. Raises OSError, SubprocessError."""
    environment = {
        name: value
        for name, value in os.environ.items()
        if name not in _LOCATIONS and not name.endswith("_PATHSPECS")
    }
    return subprocess.run(  # noqa: S603
        ["git", "-C", str(folder), "-c", "core.fsmonitor=", *arguments],  # noqa: S607
        env=environment,
        stdin=subprocess.DEVNULL,
        capture_output=True,
        check=True,
        timeout=timeout_s,
    ).stdout.removesuffix(b"\n")


def _ask_git(top: Path, folder: str) -> Repository:
    git = partial(run_git, top)
    tracked = git("ls-files", "-z", "--", f":(literal,icase){folder}" if folder else ".")
    excludes = [
        git("rev-parse", "--git-path", "info/exclude"),
        git("config", "--path", "--default", _default_excludes(), "core.excludesFile"),
    ]
    ignores_case = git("config", "--bool", "--default", "false", "core.ignoreCase") == b"true"
    files = [top / os.fsdecode(each) for each in excludes]
    return Repository(tracked.split(b"\0"), files, ignores_case)


def _default_excludes() -> str:
    return f"{os.environ.get('XDG_CONFIG_HOME') or '~/.config'}/git/ignore"


def _read_files(top: Path, cause: str) -> Repository:
    """Read a repository without Git. Raises OSError, ValueError."""
    require_package("dulwich")
    from dulwich.index import Index
    from dulwich.object_format import get_object_format

    own, common = _directories(top)
    config = _read_config(own, common)

    def setting(section: tuple[bytes], name: bytes, default: str) -> str:
        try:
            return os.fsdecode(config.get(section, name))
        except KeyError:
            return default

    notices = []
    try:
        (own / "HEAD").stat()
        digests = get_object_format(setting((b"extensions",), b"objectFormat", "sha1"))
        tracked = list(Index(own / "index", object_format=digests))
    except Exception:  # dulwich has no common class for the errors of a damaged or newer index
        tracked = []
        text = (
            f"Git can't be used in {top} ({cause}), and JobD can't read its index, so an ignored "
            "file is left out even if it is tracked"
        )
        notices.append(Notice("unreadable_git_index", text, "make `git status` work there"))
    mine = os.path.expanduser(setting(_CORE, b"excludesFile", _default_excludes()))  # noqa: PTH111
    ignores_case = bool(config.get_boolean(_CORE, b"ignoreCase"))
    return Repository(tracked, [common / "info/exclude", top / mine], ignores_case, notices)


def remotes_of(top: Path) -> list[str]:
    """Return the URLs from which a repository fetches. Raises OSError, ValueError."""
    config = _read_config(*_directories(top))
    sections = (each for each in config.sections() if each[0] == b"remote")
    return [os.fsdecode(url) for each in sections for url in config.get_multivar(each, b"url")]


def _directories(top: Path) -> tuple[Path, Path]:
    """Return a worktree's own Git directory, and the directory that all worktrees share."""
    own = top / ".git"
    if own.is_file():
        own = top / os.fsdecode(own.read_bytes().removeprefix(b"gitdir:").strip())
    common = own
    with suppress(FileNotFoundError):
        common = own / os.fsdecode((own / "commondir").read_bytes().strip())
    return own, common


def _read_config(own: Path, common: Path) -> Config:
    require_package("dulwich")
    from dulwich.config import ConfigFile, StackedConfig

    conditions = {
        "gitdir:": partial(_may_match, own, False),
        "gitdir/i:": partial(_may_match, own, True),
    }
    of_user = [os.fsdecode(each.path) for each in StackedConfig.default_backends() if each.path]
    files = []
    for path in [own / "config.worktree", common / "config", *map(Path, of_user)]:
        with suppress(FileNotFoundError):
            files.append(ConfigFile.from_path(path, condition_matchers=conditions))
    return StackedConfig(files)


def _may_match(own: Path, ignores_case: bool, pattern: str) -> bool:
    """Evaluate the condition of `[includeIf "gitdir:…"]`. A pattern with `./` matches anywhere."""
    from dulwich.config import match_glob_pattern

    pattern = os.path.expanduser(pattern).replace(os.sep, "/").removeprefix("./")  # noqa: PTH111
    pattern = ("" if Path(pattern).is_absolute() else "**/") + pattern
    pattern += "**" if pattern.endswith("/") else ""
    fold = str.lower if ignores_case else str
    return match_glob_pattern(fold(own.resolve().as_posix()), fold(pattern))
