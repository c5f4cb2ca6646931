"""The rules are tested with jobctl in this process, against the in-memory node."""

from tests.unit.cli.conftest import jobctl, served

__all__ = ["jobctl", "served"]
