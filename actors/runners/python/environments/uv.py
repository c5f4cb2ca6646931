"""Run uv for an installation, and explain its failures. Its progress goes to standard error."""

from __future__ import annotations

import os
import re
import subprocess
import sys
from collections.abc import Mapping
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.python.app_check import both_pythons
from actors.core.python.variables import BUILD_VARIANT, DEPLOYER_PYTHON
from actors.folders.system_authorities import system_authorities
from actors.folders.uv_program import find_uv
from actors.runners.python.environments.cache import CACHE, variant_of
from actors.runners.python.environments.interpreters import python_version

BUILD_TOOLS: Final = ("setuptools", "wheel")  # for a build that runs among the installed packages
_EMPTY_WHEEL: Final = {
    "METADATA": "Metadata-Version: 2.1\nName: empty\nVersion: 0",
    "WHEEL": "Wheel-Version: 1.0\nRoot-Is-Purelib: true",
    "RECORD": "",
}
_FOR_BUCKETS: Final = ("UV_CACHE_DIR", "LD_LIBRARY_PATH")  # other variables could reject that wheel
_REASON_CHARS: Final = 400
_OTHER_PYTHON: Final = "set the job's `python` to a version that its packages support"
# The remedy for each of uv's errors, of which the first that fits applies.
_REMEDIES: Final = {
    r"(requires|does not satisfy) Python ?[<>=]|matching Python \w+ tag": _OTHER_PYTHON,
    r"matching platform tag|compatible wheel|wheel for the current platform": (
        "remove the package that isn't made for this node, or mark it as in "
        "`pywin32; sys_platform == 'win32'`"
    ),
    r"--index-strategy": "to search all indexes, set UV_INDEX_STRATEGY=unsafe-best-match",
    r"Distribution not found at": "list the package by its name and version, or as a local folder",
    r"Failed to (download and )?build": (
        f"{_OTHER_PYTHON} with wheels, or install the tools for building them on the node"
    ),
}


class UvError(Exception):
    """uv has failed. The text is its error, on one line."""

    @property
    def lacks_module(self) -> bool:
        """Whether a build has imported a package that it doesn't declare for building."""
        return "ModuleNotFoundError" in str(self)

    @property
    def built_package(self) -> str:
        """The name of the package whose build has failed, or ""."""
        found = re.search(r"Failed to (?:download and )?build `([\w.-]+)(==| @|`)", str(self))
        return found[1] if found else ""

    def reason(self, environment: Path) -> str:
        """Return the job's reason. The remedy comes first, because a long detail is cut off."""
        remedy = next((f"{e}. " for key, e in _REMEDIES.items() if re.search(key, str(self))), "")
        text = str(self)
        if len(parts := re.split(r" cause: The build backend.*?\[std(?:out|err)\]", text)) > 1:
            errors = re.findall(r"\b(?:error|\w+Error): .*?(?= error: | hint: |$)", parts[-1])
            text = ": ".join((parts[0], *errors[-1:]))  # the job's log has the build's output
        text = text if len(text) <= _REASON_CHARS else f"{text[:_REASON_CHARS]}…"
        own = python_version(environment)
        advice = both_pythons(own, os.environ.get(DEPLOYER_PYTHON, ""))
        return f"{remedy}uv failed: {text} ({advice or f'with Python {own}'})"


def configure_uv(environment: Path) -> None:
    """Set uv's variables for an environment, unless the job has set them."""
    os.environ.setdefault("UV_CACHE_DIR", str(environment.with_name(CACHE)))
    os.environ.setdefault("UV_PYTHON_INSTALL_DIR", str(environment.with_name("interpreters")))
    os.environ.setdefault("UV_PREVIEW_FEATURES", "pylock")  # or uv warns in the job's log
    if certificates := system_authorities():  # uv ignores the system's by default
        os.environ.setdefault("SSL_CERT_FILE", certificates)
    os.environ["PYTHONDONTWRITEBYTECODE"] = "1"  # a build may import from the job's folder
    if build := os.environ.get(BUILD_VARIANT, "").partition(" ")[0]:
        with suppress(UvError):  # then the variant downloads its own wheels
            _create_buckets()
        os.environ["UV_CACHE_DIR"] = str(variant_of(Path(os.environ["UV_CACHE_DIR"]), build))


def _create_buckets() -> None:
    """Install an empty wheel, because only uv knows the names of its cache's buckets."""
    from tempfile import TemporaryDirectory
    from zipfile import ZipFile

    with TemporaryDirectory() as folder:
        with ZipFile(file := f"{folder}/empty-0-py3-none-any.whl", "w") as wheel:
            for name, text in _EMPTY_WHEEL.items():
                wheel.writestr(f"empty-0.dist-info/{name}", text)
        options = ("--no-config", "--offline", f"--python={sys.executable}", f"--target={folder}")
        variables = {name: os.environ[name] for name in _FOR_BUCKETS if name in os.environ}
        run_uv("pip", "install", *options, file, variables=variables, is_silent=True)


def run_uv(
    *arguments: str, variables: Mapping[str, str] | None = None, is_silent: bool = False
) -> None:
    """Run uv, and pass on its output. Raises UvError."""
    command = (uv_program(), "--color", "never", *arguments)
    lines: list[str] = []
    with subprocess.Popen(  # noqa: S603
        command, env=variables, stderr=subprocess.PIPE, encoding="utf-8", errors="replace"
    ) as uv:
        for line in uv.stderr or ():
            if not (is_silent or line.startswith("Activate with")):
                sys.stderr.write(line)
            if lines or line.lstrip().startswith(("error", "\u00d7")):
                lines.append(line.strip(" \n\u00d7\u2502\u251c\u2570\u2500\u25b6"))
                del lines[20:-20]
    if uv.returncode:
        message = " ".join(filter(None, lines)).removeprefix("error: ")
        raise UvError(message or f"it exited with code {uv.returncode}")


def uv_program() -> str:
    """Return the path of uv. Raises SystemExit."""
    if found := find_uv():
        return found
    raise SystemExit(
        "uv, which installs a job's dependencies, is missing from this node's environment; "
        "install JobD on the node again, with its own dependencies"
    )
