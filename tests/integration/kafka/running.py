"""Run a producer or a consumer of `programs.py` beside a test."""

from __future__ import annotations

import json
import subprocess

PATIENCE_S = 120
_LOG_CHARS = 3_000


class Program:
    """Its output goes to a file, and its log to another one next to it."""

    def __init__(self, command, file):
        self._file, self._log = file, file.with_suffix(".log")
        with file.open("w") as out, self._log.open("w") as log:
            self._process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=out, stderr=log)
        self._is_killed = False

    def said(self):
        return [json.loads(line) for line in self._file.read_text().split("\n")[:-1]]

    def size(self):
        self.check_errors()
        return self._file.stat().st_size

    def check_errors(self):
        assert self._is_killed or not self._process.poll(), f"{self._file.stem} has failed"

    def log(self):
        return f"-- {self._log}\n{self._log.read_text()[-_LOG_CHARS:]}"

    def stop(self):
        self._process.stdin.close()
        assert self._process.wait(PATIENCE_S) == 0, f"{self._file.stem} has failed"

    def close(self):
        self._is_killed |= self._process.poll() is None
        self._process.kill()
        self._process.stdin.close()
        self._process.wait()
