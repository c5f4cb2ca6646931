"""Choose the variables of a job with which its packages are built from source."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from typing import Final

from actors.core.supervisor.machine_variables import CACHE_FOLDERS

# A change of these variables isn't worth another build, because it would give the same result.
_INCIDENTAL: Final = frozenset(
    (
        *("MAX_JOBS", "NVCC_THREADS", "CMAKE_BUILD_PARALLEL_LEVEL", "CARGO_BUILD_JOBS"),
        *("OMP_NUM_THREADS", "PYTORCH_CUDA_ALLOC_CONF"),
        *("TZ", "PYTHONUNBUFFERED", "TMPDIR", "XDG_CACHE_HOME"),
        *CACHE_FOLDERS,
    )
)
# JobD or a pool sets these for each attempt, or they would divert the installer's own Python.
_OF_ATTEMPT: Final = re.compile(
    r"(JOBD|CLOUD_RUN|RAY)_\w+|\w+_VISIBLE_DEVICES|PYTHON(PATH|HOME)|VIRTUAL_ENV|PWD|TRACEPARENT"
)


def build_variables(
    variables: Mapping[str, str], inherited: Collection[str], secrets: Collection[str]
) -> dict[str, str]:
    """Return a job's variables, except for its secrets and those of a single attempt."""
    return {
        name: value
        for name, value in variables.items()
        if name not in secrets and (name in inherited or not _OF_ATTEMPT.fullmatch(name))
    }


def shapes_builds(name: str) -> bool:
    """Return whether a package has to be built again if one of those variables changes."""
    return name not in _INCIDENTAL
