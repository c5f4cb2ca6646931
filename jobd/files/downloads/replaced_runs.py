"""Find the rest of an earlier run, once a newer job's download has replaced some of its files.

Rules:
- Only the complete download of a successful job takes anything away.
- It does so only in a folder that is named without a pattern, both among the job's artifacts and
  for the download. Each such folder is judged by itself.
- The rest of a run are the files and folders of its download that the newer job lacks. The
  job doesn't lack what it was sent in a relative volume, although only its changes there return.
- A failed or running job's download, or an interrupted one, leaves that to the next complete
  download to the same paths.
- A download from a workspace stays if a user has deleted it there, because it may be the only
  copy. It also stays if the workspace doesn't answer, as after its deletion.
"""

from __future__ import annotations

from collections.abc import Callable, Collection, Iterator, Mapping, Sequence
from typing import NamedTuple

from actors.core.files.patterns import Patterns
from actors.core.files.workspace_update import REPLACED
from actors.model.ids import id_time_ms
from actors.model.workspace_files import AskedFile, HeldFile
from jobd.files.downloads.received import Origin, Received


class Success(NamedTuple):
    """A successful job whose file set has all of its `artifacts`. `ask` may leave out answers."""

    artifacts: Sequence[str]
    ask: Callable[[str, Sequence[AskedFile]], Mapping[str, HeldFile]]  # a workspace, by its id

    def whole_folders(self, wanted: Patterns) -> list[str]:
        """Return the paths that are named and downloaded as a whole. The top folder is ""."""
        named = Patterns(wanted.exact_paths())
        return list(filter(named.covers, Patterns(self.artifacts).exact_paths()))


def jobs_replaced_at(received: Received, paths: Collection[str]) -> dict[str, tuple[str, ...]]:
    """Return the jobs that a download replaces by writing over each of these files."""
    jobs = set(map(received.run_of, received)) - {""}  # any other has left nothing
    return {
        path: tuple(jobs & {*received.replaced_jobs(path), received.run_of(path)}) for path in paths
    }


def rest_of_replaced_runs(
    received: Received, job_id: str, folder: str, listed: Collection[str]
) -> Iterator[str]:
    """Yield the paths in a folder that are not `listed`, and whose runs a job has replaced."""
    prefix = f"{folder}/".lstrip("/")
    inside = [path for path in listed if path.startswith(prefix)]
    replaced = {run for path in inside for run in received.replaced_jobs(path)}
    earlier = {run for run in replaced if run < job_id}  # ids sort by time
    names = {path.casefold() for path in inside}  # the file system may ignore case
    for path in received:
        if received.run_of(path) not in earlier or not path.startswith(prefix):
            continue
        if path.casefold() not in names and not path.startswith(f"{REPLACED}/"):
            yield path


def without_deleted(
    paths: Collection[str], received: Received, job: Origin, success: Success
) -> Iterator[str]:
    """Yield the downloads, except for those that a user may have deleted in their workspace."""
    by_workspace: dict[str, list[AskedFile]] = {}
    for path in paths:
        # The job's workspace may have started with a download from elsewhere.
        if workspace_id := received.workspace_of(path) or job.workspace_id:
            by_workspace.setdefault(workspace_id, []).append(AskedFile(path))
        else:
            yield path
    for workspace_id, files in by_workspace.items():
        answers = success.ask(workspace_id, files)
        for path in (file.path for file in files if file.path in answers):
            if answers[path].deleted_ms < id_time_ms(received.run_of(path)):
                yield path
