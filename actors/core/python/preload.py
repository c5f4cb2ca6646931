"""The variable with which a job chooses the libraries that its fork server may import."""

from __future__ import annotations

from typing import Final

PRELOAD: Final = "JOBD_PRELOAD"
NONE: Final = "none"  # the job gets a new interpreter


def trusted_packages(value: str) -> list[str]:
    """Return the packages that the variable's value names. Raises ValueError."""
    names = [name.strip() for name in value.split(",")] if value and value != NONE else []
    if not all(
        name.isidentifier() and name.lower() not in ("none", "true", "false") for name in names
    ):
        raise ValueError(
            f"expected `{NONE}` or the import names of packages, such as `torch,sklearn`"
        )
    return names
