"""The key `workspace` of a command or a container."""

from __future__ import annotations

from typing import Final

from msgspec.structs import replace

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.kinds import Field, either, record, text
from actors.core.spec.problems import Problems
from actors.core.text.workspace_refusals import workspace_refusal, workspace_remedy
from actors.model.ids import ID_RE
from actors.model.job_files import FileSource
from actors.model.spec import Checkpoint
from actors.model.workspace import WorkspaceId

_ID: Final = {"id": Field("id", text(ID_RE.pattern, "the id of a workspace"), "the workspace's id")}
WORKSPACE: Final = Field(
    "workspace",
    either(
        "the path of a folder, such as `.`, or {id}",
        {
            str: text(r".+", "the path of a folder, such as `.`", most=4096),
            dict: record(_ID, WorkspaceId, ("id",)),
        },
    ),
    "like `project`, but the job runs in that folder's lasting copy on a node; a client replaces "
    "the path with the workspace's id",
)


def take_workspace(written: Values, values: Values, problems: Problems) -> None:
    """Give a job with a workspace its lasting folders, and refuse the settings it can't have."""
    if values.get("workspace") is None:
        return
    if why := workspace_refusal(written):
        problems.add(("workspace",), f"{why}; {workspace_remedy(written)}")
    if isinstance(values["workspace"], str):  # a node refuses an unsent path
        values["files"] = (*(values.get("files") or ()), FileSource(source=values.pop("workspace")))
    chosen = values.get("checkpoint")
    values["checkpoint"] = replace(chosen or Checkpoint(), folder=True, is_chosen=bool(chosen))
