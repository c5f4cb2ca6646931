"""Choose the cluster that gets the calls to a warm class."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final

from jobd.cli.base.discovery import Found, Given, discover
from jobd.cli.base.failure import UNREACHABLE, USAGE, Failure

_NAMING_A_URL: Final = ("JOBD_URL", "JOBD_DATA", "JOBD_CONTEXT")


class Destination:
    """The cluster that jobctl would use with these `JOBD_` variables, without its default port.

    Once a context or a data directory has been found, it stays chosen. Otherwise a later
    `jobctl context use`, or a new local node, would redirect the calls of a running program.
    """

    def __init__(self, variables: Mapping[str, str]) -> None:
        self._variables = dict(variables)
        self._chosen = Given()

    def locate(self) -> Found:
        """Return the cluster's nodes as they are now. Raises Failure."""
        env = {name: each for name, each in os.environ.items() if not name.startswith("JOBD_")}
        env |= self._variables
        if env.get("JOBD_ADDRESS") and not any(map(env.get, _NAMING_A_URL)):
            raise Failure(
                "JOBD_ADDRESS names a cluster port, but calls to a server need the HTTP API",
                remedy="Also set JOBD_URL to the URL of a node in that cluster.",
                exit_code=USAGE,
            )
        found = discover(self._chosen, env)
        if found.source == "default":
            raise Failure(
                "no node was found",
                remedy="Run `jobctl login` or `jobd start`, or set JOBD_URL or JOBD_DATA.",
                exit_code=UNREACHABLE,
            )
        if found.source.startswith("context "):
            self._chosen = Given(context=found.source.removeprefix("context "))
        elif found.source != "given":
            self._chosen = Given(data=str(Path(found.source).absolute()))
        return found
