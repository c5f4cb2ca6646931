"""Create the checkout's .venv, for `scripts/setup`.

Like the installer, this runs with Python 3.8, follows the settings of pip and uv, and downloads
JobD's version of Python if the machine lacks it.
"""

from __future__ import annotations

import shutil
import sys
from pathlib import Path
from tempfile import TemporaryDirectory

from jobd.release.build import CHECKOUT, LOCKS
from jobd.release.first_uv import first_uv
from jobd.release.installer.archive import BASE_LOCK
from jobd.release.installer.command import reporting_failures
from jobd.release.installer.failure import InstallError
from jobd.release.installer.programs import say


def _create_venv() -> int:
    folder, locks = CHECKOUT / ".venv", CHECKOUT / LOCKS
    folder.mkdir()
    with TemporaryDirectory(dir=folder) as work:
        uv = first_uv((locks / BASE_LOCK).read_text("utf-8"), Path(work))
        uv.create(folder, folder / ".python", is_shared=False)
        say("Installing the locked packages in .venv...")
        uv.install(folder, [Path(shutil.copy(locks / "requirements-pip.lock", work))])
        try:
            uv.install(folder, [Path(shutil.copy(locks / BASE_LOCK, work))])
        except InstallError as error:  # scripts/install-lock follows, and can compile packages
            say(f"Warning: {error.cause}")
    return 0


if __name__ == "__main__":
    sys.exit(reporting_failures(_create_venv))
