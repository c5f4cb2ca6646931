"""The packages of a shell's environment as wheels, for a node that can't reach an index."""

from __future__ import annotations

import subprocess
from functools import cache
from pathlib import Path


@cache
def wheels_of(python: Path) -> Path:
    """Return a cached folder with a wheel of each package, and their `requirements.txt`."""
    environment = python.parents[1]
    folder = environment.with_name(f"{environment.name}-wheels")
    listing, pip = folder / "requirements.txt", (python, "-m", "pip")
    frozen = subprocess.check_output([*pip, "freeze", "--all"], text=True)
    if not listing.exists() or listing.read_text() != frozen:
        build = (*pip, "wheel", "-qq", "--no-deps", "--use-pep517", "-w", folder)
        subprocess.run([*build, *frozen.split()], check=True)
        listing.write_text(frozen)
    return folder
