"""An exception spoils a worker with a GPU only if it may have damaged the process."""

from __future__ import annotations

from contextlib import suppress
from functools import partial

import pytest

import jobd
from actors.core.python.variables import AROUND
from actors.runners.python import boundary
from actors.runners.python.event_loop import EventLoop


def is_spoiled_by(error, *, has_gpu=True):
    def function():
        raise error

    worker = boundary.Boundary(EventLoop(), has_gpu=has_gpu)
    with pytest.raises(type(error)):
        worker.call(function)
    return worker.is_spoiled


def caused_by(cause):
    error = ValueError("the photo can't be read")
    error.__cause__ = cause
    return error


@pytest.mark.parametrize("error", [OSError("no image"), caused_by(KeyError("barracuda"))])
def test_an_ordinary_exception_spoils_only_a_worker_without_a_gpu(error):
    assert not is_spoiled_by(error)
    assert is_spoiled_by(error, has_gpu=False)


@pytest.mark.parametrize("has_around", [False, True])
@pytest.mark.parametrize(
    "error",
    [
        MemoryError(),
        RuntimeError("CUDA error: device-side assert triggered"),
        RuntimeError("cuDNN error: CUDNN_STATUS_EXECUTION_FAILED"),
        type("CUDARuntimeError", (RuntimeError,), {})("an illegal address"),
        caused_by(RuntimeError("CUBLAS failure 13")),
        ExceptionGroup("two tasks", [ValueError(), MemoryError()]),
    ],
)
def test_an_error_of_cuda_or_memory_spoils_it(error, has_around, monkeypatch):
    if has_around:
        monkeypatch.setenv(AROUND, "contextlib:nullcontext")
    assert is_spoiled_by(error)


def test_an_exit_spoils_it():
    assert is_spoiled_by(SystemExit(1))


DEAD = RuntimeError("the engine is dead")


@pytest.mark.parametrize(
    ("errors", "is_spoiled"),
    [
        ([DEAD] * 5, True),
        ([DEAD] * 4 + [None] + [DEAD] * 4, False),
        ([jobd.Fatal("no such photo"), jobd.Retry()] * 5, False),
    ],
)
def test_five_unexpected_exceptions_in_a_row_spoil_it(errors, is_spoiled):
    def function(error):
        if error:
            raise error

    worker = boundary.Boundary(EventLoop(), has_gpu=True)
    for error in errors:
        with suppress(Exception):
            worker.call(partial(function, error))
    assert worker.is_spoiled == is_spoiled
