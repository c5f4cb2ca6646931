"""The script `sidecar.sh`, its command lines, and the paths that it uses in a Pod.

The Pod carries the script in a variable, so JobD needs no image of its own, and the job's image
needs no shell.
"""

from __future__ import annotations

import posixpath
import signal
from importlib.resources import files
from typing import Final

from actors.core.files.container_files import FROM_CONTAINER
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.stop_plan import LAUNCHERS, NO_HANDLERS
from actors.runners.job_supervisor.pools.kubernetes.directory import WORK

SCRIPT: Final = (
    f"LAUNCHERS='{' '.join(LAUNCHERS)}' NO_HANDLERS='{' '.join(NO_HANDLERS)}'\n"
    + files(__package__).joinpath("sidecar.sh").read_text()
)
SCRIPT_VARIABLE: Final = "JOBD_SIDECAR"
TOP: Final = "/carried"  # where JobD's containers mount the Pod's volume
ROOT: Final = "root/"  # the folder of that volume that stands for the job's `/`
USERS: Final = "passwd"  # in that volume: the image's /etc/passwd, with the job's user
# A mount here covers /etc/passwd only if the init container has made this path a link. Root must
# keep the image's file, because `useradd` can't replace a mounted file.
USERS_LINK: Final = "/jobd/.passwd"
INPUT: Final = "jobd/input.json"
PIPE: Final = "/jobd/.log"  # leads from the job to the sidecar
REDIRECT: Final = "/jobd/.redirect.sh"  # opens that pipe, and then runs its arguments
CONTAINER: Final = f"/../work/{FROM_CONTAINER}"  # from `ROOT`: leads into the job's container


def command(*arguments: object) -> list[str]:
    """Return the command line for one of the script's functions."""
    return ["sh", "-c", f'eval "${SCRIPT_VARIABLE}"', "jobd", *map(str, arguments)]


def stopping(launch: Launch, grace_s: float) -> tuple[int, str]:
    """Return the arguments that tell the script how to stop a job."""
    return signal.Signals[f"SIG{launch.kill_signal}"].value, f"{grace_s:.3f}"


def secret_targets(launch: Launch) -> list[str]:
    """Return the absolute paths of a job's secret files."""
    return [posixpath.join(WORK, path) for path in launch.secret_files]


def mount_points(launch: Launch) -> list[str]:
    """Return the empty files that the mounts of secrets leave in the working directory."""
    inside = (path for path in secret_targets(launch) if path.startswith(f"{WORK}/"))
    return [path.removeprefix(f"{WORK}/") for path in inside]
