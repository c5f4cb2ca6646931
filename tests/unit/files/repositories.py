"""Create Git repositories, and commit to them."""

from __future__ import annotations

import os
import shutil
import subprocess

import pytest

from tests.unit.files.local_files import write

GIT = shutil.which("git")
needs_git = pytest.mark.skipif(GIT is None, reason="Git isn't installed")


def git(folder, *arguments):
    identity = ["-c", "user.name=a", "-c", "user.email=a@example.com"]
    command = [GIT, "-C", folder, *identity, "-c", "protocol.file.allow=always", *arguments]
    return os.fsdecode(subprocess.run(command, check=True, capture_output=True).stdout)


def commit(folder, *paths):
    git(folder, "--literal-pathspecs", "add", "--force", "--", *paths)
    git(folder, "commit", "--message", "files")


def repository(folder, files):
    write(folder, files)
    git(folder, "init", "--template=")
    return folder
