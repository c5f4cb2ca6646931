"""Suggest another command when `jobctl run` was given a program that the node doesn't have."""

from __future__ import annotations

import os
import re
from typing import TYPE_CHECKING, Final

from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.ending import Advice, jobctl_line
from jobd.cli.jobs.advice.mistaken_verb import as_warning, mistaken_verb_notice, verb_advice
from jobd.cli.jobs.advice.typed_line import TypedLine
from jobd.cli.verbs.definitions import split_kind
from jobd.client.definition_names import visible_definitions

if TYPE_CHECKING:
    from jobd.client.json_views import JobJson


# Unlike a script, an image has dots only in its registry and its tag.
_IMAGE: Final = r"([a-z0-9][\w.:-]*/)*[a-z0-9][a-z0-9_-]*([:@][\w.:@-]+)?"


def missing_program_advice(client: Client, job: JobJson, typed: TypedLine) -> Advice | None:
    """Point to another way to run the first word, if the job's node has no such program."""
    if job["type"] != "command" or not typed.command:
        return None
    program = typed.command[0]
    problems = (f"{program!r} was not found", f"{program!r} can't be executed")
    if not any(problem in job["detail"] for problem in problems):
        return None
    if mistaken_verb_notice(client, typed.command):
        return None  # that advice was printed at the start
    return _instead_of(client, typed)


def _instead_of(client: Client, typed: TypedLine) -> Advice | None:
    """Return a hint for a missing program that may be a spec, a definition or an image."""
    program, *args = typed.command
    if program in ("docker", "docker-compose", "podman"):
        return Advice(
            f"Choose a node that has {program} with --node. A job with --image or --build finds "
            "a node with a container engine by itself."
        )
    if program.endswith((".yaml", ".yml", ".json")):
        return Advice("To run a spec file:", jobctl_line("run", "-f", program), replaces_cause=True)
    if not args and " " in program:
        return Advice("To run this line in a shell:", typed.in_shell(), replaces_cause=True)
    if args and args[0].partition("=")[0] == "--image":
        return Advice("Put jobctl's flags before the command:", jobctl_line("run", *args))
    _, name = split_kind(program)
    if name and "/" not in name and client.run(visible_definitions(name)):
        start = jobctl_line("start", program)
        return Advice(f"{name} is a definition. To start it:", start, replaces_cause=True)
    return verb_advice(typed.command) or _image_advice(typed)


def tagged_image_notice(typed: TypedLine) -> Notice | None:
    """Point to --image before a command has failed, if its program has a tag, as in `redis:7`."""
    is_command = isinstance(typed.spec, dict) and typed.spec.get("type") == "command"
    if is_command and typed.command and ":" in typed.command[0]:
        return as_warning(_image_advice(typed), typed.command[0])
    return None


def _image_advice(typed: TypedLine) -> Advice | None:
    program, *args = typed.command
    has_flags = bool(args) and args[0].startswith("-") and args[0] != "--"
    is_program = (has_flags and ":" not in program) or os.path.lexists(program)
    if is_program or not re.fullmatch(_IMAGE, program):
        return None
    # A pool that has accepted a command runs no containers.
    is_in_pool = isinstance(typed.spec, dict) and typed.spec.get("placement", {}).get("pool")
    if is_in_pool or not typed.would_take(type="container", image=program):
        return None
    if args and "--" not in typed.arguments:
        args.insert(0, "--")
    in_image = typed.with_command(args).with_flags("--image", program)
    return Advice(f"If {program} is a container image:", in_image)
