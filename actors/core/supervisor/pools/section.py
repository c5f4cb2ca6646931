"""The base of all sections of a pool's settings."""

from __future__ import annotations

from collections.abc import Iterator

import msgspec


class Section(
    msgspec.Struct, frozen=True, kw_only=True, forbid_unknown_fields=True, omit_defaults=True
):
    """A mapping of `execution.pools.NAME`.

    Defaults are not encoded, so a job supervisor of an earlier release reads the settings as long
    as they use no newer key.
    """

    def problems(self) -> Iterator[tuple[str, str]]:
        """Yield (key, remedy) for each of its own values that can't be used."""
        yield from ()

    def sections(self, path: str) -> Iterator[tuple[str, Section]]:
        """Yield this section and all sections within it, each with its path."""
        yield path, self
        for name in self.__struct_fields__:
            if isinstance(value := getattr(self, name), Section):
                yield from value.sections(f"{path}.{name}")
