"""Generate `http.md` and `openapi.json` from the route table, and `jobctl.md` from click."""

from __future__ import annotations

import json
import re
from collections.abc import Iterator

import click
import msgspec

from jobd.api.base.problem import STATUS
from jobd.api.routing.query import ReadQuery
from jobd.api.routing.route import Route
from jobd.cli.__main__ import cli
from jobd.cli.base import failure
from jobd.node.http.app import route_table
from jobd.node.http.openapi import openapi

HTTP = """# HTTP API

A node serves a JSON API under `/api/v1`, on 127.0.0.1:8080 unless you set `--http`. This page
describes the conventions and lists the routes. `GET /api/v1/openapi.json` describes every type.

## Authentication

Send `Authorization: Bearer jobd_<id>_<secret>`. A request without a valid token gets 401, and a
token without the route's scope gets 403. On its first start, a node writes a token with every scope
to `<data>/admin.token`. A [narrow token](../operations/security.md#narrow-tokens) can use only the
routes that are marked `narrow`, and only for its grants and its own runs.

| scope | allows you to |
|---|---|
| `read` | see jobs, logs, events and other data, but not secrets |
| `run` | submit, cancel and retry jobs |
| `write` | change anything else; objects that start jobs or send secrets also need `run` |
| `host` | with `run`, submit and change work that isn't [confined](access.md#without-host) |
| `admin` | do all of the above, manage tokens and secrets, and query the history |

The `Host` header of every request must be 127.0.0.1, localhost, [::1], the host in `http.bind` or
one of `http.allowed_hosts`. Cross-site requests and requests with a foreign `Origin` get 403,
unless they go to a server with a bearer token and without cookies.
CORS is not supported.

## Requests and responses

- **Bodies** are JSON, with a matching `Content-Type`. A job spec may also be `application/yaml`,
  and a value under `/kv` may be any bytes. A body over the route's [limit](limits.md), usually
  `BODY_BYTES`, is rejected with 413 before it is read. A route that takes no body rejects one
  with 400.
- **Errors** are RFC 9457 problems (`application/problem+json`). `type` is
  `urn:jobd:problem:<code>` with a [code](#problems), `detail` is the cause, `remedy` says what to
  do, and `instance` is the request's id. For an invalid spec, `errors` lists every problem as
  `{path, line, column, message}`.
- **Lists** have the form `{items, next_cursor}`. To get the next page, pass `next_cursor` as
  `cursor` with the same filters, until it is null. `limit` is 1 to 500.
- **Filters** with the same name are combined with OR, and different filters with AND:
  `label=team=a&label=team=b&label=zone=x` means (team a or b) and zone x. `since` and `until` take
  an RFC 3339 timestamp, or a duration before now such as `10m`.
- **Nodes** can be given by id or by name, in a path, a query or a body. If a lost node shares its
  name with one that is up, the name means the latter, but a removal then needs the id.
- **Waiting.** `GET /jobs/{id}?wait=30s&until=terminal` responds when the job reaches that state.
  If the wait (at most 60s) runs out first, it responds with the job's current state.
- **Compression.** JSON responses of 1 KiB or more are compressed with gzip or deflate if your
  `Accept-Encoding` allows it. Streams, files and confidential responses are never compressed.
  Compressed request bodies get 415, except those of webhooks.

## Revisions and conditional requests

Every response has the header `X-JobD-Revision`. A single object also has its revision as a strong
`ETag`, which ends in `-gzip` or `-deflate` if the response is compressed. The revision of a fan-out
is the highest of its own and those of its tasks.

A read with `If-None-Match` gets 304 if the object is still at that revision. To make a write
conditional, send `If-Match` with one or more revisions (or `*` for any), or `If-None-Match: *` to
require that the object doesn't exist. If the condition fails, you get 412 with the current
`revision`.

## Consistency

Any node of a cluster can serve any request. Choose how current a read must be with `consistency`:

| `consistency` | the response reflects |
|---|---|
| `local` (default) | this node's state; the node catches up before it returns 404 |
| `session` | all that you have seen or written on any node; requires `min_revision` |
| `linearizable` | every write acknowledged before the read began; costs an extra round trip |

Set `min_revision` to the last `X-JobD-Revision` that you received. The node waits up to 10 s to
apply that revision, and returns 503 if it can't. Writes also accept `min_revision`, so that their
response includes what you have already seen.

Writes are always decided on the latest state. A node catches up with all earlier writes before it
rejects a write or finds that there is nothing to do. A single node applies a write before it
responds.

Some data is stored on only some nodes:

- A job's log and artifacts are fetched from the node that ran the job, or from a voter that
  has a copy. While neither is reachable, you get 503 `node_unreachable`, which names the node.
- Events that this node no longer has come from another node, or else from
  [the history](../operations/history.md).
- `/actors` lists the actors of the responding node, or of the node that `node` names.
  `/actors/ADDRESS` adds that actor's [report](actors.md#reports).

A node that has no contact with a majority of the voters still serves reads from its own state.
`X-JobD-Stale` says for how many milliseconds it has been cut off. After the failure timeout (5 s),
it rejects writes and linearizable reads with 503 `no_quorum` and `accepted: false`, which means
that nothing was submitted. A write that was already submitted gets 503 `outcome_unknown`, and
`/readyz` returns 503.

## Idempotency

Every write accepts an `Idempotency-Key`, which makes it safe to repeat the request on any node. For
submissions, retries, batches, custom events and new tokens, JobD stores the key for 24 hours:

| request | response |
|---|---|
| the first | 202 or 201 |
| a repeat | 200 with the first response and `Idempotent-Replayed: true` |
| a repeat while the first is in progress | 409 `in_flight` with `Retry-After` |
| the same key with a different body | 422 |

A batch counts as a repeat if its first job does. A replayed token comes without its
text, which JobD doesn't store: revoke the token by its id and create another. Other writes (put,
delete, cancel and revoke) need no stored key, because repeating them changes nothing. A repeat may
get 404 or 412 where the first request got 204.

If you send no key, the node generates one and returns it. A job's generated key is its id, and is
valid for as long as the job is kept. Other generated keys are valid for a minute. If the outcome of
a write is unknown, you get 503 with `accepted: unknown`, `idempotency_key` and `job_id`: repeat the
request with that key. You can also generate such a key yourself, as a lowercase ULID of the current
time, as JobD's clients do. Unless it becomes a job's id, it is stored for 24 hours, or for ten
minutes once its token has half of [`IDEMPOTENCY_KEYS_PER_TOKEN`](limits.md). A key that you make
from the id of an existing job or run is always stored for 24 hours.

## Rate limits

Each token, and each address without a token, may send [`REQUESTS_PER_S`](limits.md) requests per
second. `RateLimit` and `RateLimit-Policy` show how many remain. Further requests get 429 with
`Retry-After`.

Requests with invalid credentials get 401 up to `REFUSED_PER_S` per address, and 429 beyond that.
Valid credentials from the same address still work. Clients that are too slow to send a request or
to read a response are disconnected after the times listed in [Limits](limits.md).

## Streams

Streams use server-sent events, and a node serves up to 5,000 at once. To resume after any id, send
`Last-Event-ID`, or `after=` for events. A `gap` event marks items that are no longer stored. After
15 s of silence, a `heartbeat` event without an id shows that the stream is alive. A stream ends
when its token is revoked or expires. `/events/stream` takes any number of `types=`, which may be
globs.

## Job logs

A log record holds whole lines with their newlines, or part of a longer line (`partial`). It has
`text`, or `base64` if the bytes are not UTF-8. Joining the records of one output stream gives
exactly what the job wrote to it.

`/logs/stream` sends the attempts in order and, for a fan-out, one task after another. It closes
with an `end` event that contains the finished job. A client that reconnects after that gets 204,
which stops an `EventSource`. The `message` of a `notice` event reports an interruption, a hold or a
continuation.

An `unreachable` event means that an attempt's `node` can't be reached, and `from` is the first
missing record. The stream skips the attempt if it has finished. If the attempt is still running,
the stream continues when the node is back.

`/logs/pages` doesn't wait for output. It sends each task's log so far as `page` events, and closes
with `end`, or with a `problem` if a page can't be read.

## Problems

| code | status | title |
|---|---|---|
"""

