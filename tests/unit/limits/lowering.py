"""The mark `limits`, with which a test names the limits that it reaches.

`@pytest.mark.limits(SCHEDULES=2)` lowers a limit in this process, before the test's fixtures start.
`@pytest.mark.limits("TASKS")` names a limit that the test reaches without that help.
"""

from __future__ import annotations

import sys
from collections.abc import Iterator
from contextlib import contextmanager

from actors import limits


@contextmanager
def lowered(**values: float) -> Iterator[None]:
    """Change limits for a while, also in the modules that import them by name."""
    before = {name: getattr(limits, name) for name in values}
    _set(values)
    try:
        yield
    finally:
        _set(before)


def _set(values: dict[str, float]) -> None:
    for name, value in values.items():
        old = getattr(limits, name)
        for module_name, module in sys.modules.copy().items():
            if module_name.startswith(("actors.", "jobd.")) and vars(module).get(name) is old:
                setattr(module, name, value)
