"""How `jobctl` shows deployed apps."""

from __future__ import annotations

from typing import Final

from jobd.cli.base.health_columns import health_text
from jobd.cli.base.output import Column, age, print_one
from jobd.cli.base.session import Session
from jobd.client.endpoints import Ops

COLUMNS: Final[tuple[Column, ...]] = (
    ("NAME", lambda item: item["name"]),
    ("VERSION", lambda item: f"{item['version']}{'' if item['checked'] else ' (unchecked)'}"),
    ("FUNCTIONS", lambda item: str(len(item["functions"]))),
    ("DEPLOYED", lambda item: age(item["deployed_at"])),
    ("HEALTH", lambda item: item["warning"] or health_text(item)),
)


def show(session: Session, name: str, *, form: str) -> None:
    """Show the current version of an app, and its functions."""
    print_one(form, session.client.call(Ops.get_app(name)), name=f"app/{name}")
