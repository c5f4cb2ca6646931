"""Real packages from npm, at the versions in the lock file beside this module."""

import fcntl
import hashlib
import shutil
import sys
from functools import cache
from pathlib import Path
from tempfile import TemporaryDirectory

from jobd.cli.specs.module_files import module_files
from jobd.ui.npm import Npm, has_system_node
from tests.support.parts import need

_FILES = [Path(__file__).with_name(name) for name in ("package.json", "package-lock.json")]


@cache
def installed():
    """Return a project whose `node_modules` has the packages. It is kept for later test runs."""
    need("npm", has_system_node(), "Node.js 26 or later, with npm")
    digest = hashlib.sha256(b"".join(file.read_bytes() for file in _FILES)).hexdigest()
    project = Path(sys.prefix, "npm", digest[:16])
    project.mkdir(parents=True, exist_ok=True)
    with (project / "installed").open("a") as stamp:
        fcntl.flock(stamp, fcntl.LOCK_EX)  # several test processes may get here at once
        if (project / "installed").read_text() == "":
            for file in _FILES:
                shutil.copy(file, project)
            install = ("install", "--no-save", "--ignore-scripts", "--no-audit")
            Npm(project).run(project, *install, remedy="check that npm's registry can be reached")
            stamp.write(digest)
    return project


def sent(source, name="main.js"):
    """Return the keys of a spec with which `jobctl` sends a module of that project."""
    with TemporaryDirectory() as folder:
        Path(folder, "node_modules").symlink_to(installed() / "node_modules")
        Path(folder, name).write_text(source)
        return module_files(Path(folder, name))
