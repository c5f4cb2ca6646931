"""Choose the cluster that gets the calls to a warm class."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path

from actors.errors import ActorUnavailable
from jobd.client.job_context import worker_token
from jobd.discovery.choice import DEFAULT, GIVEN, Found, Given, discover


class Destination:
    """The cluster that jobctl would use with these `JOBD_` variables, without its default port.

    Once a context or a data directory has been found, it stays chosen. Otherwise a later
    `jobctl context use`, or a new local node, would redirect the calls of a running program.
    """

    def __init__(self, variables: Mapping[str, str]) -> None:
        self._variables = dict(variables)
        self._chosen = Given()

    def locate(self) -> Found:
        """Return the cluster's nodes as they are now. Raises JobdError."""
        env = {name: each for name, each in os.environ.items() if not name.startswith("JOBD_")}
        env |= self._variables
        if token := worker_token():
            env["JOBD_TOKEN"] = token
        found = discover(self._chosen, env)
        if found.source == DEFAULT:
            raise ActorUnavailable(
                "no node was found",
                remedy="Run `jobctl login` or `jobd start`, or set JOBD_URL or JOBD_DATA.",
                maybe_executed=False,
            )
        if found.source.startswith("context "):
            self._chosen = Given(context=found.source.removeprefix("context "))
        elif found.source != GIVEN:
            self._chosen = Given(data=str(Path(found.source).absolute()))
        return found
