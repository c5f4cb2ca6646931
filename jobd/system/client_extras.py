"""Explain that a feature needs one of the extras of `jobd-client`."""

from __future__ import annotations

from typing import Final

from actors.errors import ConfigError

_EXTRAS: Final = {
    "dulwich": ("deploy", "sending a project or a folder"),
    "aiohttp": ("servers", "calling a server or an actor that is a job"),
}


def require_package(package: str) -> None:
    """Raise ConfigError unless the package of an extra is installed."""
    try:
        __import__(package)
    except ModuleNotFoundError:
        extra, purpose = _EXTRAS[package]
        raise ConfigError(
            f"{purpose} needs {package}, which this environment lacks",
            remedy=f"Install the wheel of jobd-client again with its extra, as `WHEEL[{extra}]`.",
        ) from None
