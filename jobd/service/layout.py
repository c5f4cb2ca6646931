"""Where the service keeps its files: in system folders for root, and at home for other users."""

from __future__ import annotations

import os
from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple

from msgspec.structs import replace

from actors.errors import ConfigError
from jobd.discovery import SYSTEM_DATA
from jobd.node import config as configuration
from jobd.node.config import Config, NodeSection
from jobd.system.user_folders import SYSTEM_HOME, config_folder, state_folder

UNIT: Final = "jobd.service"
SOCKET_UNIT: Final = "jobd.socket"


class Layout(NamedTuple):
    """The files of one kind of installation.

    Only a system service has polkit rules, and a `home` for its user. The user of a service from an
    earlier release has the data directory as its home, and keeps that home.
    """

    is_system: bool
    config: Path
    default_data: Path
    unit: Path
    polkit_rule: Path | None = None
    old_polkit_rule: Path | None = None
    home: Path | None = None
    root: Path | None = None  # of the machine, if the installer may change AppArmor's profiles

    @property
    def socket_unit(self) -> Path:
        """The unit that opens port 80 for `--acme`."""
        return self.unit.with_name(SOCKET_UNIT)

    def load_config(self) -> Config:
        """Return the service's configuration, with its data directory. Raises ConfigError."""
        return self.with_data(
            configuration.load(self.config if self.config.exists() else None, {}, {})
        )

    def with_data(self, config: Config) -> Config:
        """Give a configuration the default data directory if it has none. Raises ConfigError."""
        if config.node.data == NodeSection().data:
            return replace(config, node=replace(config.node, data=str(self.default_data)))
        if not Path(config.node.data).is_absolute():
            message = f"node.data (from {self.config}) is a relative path"
            raise ConfigError(message, remedy="A service needs an absolute path.")
        return config


SYSTEM: Final = Layout(
    is_system=True,
    config=Path("/etc/jobd.yaml"),
    default_data=SYSTEM_DATA,
    unit=Path("/etc/systemd/system", UNIT),
    polkit_rule=Path("/etc/polkit-1/rules.d/50-jobd.rules"),
    old_polkit_rule=Path("/etc/polkit-1/localauthority/50-local.d/jobd.pkla"),
    home=SYSTEM_HOME,
    root=Path("/"),
)


def own_layout(environment: Mapping[str, str]) -> Layout:
    """Return the layout of the service that this user installs."""
    return SYSTEM if os.geteuid() == 0 else user_layout(environment)


def user_layout(environment: Mapping[str, str]) -> Layout:
    """Return the layout of a user's service, by the XDG Base Directory Specification."""
    config = config_folder(environment)
    return Layout(
        is_system=False,
        config=config / "node.yaml",
        default_data=state_folder(environment),
        unit=config.parent / "systemd" / "user" / UNIT,
    )
