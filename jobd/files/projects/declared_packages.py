"""Add the dependencies that local projects declare to the packages of a project without a lock.

uv gets both those and the lines of `requirements.txt`. All functions raise InvalidInput.
"""

from __future__ import annotations

from collections.abc import Iterator, Mapping, Sequence
from pathlib import Path
from typing import Any

from actors.core.python.distributions import OWN_DISTRIBUTIONS, name_of
from actors.core.python.install_settings import InstallSettings
from actors.model.notice import Notice
from jobd.files.projects.listed_packages import Packages, extras_of, packages_in
from jobd.files.projects.package_sources import Sources
from jobd.files.projects.project_files import project_name, read_text, table_of, tables_of
from jobd.files.projects.uv_settings import listed_settings
from jobd.notices import report_once

_Extras = Mapping[Path, Sequence[str]]  # of each local project


def listed_packages(file: Path) -> Packages:
    """Return the packages of a `requirements.txt`, and those that its local projects require."""
    return _with_declared(packages_in(read_text(file), file), file.parent)


def with_own_packages(folder: Path, extras: Sequence[str]) -> Packages:
    """Return the packages of a project's `requirements.txt`, if it has one, and of the project."""
    file = folder / "requirements.txt"
    packages = packages_in(read_text(file) if file.is_file() else "", file)
    chosen = {**packages.extras, folder: [*packages.extras.get(folder, ()), *map(name_of, extras)]}
    implied = () if folder in packages.folders else (folder,)
    return _with_declared(packages._replace(extras=chosen, implied=implied), folder)


def file_to_build(folder: Path) -> str:
    """Return the file from which only uv can tell a project's dependencies, or ""."""
    tables = tables_of(folder)
    if "project" in tables:
        return "pyproject.toml" if _is_dynamic(folder) or Sources(folder).need_build() else ""
    if table_of(folder, "tool", "poetry").get("package-mode") is False:
        return ""  # Poetry refuses to build it
    if (folder / "setup.py").is_file():
        return "setup.py"
    return "pyproject.toml" if "build-system" in tables else ""


def _is_dynamic(folder: Path) -> bool:
    dynamic = table_of(folder, "project").get("dynamic", ())
    return "dependencies" in dynamic or "optional-dependencies" in dynamic


def _with_declared(packages: Packages, top: Path) -> Packages:
    table = _with_build_options(listed_settings(top), packages)
    listed = set(map(name_of, packages.requirements))
    projects = _local_projects(packages.extras, table, listed)
    local = set(map(project_name, projects)) - {""}
    lines, required, optional = packages.other_lines.splitlines(), [], []
    has_jobd = packages.has_jobd
    for folder, extras in projects.items():
        sources, added, repeated = Sources(folder, extras, table), [], []
        for requirement in _required(folder, extras):
            name = name_of(requirement)
            if name in OWN_DISTRIBUTIONS:
                has_jobd = True
            elif name in local or sources.is_archive(name):
                continue
            elif name not in listed:
                added.append(requirement)
            elif requirement not in packages.requirements or sources.remote(name):
                repeated.append(requirement)
        lines += added
        if sourced := [line for line in added if sources.remote(name_of(line))]:
            required.append(sources.project_with(sourced))
        if repeated:
            optional.append(sources.project_with(repeated))
    libraries = sorted(local - listed) if projects.keys() - {top} else ()
    return packages._replace(
        folders=tuple(projects),
        extras=projects,
        other_lines="\n".join(dict.fromkeys(lines)),
        has_jobd=has_jobd,
        settings=InstallSettings(table, tuple(required), tuple(optional), libraries),
    )


def _with_build_options(table: dict[str, Any], packages: Packages) -> dict[str, Any]:
    """Add the settings from the lines of `requirements.txt`, each of which is a table."""
    added = {key: {**table.get(key, {}), **own} for key, own in packages.settings.uv.items()}
    return table | added


def _local_projects(named: _Extras, table: dict[str, Any], listed: set[str]) -> _Extras:
    """Add the local projects and the extras that these projects require of each other."""
    projects = {folder: list(extras) for folder, extras in named.items()}
    by_name = {project_name(folder): folder for folder in projects}
    pending = list(projects)
    while pending:
        folder = pending.pop()
        sources = Sources(folder, projects[folder], table)
        for requirement in list(_required(folder, projects[folder])):
            name = name_of(requirement)
            if name in OWN_DISTRIBUTIONS:
                continue  # the node supplies it
            other = by_name.get(name) or sources.folder_of(name)
            if other is None:
                continue
            if name in listed and other not in projects:
                text = f"the job gets {name} as requirements.txt lists it, not from {other}"
                remedy = "to send that folder, list its path instead"
                report_once(Notice("local_source_not_followed", text, remedy))
                continue
            extras = list(dict.fromkeys((*projects.get(other, ()), *extras_of(requirement))))
            if extras != projects.get(other):
                projects[other], by_name[name] = extras, other
                pending.append(other)
    return projects


def _required(folder: Path, extras: Sequence[str]) -> Iterator[str]:
    """Yield the requirements that a project's `pyproject.toml` lists."""
    yield from table_of(folder, "project").get("dependencies", ())
    written = table_of(folder, "project", "optional-dependencies")
    optional = {name_of(extra): requirements for extra, requirements in written.items()}
    for extra in extras:
        if extra not in optional and not file_to_build(folder):
            text = (
                f"the job doesn't get the extra {extra} of {folder}, because no pyproject.toml "
                "lists its packages"
            )
            remedy = "add them to requirements.txt, and leave out the extra"
            report_once(Notice("dependency_not_installed", text, remedy))
        yield from optional.get(extra, ())
