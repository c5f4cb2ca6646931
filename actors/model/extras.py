"""The optional parts of JobD's installation, as `pyproject.toml` names them."""

from __future__ import annotations

from typing import Final, NamedTuple


class Extra(NamedTuple):
    """An optional part of the installation, and the package by which a node recognises it."""

    name: str
    package: str

    @property
    def command(self) -> str:
        """The command that adds the extra to an environment of pip."""
        return f"pip install 'jobd-cluster[{self.name}]'"

    @property
    def remedy(self) -> str:
        """The ways to add the extra, as a clause that starts in lower case."""
        option = f"--extra {self.name}"
        return (
            f"run `jobctl node upgrade NODE {option}` if the node allows remote upgrades, or "
            f"repeat its installation with `{option}` (with pip: `{self.command}`)"
        )


CRI: Final = Extra("cri", "grpc")
KUBERNETES: Final = Extra("kubernetes", "kubernetes")
MCP: Final = Extra("mcp", "mcp")
NUMPY: Final = Extra("numpy", "numpy")
OTEL: Final = Extra("otel", "opentelemetry.sdk")  # `mcp` installs the parent package
ROCKSDB: Final = Extra("rocksdb", "rocksdict")
S3: Final = Extra("s3", "botocore")
SSO: Final = Extra("sso", "joserfc")
WASM: Final = Extra("wasm", "wasmtime")
EXTRAS: Final = (CRI, KUBERNETES, MCP, NUMPY, OTEL, ROCKSDB, S3, SSO, WASM)
