"""The switch by which `jobd.testing.inline` takes over the calls of this process."""

from __future__ import annotations

from typing import Any, Final


class _Inlined:
    cluster: Any = None  # an `InlineCluster`, which the modules that use it may not import
    functions: Final[dict[tuple[str, str], Any]] = {}  # of the imported apps, for `get_function`


inlined: Final = _Inlined()
