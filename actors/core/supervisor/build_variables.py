"""Choose the variables of a job with which its packages are built from source."""

from __future__ import annotations

import re
from collections.abc import Collection, Mapping
from functools import lru_cache
from typing import Final

from actors.core.supervisor.machine_variables import CACHE_FOLDERS

_COMPILERS: Final = (
    r"CC|CXX|CPP|FC|F77|F90|AR|LD|LDSHARED|RANLIB|LIBS|LDLIBS|(C|CXX|CPP|F|FC|LD|ARCH|RUST)FLAGS",
    r"CPATH|(C|CPLUS)_INCLUDE_PATH|(LD_)?LIBRARY_PATH|PKG_CONFIG(_PATH|_LIBDIR)?|MPICC",
)
_GPU_TOOLKITS: Final = (
    r"(CUDA|CUDNN|ROCM|HIP)_(HOME|PATH|ROOT)|CUDA(CXX|HOSTCXX|ARCHS|FLAGS)|CUDAToolkit_ROOT",
    r"NVCC(_\w+)?|HIPCXX|TORCH_CUDA_ARCH_LIST|PYTORCH_ROCM_ARCH|\w+_CUDA_ARCH(S|ITECTURES)",
)
_BUILD_TOOLS: Final = (
    r"(CMAKE|SKBUILD|MESON|CARGO_BUILD|SETUPTOOLS_SCM)_\w+|MATURIN_PEP517_ARGS",
    r"(CARGO|RUSTUP)_HOME|RUSTUP_TOOLCHAIN|MAKEFLAGS|MAX_JOBS",
)
_PACKAGE_SWITCHES: Final = (
    r"FORCE_(CUDA|CMAKE|ONLY_CUDA|ONLY_CPU)|(BUILD_)?WITH_CUDA|BUILD_CUDA_EXT",
    r"(FLASH_ATTENTION|DS_BUILD)_\w+|\w+_FORCE_BUILD|MMCV_WITH_OPS",
)
_FOR_COMPILERS: Final = "|".join((*_COMPILERS, *_GPU_TOOLKITS, *_BUILD_TOOLS, *_PACKAGE_SWITCHES))
# A change of these variables isn't worth another build, because it would give the same result.
_INCIDENTAL: Final = frozenset(
    (
        *("MAX_JOBS", "NVCC_THREADS", "CMAKE_BUILD_PARALLEL_LEVEL", "CARGO_BUILD_JOBS"),
        *("TZ", "PYTHONUNBUFFERED", "TMPDIR", "XDG_CACHE_HOME", "PYTORCH_CUDA_ALLOC_CONF"),
        *CACHE_FOLDERS,
    )
)
# JobD or a pool sets these for each attempt, or they would divert the installer's own Python.
_OF_ATTEMPT: Final = re.compile(
    r"(JOBD|CLOUD_RUN|RAY)_\w+|\w+_VISIBLE_DEVICES|PYTHON(PATH|HOME)|VIRTUAL_ENV|PWD|TRACEPARENT"
)
_CREDENTIAL: Final = re.compile(r"\w*(TOKEN|PASSWORD|PASSWD|SECRET)|(\w+_)?(KEY|PASS|PAT)")


def build_variables(
    variables: Mapping[str, str], inherited: Collection[str], secrets: Collection[str]
) -> dict[str, str]:
    """Return the variables that a job inherits from its node, and those that compilers read."""
    return {
        name: value
        for name, value in variables.items()
        if name not in secrets and (name in inherited or is_for_compilers(name))
    }


def on_request(variables: Mapping[str, str], secrets: Collection[str]) -> dict[str, str]:
    """Return the variables that a build gets if its files name them."""
    return {
        name: value
        for name, value in variables.items()
        if name not in secrets and shapes_builds(name) and not _OF_ATTEMPT.fullmatch(name)
    }


@lru_cache(maxsize=1024)
def is_for_compilers(name: str) -> bool:
    """Return whether compilers or build tools read a variable."""
    return re.fullmatch(_FOR_COMPILERS, name) is not None


def shapes_builds(name: str) -> bool:
    """Return whether a package has to be built again if one of those variables changes."""
    return name not in _INCIDENTAL and not is_credential(name)


def is_credential(name: str) -> bool:
    """Return whether a variable is named like a password."""
    return _CREDENTIAL.fullmatch(name) is not None
