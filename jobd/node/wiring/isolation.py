"""List the paths that a node shows to isolated jobs, and those that it hides from them."""

from __future__ import annotations

import os
from pathlib import Path

from actors.backends.engines.container_engine import engine_sockets
from actors.core.supervisor.isolation import IsolationRules
from actors.core.supervisor.launch import Isolation
from jobd.node.config import Config
from jobd.system.user_folders import config_folder


def isolation_rules(config: Config, config_file: Path | None, data: Path) -> IsolationRules:
    """Return the rules of a node. Its user's home is hidden, even if containers may mount it."""
    containers, home = config.execution.container, os.path.realpath(Path.home())
    sockets = (each.partition("://")[2] for each in engine_sockets(containers.address, os.environ))
    own = (data, config_file, config_folder(os.environ), config.http.tls.key, home, *sockets)
    shared = (os.path.normpath(root) for root in containers.rules.volume_roots)
    paths = Isolation(
        data=os.path.realpath(data),
        shared=tuple(root for root in shared if os.path.realpath(root) not in (home, "/")),
        hidden=tuple(os.path.realpath(path) for path in own if path),
    )
    return IsolationRules(paths, config.execution.isolate)
