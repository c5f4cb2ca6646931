"""Convert Kubernetes quantities to the sizes of a spec."""

from __future__ import annotations

import re
from collections.abc import Mapping
from decimal import Decimal
from typing import Any, Final

from jobd.cli.importers.source import text_of

_QUANTITY: Final = re.compile(r"([0-9]{1,15}(?:\.[0-9]{1,9})?)(m|k|[KMGTP]i?|[eE][0-9]{1,2})?")
_FACTORS: Final[Mapping[str, Decimal]] = {
    "": Decimal(1),
    "m": Decimal("0.001"),
    "k": Decimal(1000),
    **{
        f"{letter}{i}": Decimal(base) ** power
        for power, letter in enumerate("KMGTP", 1)
        for i, base in (("i", 1024), ("", 1000))
    },
}


def quantity_of(text: Any) -> Decimal | None:
    """Parse a Kubernetes quantity, such as `250m`, `1.5Gi` or `129e6`."""
    match = _QUANTITY.fullmatch(text_of(text))
    if match is None:
        return None
    number, unit = match.groups(default="")
    if unit[:1] in ("e", "E"):
        return Decimal(number).scaleb(int(unit[1:]))
    return Decimal(number) * _FACTORS[unit]


def bytes_of(text: Any) -> int | None:
    """Return a quantity as a number of bytes."""
    quantity = quantity_of(text)
    return None if quantity is None else int(quantity)
