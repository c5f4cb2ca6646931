"""Tell a node about a project's indexes, through uv's variables.

A lock file has the address of each package. But uv still needs the indexes for their credentials,
for build tools and for added dependencies.
"""

from __future__ import annotations

import re
from collections import Counter
from collections.abc import Sequence
from typing import Any, Final, NamedTuple

_SENDABLE: Final = re.compile(r"([\w.-]+=)?https?://[^/@]+(/|$)")


class Indexes(NamedTuple):
    """Each index is a URL or NAME=URL. The name selects uv's variables for credentials."""

    extra: tuple[str, ...] = ()
    default: str = ""
    links: tuple[str, ...] = ()  # pages that list files
    is_ordered: bool = False  # otherwise the newest version on any index wins, as with pip

    def unsendable(self) -> list[str]:
        """Return the indexes that are local or have credentials, without the credentials."""
        urls = (*self.extra, self.default, *self.links)
        return [url.rpartition("@")[2] for url in urls if url and not _SENDABLE.match(url)]

    def variables(self) -> dict[str, str]:
        """Return the variables with which uv uses these indexes."""
        strategy = "unsafe-first-match" if self.is_ordered else "unsafe-best-match"
        variables = {
            "UV_DEFAULT_INDEX": self.default,
            "UV_INDEX": " ".join(self.extra),
            "UV_INDEX_STRATEGY": strategy if self.extra else "",
            "UV_FIND_LINKS": ",".join(self.links),
        }
        return {name: value for name, value in variables.items() if value}


def locked_indexes(registries: list[str], settings: Sequence[dict[str, Any]]) -> Indexes:
    """Return the indexes for the registry of each locked package, as uv's settings declare them.

    Without a declared default, the undeclared registry with the most packages is the default.
    """
    used = {_plain(url): url for url, _ in Counter(registries).most_common()}
    declared: dict[str, dict[str, Any]] = {}
    pages: set[str] = set()
    for table in settings:
        declared |= {_plain(index["url"]): index for index in table.get("index", ())}
        pages.update(map(_plain, table.get("find-links", ())))
    flat = pages | {url for url, index in declared.items() if index.get("format") == "flat"}
    others = [url for url in used if url not in declared and url not in pages]
    defaults = [url for url in declared if declared[url].get("default") and _SENDABLE.match(url)]
    default = next(iter(defaults or others), "")
    extra = [url for url in (*declared, *others) if url in used and url != default]

    def named(url: str) -> str:
        return f"{name}={url}" if (name := declared.get(url, {}).get("name")) else url

    return Indexes(
        extra=tuple(map(named, extra)),
        default=named(default),
        links=tuple(written for url, written in used.items() if url in flat),
        # An explicit index has no priority. PyTorch's also has old copies of PyPI's packages.
        is_ordered=not all(declared.get(url, {}).get("explicit") for url in extra),
    )


def _plain(url: str) -> str:
    return re.sub(r"(?<=://)[^/]*@", "", url).rstrip("/")
