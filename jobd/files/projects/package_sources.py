"""Read `[tool.uv.sources]`, which says where a project's dependencies come from."""

from __future__ import annotations

from collections.abc import Sequence
from pathlib import Path
from typing import Any

from actors.core.python.distributions import name_of
from actors.errors import InvalidInput
from actors.model.notice import Notice
from jobd.files.projects.project_files import (
    project_name,
    table_of,
    tables_in,
    workspace_members,
    workspace_root,
)
from jobd.files.projects.uv_settings import check_sendable, without_credentials
from jobd.notices import report_once

_Table = dict[str, Any]


class Sources:
    """The sources of a project and of its workspace, for these extras and settings of uv."""

    def __init__(
        self, folder: Path, extras: Sequence[str] = (), settings: _Table | None = None
    ) -> None:
        self._folder = folder
        self._root = workspace_root(folder)
        self._extras = extras
        self._settings = settings or {}
        self._written: dict[str, list[_Table]] = {}
        self._owners: dict[str, Path] = {}  # a relative path begins at the file that has it
        for owner in self._root, folder:
            for name, sources in table_of(owner, "tool", "uv", "sources").items():
                self._written[name_of(name)] = tables_in(sources)
                self._owners[name_of(name)] = owner

    def need_build(self) -> bool:
        """Return whether a node has to read the project's own file."""
        if any(map(self.is_archive, self._written)):
            return True
        keys = {key for sources in self._written.values() for source in sources for key in source}
        if self._root != self._folder or keys & {"path", "workspace"}:
            return False  # these folders may have other paths on the node
        return bool(keys & {"git", "url"})

    def is_archive(self, name: str) -> bool:
        """Return whether a package comes from a local file, such as a wheel."""
        return any(path.is_file() for path in self._paths(name, self._written.get(name, [])))

    def folder_of(self, name: str) -> Path | None:
        """Return the local project that supplies a package. Raises InvalidInput."""
        sources = self._chosen(name)
        if any(source.get("workspace") for source in sources):
            paths = [path for path in workspace_members(self._root) if project_name(path) == name]
        elif not (paths := self._paths(name, sources)) or self.is_archive(name):
            return None
        if not (paths and paths[0].is_dir()):
            raise InvalidInput(
                f"the local project {name}, which {self._folder} requires, doesn't exist",
                remedy=f"Correct [tool.uv.sources] in {self._owners[name] / 'pyproject.toml'}.",
            )
        if any("marker" in source for source in sources):
            text = f"without a uv.lock, the job gets {name} from {paths[0]} on every platform"
            remedy = "run `uv lock`"
            report_once(Notice("local_source_not_followed", text, remedy))
        return paths[0]

    def remote(self, name: str) -> list[_Table]:
        """Return the indexes, repositories and URLs from which a node can get a package."""
        found = []
        for source in self._chosen(name):
            is_local = "path" in source or "workspace" in source
            if not is_local and all(map(check_sendable, self._indexes([source]))):
                found.append({key: value for key, value in source.items() if key != "extra"})
        return found

    def project_with(self, requirements: list[str]) -> _Table:
        """Return a `pyproject.toml` that has only these dependencies and their sources."""
        names = filter(self.remote, map(name_of, requirements))
        sources = {name: self.remote(name) for name in names}
        indexes = self._indexes([source for listed in sources.values() for source in listed])
        name = project_name(self._folder) or "project"
        return {
            "project": {"name": name, "version": "0", "dependencies": requirements},
            "tool": {"uv": without_credentials({"sources": sources, "index": indexes})},
        }

    def _chosen(self, name: str) -> list[_Table]:
        if self._settings.get("no-sources") or name in self._settings.get("no-sources-package", ()):
            return []
        return [source for source in self._written.get(name, ()) if self._applies(source)]

    def _applies(self, source: _Table) -> bool:
        if "extra" in source:
            return name_of(str(source["extra"])) in self._extras
        return "group" not in source  # only a project with a lock has groups

    def _paths(self, name: str, sources: list[_Table]) -> list[Path]:
        paths = [str(source["path"]) for source in sources if "path" in source]
        return [(self._owners[name] / path).resolve() for path in paths]

    def _indexes(self, sources: list[_Table]) -> list[_Table]:
        names = [source["index"] for source in sources if "index" in source]
        indexes = {}
        for owner in self._root, self._folder:
            for index in tables_in(table_of(owner, "tool", "uv").get("index")):
                if index.get("name") in names:
                    indexes[index["name"]] = index
        return list(indexes.values())
