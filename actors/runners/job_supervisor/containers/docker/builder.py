"""Build an image with the command line of Docker or Podman.

Docker's API alone reaches only its legacy builder, which lacks `RUN --mount`. The command gets an
empty home directory and none of the node's variables, so it finds no logins, proxies or SSH agent.
"""

from __future__ import annotations

import json
import os
from base64 import b64encode
from contextlib import ExitStack, closing
from pathlib import Path
from typing import Final

from actors.backends.engines.docker_command import INSTALL_BUILDX, find_programs, has_buildkit
from actors.core.files.work_port import Check
from actors.core.supervisor.container_rules import PUSH_INSTEAD
from actors.core.supervisor.launch import Container
from actors.core.text.image_names import DOCKER_HUB
from actors.runners.job_supervisor.containers.docker.build_process import (
    log_lines,
    marked_steps,
    output_of,
)
from actors.runners.job_supervisor.containers.docker.traits import Traits
from actors.runners.job_supervisor.containers.engine import BuildFiles, Log
from actors.runners.job_supervisor.containers.problems import (
    NO_PODMAN_SECRETS,
    CannotStartError,
    failed_build,
)

_CONFIG: Final = "config.json"
_HUB_LOGIN: Final = "https://index.docker.io/v1/"  # the only key under which Docker looks for it
# With no login at all, Docker would ask the machine's keyring, and Podman's service its own file.
_PLACEHOLDER_LOGIN: Final = {"jobd.invalid": "none:none"}
_NO_BUILDKIT: Final = (
    "this node's Docker lacks the plugin buildx, so it uses its legacy builder, which has no "
    f"`RUN --mount` and no here-documents; {INSTALL_BUILDX} on the node"
)
_OLD_PODMAN: Final = "this node's Podman has no here-documents; upgrade it to 4.8, or use a script"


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
        _write_identity(files)
        variables = self._variables(files.home)
        # The supervisor's loop may take the command's exit status, so this file shows the success.
        id_file = files.home / "image-id"
        arguments = [f"--iidfile={id_file}", *_arguments(container, files)]
        with ExitStack() as stack:
            if traits.podman:
                if traits.is_podman_before(4, 8):
                    _refuse_here_documents(files, _OLD_PODMAN)
                if files.instructions.secret_ids({}):
                    log.note(NO_PODMAN_SECRETS)
                mark = stack.enter_context(marked_steps(str(files.context)))
                command = self._podman(mark)
            elif docker := self._docker_with_buildkit(variables):
                command = [docker, "build", "--progress=plain", *_secrets(container, files)]
            else:
                _refuse_here_documents(files, _NO_BUILDKIT)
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
            "BUILDX_NO_DEFAULT_ATTESTATIONS": "1",  # they would give each build a new id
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

    def _docker_with_buildkit(self, variables: dict[str, str]) -> str:
        """Return a `docker` that has BuildKit, or ""."""
        programs = _programs("docker")
        if self._with_buildkit in programs:
            return self._with_buildkit
        for program in programs:
            if has_buildkit(program, variables):
                self._with_buildkit = program
                return program
        return ""


def _programs(*names: str) -> list[str]:
    """Return all programs with these names on the PATH. Raises CannotStartError for none."""
    if programs := [program for name in names for program in find_programs(name, os.environ)]:
        return programs
    raise CannotStartError(
        f"a build needs the command `{names[0]}` on the node's PATH; install it, or {PUSH_INSTEAD}"
    )


def _refuse_here_documents(files: BuildFiles, why: str) -> None:
    """Older builders would skip the lines of a here-document, and succeed."""
    if files.instructions.has_here_document():
        raise CannotStartError(f"the Dockerfile has a here-document, but {why}", "image")


def _secrets(container: Container, files: BuildFiles) -> list[str]:
    """Write the secrets that the Dockerfile mounts beside the context, and return their flags."""
    assert container.build is not None, "the job has a build"
    values, arguments = container.build.secrets.by_variable, []
    mounted = files.instructions.secret_ids(container.build.args)
    for number, name in enumerate(sorted(mounted & values.keys())):
        file = files.home / f"secret-{number}"
        file.write_bytes(values[name].encode())
        arguments.append(f"--secret=id={name},src={file}")
    return arguments


def _write_identity(files: BuildFiles) -> None:
    """BuildKit keeps a context under its path and this id, which is random in an empty home."""
    for folder in (files.home, files.home / "buildx"):
        folder.mkdir(exist_ok=True)
        (folder / ".buildNodeID").write_text(files.identity)


def _arguments(container: Container, files: BuildFiles) -> list[str]:
    """Return the arguments that both engines take."""
    build = container.build
    assert build is not None, "the job has a build"
    arguments = [f"--file={files.dockerfile}", f"--tag={container.image}"]
    arguments += [f"--build-arg={name}={value}" for name, value in build.args.items()]
    if build.target:
        arguments.append(f"--target={build.target}")
    if build.no_cache:
        arguments.append("--no-cache")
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
