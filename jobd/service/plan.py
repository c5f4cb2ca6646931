"""Work out everything that `jobd install` will write, without changing anything."""

from __future__ import annotations

import os
import tempfile
from collections.abc import Sequence
from pathlib import Path
from typing import NamedTuple

from actors.core.supervisor.machine_variables import machine_variables
from jobd.node import config as configuration
from jobd.node.config import Config, NodeSection
from jobd.node.doctor.network import listen_failure
from jobd.release.installed import lasting_program
from jobd.service.account import service_groups
from jobd.service.acme import check_port_80, socket_file
from jobd.service.apparmor import needed_profile
from jobd.service.layout import Layout
from jobd.service.managed_file import ManagedFile
from jobd.service.remote_upgrades import launcher_command
from jobd.service.settings import config_file
from jobd.service.systemd import Systemd
from jobd.service.unit import OLD_POLKIT_RULE, POLKIT_RULE, unit_text


class Plan(NamedTuple):
    """The files to write, and the node that they describe.

    `command` starts the node. `groups` give a system service access to Docker and GPUs.
    """

    config: Config
    files: list[ManagedFile]
    command: list[str]
    groups: list[str]
    profile: ManagedFile | None = None  # the one among the files that AppArmor has to load

    @property
    def data(self) -> Path:
        """The node's data directory."""
        return Path(self.config.node.data)


def make_plan(
    layout: Layout,
    systemd: Systemd | None,
    public: str,
    *,
    joins: bool,
    remote_upgrades: bool | None = None,
    shares: Sequence[Path] = (),
    local_network: bool | None = None,
    isolate: bool | None = None,
    acme: str | None = None,
) -> Plan:
    """Return the plan for this machine. Raises ConfigError."""
    file = config_file(
        layout,
        public,
        joins=joins,
        is_free=lambda at: not listen_failure(at),
        remote_upgrades=remote_upgrades,
        shares=shares,
        local_network=local_network,
        isolate=isolate,
        acme=acme,
        # With values, because a service doesn't get the environment of this shell.
        inherit_env=[f"{name}={value}" for name, value in machine_variables(os.environ).items()],
    )
    written = _config_after(file)
    config = layout.with_data(written)
    if acme is not None:
        check_port_80(layout, systemd)
    program = lasting_program("jobd")
    command = [str(program), "start", "--config", str(layout.config)]
    if written.node.data == NodeSection().data:
        command += ["--data", config.node.data]
    command = [*launcher_command(config), *command]
    plan = Plan(config, [file], command, list(service_groups()) if layout.is_system else [])
    if systemd is not None:
        if layout.root is not None and (profile := needed_profile(layout.root)):
            plan = plan._replace(files=[file, profile], profile=profile)
        text = unit_text(
            command,
            plan.data,
            is_system=layout.is_system,
            version=systemd.version,
            groups=plan.groups,
            has_profile=plan.profile is not None,
        )
        plan.files.append(ManagedFile(layout.unit, text))
        if config.http.tls.acme and layout.is_system:
            plan.files.append(socket_file(layout))
        rules = (
            (layout.polkit_rule, POLKIT_RULE, "//"),
            (layout.old_polkit_rule, OLD_POLKIT_RULE, "#"),
        )
        for path, rule, comment in rules:
            if path is not None and path.parent.is_dir():
                plan.files.append(ManagedFile(path, rule, comment))
    return plan


def _config_after(file: ManagedFile) -> Config:
    """Return the configuration that the node will read once the file has been written."""
    if file.change == "keep":
        return configuration.load(file.path, {}, {})
    with tempfile.NamedTemporaryFile("w") as copy:
        copy.write(file.text)
        copy.flush()
        return configuration.load(Path(copy.name), {}, {})
