"""Choose the settings in a project's `uv.toml` or `[tool.uv]` that a node follows.

Any other setting gets a warning, unless it has no effect on a job's packages.
"""

from __future__ import annotations

import re
from collections.abc import Iterable
from contextlib import suppress
from datetime import date, time
from pathlib import Path
from typing import Any, Final

from actors.core.python.install_settings import INDEX_SETTINGS
from actors.errors import InvalidInput
from actors.model.notice import Notice
from jobd.files.projects.project_files import read_toml, table_of, workspace_root
from jobd.notices import report_once

_CREDENTIAL: Final = re.compile(r"\w*(TOKEN|PASSWORD|PASSWD|SECRET)|(\w+_)?(KEY|PASS|PAT)")
_BUILDING: Final = frozenset(
    (
        *("config-settings", "config-settings-package", "build-constraint-dependencies"),
        *("extra-build-dependencies", "extra-build-variables", "compile-bytecode"),
        *("no-build-isolation", "no-build-isolation-package", "allow-insecure-host"),
        *("no-binary", "no-binary-package", "no-build", "no-build-package"),
    )
)
_RESOLVING: Final = INDEX_SETTINGS | {
    *("constraint-dependencies", "override-dependencies", "exclude-dependencies"),
    *("dependency-metadata", "exclude-newer", "exclude-newer-package", "torch-backend"),
    *("resolution", "prerelease", "prerelease-package", "fork-strategy"),
    *("no-sources", "no-sources-package"),
}
_FOLLOWED: Final = _BUILDING | _RESOLVING
_ONLY_FOR_PIP: Final = frozenset(("no-binary", "only-binary", "no-deps", "strict"))
_GROUPS: Final = frozenset(("default-groups", "dev-dependencies", "dependency-groups"))
# These describe the project itself, your own machine, or commands that install nothing.
_UNRELATED: Final = re.compile(
    r"sources|workspace|package|managed|conflicts|(required-)?environments|build-backend|pip"
    r"|cache-.*|no-cache|link-mode|concurrent-.*|native-tls|system-certs|(break-)?system(-packages)?"
    r"|add-bounds|audit|check-url|publish-url|trusted-publishing|preview(-features)?"
    r"|(no-)?emit-.*|no-strip-.*|no-header|no-annotate|annotation-style|generate-hashes|universal"
    r"|output-file|custom-compile-command"
)
_ADDRESSES: Final = ("index", "index-url", "extra-index-url", "find-links")
_LOGIN: Final = re.compile(r"(https?://)[^/\s]*@([^/\s]*)")
_QUERY: Final = re.compile(r"(https?://[^\s?#]*)\?[^\s#]*")


def locked_settings(table: dict[str, Any]) -> dict[str, Any]:
    """Return the settings that still matter once a lock has chosen the packages."""
    _warn_of_unfollowed(table.keys() - _FOLLOWED - _GROUPS)
    return without_credentials({key: table[key] for key in table.keys() & _BUILDING})


def listed_settings(folder: Path) -> dict[str, Any]:
    """Return the settings with which `uv pip install` would run in a folder."""
    table = _nearest_table(workspace_root(folder))
    for_pip = table.get("pip", {})
    if not isinstance(for_pip, dict):
        raise InvalidInput(f"uv's setting `pip` for {folder} must be a table")
    _warn_of_unfollowed((table.keys() | for_pip.keys()) - _FOLLOWED - _ONLY_FOR_PIP)
    settings = _reachable({key: table[key] for key in table.keys() & _FOLLOWED})
    if followed := for_pip.keys() & (_FOLLOWED | _ONLY_FOR_PIP):
        settings["pip"] = _reachable({key: for_pip[key] for key in followed})
    return without_credentials(settings)


def _nearest_table(root: Path) -> dict[str, Any]:
    for folder in (root, *root.parents):
        table = {}
        with suppress(InvalidInput):  # uv skips a broken file too
            table = table_of(folder, "tool", "uv")
        if (file := folder / "uv.toml").is_file():
            return read_toml(file)
        if table:
            return table
    return {}


def _warn_of_unfollowed(keys: Iterable[str]) -> None:
    if named := sorted(key for key in keys if not _UNRELATED.fullmatch(key)):
        text = f"nodes don't follow these settings of uv: {', '.join(named)}"
        remedy = "if the job depends on them, build an image with its packages"
        report_once(Notice("uv_setting_not_followed", text, remedy))


def _reachable(table: dict[str, Any]) -> dict[str, Any]:
    """Return settings without the indexes that can't be sent."""
    kept = dict(table)
    for key in table.keys() & _ADDRESSES:
        indexes = table[key] if isinstance(table[key], list) else [table[key]]
        sendable = [index for index in indexes if check_sendable(index)]
        if sendable == indexes:
            continue
        kept.pop("no-index", None)  # or the node would have no source of packages
        if sendable:
            kept[key] = sendable
        else:
            del kept[key]
    return kept


def check_sendable(index: object) -> bool:
    """Return whether an index, which is a URL or a table, can be sent. If not, warn."""
    url = str(index.get("url") if isinstance(index, dict) else index)
    address, has_query, _ = _LOGIN.sub(r"\1\2", url).partition("?")
    if re.match(r"https?://", address) and not has_query:
        return True
    cause = "its URL may contain a token" if has_query else "it is a local folder"
    text = f"nodes don't use the project's index {address}, because {cause}"
    report_once(Notice("index_not_used", text, "replace it with an index that they can read"))
    return False


def without_credentials(table: dict[str, Any]) -> dict[str, Any]:
    """Return a TOML table as JSON values, without passwords and the logins in URLs."""
    private = [name for name, value in table.items() if _is_private(name, value)]
    for name in private:
        text = f"builds don't get {name} from uv's settings"
        remedy = "move it to the nodes' `execution.inherit_env`"
        report_once(Notice("credentials_not_sent", text, remedy))
    return {key: _plain(value) for key, value in table.items() if key not in private}


def _is_private(name: str, value: object) -> bool:
    is_variable = "_" in name and isinstance(value, str)  # unlike the package tiktoken
    return _CREDENTIAL.fullmatch(name.upper() if is_variable else name) is not None


def _plain(value: object) -> object:
    if isinstance(value, dict):
        return without_credentials(value)
    if isinstance(value, list):
        return [_plain(item) for item in value]
    if isinstance(value, date | time):
        return value.isoformat()
    return _with_public_urls(value) if isinstance(value, str) else value


def _with_public_urls(text: str) -> str:
    if login := _LOGIN.search(text):
        text = f"nodes don't use the login for {login[2]} in uv's settings"
        remedy = (
            "Take the login out of the URL. For the index NAME, give the job "
            "UV_INDEX_NAME_USERNAME and UV_INDEX_NAME_PASSWORD as secrets"
        )
        report_once(Notice("credentials_not_sent", text, remedy))
        text = _LOGIN.sub(r"\1\2", text)
    if query := _QUERY.search(text):
        text = f"nodes get {query[1]} without its query, which may contain a token"
        remedy = "use a URL that needs no query"
        report_once(Notice("credentials_not_sent", text, remedy))
        text = _QUERY.sub(r"\1", text)
    return text
