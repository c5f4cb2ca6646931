"""Run the programs of a Windows user under Wine."""

import os
import subprocess
import textwrap
from pathlib import Path


class Laptop:
    """A Windows user who works in a folder."""

    def __init__(self, folder, profile):
        self.folder, self.profile = folder, profile
        self._python = Path(os.environ["JOBD_WINDOWS_PYTHON"])
        names = ("PATH", "WINEPREFIX", "WINEDEBUG", "WINEDLLOVERRIDES")
        self.variables = {name: os.environ[name] for name in names}

    def run(self, program, *arguments, stdin="", status=0):
        """Return the standard output, or the standard error if a failure is expected."""
        file = self._python / ("python.exe" if program == "python" else f"Scripts/{program}.exe")
        file = program if isinstance(program, Path) else file
        # Wine resets USERPROFILE for the first process, so only a child can get another one.
        start = "import os, subprocess, sys; os.environ['USERPROFILE'] = sys.argv[1]"
        start += "; sys.exit(subprocess.call(sys.argv[2:]))"
        python = ["wine", self._python / "python.exe", "-c", start, f"Z:{self.profile}"]
        done = subprocess.run(
            [*python, f"Z:{file}", *arguments],
            input=textwrap.dedent(stdin).encode(),
            capture_output=True,
            cwd=self.folder,
            env=self.variables | {"LANG": "C.UTF-8"},
        )
        assert done.returncode == status, done.stderr.decode(errors="replace")
        return (done.stderr if status else done.stdout).decode()
