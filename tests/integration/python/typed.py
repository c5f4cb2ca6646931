"""Functions whose values are converted. Each job imports this file by itself."""

from __future__ import annotations

from dataclasses import dataclass
from datetime import date, timedelta

import jobd


@dataclass
class Stay:
    start: date
    nights: int


@jobd.job
async def end_of(stay: Stay) -> date:
    return stay.start + timedelta(stay.nights) if stay.nights else "never"


def kind_of(day: date) -> str:
    return type(day).__name__
