"""Check that a machine with a GPU can compile kernels, as Triton and `torch.compile` do."""

from __future__ import annotations

import shutil
import sysconfig
from collections.abc import Iterator, Mapping
from pathlib import Path
from typing import NamedTuple

from actors.backends.gpu.probe import has_driver
from jobd.api.views.diagnosis_views import Finding
from jobd.node.doctor.subject import Subject, ok, warning


class Tool(NamedTuple):
    """A part of the toolchain, and its package in each family of distributions."""

    name: str
    debian: str
    rpm: str
    arch: str

    def package_for(self, manager: str) -> str:
        """Return the name by which a package manager knows this tool."""
        return {"apt-get": self.debian, "pacman": self.arch}.get(manager, self.rpm)


def compilers(subject: Subject) -> Iterator[Finding]:
    """Report the tools that a machine with a GPU lacks."""
    if missing := missing_tools(subject.environment):
        packages = " ".join(tool.package_for("apt-get") for tool in missing)
        names = " and no ".join(tool.name for tool in missing)
        yield warning(
            "compilers",
            f"this machine has no {names}, which torch.compile and Triton need",
            f"Install the missing packages. On Debian or Ubuntu: sudo apt-get install {packages}",
        )
    elif has_driver(subject.environment):
        yield ok("compilers", "jobs can compile C and C++ for Python")


def missing_tools(environment: Mapping[str, str]) -> list[Tool]:
    """Return the tools that this machine lacks for its GPU. Without a GPU, it needs none."""
    if not has_driver(environment):
        return []

    def has_any(*programs: str) -> bool:
        return any(shutil.which(name, path=environment.get("PATH")) for name in programs)

    missing = []
    if not has_any("gcc", "clang"):
        missing.append(Tool("C compiler", "gcc", "gcc", "gcc"))
    if not has_any("g++", "clang++"):
        missing.append(Tool("C++ compiler", "g++", "gcc-c++", "gcc"))
    if not Path(sysconfig.get_path("include"), "Python.h").exists():
        python = f"python{sysconfig.get_python_version()}"
        missing.append(Tool("Python.h", f"{python}-dev", f"{python}-devel", "python"))
    return missing
