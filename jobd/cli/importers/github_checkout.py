"""Find the repository that contains a workflow file, and convert `actions/checkout` steps."""

from __future__ import annotations

import re
import shlex
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Any, Final, NamedTuple

from jobd.cli.importers.github_expressions import NoEquivalentError
from jobd.cli.importers.keys import Keys, noted, same
from jobd.cli.importers.source import is_true, mapping, text_of

CHECKOUT: Final[Keys] = {
    "repository": same("the repository to clone; the default is the one that contains the file"),
    "ref": same("`git clone --branch`; the default branch if unset, regardless of the event"),
    "path": same("the directory to clone into"),
    "fetch-depth": same("`git clone --depth`; 0 clones the full history"),
    "submodules": same("`git clone --recurse-submodules`"),
    "token": noted("the node's git needs access"),
    "ssh-key": noted("the node's git needs access"),
    "persist-credentials": noted("the node's git uses its own settings", usual=(True, False)),
    "clean": noted("the clone is always fresh", usual=(True, False)),
    "fetch-tags": noted(usual=(False,)),
    "show-progress": noted(usual=(True, False)),
    "set-safe-directory": noted(usual=(True, False)),
    "lfs": same("`git lfs pull`"),
    "sparse-checkout": noted("the whole repository is checked out"),
    "filter": noted(),
}
_ORIGIN: Final = re.compile(r'^\[remote "origin"\][^[]*?^\s*url\s*=\s*(\S+)', re.MULTILINE)
_URL: Final = re.compile(
    r"(?:(?P<scheme>https?|ssh|git)://)?(?P<user>[^@/\s]*@)?(?P<host>[\w.-]+)"
    r"(?(scheme)(?P<port>:\d+)?/|:)(?P<name>[\w./~-]+?)(?:\.git)?/?"
)


class Repository(NamedTuple):
    """`directory` is its name on this machine, `name` that on the server: OWNER/NAME."""

    directory: str = ""
    server: str = "https://github.com"
    name: str = ""
    clone_prefix: str = "https://github.com/"
    default_branch: str = ""


def repository_of(file: Path | None) -> Repository:
    """Return the repository of a workflow's file, an empty one where its place doesn't say."""
    places = file.resolve().parents if file else ()
    if len(places) < 4 or (places[0].name, places[1].name) != ("workflows", ".github"):
        return Repository()
    config = head = ""
    with suppress(OSError, UnicodeDecodeError):
        config = (places[2] / ".git" / "config").read_text("utf-8")
        head = (places[2] / ".git/refs/remotes/origin/HEAD").read_text("utf-8")
    origin = _ORIGIN.search(config)
    url = _URL.fullmatch(origin[1]) if origin else None
    if url is None:
        return Repository(places[2].name)
    server, prefix = f"https://{url['host']}", url.string[: url.start("name")]
    if url["scheme"] in ("http", "https"):  # the user part may hold a token
        server = f"{url['scheme']}://{url['host']}{url['port'] or ''}"
        prefix = f"{server}/"
    branch = head.partition("refs/remotes/origin/")[2].strip()
    return Repository(places[2].name, server, url["name"], prefix, branch)


def checkout(step: Mapping[str, Any], repository: Repository) -> dict[str, Any]:
    """Return the step that clones what `actions/checkout` does. Raises NoEquivalentError."""
    given = mapping(step.get("with"))
    name = text_of(given.get("repository")) or repository.name
    if not name:
        raise NoEquivalentError(
            "the repository to clone is unknown: import the file from .github/workflows"
            " in a clone whose origin is a URL"
        )
    depth = text_of(given.get("fetch-depth")) or "1"
    words = ["git", "clone", "--quiet"]
    words += ["--depth", depth] if depth != "0" else []
    words += ["--recurse-submodules"] if _asks(given.get("submodules")) else []
    ref = text_of(given.get("ref"))
    is_computed = "${{" in ref
    words += ["--branch", ref] if ref and not is_computed else []
    words += [f"{repository.clone_prefix}{name}", text_of(given.get("path")) or "."]
    words = [word if "${{" in word else shlex.quote(word) for word in words]
    if is_computed:  # it may be empty, or a full name such as refs/heads/main
        words.insert(-2, '${REF:+"--branch=${REF#refs/*/}"}')
    command = " ".join(words)
    if is_true(given.get("lfs")):
        command += f"\ngit -C {words[-1]} lfs pull"
    return {"run": command, "env": {"REF": ref} if is_computed else {}}


def _asks(value: Any) -> bool:
    return is_true(value) or value == "recursive"
