"""The `#!` line of a script chooses its interpreter."""

from __future__ import annotations

import os
import shutil
import subprocess
import sys

import pytest

from actors.core.spec import job_from_mapping
from actors.core.spec.strict_shell import in_strict_shell
from jobd.api.jobs.written_job import written_job

BASH = "\nif [[ -d /etc ]]; then echo copied; fi\nfalse\necho done\n"


def command(script):
    return job_from_mapping({"name": "a", "type": "command", "shell": script}, now_ms=0).argv


def container(script):
    keys = {"name": "a", "type": "container", "image": "debian", "command": script}
    own = job_from_mapping(keys, now_ms=0).backend
    return own["entrypoint"] + own["command"]


@pytest.mark.parametrize("argv_of", [command, container])
@pytest.mark.parametrize(
    ("script", "code", "output"),
    [
        (f"#!/bin/bash -e{BASH}", 1, "copied\n"),
        (f"#! /bin/bash -eu -o pipefail  # strict{BASH}", 1, "copied\n"),
        (f"#!/usr/bin/env bash{BASH}", 0, "copied\ndone\n"),
        (f"#!/usr/bin/env -S A='b c' bash -e{BASH}", 1, "copied\n"),
        (f"\ufeff#!/bin/bash -e{BASH}".replace("\n", "\r\n"), 1, "copied\n"),
        ('#!/bin/bash\n[[ ${BASH_SOURCE[0]} == "$0" ]] && echo "main $#"', 0, "main 0\n"),
        (f"\n  #!{sys.executable} -S\n  print(input(), '%s\\\\n$A')", 0, "stdin %s\\n$A\n"),
        ("#!/no/such/program\necho done", 127, ""),
        ("#!!! only a comment\necho done", 0, "done\n"),
    ],
)
def test_a_script_runs_in_its_interpreter(tmp_path, argv_of, script, code, output):
    env = {"PATH": os.defpath, "JOBD_OUTPUT": str(tmp_path / "output")}
    ran = subprocess.run(
        in_strict_shell(argv_of(script)), env=env, input=b"stdin", capture_output=True, check=False
    )
    assert (ran.returncode, ran.stdout.decode()) == (code, output)


@pytest.mark.parametrize(
    "keys",
    [
        {"shell": f"#!/bin/bash -e{BASH}"},
        {"shell": BASH},
        {"shell": f"#!/bin/sh{BASH}", "umask": "077"},
        {"type": "container", "image": "debian", "command": BASH},
        {"cmd": "/bin/sh", "args": ["-ec", BASH]},
        {"cmd": "/bin/sh", "args": ["-c", f"#!/bin/bash{BASH}"]},
    ],
)
def test_a_script_is_written_back_as_it_was_given(keys):
    spec = {"name": "a", "type": "command", **keys}
    assert written_job(job_from_mapping(spec, now_ms=0)) == spec


def test_a_line_that_was_stored_for_sh_is_written_back_with_its_meaning():
    keys = {"name": "a", "type": "command", "cmd": "/bin/sh", "args": ["-c", "false; echo on"]}
    written = written_job(job_from_mapping(keys, now_ms=0))
    assert written["shell"] == "#!/bin/sh\nfalse; echo on"
    assert in_strict_shell(command(written["shell"])) == ("/bin/sh", "-c", written["shell"])


@pytest.mark.parametrize(("shell", "output"), [("dash", "on\n"), ("busybox", "")])
def test_without_bash_a_script_is_as_strict_as_sh_can_be(tmp_path, shell, output):
    if (program := shutil.which(shell)) is None:
        pytest.skip(f"this machine lacks {shell}")
    (sh := tmp_path / "sh").symlink_to(program)
    if (
        subprocess.run([sh, "-c", "set -o pipefail"], capture_output=True, check=False).returncode
        == 0
    ):
        output = ""  # newer versions of Dash have that option
    argv = in_strict_shell(command("false | true; echo on; false; echo never"))
    there = [e.replace("/bin/sh", str(sh)).replace("/bin/bash", "/absent") for e in argv]
    ran = subprocess.run(there, env={"PATH": str(tmp_path)}, capture_output=True, check=False)
    assert (ran.returncode, ran.stdout.decode(), ran.stderr) == (1, output, b"")
