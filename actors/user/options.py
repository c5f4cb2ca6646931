"""The options of an actor or a remote function. Those that only a job can have make it a job."""

from __future__ import annotations

from typing import Any, Final

import msgspec

from actors.errors import InvalidInput
from actors.model.ids import NAME_RE
from actors.user.method import did_you_mean

NAMESPACE = "default"
_JOB_KEYS: Final = (
    *("resources", "placement", "priority", "limits", "isolated", "volumes", "cwd"),
    *("dependencies", "python", "project", "extras", "groups", "files", "environment", "env_file"),
    *("description", "labels", "notify", "ignore", "timeout", "schedule_timeout", "kill_grace"),
)
_RESOURCES: Final = {"num_cpus": "cpu", "num_gpus": "gpu", "memory": "memory"}  # Ray's names
_OF_FUNCTIONS: Final = (
    *("name", "num_returns", "max_retries"),
    *("retry", "retry_for", "idempotent", "concurrency"),
)
_ELSEWHERE: Final = {
    "max_pending": "remove it, because a caller now keeps its calls until there is room",
    "runtime_env": "use `dependencies`, `environment` and `project`",
    "scheduling_strategy": "use `placement`",
    "retry_exceptions": "use `retry` and `retry_for`",
}


class Options(msgspec.Struct, frozen=True):
    """The options of an actor.

    `get_actor` finds the actor by its `name` and `namespace`, and the name "" means that it has
    none. With `get_if_exists`, an existing actor of that name is returned instead of a new one.

    `max_concurrency` calls can run at once. `max_restarts` is how often the actor is recreated
    after a crash, and `max_task_retries` is how often an interrupted call is run again. For both,
    -1 means no limit. `job` has keys of a job spec.
    """

    name: str = ""
    namespace: str = NAMESPACE
    get_if_exists: bool = False
    lifetime: str = ""
    max_concurrency: int = 1
    max_restarts: int = 0
    max_task_retries: int = 0
    job: dict[str, Any] = {}

    @property
    def is_detached(self) -> bool:
        """Whether the actor outlives its owner."""
        return self.lifetime == "detached"

    @property
    def is_job(self) -> bool:
        """Whether the actor needs a node."""
        return bool(self.job) or self.is_detached

    @classmethod
    def of(cls, given: dict[str, Any]) -> Options:
        """Return the options of these keywords. Raises TypeError or InvalidInput."""
        defaults = {field.name: field.default for field in msgspec.structs.fields(cls)[:-1]}
        own, job = _split(given, tuple(defaults))
        for key, value in own.items():
            if type(value) is not type(defaults[key]):
                wanted, kind = type(defaults[key]).__name__, type(value).__name__
                raise TypeError(f"option {key} must be of type {wanted}, not {kind}")
        options = cls(**own, job=job)
        options._check()
        return options

    def check_complete(self) -> None:
        """Raise InvalidInput if an option needs a name, which `options` may have added."""
        if not self.name and (self.get_if_exists or self.is_detached):
            raise InvalidInput(
                f"{'get_if_exists' if self.get_if_exists else 'a detached actor'} needs a name",
                remedy='Add name="…", by which `get_actor` will find it.',
            )

    def _check(self) -> None:
        for key in ("name", "namespace"):
            text = getattr(self, key)
            if (text or key == "namespace") and not NAME_RE.fullmatch(text):
                raise InvalidInput(
                    f"{key} {text[:80]!r} is not a valid name",
                    remedy="A name has 1 to 63 characters from a-z, 0-9, '.', '_' and '-'.",
                )
        if self.lifetime not in ("", "detached", "non_detached"):
            raise InvalidInput(f'lifetime must be "detached" or None, not {self.lifetime!r}')
        for key, least in (("max_concurrency", 1), ("max_restarts", -1), ("max_task_retries", -1)):
            if getattr(self, key) < least:
                raise InvalidInput(f"{key} must be at least {least}, not {getattr(self, key)}")


def function_keys(given: dict[str, Any]) -> dict[str, Any]:
    """Return the keys of a remote function's jobs. Raises TypeError or InvalidInput."""
    own, job = _split(given, _OF_FUNCTIONS)
    if retries := own.pop("max_retries", 0):  # as in Ray, an exception is final
        own = {"retry": attempts(retries), "retry_for": ["SystemExit"]} | own
    return job | own


def attempts(repeats: int) -> dict[str, Any]:
    """Return the `retry` of a job that starts again at once after a crash. -1 is no limit."""
    most = 1000 if repeats < 0 else min(repeats + 1, 1000)
    return {"max_attempts": most, "delay": "100ms", "max_delay": "10s"}


def _split(given: dict[str, Any], own: tuple[str, ...]) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return the options that are among `own`, and the keys of a job."""
    known = (*own, *_JOB_KEYS, *_RESOURCES)
    for key in given.keys() - known:
        hint = f"; {_ELSEWHERE[key]}" if key in _ELSEWHERE else did_you_mean(key, known)
        raise TypeError(f"unknown option {key!r}{hint}")
    chosen = {key: each for key, each in given.items() if each is not None}
    job = {key: each for key, each in chosen.items() if key in _JOB_KEYS}
    if resources := {key: chosen[ray] for ray, key in _RESOURCES.items() if chosen.get(ray)}:
        if isinstance(gpus := resources.get("gpu"), float):
            resources["gpu"] = _whole(gpus)
        job["resources"] = {**job.get("resources", {}), **resources}
    return {key: each for key, each in chosen.items() if key in own}, job


def _whole(gpus: float) -> int:
    if not gpus.is_integer():
        raise InvalidInput(
            f"num_gpus must be a whole number, not {gpus}",
            remedy='To share a GPU, reserve its memory: resources={"gpu": {"memory": "8GB"}}.',
        )
    return int(gpus)
