"""Generate the reference of the history's tables from `actors/backends/history/schema.py`."""

from __future__ import annotations

from actors.backends.history.schema import TABLES

HEAD = """# History tables

You can query these tables of [the history](../operations/history.md) with `jobctl sql` or
`POST /api/v1/query`: {names}.
Times are UTC. To see a table's columns on a running node, use `jobctl sql "describe jobs"`.

```console
$ jobctl sql "select name, count(*) as runs, quantile_cont(run_ms, 0.95) as p95_ms from jobs
              where finished_at > now() - interval 1 day group by name order by runs desc"
$ jobctl sql -o csv 'select id, reason, detail from jobs where name = $1' -p backup
```

A query is a single SELECT, `describe` or `show tables`, and needs a token with the scope `admin`.
It can read only these tables: it has no access to files, the network or settings, and can use only
table functions such as `range` and `unnest`. A query is interrupted at its timeout. A result that
exceeds `max_rows` or `QUERY_BYTES` has `truncated` set. Exports and `client.query` then fail,
unless you chose `max_rows`.

To see who ran which jobs, group by `principal`, which is an id from `jobctl token list`. A job that
a schedule, a trigger or a narrow token starts counts under the token that defined the schedule,
trigger or pipeline. `jobctl why run RUN` names the narrow token.
"""

TAIL = """
## If jobs are missing

A node records finished work within 30 minutes, or once 500 jobs and runs are waiting. It also does
so before a query, a backup or a stop. A crash can lose recent `node_samples`, but no job or event.

A separate process owns the database, and the node restarts that process after a failure. Jobs keep
running while the history is down, but `jobd_history_lag_seconds` grows and the node's log gives the
reason. Finished jobs wait to be recorded, up to [a limit](limits.md). Beyond that limit, the oldest
are dropped without being recorded, and counted in `jobd_history_unrecorded_total`.

If the file is damaged, or comes from a newer version or another store, the node renames it to
`jobd.duckdb.aside-<time>`, and starts a new history.
"""


def history_page() -> str:
    """Return docs/reference/history.md."""
    names = ", ".join(f"`{table.name}`" for table in TABLES)
    page = HEAD.format(names=names)
    for table in TABLES:
        page += f"\n## {table.name}\n\n{table.doc}\n\n| column | type | is |\n|---|---|---|\n"
        for column in table.columns:
            page += f"| `{column.name}` | `{column.type}` | {column.doc} |\n"
    return page + TAIL
