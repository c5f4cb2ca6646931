"""Follow the ignored files that reach a workspace through a build, because Docker sends them too.

A later build updates them. A command has no image, so it is sent those that you have changed
or added.
"""

from __future__ import annotations

from collections.abc import Container, Mapping
from itertools import islice
from typing import Any

from actors.core.files.nesting import is_inside
from actors.errors import InvalidInput, TooLarge
from actors.folders.packing import pack
from actors.folders.resuming import status_of
from actors.folders.walking import is_folder, walk
from actors.model.build import DOCKERFILE
from jobd.files.choosing.build_context import BuildChoices, select_context
from jobd.files.downloads.receipt import contents_of
from jobd.files.downloads.sent_sets import listing_sent_from
from jobd.files.workspaces.local_workspace import LocalWorkspace


def note_build(local: LocalWorkspace, job: Mapping[str, Any], sent: Container[str]) -> None:
    """Note the files of a job's build that aren't `sent` to its workspace too."""
    if not isinstance(build := job.get("build"), dict):
        return
    listing = listing_sent_from(build.get("set", ""), local.folder) or ()
    built = (e for e in listing if e.kind != "directory" and e.path not in sent)
    local.belongings.built = {e.path: (_modified_ns(local, e.path), contents_of(e)) for e in built}
    local.belongings.dockerfile = build.get("dockerfile", DOCKERFILE) if listing else ""


def take_changed(local: LocalWorkspace) -> None:
    """Let the built files that you have changed or deleted belong to the project."""
    built = local.belongings.built
    for path, (time_ns, contents) in list(built.items()):
        if (new_ns := _modified_ns(local, path)) == time_ns:
            continue
        if new_ns and _contents_at(local, path) == [contents]:
            built[path] = new_ns, contents
        else:
            local.belongings.ignored.append(path)
            del built[path]


def _contents_at(local: LocalWorkspace, path: str) -> list[str]:
    found = islice(walk(local.folder / path, path), 1)
    return list(map(contents_of, pack(found, strict=False).entries))


def added_since_build(local: LocalWorkspace) -> list[str]:
    """Return the files that another build would get, but that the last build has lacked."""
    belongings, strangers = local.belongings, set(local.belongings.strangers)
    if not belongings.dockerfile:
        return []
    try:
        found = select_context(local.folder, BuildChoices(belongings.dockerfile)).found
    except (InvalidInput, TooLarge):  # no build is possible any more
        return []
    files = (each.path for each in found if not is_folder(each.stat))
    return [path for path in files if not (path in belongings.built or is_inside(strangers, path))]


def _modified_ns(local: LocalWorkspace, path: str) -> int:
    status = status_of(f"{local.folder}/{path}")
    return 0 if status is None else status.st_mtime_ns
