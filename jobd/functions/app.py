"""`jobd.App`: the functions, servers and schedules that share their code and their settings.

Like `function.py`, this module is imported by jobs, so it loads the others only on demand.
"""

from __future__ import annotations

import re
from collections.abc import Callable, Coroutine, Mapping
from typing import TYPE_CHECKING, Any, ClassVar, ParamSpec, TypeVar, overload

from actors.core.python.app_name import APP, APP_NAME
from actors.core.python.inlined import inlined
from actors.core.python.loading import loading
from jobd.functions.app_keys import AppKeys, member_name
from jobd.functions.function import JobDecorator, JobFunction
from jobd.functions.server import server
from jobd.functions.spec_keys import name_for

if TYPE_CHECKING:
    from typing import Unpack  # a pool may run Python 3.10

    from jobd.functions.app_deployment import Change
    from jobd.functions.options import AppOptions, JobOptions, ServerOptions

P = ParamSpec("P")
R = TypeVar("R")
T = TypeVar("T")


class App:
    """An application. `defaults` are spec keys for all of its functions and servers.

    The app's code is uploaded once for each process. Its functions run in reused workers, unless
    they have `reuse=False`. With a GPU, they need `reuse=True`. With `deployed`, `submit` sends no
    code, and calls the version that `deploy` has stored. Raises ValueError for an unusable name.
    """

    _given_to_deploy: ClassVar[dict[str, Any]] = {}  # the flags of `jobctl app deploy`, as keys

    def __init__(
        self, name: str, *, deployed: bool = False, **defaults: Unpack[AppOptions]
    ) -> None:
        if not re.fullmatch(APP_NAME, name):
            raise ValueError(
                f"{name!r} can't name an app; use up to 31 lowercase letters, digits, _ and -"
            )
        self._keys = AppKeys(name, deployed=deployed)
        self._defaults = {**defaults, **self._given_to_deploy, APP: self._keys}
        self._functions: dict[tuple[str, str], JobFunction[..., Any, Any]] = {}
        self._schedules: dict[str, dict[str, Any]] = {}
        self._servers: dict[str, type] = {}

    @property
    def name(self) -> str:
        """The app's name. In a job of a deployed version, it is the name of that deployment."""
        return self._keys.name

    def __repr__(self) -> str:
        return f"<jobd.App {self.name}>"

    @overload
    def job(
        self, function: Callable[P, Coroutine[Any, Any, R]], /, **keys: Unpack[JobOptions]
    ) -> JobFunction[P, R, Coroutine[Any, Any, R]]: ...

    @overload
    def job(
        self, function: Callable[P, R], /, **keys: Unpack[JobOptions]
    ) -> JobFunction[P, R, R]: ...

    @overload
    def job(self, /, **keys: Unpack[JobOptions]) -> JobDecorator: ...

    def job(self, function: Any = None, /, **keys: Any) -> Any:
        """Do the same as `jobd.job`, with the app's defaults. Mappings are merged."""
        if function is None:
            return lambda decorated: self.job(decorated, **keys)
        made: Any = JobFunction(function, {})  # which checks the function
        own = self._keys.members[member_name(made)] = {"name": name_for(made)} | keys
        made._keys = self._keys.of_function(self._defaults, own)
        self._functions[made.__module__, made.__name__] = made
        inlined.functions[self.name, made.__name__] = made
        return made

    @overload
    def server(self, cls: type[T], /, **keys: Unpack[ServerOptions]) -> type[T]: ...

    @overload
    def server(self, /, **keys: Unpack[ServerOptions]) -> Callable[[type[T]], type[T]]: ...

    def server(self, cls: Any = None, /, **keys: Any) -> Any:
        """Do the same as `jobd.server`, with those of the app's defaults that suit a server."""
        if cls is None:
            return lambda decorated: self.server(decorated, **keys)
        own = self._keys.members[member_name(cls)] = {"name": name_for(cls)} | keys
        keys = self._keys.of_server(self._defaults, own)
        if repr(known := self._servers.get(keys["name"], cls)) != repr(cls):
            raise ValueError(f"{known} is already named {keys['name']}; give {cls} another `name`")
        self._servers[keys["name"]] = server(cls, **keys)
        return cls

    def schedule(self, name: str, spec: Mapping[str, Any], **trigger: Any) -> None:
        """Declare a schedule for `deploy` to store. Raises TypeError and ValueError.

        `spec` usually comes from `function.spec(...)`. `trigger` has the keys of a spec's trigger:
        `cron` or `every`, and others such as `timezone`.
        """
        if not isinstance(spec, Mapping):
            raise TypeError(f"the schedule {name} needs a spec; pass function.spec(...)")
        if not any(key.startswith(("cron", "every")) for key in trigger):
            raise TypeError(f"the schedule {name} needs `cron` or `every`")
        if loading.is_active:
            return
        own = {"name": name, "labels": {APP: self.name}}
        whole: dict[str, Any] = self._keys.merged(spec, own) | {"trigger": trigger}
        known = self._schedules.get(whole["name"], whole)
        is_same_module = known.get("module") == spec.get("module")
        is_edit = is_same_module and known.get("code") != spec.get("code")
        if known != whole and not is_edit:
            raise ValueError(f"{self.name} already has a schedule {name}")
        self._schedules[whole["name"]] = whole

    def deploy(
        self, *, prune: bool = False, check: bool = False, now: bool = False
    ) -> list[Change]:
        """Store the app's schedules and servers, and print and return the changes.

        With `deployed`, they are part of a new version, which a node checks first, unless you set
        `now`. A version that waits for a sleeping node has no changes yet.
        `prune` deletes those that the app no longer declares, and `check` is as for a server's
        `deploy`. The app's own jobs import this call too, and skip it, because their code may be
        outdated. Raises Conflict if a name is taken, JobFailed if a node can't import the code, and
        the errors of `Client.submit`.
        """
        return self._deploy(by_name=self._keys.deployed, prune=prune, check=check, now=now)

    def _deploy(self, *, by_name: bool, **options: bool) -> list[Change]:
        if loading.is_active or self._keys.has_this_job:
            return []
        if inlined.cluster is not None:
            for name, cls in self._servers.items():
                inlined.cluster.server(name, cls)
            return []
        from jobd.functions.app_deployment import Declared, deploy_app, say
        from jobd.functions.app_version import DeployOptions

        for (_, name), function in self._functions.items():
            if function._keys.get("trigger"):
                remedy = f"store it with Client().submit({name}.spec())"
                say(self.name, f"a deploy leaves out the trigger of {name}; {remedy}")
        functions = list(self._functions.values()) if by_name else None
        declared = Declared(self._defaults, functions, self._schedules, self._servers)
        return deploy_app(self._keys, declared, DeployOptions(**options))
