"""The rows. Each must leave the results of a plain shell, or print the warning that it names."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from tests.environments.programs.table import PROGRAMS

PODS = ("pod", "restricted")
CONTAINERS = ("docker", *PODS)
COMMANDS = ("node", "worker", "ray")
EVERYTHING = ("--resumable", "--send", ".", "--get", ".")


@dataclass(frozen=True, kw_only=True)
class Row:
    """A resumable row is interrupted when it calls ./halfway."""

    name: str  # also that of its folder in programs/projects, if it has one
    prepare: str = ""  # a shell command that generates the inputs
    start: str  # a shell command
    load: str  # a shell command that prints the results
    flags: tuple[str, ...] = EVERYTHING
    download: tuple[str, ...] = ()  # flags of `job download`
    image: str = "tools"  # or `user`, with USER 1001, or `app`, with WORKDIR /app
    places: tuple[str, ...] = (*COMMANDS, *CONTAINERS)
    warnings: Mapping[str, str] = field(default_factory=dict)  # by the places that can't keep it


def _program(name: str, load: str = "") -> Row:
    (found,) = (each for each in PROGRAMS if each.name == name)
    return Row(name=name, prepare=found.prepare, start=found.start, load=load or found.load)


ROWS = (
    # Without a signal, make takes a half-written target for finished, also in a shell.
    replace(_program("make", "cat out/*"), places=("node", "ray", *CONTAINERS)),
    _program("sqlite3"),
    _program("outdated-target"),
    Row(
        name="code-in-the-image",
        start="[ -e step ] || echo $JOBD_ATTEMPT | tr -d 1 >step; ./halfway",
        load="cat step",
        flags=("--resumable",),
        download=("--folder",),
        image="app",
        places=("docker", "pod"),
        warnings={"pod": "JobD keeps only /jobd/work"},
    ),
    Row(
        name="private-save",  # as safetensors writes it, followed by `shutil.copy`
        start="umask 077; mkdir -p ckpt; echo saved >ckpt/last; touch ckpt/best; ./halfway; "
        "cp ckpt/last ckpt/best && chmod 600 ckpt/best && touch -t 202001010000 ckpt/best",
        load="cat ckpt/*",
        image="user",
    ),
    Row(
        name="unreadable-file",
        start="[ -e lock ] || { touch lock; chmod 0 lock; echo model >model; }; ./halfway",
        load="cat model",
        image="user",
    ),
    Row(
        name="home",
        start='mkdir -p "$HOME/.cache/model" && id -un && echo done >result',
        load="cat result",
        flags=("--send", ".", "--get", "result", "--set", "user='1000'"),
        places=PODS,
    ),
    Row(
        name="virtual-environment",
        start=f"[ -d .venv ] || {sys.executable} -m venv --without-pip .venv; "
        ". .venv/bin/activate; ./halfway; "
        "python -c 'import os, sys; print(os.path.relpath(sys.prefix))' >prefix",
        load="cat prefix",
        flags=("--resumable", "--send", ".", "--get", "prefix"),
        places=COMMANDS,
        warnings={"worker": "use --project"},
    ),
    Row(
        name="typo-in-get",
        start="mkdir model; echo weights >model/last",
        load="cat model/last",
        flags=("--send", ".", "--get", "modle/"),
        download=("--folder",),
    ),
)
