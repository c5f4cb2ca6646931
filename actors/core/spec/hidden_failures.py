"""Warn about a shell script that can succeed although one of its lines has failed.

This is a guess, not a parser. It keeps quiet if the author seems to have thought about failures.
"""

from __future__ import annotations

import re
from collections.abc import Iterator
from itertools import pairwise
from typing import Any, Final

from actors.core.spec.problems import Path
from actors.core.text.shell_text import bare_code, mentions_shell
from actors.model.notice import Notice

_SHEBANG: Final = re.compile(r"\ufeff?\s*#!.*")
_EXIT_OPTION: Final = re.compile(r"\s[-+][a-zA-Z]*e|errexit")
_SET: Final = re.compile(r"\bset .*")
_CHECKS: Final = re.compile(r"\$\{?\?|PIPESTATUS|\bERR\b")
_BETWEEN_COMMANDS: Final = re.compile(r"\n|(?<!;);(?!;)")
# These programs succeed with an empty or truncated input, which they store as if it were whole.
_STORING_PIPE: Final = re.compile(
    r"(?<!\|)\| ?[\w/]{0,40}\b"
    r"(gzip|pigz|bzip2|xz|zstd|lz4|gpg|age|openssl|tee|ssh|aws|rclone|restic|borg)(?!\S)"
)
_CLOSES: Final = re.compile(r"(then|do|else|elif|fi|done|esac)\b|[});]|exit$")
_HARMLESS: Final = re.compile(
    r"(echo|printf|date|pwd|ls|sleep|mkdir|true|export|local|unset|set|umask|trap|exec|exit|return"
    r"|break|continue|if|for|while|until|case|function)(\s[^|]*)?$"
    r"|(if|while|until)\s|[:\[]|\w+=\S*$|.*(\|\||[&{}();]$)"
)
_FAILED_LINE: Final = Notice(
    "hidden_failure",
    "the script continues after a line fails, so the job may still succeed",
    "begin it with `set -e`, or with `set +e` if you intend this",
)
_FAILED_PIPE: Final = Notice(
    "hidden_failure",
    "if the command before `|` fails, the job may still succeed with incomplete output",
    "begin the script with `#!/bin/bash -euo pipefail`, or with `set +e` if you intend this",
)


def hidden_failures(job: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    """Yield a warning for the script of a command or a container, if it needs one."""
    for key in ("shell", "command"):
        script = job.get(key)
        if isinstance(script, str) and not job.get("entrypoint") and (warning := _warning(script)):
            yield (key,), warning


def _warning(script: str) -> Notice | None:
    first = _SHEBANG.match(script)
    if (first and not mentions_shell(first[0])) or _CHECKS.search(script):
        return None
    code = bare_code(script)
    options = " ".join((first[0] if first else "", *_SET.findall(code)))
    if _STORING_PIPE.search(code) and "pipefail" not in options and "+e" not in options:
        return _FAILED_PIPE
    return _FAILED_LINE if not _EXIT_OPTION.search(options) and _continues(code) else None


def _continues(code: str) -> bool:
    if "|| exit" in code.partition("() {")[2]:  # a function checks, as in an imported workflow
        return False
    lines = filter(None, map(str.strip, _BETWEEN_COMMANDS.split(code)))
    return any(
        not (_HARMLESS.match(line) or _CLOSES.match(line) or _CLOSES.match(following))
        for line, following in pairwise(lines)
    )
