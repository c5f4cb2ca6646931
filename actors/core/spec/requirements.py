"""Check the dependencies and the Python version of a job, and read them from a PEP 723 block.

All functions raise ValueError with a message for the author of the job. They import their parsers
on first use, because most nodes and commands never need them.
"""

from __future__ import annotations

import re
from functools import lru_cache
from itertools import takewhile
from typing import Any, Final, NamedTuple

from actors.core.python.distributions import OWN_DISTRIBUTIONS
from actors.core.python.variables import PYLOCK
from actors.core.spec.effort import take
from actors.limits import PYTHON_DEPENDENCIES, SPEC_DEPTH

_OPENING: Final = "# /// script"
_CLOSING: Final = "# ///"
_REQUIREMENT_CHARS: Final = 1024
_CHARS_PER_STEP: Final = 3  # of the parsers' work
# tomllib needs time and memory that are quadratic in the number of a key's parts.
_DEEP_KEY: Final = re.compile(
    rf"""(?:\.[ \t]*+(?:[\w-]++|'[^'\n]*+'|"(?:[^"\\\n]|\\.)*+")[ \t]*+){{{SPEC_DEPTH}}}"""
)


class Needs(NamedTuple):
    """Requirements as in PEP 508, and a specifier for the version of Python."""

    dependencies: tuple[str, ...] = ()
    python: str = ""

    def as_keys(self) -> dict[str, Any]:
        """Return the keys of a spec, without empty ones."""
        keys = {"dependencies": list(self.dependencies), "python": self.python}
        return {key: value for key, value in keys.items() if value}


@lru_cache(maxsize=64)
def checked_dependencies(texts: tuple[str, ...]) -> tuple[str, ...]:
    """Return the requirements to install. JobD itself is left out, because the node supplies it."""
    if len(texts) > PYTHON_DEPENDENCIES:
        raise ValueError(
            f"there are more than {PYTHON_DEPENDENCIES} dependencies (PYTHON_DEPENDENCIES)"
        )
    names = [_name_of(text) for text in texts]
    if "jobd" in names:
        raise ValueError(
            "`jobd` on PyPI is another project; remove it, because every job can `import jobd`"
        )
    pairs = zip(texts, names, strict=True)
    return tuple(text for text, name in pairs if name not in OWN_DISTRIBUTIONS)


def _name_of(text: str) -> str:
    from packaging.requirements import InvalidRequirement, Requirement
    from packaging.utils import canonicalize_name

    take(len(text) // _CHARS_PER_STEP)
    try:
        if len(text) <= _REQUIREMENT_CHARS:
            return canonicalize_name(Requirement(text).name)
    except (InvalidRequirement, RecursionError, SyntaxError):
        pass
    raise ValueError(f"{text[:100]!r} is not a requirement such as `pillow` or `pillow>=11`")


@lru_cache(maxsize=64)
def checked_versions(text: str) -> str:
    """Return a version specifier. A plain `3.12` means any release of that version."""
    if not text:
        return ""
    from packaging.specifiers import InvalidSpecifier, SpecifierSet

    take(len(text) // _CHARS_PER_STEP)
    try:
        return str(SpecifierSet(f"=={text}.*" if re.fullmatch(r"[0-9.]+", text) else text))
    except InvalidSpecifier:
        raise ValueError(f"{text[:100]!r} is not a version such as 3.12 or >=3.12") from None


def script_needs(code: str, environment: object = None) -> Needs:
    """Return what the `script` block of a module asks for, in a job with this `environment`."""
    is_locked = isinstance(environment, dict) and bool(environment.get(PYLOCK))
    return _read_block(block, is_locked) if (block := script_block(code)) else Needs()


def script_block(code: str) -> str:
    """Return the TOML in the `script` block of a module, or ""."""
    if _OPENING not in code:
        return ""
    lines = re.split(r"\r?\n", code)
    if lines.count(_OPENING) > 1:
        raise ValueError(f"there is more than one `{_OPENING}` block")
    if _OPENING not in lines:
        return ""
    after = lines[lines.index(_OPENING) + 1 :]
    comments = list(takewhile(lambda line: line == "#" or line.startswith("# "), after))
    if _CLOSING not in comments:
        raise ValueError(f"the `{_OPENING}` block doesn't end with the line `{_CLOSING}`")
    end = len(comments) - 1 - comments[::-1].index(_CLOSING)
    return "\n".join(line[2:] for line in comments[:end])


@lru_cache(maxsize=64)
def _read_block(text: str, is_locked: bool) -> Needs:
    import tomllib

    take(len(text) // _CHARS_PER_STEP)
    if _DEEP_KEY.search(text):
        raise ValueError(
            f"a key in the `{_OPENING}` block has more than {SPEC_DEPTH} parts (SPEC_DEPTH)"
        )
    try:
        block = tomllib.loads(text)
    except (tomllib.TOMLDecodeError, RecursionError) as error:
        raise ValueError(f"the `{_OPENING}` block is not TOML: {error}") from None
    listed, python = block.get("dependencies", []), block.get("requires-python", "")
    if type(listed) is not list or not all(type(each) is str for each in (*listed, python)):
        raise ValueError(
            f"in the `{_OPENING}` block, dependencies must be a list of strings, "
            "and requires-python must be a string"
        )
    tools = block.get("tool")
    if type(tools) is dict and "uv" in tools and not is_locked:  # it decides on the packages
        raise ValueError(
            f"[tool.uv] in the `{_OPENING}` block is not supported without a lock file; run "
            "`uv lock --script`, or set uv's variables, such as UV_INDEX, in the job's environment"
        )
    return Needs(checked_dependencies(tuple(listed)), checked_versions(python))
