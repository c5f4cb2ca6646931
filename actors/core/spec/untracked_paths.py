"""Find a path of its node on whose contents a command's result depends.

A find refuses a cached job, so software, caches, logs and its own scratch files don't count.
"""

from __future__ import annotations

import re
from typing import Final

from actors.core.spec.job_types.job_type import Values
from actors.core.spec.machine_signs import paths_in

_OF_THE_SYSTEM: Final = re.compile(
    r"""
    /(?:proc|sys|lib|lib64|etc/os-release|etc/ssl)(?:/|$)
    | /usr/(?!local/)
    | /usr/local/(?:cuda|lib|s?bin/(?!.*\.(?:sh|py)$))
    | .*/bin/(?:python[\d.]*|activate)$
    | .*/\.cache(?:/|$)
    """,
    re.VERBOSE,
)
_SCRATCH: Final = re.compile(r"/(?:var/)?tmp(?:/|$)")
_CREATES: Final = re.compile(r"""(?:>|\s-o|\bmk(?:dir|temp)(?: -\w+)*|DIR=)\s*['"]?$""")
_NO_INPUT: Final = re.compile(
    r"""
    (?:>>|2>|\btee\ -a\ )\ *['"]?[^\s'";|&)]*       # a log
    | \bapi\ /\S*                                   # a route, as in `gh api /user`
    """,
    re.VERBOSE,
)


def untracked_path(job: Values) -> str:
    """Return the first such path in a job as it was written, or ""."""
    if job.get("type") not in ("command", "python"):  # other jobs have a file system of their own
        return ""
    args = job.get("args")
    words = [job.get("cmd") or "", *(args if isinstance(args, list) else ())]
    return _untracked_in(f"{job.get('shell') or ''}\n{' '.join(map(_as_typed, map(str, words)))}")


def _as_typed(word: str) -> str:
    """Quote a word that begins with a slash, because only then is it known as a pattern of sed."""
    return f"'{word}'" if word.startswith("/") else word


def _untracked_in(script: str) -> str:
    script = _NO_INPUT.sub("", script)
    own: tuple[str, ...] = ()
    for path in paths_in(script):
        if _SCRATCH.match(path) and _CREATES.search(script[: script.find(path)]):
            own += (path,)
        if not (path.startswith(own) or _OF_THE_SYSTEM.match(path)):
            return path
    return ""