JOBCTL = """# jobctl

`jobctl` is the command-line client for a node's [HTTP API](http.md).

## How jobctl finds a node

jobctl uses the first of these that is set:

1. `--url`, `--data` or `--context`, in that order
2. `JOBD_URL`, `JOBD_DATA` or `JOBD_CONTEXT`, in that order
3. the current context in `~/.config/jobd/config.toml`, unless it is `local`
4. a node on this machine: the node in `./jobd-data`, then your own node as recorded in
   `$XDG_RUNTIME_DIR/jobd/node.json`, then 127.0.0.1:8080

The token comes from `--token`, from `JOBD_TOKEN`, or from the context or data directory, in that
order. If you give a token but no URL, it is sent only to
[a node on this machine](access.md#where-clients-send-your-token).

With a context from [`jobctl login`](../operations/remote-access.md), jobctl trusts only the
cluster's certificate authority. For a URL that you give, `JOBD_CA` can name its PEM file.

A URL without a scheme means HTTPS, except on loopback. `--url`, `JOBD_URL` and a context can have
several URLs, separated by commas. If a node is unreachable or unavailable, jobctl tries the next.
If you give only one URL, jobctl asks that node for the others before it submits or follows a job,
so that it can continue on another node with the same idempotency key.

## Output

Data is printed to stdout, and messages to stderr. Choose the format with
`-o table|wide|json|yaml|name`. `json` prints the API response unchanged. Color is used only on a
terminal, and never if `NO_COLOR` is set.

## Spellings from other tools

jobctl accepts many spellings from gh, Docker, kubectl and systemctl, such as `jobctl secrets list`,
`jobctl apply etl.yaml` and `jobctl ps --json`. It does so only if the line is otherwise invalid and
has one meaning. For a typo, or a verb with several meanings such as `stop` or `rm`, it suggests
commands and runs nothing. In scripts, use the spellings on this page.

## Job names

You can [refer to a job](../guides/jobctl.md#refer-to-a-job) by its id, a part of its id or its
[name](names.md). In commands that only read, a name selects its newest job, preferably from your
folder. In commands that change a job, the name must be unambiguous.

## Exit codes

| code | meaning |
|---|---|
| 0 | The command succeeded. |
"""
OWN = (
    "| the job's exit code | Returned by `run`, `job wait`, `--wait` and `--follow`. It is 124 if"
    " the job timed out, 128+n if signal n killed it, 70 if it was interrupted or lost, and"
    " 130 if it was cancelled. |\n"
)
CODES = {
    "CHANGE_FAILED": "An upgrade, a change of settings or a restart of a node failed.",
    "USAGE": "The command line is invalid.",
    "NOT_FOUND": "Nothing has that id or name, or some data is gone.",
    "UNREACHABLE": "No node is reachable.",
    "SERVER_ERROR": "The node failed, or is temporarily rejecting the request.",
    "OUTPUT_LOST": "The output could not be written.",
    "WAITED_OUT": "The command timed out while waiting.",
    "CONFLICT": "The request conflicts with the current state.",
    "CREDENTIAL": "The token is missing or invalid, or lacks the required scope.",
    "INVALID_SPEC": "The spec is invalid. Each problem is listed with its location.",
}
WIDTH = 96


