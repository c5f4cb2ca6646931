"""Why a container can't run, in one sentence that names cause and remedy."""

from __future__ import annotations

import re
from collections.abc import Sequence
from typing import Final, NamedTuple

from actors.model.build import NOT_BUILT

NO_ANSWER: Final = "the container engine is not responding; check that it is running on this node"
ENGINE_STOPPED: Final = "the container engine stopped while it ran"
DISPLACED: Final = "another node took the place of this node, and stopped the container"
REMOVED: Final = "the container was removed outside JobD"
NOT_STARTED: Final = "the container can't be started"
NO_PODMAN_SECRETS: Final = (
    "a build on Podman gets no secrets, because Podman would put them among the files that `COPY` "
    "can take; build on a node with Docker, or push the image and name it in `image`"
)
_MISSING_DRIVER_FILE: Final = re.compile(
    r"(/lib(nv|cuda|\w+_nvidia)[\w-]*\.so\.\d+\.|/firmware/nvidia/|/wsl/drivers/"
    r"|/\w*nvidia[\w.]*\.json|cdi host device).*no such file"
)
_IMAGE_IN_SUBJECT: Final = re.compile(r"the image (\S+?)(?::[\w.-]+)?(?:@\S+)? ")
_MISSING_DAEMON: Final = re.compile(r"/(nvidia-\w+)/socket.*no such file")
_BUILD_ERROR: Final = re.compile(r"error\b|failed to |executor failed", re.IGNORECASE)
# How BuildKit, Podman and the legacy builder report a `RUN` that failed.
_FAILED_STEP: Final = re.compile(r"exit code: \d|exit status \d|non-zero code")
_MISSING_SOURCE: Final = re.compile(r"compute cache key|checking on sources|(COPY|ADD) failed")
_MISSING_SECRET: Final = re.compile(r"secret (\S+?):? not found")
_CAUSE_CHARS: Final = 400
_SET_LOGIN: Final = (
    "set `registry_auth` to a login that can read it: store USER:PASSWORD in a secret, and add "
    "`--set registry_auth=secret/NAME`"
)
_REGENERATE_CDI: Final = (
    "NVIDIA's CDI file is probably older than the driver, so run `nvidia-ctk cdi generate` on the "
    "node; `jobd doctor` shows the full command"
)


class _Known(NamedTuple):
    """An error of the engine by parts of its text: the reason of the job's end, and what helps."""

    parts: tuple[str, ...]
    reason: str
    remedy: str


# The first match counts.
_KNOWN: Final = (
    _Known(
        ("driver/library version mismatch",),
        "spawn",
        "NVIDIA's driver has been updated, so restart the node's machine",
    ),
    _Known(
        ("sandbox image",),
        "spawn",
        "let containerd pull its pause image, or import that image on the node",
    ),
    _Known(
        ("network for sandbox",),
        "spawn",
        "check containerd's CNI configuration, and that the plugins which it names are installed",
    ),
    _Known(
        ("toomanyrequests", "too many requests", "rate limit"),
        "registry",
        "the registry limits pulls, so try again later, or set `registry_auth` to a login",
    ),
    _Known(
        ("internal server error", "bad gateway", "service unavailable", "gateway time"),
        "registry",
        "the registry has a fault, so try again later",
    ),
    # With containerd's image store, Docker adds that the repository may not exist.
    _Known(("no basic auth",), "login", _SET_LOGIN),
    _Known(
        ("repository does not exist",),
        "image",
        "check the image's name, or set `registry_auth` to a login that can read it",
    ),
    _Known(("unauthorized", "denied: ", "403 forbidden", "invalid username"), "login", _SET_LOGIN),
    _Known(
        ("no matching manifest", "no match for platform", "no image found in"),
        "processor",
        "use an image for this node's architecture",
    ),
    _Known(("workdir ",), "spawn", "set `cwd` to a directory that exists in the image"),
    _Known(
        ("manifest unknown", "not found: manifest", "does not exist", "invalid reference"),
        "image",
        "check the image's name and tag",
    ),
    _Known(
        (
            "verification failed",
            "unexpected eof",
            "unexpected end",
            "invalid checksum",
            "digest did not match",
            "unexpected commit digest",
        ),
        "damaged",
        "pull it again; if that doesn't help, push it again",
    ),
    _Known(("no space left",), "disk", "free up space on the container engine's disk"),
    _Known(
        ("connection refused", "no such host", "timeout", "dial tcp", "server misbehaving"),
        "registry",
        "check that the node can reach the registry",
    ),
    _Known(
        ("port is already allocated", "address already in use"),
        "port",
        "choose another port in `ports`",
    ),
    _Known(
        ('device driver "cdi"',),
        "spawn",
        "upgrade the engine to version 25 or later, or change `execution.gpu.injection` on the "
        "node",
    ),
    _Known(
        ("unresolvable cdi devices",),
        "spawn",
        "run `nvidia-ctk cdi generate` on the node",
    ),
    _Known(
        ("could not select device driver", "runtime specified nvidia", "runtime name: nvidia"),
        "spawn",
        "install NVIDIA's Container Toolkit on the node, and restart its engine",
    ),
    _Known(
        ("rlimit",),
        "spawn",
        "lower `ulimits` or `limits`, or raise the limits of the container engine's own process",
    ),
    _Known(("catatonit",), "spawn", "install catatonit on the node, or set `init: false`"),
    _Known(("memory limit",), "spawn", "increase `resources.memory`"),
    _Known(("network",), "spawn", "correct `network`, or create that network on the node"),
    _Known(
        ("executable file not found", "no such file or directory"),
        "spawn",
        "use a program that exists in the image",
    ),
    # Docker with containerd's image store says no more about a missing tag.
    _Known((": not found",), "image", "check the image's name and tag"),
)


