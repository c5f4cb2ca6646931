"""Set aside the files that a run displaces in its workspace, if you may have no copy of them."""

from __future__ import annotations

from collections.abc import Collection
from functools import partial

from actors.core.files.nesting import innermost, is_inside
from actors.model.workspace_files import AskedFile
from jobd.files.sizes import some_of
from jobd.files.workspaces.deletions import not_upgraded
from jobd.files.workspaces.project_paths import ProjectPaths
from jobd.files.workspaces.workspace_review import Cluster
from jobd.notices import mention


def save_from_mounts(project: ProjectPaths, mounts: Collection[str], cluster: Cluster) -> None:
    """A dataset or a volume deletes the sent files at its place. Raises Conflict."""
    if endangered := [mount for mount in mounts if _has_only_copy(project, mount)]:
        _check_can_set_aside(endangered, cluster)
        project.belongings.give_up(endangered)
        project.belongings.vacate(dict.fromkeys(endangered, "mine"))


def _has_only_copy(project: ProjectPaths, place: str) -> bool:
    belongings, is_covered = project.belongings, partial(is_inside, {place})
    is_in_kept = belongings.deleted.get(innermost(place, belongings.deleted)) == "theirs"
    if is_in_kept or any(map(is_covered, belongings.kept())):
        return True
    return any(map(project.absences.outermost, filter(is_covered, belongings.ignored)))


def retire_credentials(project: ProjectPaths, cluster: Cluster) -> None:
    """A job must not read old credentials, and new ones aren't sent unasked. Raises Conflict."""
    if outdated := project.end_withheld():
        _check_can_set_aside(outdated, cluster)
        project.belongings.give_up(outdated)
        project.belongings.forget(outdated)
        mention(f"the run lacks {some_of(outdated)}, because changed credentials need --send")


def _check_can_set_aside(paths: Collection[str], cluster: Cluster) -> None:
    if cluster.is_upgraded():
        return
    held = cluster.ask([AskedFile(path) for path in paths])
    if there := [path for path in paths if path not in held or held[path].there != "missing"]:
        raise not_upgraded(there)