def http_page() -> str:
    """Return the body of docs/reference/http.md."""
    page = HTTP
    for code, (status, title) in sorted(STATUS.items(), key=lambda item: (item[1], item[0])):
        page += f"| `{code}` | {status} | {title} |\n"
    page += "\n## Routes\n\n"
    page += (
        "Reads also accept `min_revision` and `consistency`. Writes also accept `min_revision`.\n\n"
    )
    page += (
        "| route | scope | purpose | parameters | body | response |\n|---|---|---|---|---|---|\n"
    )
    for path, route in route_table():
        shown = re.sub(r"{(\w+):[^}]*}", r"{\1}", path)
        cells = (
            f"`{route.method} {shown}`",
            f"{route.scope}, or narrow" if route.subject else route.scope,
            route.summary,
            _parameters(route),
            _type(route.body),
            f"{route.status} {_type(route.returns)}".strip(),
        )
        page += f"| {' | '.join(cells)} |\n"
    return page


def openapi_page() -> str:
    """Return tests/unit/http/openapi.json: it shows changes of the API to reviewers."""
    document = openapi(route_table(), "golden")
    return json.dumps(document, indent=1, ensure_ascii=False, sort_keys=True) + "\n"


def jobctl_page() -> str:
    """Return the body of docs/reference/jobctl.md."""
    page = JOBCTL + OWN
    for name, means in CODES.items():
        page += f"| {getattr(failure, name)} | {means} |\n"
    page += "\n## Commands\n"
    for path, command in _commands(cli, ()):
        context = click.Context(
            command, info_name=" ".join(("jobctl", *path)), terminal_width=WIDTH
        )
        page += f"\n### jobctl {' '.join(path)}\n\n```text\n{command.get_help(context)}\n```\n"
    return page


def _parameters(route: Route) -> str:
    everywhere = {field.name for field in msgspec.structs.fields(ReadQuery)}
    fields = msgspec.structs.fields(route.query)
    return " ".join(f"`{f.encode_name}`" for f in fields if f.name not in everywhere)


def _type(type_: object) -> str:
    if type_ is None:
        return ""
    if type_ is bytes:
        return "bytes"
    if isinstance(type_, type) and issubclass(type_, msgspec.Struct):
        return f"`{type_.__name__}`"
    return "JSON"


def _commands(
    group: click.Group, path: tuple[str, ...]
) -> Iterator[tuple[tuple[str, ...], click.Command]]:
    for name, command in sorted(group.commands.items()):
        if isinstance(command, click.Group):
            yield from _commands(command, (*path, name))
        elif not command.hidden:
            yield (*path, name), command