class CannotStartError(Exception):
    """A container can't be started; the text is one sentence with cause and remedy."""

    def __init__(self, text: str, reason: str = "spawn", cause: str = "") -> None:
        super().__init__(text)
        self.reason = reason
        self.cause = cause or text  # without the remedy


def cannot(what: str, why: str) -> CannotStartError:
    """Return what can't be done, the engine's reason, and what helps."""
    text = " ".join(why.split()).rstrip(". ")
    if _MISSING_DRIVER_FILE.search(text.lower()):
        return CannotStartError(f"{what}: {text}; {_REGENERATE_CDI}")
    if daemon := _MISSING_DAEMON.search(text.lower()):
        remedy = f"start the service {daemon[1]} on the node, or restart the machine"
        return CannotStartError(f"{what}: {text}; {remedy} if NVIDIA's driver has been updated")
    said = text.lower()
    if image := _IMAGE_IN_SUBJECT.match(what):  # its name may contain any word
        said = re.sub(rf"(?<![\w-]){re.escape(image[1].lower())}(?![\w-])", "", said)
    for known in _KNOWN:
        if any(part in said for part in known.parts):
            return CannotStartError(
                f"{what}: {text}; {known.remedy}", known.reason, f"{what}: {text}"
            )
    return CannotStartError(f"{what}: {text}")


def failed_build(last_lines: Sequence[str]) -> CannotStartError:
    """Return the failure of a build, given the end of its output."""
    errors = list(filter(_BUILD_ERROR.match, last_lines)) or last_lines
    cause = errors[-1].strip() if errors else "the engine's command ended without a message"
    if len(cause) > _CAUSE_CHARS:
        cause = f"…{cause[-_CAUSE_CHARS:]}"
    error = _build_error(cause)
    if remedy := _remedy_for_secret(cause):
        return CannotStartError(f"{NOT_BUILT}: {cause}; {remedy}", error.reason)
    return error


def _build_error(cause: str) -> CannotStartError:
    failure = f"{NOT_BUILT}: {cause}"
    if _FAILED_STEP.search(cause):  # a retry may help, because many steps download something
        return CannotStartError(f"{failure}; the job's log has the output of that step")
    if _MISSING_SOURCE.search(cause):
        remedy = "check that the file is in the build's folder, and that it wasn't left out"
        return CannotStartError(f"{failure}; {remedy}", "image")
    explained = cannot(NOT_BUILT, cause)
    if explained.reason == "spawn":  # those remedies are for containers
        return CannotStartError(failure)
    return explained


def _remedy_for_secret(cause: str) -> str:
    if _FAILED_STEP.search(cause):  # the cause quotes the step's own command
        return ""
    if missing := _MISSING_SECRET.search(cause):
        return f"give the job that secret with `--secret {missing[1]}=SECRET`"
    return NO_PODMAN_SECRETS if "no secret with id" in cause else ""


def naming_login(error: CannotStartError, secret: str) -> CannotStartError:
    """Return the error of a pull, with another remedy if the job already has a login."""
    if error.reason != "login" or not secret:
        return error
    remedy = f"check that the secret {secret} holds a USER:PASSWORD that can read the image"
    return CannotStartError(f"{error.cause}; {remedy}", error.reason)
