"""Decide how a container's program starts and stops, from its job and the settings of its image."""

from __future__ import annotations

import signal
from typing import Final, NamedTuple

from actors.core.spec.strict_shell import in_strict_shell
from actors.core.supervisor.launch import Launch
from actors.runners.job_supervisor.containers.engine import Image
from actors.runners.job_supervisor.containers.placeholder import PLACEHOLDER
from actors.runners.job_supervisor.containers.saving import NO_TRAP
from actors.runners.job_supervisor.containers.shell import (
    is_shell_command,
    runs_line,
    stop_signal,
    with_trap,
)

# s6-overlay and systemd, which only work as process 1.
_INITS: Final = ("/init", "/sbin/init", "/usr/sbin/init", "/lib/systemd/systemd")


class Program(NamedTuple):
    """The settings for the engine. With None, the engine uses the image's setting."""

    entrypoint: tuple[str, ...] | None
    command: tuple[str, ...] | None
    stop_signal: int
    has_init: bool  # a first process that passes signals on and reaps orphans
    shell: str = ""  # the shell that has got the trap, or `NO_TRAP`

    def argv(self, image: Image) -> tuple[str, ...]:
        """Return the whole command line, with the parts that come from the image."""
        entrypoint, command = _parts(self.entrypoint, self.command, image)
        return (*entrypoint, *command)


def _parts(
    entrypoint: tuple[str, ...] | None, command: tuple[str, ...] | None, image: Image
) -> tuple[tuple[str, ...], tuple[str, ...]]:
    if entrypoint is None:
        return image.entrypoint, command or image.command
    return entrypoint, command or ()  # a job's own entrypoint also discards the image's command


def own_command(launch: Launch, image: Image) -> tuple[str, ...]:
    """Return the command line that a client starts in the container of an interactive job.

    It goes through the image's entrypoint, unless that only works as the first process.
    """
    container = launch.container
    assert container is not None, "a launch of this runner has a container"
    entrypoint, command = _parts(container.entrypoint, container.command, image)
    if "".join(entrypoint[:1]) in _INITS:
        entrypoint = ()
    if runs_line((*entrypoint, *command)):
        entrypoint, command = (), (*entrypoint, *command)
    if runs_line(command):  # a trap makes the shell wait for its program, which gets the signal too
        for number in sorted({signal.SIGHUP, stop_signal(launch.kill_signal)} - {signal.SIGKILL}):
            command = with_trap(command, int(number), grace_ms=0)
    return in_strict_shell((*entrypoint, *command))


def program_of(launch: Launch, image: Image) -> Program:
    """Return the program of an attempt's container."""
    program = _with_stop_signal(launch, image)
    argv = program.argv(image)
    strict = in_strict_shell(argv)
    return (
        program if strict == argv else program._replace(entrypoint=strict[:1], command=strict[1:])
    )


def _with_stop_signal(launch: Launch, image: Image) -> Program:
    container = launch.container
    assert container is not None, "a launch of this runner has a container"
    if launch.interactive:
        return Program((PLACEHOLDER,), None, signal.SIGKILL, has_init=container.init is not False)
    entrypoint, command = _parts(container.entrypoint, container.command, image)
    is_chosen = container.has_kill_signal or launch.kill_signal != "TERM"
    number = stop_signal(launch.kill_signal if is_chosen else image.stop_signal)
    argv = (*entrypoint, *command)
    has_init = container.init if container.init is not None else "".join(argv[:1]) not in _INITS
    program = Program(container.entrypoint, container.command, number, has_init)
    if not has_init or number == signal.SIGKILL:
        return program
    has_checkpoint = bool(launch.checkpoint)
    if is_shell_command(argv):
        shell, *rest = with_trap(argv, number, launch.kill_grace_ms, has_checkpoint=has_checkpoint)
        return program._replace(entrypoint=(shell,), command=tuple(rest), shell=shell)
    if is_shell_command(command):  # behind an entrypoint that prepares the container
        trapped = with_trap(command, number, launch.kill_grace_ms, has_checkpoint=has_checkpoint)
        return program._replace(command=trapped, shell=command[0])
    return program._replace(shell=NO_TRAP)
