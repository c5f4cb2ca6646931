"""Translate the errors of CRI calls into those of the engine port."""

from __future__ import annotations

from collections.abc import Iterator
from contextlib import contextmanager

from actors.backends.cri.client import CriError, NoResponseError
from actors.runners.job_supervisor.containers.engine import EngineAwayError
from actors.runners.job_supervisor.containers.problems import cannot


@contextmanager
def responding() -> Iterator[None]:
    """Take any failure for a passing one, after which the calls are repeated."""
    try:
        yield
    except CriError as error:
        raise EngineAwayError(error) from None


@contextmanager
def refusing(what: str) -> Iterator[None]:
    """Turn an error response into CannotStartError."""
    try:
        yield
    except NoResponseError as error:
        raise EngineAwayError(error) from None
    except CriError as error:
        raise cannot(what, str(error)) from None
