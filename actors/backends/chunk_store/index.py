"""The tables of the chunk store, and the queries that follow a set from its root to its chunks."""

from __future__ import annotations

import sqlite3
from collections.abc import Container
from pathlib import Path
from typing import Final

INDEX: Final = "index.sqlite"

# An edge leads from a root to a page, from a page to a chunk of a file, or from a temporary name
# to a chunk. Sets that share a page share its edges, so a small change adds few rows.
_SCHEMA: Final = """
PRAGMA auto_vacuum = FULL;
PRAGMA journal_mode = WAL;
PRAGMA synchronous = FULL;
PRAGMA journal_size_limit = 8388608;
BEGIN;
CREATE TABLE IF NOT EXISTS chunk (digest BLOB PRIMARY KEY, size_bytes INT NOT NULL) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS small (digest BLOB PRIMARY KEY, data BLOB NOT NULL);
CREATE TABLE IF NOT EXISTS edge (
    parent BLOB, child BLOB, size_bytes INT NOT NULL, PRIMARY KEY (parent, child)
) WITHOUT ROWID;
CREATE INDEX IF NOT EXISTS edge_by_child ON edge (child);
CREATE TABLE IF NOT EXISTS pin (
    digest BLOB PRIMARY KEY, used_ms INT NOT NULL, is_marked INT NOT NULL DEFAULT 0
) WITHOUT ROWID;
CREATE TABLE IF NOT EXISTS released (digest BLOB PRIMARY KEY) WITHOUT ROWID;
COMMIT;
"""

# The pin that a released set leaves behind stands for no transfer.
TRANSFERS: Final = "SELECT count(*) FROM pin WHERE NOT is_marked AND digest NOT IN released"

IS_MARKED: Final = "SELECT 1 FROM pin WHERE digest = ? AND is_marked"

COLLECTED: Final = """
SELECT digest, used_ms, (SELECT total(size_bytes) FROM edge WHERE parent = digest)
FROM pin WHERE substr(digest, 1, length(:prefix)) = :prefix
"""

MISSING_CHILDREN: Final = """
SELECT child, size_bytes FROM edge WHERE parent = ? AND child NOT IN (SELECT digest FROM chunk)
"""

MARK_IF_COMPLETE: Final = """
UPDATE pin SET is_marked = 1
WHERE digest = :set AND digest IN (SELECT digest FROM chunk) AND NOT EXISTS (
    SELECT 1 FROM edge AS page LEFT JOIN edge AS piece ON piece.parent = page.child
    WHERE page.parent = :set AND (
        page.child NOT IN (SELECT digest FROM chunk)
        OR piece.child IS NOT NULL AND piece.child NOT IN (SELECT digest FROM chunk)
    )
)
"""

DAMAGED_SETS: Final = """
WITH RECURSIVE broken (digest) AS (
    SELECT digest FROM pin WHERE is_marked AND digest NOT IN (SELECT digest FROM chunk)
    UNION SELECT parent FROM edge WHERE child NOT IN (SELECT digest FROM chunk)
    UNION SELECT parent FROM edge JOIN broken ON child = broken.digest
)
SELECT digest FROM pin WHERE is_marked AND digest IN broken
"""

# The parameter is a JSON array of the digests of sets.
FREED_BY: Final = """
WITH RECURSIVE kept (digest) AS (
    SELECT digest FROM pin WHERE lower(hex(digest)) NOT IN (SELECT value FROM json_each(?))
    UNION SELECT child FROM edge JOIN kept ON parent = kept.digest
)
SELECT total(size_bytes) FROM chunk WHERE digest NOT IN kept
"""

# Each run removes one level of the edges that no pin reaches.
DELETE_LOOSE_EDGES: Final = """
DELETE FROM edge WHERE parent IN (
    SELECT parent FROM (SELECT DISTINCT parent FROM edge)
    WHERE parent NOT IN (SELECT digest FROM pin) AND parent NOT IN (SELECT child FROM edge)
)
"""

LOOSE_CHUNKS: Final = """
SELECT digest, size_bytes FROM chunk
WHERE digest > ? AND digest NOT IN (SELECT digest FROM pin)
    AND digest NOT IN (SELECT child FROM edge)
ORDER BY digest LIMIT ?
"""


def keep_only(index: sqlite3.Connection, sets: Container[str]) -> None:
    """Delete everything but these sets from a copy of the index."""
    with index:
        pins = index.execute("SELECT digest FROM pin").fetchall()
        others = [row for row in pins if row[0].hex() not in sets]
        index.executemany("DELETE FROM pin WHERE digest = ?", others)
        while index.execute(DELETE_LOOSE_EDGES).rowcount:
            pass
        loose = index.execute(LOOSE_CHUNKS, (b"", -1)).fetchall()
        index.executemany("DELETE FROM chunk WHERE digest = ?", (row[:1] for row in loose))
        index.execute("DELETE FROM small WHERE digest NOT IN (SELECT digest FROM chunk)")


def open_index(directory: Path) -> sqlite3.Connection:
    """Open the index for writing, and create it if it is missing. Every commit is durable."""
    connection = sqlite3.connect(directory / INDEX, check_same_thread=False)
    try:
        connection.executescript(_SCHEMA)
    except sqlite3.Error:
        connection.close()
        raise
    return connection
