"""Build an image with the command line of Docker or Podman.

Docker's API alone reaches only its legacy builder, which lacks `RUN --mount`. The command gets an
empty home directory and none of the node's variables, so it finds no logins, proxies or SSH agent.
"""

from __future__ import annotations

import json
import os
import shutil
from base64 import b64encode
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Final

from actors.backends.job_supervisor.containers.docker.build_process import (
    log_lines,
    marked_steps,
    output_of,
)
from actors.backends.job_supervisor.containers.docker.traits import Traits
from actors.backends.job_supervisor.containers.engine import BuildFiles, Log
from actors.backends.job_supervisor.containers.problems import CannotStartError, failed_build
from actors.core.files.work_port import Check
from actors.core.supervisor.container_rules import PUSH_INSTEAD
from actors.core.supervisor.launch import Container
from actors.core.text.image_names import DOCKER_HUB

_CONFIG: Final = "config.json"
_HUB_LOGIN: Final = "https://index.docker.io/v1/"  # the only key under which Docker looks for it
# With no login at all, Docker would ask the machine's keyring, and Podman's service its own file.
_PLACEHOLDER_LOGIN: Final = {"jobd.invalid": "none:none"}
_NO_BUILDKIT: Final = (
    "this node's Docker lacks the plugin buildx, so it uses its legacy builder, which has no "
    "`RUN --mount`; install the package docker-buildx or docker-buildx-plugin on the node"
)


class Builder:
    """Runs the builds of the engine at a socket."""

    def __init__(self, socket: str) -> None:
        self._address = f"unix://{socket}"
        self._with_buildkit = ""  # the program `docker` that is known to have it

    def build(
        self, traits: Traits, container: Container, files: BuildFiles, log: Log, check: Check
    ) -> None:
        """Build and name an image. Raises CannotStartError, OSError, and as `check` does."""
        _write_config(container, files)
        variables = self._variables(files.home)
        # The supervisor's loop may take the command's exit status, so this file shows the success.
        id_file = files.home / "image-id"
        arguments = [f"--iidfile={id_file}", *_arguments(container, files)]
        with ExitStack() as stack:
            if traits.podman:
                mark = stack.enter_context(marked_steps(str(files.context)))
                command = self._podman(mark)
            elif docker := self._docker_with_buildkit(variables, check):
                command = [docker, "build", "--progress=plain"]
            else:
                command = [_programs("docker")[0], "build", "--force-rm"]
                variables["DOCKER_BUILDKIT"] = "0"
                log.note(_NO_BUILDKIT)
            lines = stack.enter_context(closing(output_of(command + arguments, variables, check)))
            last_lines = log_lines(lines, log.progress)
        if not id_file.exists() or not id_file.read_text():
            raise failed_build(last_lines)

    def _variables(self, home: Path) -> dict[str, str]:
        return {
            "PATH": os.pathsep.join(os.get_exec_path()),
            "HOME": str(home),
            "XDG_RUNTIME_DIR": str(home),
            "DOCKER_HOST": self._address,
            "DOCKER_CONFIG": str(home),
            "DOCKER_BUILDKIT": "1",
            "REGISTRY_AUTH_FILE": str(home / _CONFIG),
        }

    def _podman(self, mark: int) -> list[str]:
        return [
            _programs("podman", "podman-remote")[0],
            f"--url={self._address}",
            "build",
            "--format=docker",  # the default format ignores `SHELL`
            "--network=private",  # the default is the node's own network
            "--http-proxy=false",
            f"--ulimit=rttime={mark}:{mark}",
        ]

    def _docker_with_buildkit(self, variables: dict[str, str], check: Check) -> str:
        """Return a `docker` that has BuildKit, or "". Since version 23, that takes a plugin."""
        programs = _programs("docker")
        if self._with_buildkit in programs:
            return self._with_buildkit
        for program in programs:
            usage = list(output_of([program, "build", "--help"], variables, check))
            if any("--progress" in line for line in usage):
                self._with_buildkit = program
                return program
        return ""


def _programs(*names: str) -> list[str]:
    """Return all programs with these names on the PATH. Raises CannotStartError for none."""
    found = (shutil.which(name, path=folder) for name in names for folder in os.get_exec_path())
    if programs := list(filter(None, found)):
        return programs
    raise CannotStartError(
        f"a build needs the command `{names[0]}` on the node's PATH; install it, or {PUSH_INSTEAD}"
    )


def _arguments(container: Container, files: BuildFiles) -> list[str]:
    """Return the arguments that both engines take."""
    build = container.build
    assert build is not None, "the job has a build"
    arguments = [f"--file={files.dockerfile}", f"--tag={container.image}"]
    arguments += [f"--build-arg={name}={value}" for name, value in build.args.items()]
    if build.target:
        arguments.append(f"--target={build.target}")
    if container.pull == "always":
        arguments.append("--pull")
    return [*arguments, str(files.context)]


def _write_config(container: Container, files: BuildFiles) -> None:
    logins = dict(_PLACEHOLDER_LOGIN)
    if files.registry:
        key = _HUB_LOGIN if files.registry == DOCKER_HUB else files.registry
        logins[key] = "{username}:{password}".format_map(container.login.by_variable)
    auths = {key: {"auth": b64encode(login.encode()).decode()} for key, login in logins.items()}
    own_plugins = os.path.expanduser("~/.docker/cli-plugins")  # noqa: PTH111 - never raises
    config = {"auths": auths, "cliPluginsExtraDirs": [own_plugins]}
    (files.home / _CONFIG).write_text(json.dumps(config))
