"""A function that can't start a program learns where to install that program."""

from __future__ import annotations

import subprocess
from pathlib import Path

import pytest

from actors.runners.python.tracebacks import describe


def decode():
    subprocess.run(["absent-ffmpeg", "-i", "a.mp3"], check=True)


def decode_in_library():
    try:
        decode()
    except FileNotFoundError as error:
        raise ValueError("the audio can't be read") from error


def summary_of(function):
    with pytest.raises((FileNotFoundError, ValueError)) as caught:
        function()
    return describe(caught.value)[0]


@pytest.mark.parametrize("function", [decode, decode_in_library])
def test_a_missing_program_gets_a_remedy(function):
    assert "install the system package with absent-ffmpeg on the job's node" in summary_of(function)


@pytest.mark.parametrize(
    "function",
    [
        Path("absent").read_text,
        lambda: subprocess.run(["./absent"], check=True),
        lambda: subprocess.run(["true"], cwd="absent", check=True),
    ],
)
def test_other_missing_files_are_no_system_packages(function):
    assert "system package" not in summary_of(function)
