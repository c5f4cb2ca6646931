"""The ways in which people start a training. Each must save, as a command and in a container."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

from uv import find_uv_bin

from tests.integration.supervisor import trainer

SAVED = "signals=1 worker=True"
# A line without shell syntax starts without a shell.
LINES = [
    "train fork",
    "train forkserver; echo next line",
    "train spawn starting",
    "bash -euo pipefail -c 'train fork 2>&1 | tee /dev/null | cat'",
    "train launch pt_elastic fork manager | cat",
    "train launch accelerate fork",
    "cleans.sh",
    "make -s train",
    "uv run train fork",
    "driver waits",
    "forwards.sh",
    "yes | while read x; do train fork; done",
    "uv run bash plain.sh",
    "uv run driver dies",
    "timeout 600 train fork; echo next line",
    "driver forwards",
    "trap '' INT; cleans.sh; echo next line",
    "translates.sh",
    "saves.sh | cat",
    "logs.sh",
]
# The other lines pass TERM on, or have a worker that a terminal would interrupt too.
CTRL_C_LINES = [
    line for line in LINES if not re.search("forwards|translates|saves.sh|starting|manager", line)
]
_FILES = {
    "Makefile": ".PHONY: train\ntrain:\n\tSEED=1 train fork && echo next line\n\techo next line",
    "plain.sh": "train fork\necho next line",
    "cleans.sh": "#!/bin/bash\ntrap 'kill $!' EXIT\nsleep 600 &\ntrain fork\necho next line",
    "logs.sh": "#!/bin/bash\nexec > >(cat)\ntrain fork\necho next line",
    "forwards.sh": "#!/bin/bash\ntrap 'kill $!; wait; exit' TERM\ntrain fork &\nwait",
    "translates.sh": """#!/bin/sh
trap 'kill -USR1 $!; wait; exit' TERM
SAVES_ON=SIGUSR1 setsid train fork &
wait""",
    "saves.sh": f"""#!/bin/sh
trap 'sleep 0.5; echo {SAVED}; exit' TERM
sh -c 'echo up; exec sleep 600'""",
    "driver": """#!/usr/bin/env python3
import signal, subprocess, sys
if sys.argv[1] != "dies":
    signal.signal(signal.SIGTERM, lambda *_: sys.argv[1] == "forwards" and child.terminate())
child = subprocess.Popen(["train", "fork"])
child.wait()
if sys.argv[1] == "dies":
    print("next line")""",
}


def install(directory: Path) -> dict[str, str]:
    """Write the programs that the lines use, and return their environment."""
    train = "#!/usr/bin/env python3\n" + Path(trainer.__file__).read_text()
    for name, text in (_FILES | {"train": train}).items():
        (directory / name).write_text(text + "\n")
        (directory / name).chmod(0o755)
    shutil.copy(find_uv_bin(), directory)
    return {
        "PATH": f"{directory}:/usr/bin:/bin",
        "UV_OFFLINE": "1",
        "UV_NO_CACHE": "1",
        "UV_PYTHON_DOWNLOADS": "never",
    }


def argv_of(line: str) -> tuple[str, ...]:
    return ("sh", "-c", line) if set(line) & set(";|'") else ("env", *line.split())
