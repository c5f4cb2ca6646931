"""The rows. Each must leave the results of a plain shell, or print the warning that it names."""

from __future__ import annotations

import sys
from collections.abc import Mapping
from dataclasses import dataclass, field, replace

from tests.environments.programs.table import PROGRAMS

PODS = ("pod", "restricted")
CONTAINERS = ("docker", *PODS)
COMMANDS = ("node", "worker", "ray")
REMOTE = ("worker", "ray", *PODS)
EVERYTHING = ("--resumable", "--send", ".", "--get", ".")


@dataclass(frozen=True, kw_only=True)
class Row:
    """A resumable row meets its `fault`, usually a method of `Place`, when it calls ./halfway."""

    name: str  # also that of its folder in programs/projects, if it has one
    prepare: str = ""  # a shell command that generates the inputs
    start: str  # a shell command
    load: str  # a shell command that prints the results
    flags: tuple[str, ...] = EVERYTHING
    fault: str = "interrupt"
    state: str = "succeeded"
    download: tuple[str, ...] = ()  # flags of `job download`
    image: str = "tools"  # or `user`, with USER 1001, or `app`, with WORKDIR /app
    places: tuple[str, ...] = (*COMMANDS, *CONTAINERS)
    warnings: Mapping[str, str] = field(default_factory=dict)  # by the places that can't keep it


def _program(name: str, load: str = "") -> Row:
    (found,) = (each for each in PROGRAMS if each.name == name)
    return Row(name=name, prepare=found.prepare, start=found.start, load=load or found.load)


def _busy(write: str) -> str:
    """Return a command that keeps writing until the fault, so that no copy is quiet."""
    loop = f"for i in $(seq 100 9999); do {write}; sleep 0.2; done"
    # Only the loop is in the background, or `halfway` could create its file before the check.
    return f'mkdir -p out; [ -e passed-halfway ] || [ -z "$TO_BE_INTERRUPTED" ] || {{ {loop} & }}; '


_ONCE = "[ -e {0} ] || echo ${{JOBD_ATTEMPT:-1}} >{0}"  # shows whether the work was done again
_VENV = Row(
    name="virtual-environment",
    start=f"[ -d .venv ] || {sys.executable} -m venv --without-pip .venv; "
    ". .venv/bin/activate; ./halfway; "
    "python -c 'import os, sys; print(os.path.relpath(sys.prefix))' >prefix",
    load="cat prefix",
    flags=("--resumable", "--send", ".", "--get", "prefix"),
    places=COMMANDS,
    warnings={"worker": "use --project"},
)
_HOME = Row(
    name="home",
    start='mkdir -p "$HOME/.cache/model" && id -un && echo done >result',
    load="cat result",
    flags=("--send", ".", "--get", "result", "--set", "user='1000'"),
    places=CONTAINERS,
)

ROWS = (
    # Without a signal, make takes a half-written target for finished, also in a shell.
    replace(_program("make", "cat out/*"), places=("node", "ray", *CONTAINERS)),
    _program("sqlite3"),
    _program("outdated-target"),
    Row(
        name="batch",
        start=_busy("echo {} >out/$i.json")
        + f"for i in 1 2 3; do {_ONCE.format('out/$i.json')}; done; ./halfway",
        load="cat out/?.json",
        fault="lose_after_copy",
    ),
    Row(
        name="batch-that-deletes-its-inputs",
        prepare="mkdir in; for i in $(seq 100 999); do echo $i >in/$i.txt; done",
        start=_busy("cp in/$i.txt out; rm in/$i.txt")
        + f"{_ONCE.format('out/first')}; ./halfway; cp in/* out",
        load="cat out/* | cksum",
        fault="lose_after_copy",
        places=REMOTE,
    ),
    Row(
        name="busy-database",
        start=_busy("echo $i >>mlflow.db") + f"{_ONCE.format('last.pt')}; ./halfway",
        load="cat last.pt",
        fault="lose_after_copy",
    ),
    Row(
        name="restless-database",  # as Optuna keeps a study
        start="sqlite3 study.db 'create table if not exists trials(attempt)'; "
        + _busy("""sqlite3 study.db "insert into trials values ($JOBD_ATTEMPT)"; sleep 0.3""")
        + """[ -n "$TO_BE_INTERRUPTED" ] || sqlite3 study.db 'insert into trials values (1)'; """
        "./halfway",
        load="sqlite3 study.db 'pragma integrity_check; select min(attempt) from trials'",
        fault="lose_after_copy",
        places=("worker", "ray"),
    ),
    Row(
        name="job-log",  # as GNU parallel skips the items in its log
        start="touch jobs.log; "
        + _busy("echo {} >out/$i.json; echo out/$i.json >>jobs.log")
        + "./halfway; for each in $(cat jobs.log); do [ -e $each ] || echo $each; done >lost",
        load="cat lost",
        fault="lose_after_copy",
        places=REMOTE,
    ),
    Row(
        name="large-model",  # above `copy_artifacts_up_to` of the worker
        start="echo >step; sleep 8; mkdir -p model; seq 500000 >model/last",
        load="cksum model/last",
        flags=("--resumable", "--send", ".", "--get", "model/"),
        fault="lose_after_success",
    ),
    Row(
        name="lost-before-a-copy",
        start="echo saved >last; ./halfway",
        load="cat last",
        flags=(*EVERYTHING, "--set=checkpoint.copy_every=1h"),
        fault="lose",
        places=REMOTE,
        warnings=dict.fromkeys(REMOTE, "started from scratch"),
    ),
    Row(
        name="moved",
        start=f"{_ONCE.format('last.pt')}; ./halfway",
        load="cat last.pt",
        fault="move",
        places=REMOTE,
    ),
    Row(
        name="code-in-the-image",
        start="[ -e step ] || echo $JOBD_ATTEMPT | tr -d 1 >step; ./halfway",
        load="cat step",
        flags=("--resumable",),
        download=("--folder",),
        image="app",
        places=("docker", "pod"),
    ),
    Row(
        name="code-in-the-image-with-cwd",
        start=f"{_ONCE.format('$PWD/step')}; ./halfway",
        load="cat step",
        flags=("--resumable", "--cwd", "/app"),
        download=("--folder",),
        image="app",
        places=("docker", "pod"),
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
    _HOME,
    replace(_HOME, name="home-of-the-image", flags=("--get", "result"), image="user"),
    _VENV,
    replace(
        _VENV,
        name="moved-virtual-environment",
        fault="move",
        places=("ray",),
        warnings={"ray": "use --project"},
    ),
    Row(
        name="typo-in-get",
        start="mkdir model; echo weights >model/last",
        load="cat model/last",
        flags=("--send", ".", "--get", "modle/"),
        state="failed",
        download=("--folder",),
    ),
)
