"""Stand-ins for a finished Pod, and for `exec` in it."""

import os
import subprocess

from actors.core.files.listing import FileEntry
from actors.folders.archives import TAR_END, tar_header
from actors.runners.job_supervisor.pools.kubernetes.pod import (
    JOB,
    SIDECAR,
    WRITTEN_FILES_ANNOTATION,
    ContainerStatus,
    Metadata,
    Phase,
    Pod,
    State,
    Status,
)
from actors.runners.job_supervisor.pools.kubernetes.script import SCRIPT, SCRIPT_VARIABLE, TOP

PIECE = bytes(100 * 1024)
CONTAINERS = (
    ContainerStatus(JOB, State(terminated=Phase())),
    ContainerStatus(SIDECAR, State(running=Phase())),
)
METADATA = Metadata("its-pod", annotations={WRITTEN_FILES_ANNOTATION: "true"})
FINISHED = Pod(METADATA, status=Status(container_statuses=CONTAINERS))


class Exec:
    """Stands for a Pod with the file `out`. Each copy first meets the next of the `breaks`."""

    def __init__(self, *breaks):
        self.breaks = list(breaks)

    async def execute(self, path, query, stdin, take, silent_s):
        if ("command", "list") in query:
            take(b"./out\0")
            return 0, ""
        list(stdin)
        take(tar_header(FileEntry("./out", "file", 20 * len(PIECE))))
        if self.breaks:
            raise self.breaks.pop()
        for piece in (*[PIECE] * 20, TAR_END):
            take(piece)
        return 0, ""


class LocalExec:
    """Runs the sidecar's real script with BusyBox, in a folder that stands for the Pod's volume."""

    def __init__(self, top):
        tools = 'for tool in awk find stat tar; do alias $tool="busybox $tool"; done\n'
        self._script = tools + SCRIPT.replace(TOP, str(top))

    async def execute(self, path, query, stdin, take, silent_s):
        words = [word for key, word in query if key == "command"]
        variables = os.environ | {SCRIPT_VARIABLE: self._script}
        done = subprocess.run(
            ["busybox", *words], input=b"".join(stdin), env=variables, capture_output=True
        )
        take(done.stdout)
        return done.returncode, done.stderr.decode()
