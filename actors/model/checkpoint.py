"""The stored record of a checkpoint. `actors/core/job/files/checkpoint.py` has the rules."""

from __future__ import annotations

import msgspec

from actors.model.leftovers import LeftFiles

TasksByNode = dict[str, tuple[int, ...]]  # the tasks are sorted


class StateCopy(msgspec.Struct, frozen=True, array_like=True):
    """A file set with the saved state of a running job.

    `saves` identifies it without its logs, and `log_bytes` is the size of the latest of those.
    """

    set: str
    taken_ms: int
    saves: str
    log_bytes: int = 0
    busy: str = ""  # names the files that made it a partial copy
    stalled_ms: int = 0  # for how long the partial copies before it have had the same `saves`


class Copies(msgspec.Struct, frozen=True, array_like=True):
    """The copies of a job with `copy_every`. `actors/core/job/files/copies.py` has the rules."""

    kept: tuple[StateCopy, ...] = ()  # the preferred copy is last
    problem: str = ""  # why the latest state has no copy
    restores: str = ""  # the set that the open attempt awaits
    is_chosen: bool = False  # by a resume, so it applies to every attempt until it has arrived


class Custody(msgspec.Struct, frozen=True, array_like=True):
    """custody/<job>: the owner of the checkpoint directories that this job created.

    There is no record until a resume takes the directories over, or a node frees or fetches them.
    Any job may have `folders`, because the record of a finished job can't change.
    """

    owner: str
    inherited: TasksByNode = {}  # the tasks that it resumes
    freed: tuple[str, ...] = ()  # the nodes that have given their directories up
    elsewhere: TasksByNode = {}  # newest states that aren't on the node of the last attempt
    abandoned: TasksByNode = {}  # states without which their tasks have started
    copies: Copies = Copies()
    aside: TasksByNode = {}  # abandoned states that have left the place where an attempt finds them
    folders: dict[str, LeftFiles] = {}  # by attempt: those that were found or moved after its end
