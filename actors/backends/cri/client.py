"""Call an engine's CRI services over its Unix socket."""

from __future__ import annotations

import json
from collections.abc import Callable, Mapping
from contextlib import suppress
from pathlib import Path
from time import monotonic
from typing import Any, Final

import grpc

from actors.backends.cri import messages as cri
from actors.backends.cri.protobuf import M, Message, decode, encode

_ANSWER_S: Final = 60.0
_SLOW_S: Final = 240.0  # for calls that set up or take down networks and file systems
_PROGRESS_S: Final = 0.5
_OPTIONS: Final = (
    ("grpc.default_authority", "localhost"),  # the default is the socket's path, which is invalid
    ("grpc.initial_reconnect_backoff_ms", 100),
    ("grpc.max_reconnect_backoff_ms", 500),
    ("grpc.max_receive_message_length", 16 * 2**20),
)
_NO_RESPONSE: Final = (grpc.StatusCode.UNAVAILABLE, grpc.StatusCode.CANCELLED)
# What containerd says while it starts or stops.
_NOT_READY: Final = ("not initialized yet", "database not open", "context canceled")


class CriError(Exception):
    """A call has failed. The text is the engine's."""


class NoResponseError(CriError):
    """The engine didn't respond, so the call may or may not have taken effect."""


class MissingError(CriError):
    """The engine doesn't know the thing that the call names."""


def info_of(info: Mapping[str, str], name: str, *path: str) -> Any:
    """Return a value from an engine's own description, or None if the description lacks it."""
    with suppress(LookupError, TypeError, ValueError):
        value = json.loads(info[name])
        for key in path:
            value = value[key]
        return value
    return None


