"""Fill a node's default retention, so that it evicts a finished job for each new job.

That takes up to 50,000 jobs, which would run for minutes. Instead, the records of a job that really
ran are copied under other ids. The copies have its revisions, so they count as recorded in the
history, although the history doesn't have them.
"""

from __future__ import annotations

from contextlib import closing

from actors import limits
from actors.backends.replica.state_sqlite import SqliteStateStore
from actors.core.disk.ports import Row
from actors.core.retention.unit import RECORD_BYTES
from actors.model.ids import id_time_ms, make_id
from tests.integration.node_process import NodeProcess, until


def fill(node: NodeProcess) -> None:
    """Restart a node with copies of its last job, and wait until it has evicted the surplus."""
    (job,) = node.call("GET", "/jobs?limit=1")["items"]
    recorded = {"sql": f"from jobs where id = '{job['id']}'"}
    until(lambda: node.call("POST", "/query", recorded)["rows"])
    node.stop()
    with closing(SqliteStateStore.open(node.data / "state.sqlite")) as image:
        stored = image.load()
        rows = [row for row in stored.rows if job["id"] in row.key]
        kept = limits.KEPT_BYTES // sum(RECORD_BYTES + len(row.value or b"") for row in rows)
        count = limits.TERMINAL_KEEP_JOBS + kept + kept // 50
        ids = [make_id(id_time_ms(job["id"]) - 60_000 - 3 * i, i) for i in range(count)]
        image.write(
            [Row(key.replace(job["id"], id_), *rest) for id_ in ids for key, *rest in rows],
            applied_index=stored.applied_index,
            revision=stored.revision,
            sessions=stored.sessions,
            position=stored.position,
        )
        image.flush()
    node.start(timeout_s=300)
    until(lambda: node.call("GET", "/status")["jobs"]["succeeded"] < count, 300)
