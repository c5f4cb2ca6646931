"""`python -m jobd.ui.libraries`: install the npm packages behind some web APIs of jobs.

This also runs during a wheel build, when none of JobD's dependencies is installed.
"""

from __future__ import annotations

import shutil
import sys
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Final

from actors.errors import Unavailable
from jobd.ui.export import is_skipped
from jobd.ui.npm import Npm, has_system_node

LIBRARIES: Final = Path(__file__).parents[2] / "actors/runners/javascript/libraries"
_LOCK: Final = "package-lock.json"
_FILES: Final = {  # each package's only file that jobs need
    "base64-js": "index.js",
    "buffer": "index.js",
    "ieee754": "index.js",
    "urlpattern-polyfill": "dist/urlpattern.cjs",
    "web-streams-polyfill": "dist/ponyfill.js",
}


def install_if_possible() -> None:
    """Install the packages. JobD works without them, so a failure is only reported."""
    if sys.platform == "win32" or (is_skipped() and not has_system_node()):
        return
    try:
        install()
    except Unavailable as error:
        sys.stderr.write(
            f"{error.message}\n{error.remedy}\nJavaScript jobs will lack some web APIs;"
            " `python -m jobd.ui.libraries` adds them later\n"
        )


def install(project: Path = LIBRARIES) -> None:
    """Bring the project's `static` folder up to date with its lock file. Raises Unavailable."""
    static, lock = project / "static", (project / _LOCK).read_bytes()
    if (static / _LOCK).exists() and (static / _LOCK).read_bytes() == lock:
        return
    try:
        with TemporaryDirectory(prefix="jobd-libraries-") as directory:
            scratch = Path(directory)
            for name in ("package.json", _LOCK):
                shutil.copy(project / name, scratch)
            remedy = "check that npm's registry can be reached"
            Npm(scratch).run(scratch, "ci", "--ignore-scripts", "--no-audit", remedy=remedy)
            static.mkdir(exist_ok=True)
            for name, file in _FILES.items():
                package = scratch / "node_modules" / name
                shutil.copyfile(package / file, static / f"{name}.js")
                shutil.copyfile(package / "LICENSE", static / f"{name}.LICENSE")
        (static / _LOCK).write_bytes(lock)  # last, because it marks the folder as complete
    except OSError as error:
        raise Unavailable(
            f"can't write the libraries of JavaScript jobs: {error}",
            remedy="install them as the user who installed JobD",
        ) from None


if __name__ == "__main__":
    try:
        install()
    except Unavailable as failure:
        sys.exit(f"{failure.message}\n{failure.remedy}")