class Cri:
    """A connection that any number of threads may use. Its methods raise CriError."""

    def __init__(self, socket: str) -> None:
        self._socket = Path(socket)
        self._channel = grpc.insecure_channel(f"unix:{socket}", _OPTIONS)

    def close(self) -> None:
        """Disconnect."""
        self._channel.close()

    def started_ns(self) -> int:
        """Return when the engine began to listen, in Unix nanoseconds. Raises OSError."""
        return self._socket.stat().st_mtime_ns

    def _method(self, name: str) -> Any:
        service = "ImageService" if "Image" in name else "RuntimeService"
        return self._channel.unary_unary(f"/runtime.v1.{service}/{name}")

    def _call(self, name: str, request: Message, kind: type[M], timeout_s: float = _ANSWER_S) -> M:
        try:
            return decode(kind, self._method(name)(encode(request), timeout=timeout_s))
        except grpc.RpcError as error:
            if error.code() == grpc.StatusCode.DEADLINE_EXCEEDED:
                raise NoResponseError(error.details()) from None
            raise _error_of(error) from None
        except ValueError as error:
            raise CriError(f"its response to {name} is invalid: {error}") from None

    def version(self, timeout_s: float = _ANSWER_S) -> cri.Version:
        """Return the engine's name and release."""
        return self._call("Version", Message(), cri.Version, timeout_s)

    def status(self) -> cri.Status:
        """Return the engine's conditions and configuration."""
        return self._call("Status", cri.StatusRequest(verbose=True), cri.Status)

    # -- images

    def image(self, name: str) -> cri.ImageStatus:
        """Return an image with its settings."""
        request = cri.ImageRequest(cri.ImageName(name), verbose=True)
        return self._call("ImageStatus", request, cri.ImageStatus)

    def images(self) -> tuple[cri.Image, ...]:
        """Return all images."""
        return self._call("ListImages", Message(), cri.Images).items

    def pull(self, request: cri.PullRequest, goes_on: Callable[[], bool], timeout_s: float) -> None:
        """Pull an image, unless `goes_on` returns False before the pull has finished."""
        deadline_s = monotonic() + timeout_s - _PROGRESS_S  # containerd has timeouts of its own
        pull = self._method("PullImage").future(encode(request), timeout=timeout_s)
        while goes_on():
            with suppress(grpc.FutureTimeoutError):
                if (error := pull.exception(_PROGRESS_S)) is None:
                    return
                if error.code() == grpc.StatusCode.DEADLINE_EXCEEDED and monotonic() >= deadline_s:
                    raise CriError(f"timeout: it did not finish within {timeout_s} s")
                raise _error_of(error)
        pull.cancel()

    def remove_image(self, name: str) -> None:
        """Remove an image with all of its names, even if containers use it."""
        self._call("RemoveImage", cri.ImageRequest(cri.ImageName(name)), Message, _SLOW_S)

    # -- sandboxes

    def run_sandbox(self, config: cri.SandboxConfig) -> str:
        """Start a sandbox, and return its id."""
        return self._call("RunPodSandbox", cri.RunSandbox(config), cri.ById, _SLOW_S).id

    def sandboxes(self, labels: dict[str, str]) -> tuple[cri.Sandbox, ...]:
        """Return the sandboxes that have these labels."""
        request = cri.ListSandboxes(cri.SandboxFilter(labels))
        return self._call("ListPodSandbox", request, cri.Sandboxes).items

    def sandbox(self, sandbox: str) -> cri.SandboxStatus:
        """Return the engine's description of a sandbox."""
        return self._call("PodSandboxStatus", cri.ById(sandbox, verbose=True), cri.SandboxStatus)

    def stop_sandbox(self, sandbox: str) -> None:
        """Kill the containers of a sandbox, and take down its network."""
        with suppress(MissingError):
            self._call("StopPodSandbox", cri.ById(sandbox), Message, _SLOW_S)

    def remove_sandbox(self, sandbox: str) -> None:
        """Stop a sandbox, and remove it with its containers."""
        self._call("RemovePodSandbox", cri.ById(sandbox), Message, _SLOW_S)

    # -- containers

    def create(self, request: cri.CreateContainer) -> str:
        """Create a container, and return its id."""
        return self._call("CreateContainer", request, cri.ById, _SLOW_S).id

    def start(self, container: str) -> None:
        """Start a container."""
        self._call("StartContainer", cri.ById(container), Message, _SLOW_S)

    def containers(self, labels: dict[str, str]) -> tuple[cri.Container, ...]:
        """Return the containers that have these labels."""
        request = cri.ListContainers(cri.ContainerFilter(labels))
        return self._call("ListContainers", request, cri.Containers).items

    def state(self, container: str) -> cri.ContainerState | None:
        """Return the state of a container, or None if it doesn't exist."""
        with suppress(MissingError):
            return self._call("ContainerStatus", cri.ById(container), cri.ContainerStatus).status
        return None

    def pid(self, container: str) -> int:
        """Return a container's first process, or 0 if it has none or the engine doesn't say."""
        with suppress(MissingError):
            request = cri.ById(container, verbose=True)
            found = self._call("ContainerStatus", request, cri.ContainerStatus)
            return int(info_of(found.info, "info", "pid") or 0)
        return 0

    def run_inside(self, container: str, command: list[str]) -> bytes | None:
        """Run a command in a container, and return its output, or None if it fails."""
        request = cri.Exec(container, tuple(command), int(_ANSWER_S))
        try:
            result = self._call("ExecSync", request, cri.ExecResult)
        except NoResponseError:
            raise
        except CriError:  # the container has ended, or lacks the program
            return None
        return None if result.exit_code else result.stdout.encode()

    def stop(self, container: str, grace_s: int) -> None:
        """Send the image's stop signal if there is a grace period, and SIGKILL after it."""
        self._call("StopContainer", cri.StopContainer(container, grace_s), Message)


def _error_of(error: Any) -> CriError:
    text = str(error.details())
    if error.code() in _NO_RESPONSE or any(part in text for part in _NOT_READY):
        return NoResponseError(text)
    return MissingError(text) if error.code() == grpc.StatusCode.NOT_FOUND else CriError(text)
