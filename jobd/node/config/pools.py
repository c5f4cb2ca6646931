"""Check the section `execution.pools` of a node's configuration."""

from __future__ import annotations

from collections.abc import Mapping

from actors.core.spec.quantity import size
from actors.core.supervisor.pools.settings import PoolSettings
from actors.errors import ConfigError
from actors.limits import POOLS
from actors.model.ids import NAME_RE


def check_pools(pools: Mapping[str, PoolSettings]) -> None:
    """Raise ConfigError for a pool that can't be used."""
    if len(pools) > POOLS:
        raise ConfigError(
            f"execution.pools has {len(pools)} pools", remedy=f"give at most {POOLS} (POOLS)"
        )
    for name, pool in pools.items():
        if not NAME_RE.fullmatch(name):
            raise ConfigError(
                f"execution.pools: {name!r} is not a valid name",
                remedy="give up to 63 lowercase letters, digits, dots, hyphens and underscores",
            )
        problems = [
            (f"{path}.{key}".rstrip("."), remedy)
            for path, section in pool.sections(f"execution.pools.{name}")
            for key, remedy in section.problems()
        ]
        if pool.largest.memory is not None and not size(pool.largest.memory):
            problems.append((f"execution.pools.{name}.largest.memory", "give a size such as 64GiB"))
        if problems:
            key, remedy = problems[0]
            raise ConfigError(f"{key} is not valid", remedy=remedy)
