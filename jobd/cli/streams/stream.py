"""`jobctl stream`: manage topics, and produce and consume records as lines of JSON."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import contextmanager
from itertools import islice
from typing import IO, TYPE_CHECKING, Any, Final

import click

from actors import limits
from actors.errors import Incomplete, JobdError, NotFound
from actors.model.notice import Notice
from jobd.cli.base.client import Client
from jobd.cli.base.complete import TOPIC
from jobd.cli.base.drawing import cells
from jobd.cli.base.drawing.details import facts, sections, summary
from jobd.cli.base.drawing.display import is_screen
from jobd.cli.base.drawing.layout import Column, Layout
from jobd.cli.base.drawing.words import count, joined, when
from jobd.cli.base.failure import USAGE, Failure
from jobd.cli.base.kind_group import KindGroup
from jobd.cli.base.options import cursor_option, if_match_option, limit_option
from jobd.cli.base.output import (
    UNIT_MS,
    age,
    field_lines,
    item_lines,
    note,
    number_column,
    output_option,
    print_items,
    print_lines,
    print_one,
    warn,
    without,
)
from jobd.cli.base.remarks import say_changed, say_done
from jobd.cli.base.session import Session, pass_session
from jobd.cli.base.since import SINCE
from jobd.cli.base.whole_lists import read_list
from jobd.cli.streams import stream_groups, stream_jobs
from jobd.cli.streams.stream_member import consume_in_group
from jobd.cli.verbs.verbs import add_verbs
from jobd.client.endpoints import Ops
from jobd.client.left_records import deleting_topic
from jobd.client.lost_data import lost_records
from jobd.client.operation import as_it_is

if TYPE_CHECKING:
    import msgspec

    from jobd.client.json_views import PartitionJson, TopicJson, TopicSettingsJson

_Lose = Callable[[int, int, int], None]  # takes a partition, an offset, and its present start


_PARTITION: Final = click.IntRange(0, limits.TOPIC_PARTITIONS - 1)


def _retention(item: TopicSettingsJson) -> str:
    ms, size_bytes = item["retention_ms"] or 0, item["retention_bytes"]
    forms = (f"{ms // size}{unit}" for unit, size in UNIT_MS.items() if not ms % size)
    parts = [next(forms)] if ms else []
    parts += [f"{size_bytes}B"] if size_bytes else []
    if item["compact"]:
        parts.append("compact")
    return ",".join(parts) or "unlimited"


def _trouble(item: TopicJson) -> str:
    kinds: Final = ("unavailable", "damaged", "lagging")
    return ", ".join(f"{item[kind]} {kind}" for kind in kinds if item.get(kind))


def _count(item: TopicJson) -> str:
    trouble = _trouble(item)
    return f"{item['partition_count']} ({trouble})" if trouble else str(item["partition_count"])


_TOPICS: Final[tuple[Column[TopicJson], ...]] = (
    ("NAME", lambda item: item["name"]),
    ("PARTITIONS", _count),
    number_column("RECORDS", "records"),
    number_column("BYTES", "size_bytes"),
    ("RETENTION", _retention),
    ("AGE", lambda item: age(item["created_at"])),
)
_LAYOUT: Final[Layout[Mapping[str, Any]]] = Layout(
    cells={"BYTES": cells.size()},
    titles={"BYTES": "SIZE"},
    drop=("AGE", "RETENTION", "BYTES"),
    shorten=("PARTITIONS",),
    empty="No topics were found.",
    create="jobctl stream create NAME",
)


@click.group(cls=KindGroup, commands=[*stream_groups.COMMANDS, *stream_jobs.COMMANDS])
def stream() -> None:
    """Manage topics, and produce and consume their records."""


@stream.command("create")
@click.argument("topic", type=TOPIC)
@click.option(
    "--partitions",
    type=click.IntRange(1, limits.TOPIC_PARTITIONS),
    help="The number of partitions. You can't change it later.  [default: 1]",
)
@click.option(
    "--retention",
    metavar="DURATION",
    help="How long to keep records, or `unlimited`.  [default: 7d; unlimited with --compact]",
)
@click.option(
    "--retention-size",
    metavar="SIZE",
    help="How much data to keep in each partition, or `unlimited`.",
)
@click.option(
    "--compact/--no-compact", default=None, help="Keep only the latest record for each key."
)
@click.option(
    "--allow-loops/--no-allow-loops",
    default=None,
    help="Turn off loop protection: let records start jobs no matter how long the chain of jobs "
    "that produced them is.",
)
@pass_session
def create_topic(session: Session, /, topic: str, **settings: Any) -> None:
    """Create a topic, or update its settings.

    For an existing topic, only the settings that you pass are changed.
    """
    answer = session.client.call(Ops.put_topic(topic, body=settings).reading(as_it_is))
    say_changed(f"stream/{topic}", "created" if answer.status == 201 else "configured")


@stream.command("list")
@click.option("--prefix", default="", help="Only topics whose name starts with this prefix.")
@limit_option
@cursor_option
@output_option
@pass_session
def list_topics(session: Session, prefix: str, limit: int, cursor: str | None, form: str) -> None:
    """List topics."""
    body = read_list(
        session.client, Ops.list_topics(prefix=prefix, limit=limit, cursor=cursor), form
    )
    print_items(form, body, kind="stream", columns=_TOPICS, layout=_LAYOUT, key="name")


def _heading(topic: TopicJson) -> list[str]:
    state = "degraded" if _trouble(topic) else "ok"
    contents = count(topic["partition_count"], "partition")
    if topic["records"] is not None:
        contents = f"{count(topic['records'], 'record')} in {contents}"
    rows = {
        "Retention": _retention(topic),
        "Loops": "allowed" if topic["allow_loops"] else "",
        "Created": when(topic["created_at"]),
    }
    text = joined(f"has {contents}", _trouble(topic), by=": ")
    return sections(summary(state, topic["name"], text), facts(rows))


def show(session: Session, topic: str, *, form: str) -> None:
    """Show a topic and its partitions."""
    body = session.client.call(Ops.get_topic(topic))
    if form not in ("table", "wide"):
        print_one(form, body, name=f"stream/{topic}")
        return
    names = {node["id"]: node["name"] for node in session.client.call(Ops.list_nodes())["items"]}

    def named(nodes: Sequence[str]) -> str:
        return ",".join(names.get(node, node) for node in nodes)

    columns: list[Column[PartitionJson]] = [
        number_column("PARTITION", "partition"),
        ("OWNER", lambda item: named([item["owner"]])),
        ("COPIES", lambda item: named(item["copies"])),
        ("IN SYNC", lambda item: named(item["in_sync"]) if item["available"] else "unavailable"),
        *[number_column(field.upper(), field) for field in ("start", "end", "records")],
        number_column("BYTES", "size_bytes"),
    ]
    partitions = body["partitions"]

    def ends(item: PartitionJson) -> str:
        known = item["replica_ends"]
        return ",".join(f"{named([n])}={known.get(n, '?')}" for n in item["copies"] if known)

    if is_screen(form) and any(map(_has_lagging_replica, partitions)):
        columns.append(("REPLICA ENDS", ends))
    heading = _heading(body) if is_screen(form) else field_lines(form, without(body, "partitions"))
    layout = _LAYOUT._replace(drop=("COPIES", "START", "END"), shorten=("COPIES", "IN SYNC"))
    print_lines([*heading, "", *item_lines(form, columns, partitions, layout)])
    _warn_of_damage(partitions, names, is_compacted=body["compact"])


def _has_lagging_replica(partition: PartitionJson) -> bool:
    ends, end = partition.get("replica_ends"), partition["end"]
    if not ends or end is None:
        return False
    return any(ends.get(node, -1) < end for node in partition["copies"])


def _warn_of_damage(
    partitions: Sequence[PartitionJson], names: dict[str, str], *, is_compacted: bool
) -> None:
    from actors.core.topic.damage import offsets_text

    for item in partitions:
        for damage in item["damaged"]:
            node = names.get(damage["node"], damage["node"])
            offsets = offsets_text(damage["start"], damage["end"])
            stopped = ", so that replica is not being compacted" if is_compacted else ""
            text = (
                f"the replica on {node} is damaged at {offsets} of partition "
                f"{item['partition']}{stopped}"
            )
            remedy = (
                "Check that node's disk. JobD repairs the damage as soon as another replica has "
                "these records; if none has them, restore a backup"
            )
            warn(Notice("damaged_records", text, remedy))


@stream.command("delete")
@click.argument("topic", type=TOPIC)
@if_match_option
@pass_session
def delete_topic(session: Session, topic: str, if_match: int | None) -> None:
    """Delete a topic and all its records."""
    session.client.run(deleting_topic(topic, Ops.delete_topic(topic).only_if(if_match)))
    say_changed(f"stream/{topic}", "deleted")


@stream.command()
@click.argument("topic", type=TOPIC)
@click.argument("file", type=click.File("rb"), default="-")
@click.option("--key", help="The key for every record. The key determines the partition.")
@click.option("--partition", type=_PARTITION, help="Send every record to this partition.")
@click.option(
    "--header",
    "headers",
    multiple=True,
    metavar="NAME=VALUE",
    help="Add a header to every record. Repeatable.",
)
@click.option(
    "--records",
    "are_records",
    is_flag=True,
    help="Read each line as a complete record, in the format that `consume` prints.",
)
@pass_session
def produce(
    session: Session,
    topic: str,
    file: IO[bytes],
    key: str | None,
    partition: int | None,
    headers: tuple[str, ...],
    are_records: bool,
) -> None:
    """Produce one record for each line of FILE or stdin.

    Lines are sent in batches as they arrive. Each line is stored once, even if the node restarts in
    the meantime. Empty lines are skipped.
    """
    from jobd.cli.streams.stream_input import requests_of
    from jobd.client.flow import run_flow
    from jobd.client.streams import topic_for_producer

    if are_records and (key is not None or partition is not None or headers):
        raise Failure(
            "--records can't be combined with --key, --partition or --header", exit_code=USAGE
        )
    shared = None if are_records else {"key": key, "partition": partition, "headers": _of(headers)}
    count = 0
    if file.isatty():
        run_flow(topic_for_producer(topic), session.client.call)
        note("Type one record per line. Press Ctrl-D to finish.")
    try:
        for numbers, body in requests_of(file, shared):
            _send(session.client, topic, numbers, body)
            count += len(numbers)
    except JobdError:
        if count:
            note(f"jobctl: {_records(count)} produced before this failed")
        raise
    if not count:
        session.client.call(Ops.get_topic(topic))
    say_done(f"Produced {_records(count)}.", plain=f"{_records(count)} produced")


@stream.command()
@click.argument("topic", type=TOPIC)
@click.option(
    "--partition",
    "partitions",
    type=_PARTITION,
    multiple=True,
    help="Read only this partition. Repeatable.",
)
@click.option("--offset", type=click.IntRange(0), help="Start at this offset in each partition.")
@click.option(
    "--since",
    type=SINCE,
    metavar="MOMENT|DURATION",
    help="Start at this time, or this long ago, such as 10m.",
)
@click.option("--limit", type=click.IntRange(1), help="Stop after this many records.")
@click.option(
    "--group", help="Read as a member of this consumer group: start at its offsets and commit them."
)
@click.option("--follow", is_flag=True, help="With --group, keep reading until you press Ctrl-C.")
@pass_session
def consume(
    session: Session,
    topic: str,
    partitions: tuple[int, ...],
    offset: int | None,
    since: str | None,
    limit: int | None,
    group: str | None,
    follow: bool,
) -> None:
    """Print a topic's records, one JSON object per line.

    This reads each partition to its end, one after another, and then exits. To follow new records,
    use `jobctl stream tail`. With --group, a new consumer group starts at the first record.
    """
    if group is not None and (partitions or offset is not None or since is not None):
        raise Failure(
            "--group can't be combined with --partition, --offset or --since",
            remedy="`jobctl stream reset` sets where a group continues.",
            exit_code=USAGE,
        )
    if group is None and follow:
        raise Failure(
            "--follow needs --group",
            remedy="Add --group, or use `jobctl stream tail`.",
            exit_code=USAGE,
        )
    client = session.client
    if group is not None:
        consume_in_group(client, topic, group, limit, follow=follow)
        return
    numbers = partitions or range(client.call(Ops.get_topic(topic))["partition_count"])
    with _failing_after_losses() as lose:
        for number in sorted(set(numbers)):
            query = {"offset": offset, "since": since}
            for page in _pages(client, topic, number, query, limit, lose):
                click.echo(b"\n".join(page).decode())
                if limit is not None and not (limit := limit - len(page)):
                    return


@stream.command()
@click.argument("topic", type=TOPIC)
@click.option(
    "--partition", type=_PARTITION, multiple=True, help="Follow only this partition. Repeatable."
)
@click.option("--key", help="Only records with this key.")
@click.option(
    "--header",
    multiple=True,
    metavar="NAME=VALUE",
    help="Only records with this header. Repeatable.",
)
@click.option(
    "--filter",
    multiple=True,
    metavar="PATH=VALUE",
    help="Only records whose data has VALUE at PATH. Repeatable.",
)
@click.option(
    "-n",
    "--last",
    type=click.IntRange(1, limits.LIST_ITEMS),
    help="Start with this many of the most recent records.",
)
@click.option(
    "--since",
    type=SINCE,
    metavar="MOMENT|DURATION",
    help="Start at this time, or this long ago, such as 10m.",
)
@click.option("--limit", type=click.IntRange(1), help="Stop after this many records.")
@pass_session
def tail(session: Session, /, topic: str, limit: int | None, **query: Any) -> None:
    """Print a topic's new records as they arrive, until you press Ctrl-C.

    Each record is printed as one line of JSON.
    """
    with _failing_after_losses() as lose:
        for line in islice(_tail(session.client, topic, query, lose), limit):
            click.echo(line)


def _send(client: Client, topic: str, numbers: list[int], body: bytes) -> None:
    """Produce the records of some lines. A failure says which lines these are."""
    try:
        client.call(Ops.produce_records(topic, body=body))
    except JobdError as refusal:
        if not isinstance(refusal, NotFound):
            first, last = numbers[0], numbers[-1]
            lines = f"line {first}" if first == last else f"lines {first} to {last}"
            note(f"jobctl: the request with {lines} failed")
        raise


def _records(count: int) -> str:
    return "1 record" if count == 1 else f"{count} records"


def _of(headers: Sequence[str]) -> dict[str, list[str]]:
    """Return the headers of NAME=VALUE texts."""
    found: dict[str, list[str]] = {}
    for text in headers:
        name, equals, value = text.partition("=")
        if not name or not equals:
            raise Failure(f"--header takes NAME=VALUE, not {text!r}", exit_code=USAGE)
        found.setdefault(name, []).append(value)
    return found


@contextmanager
def _failing_after_losses() -> Iterator[_Lose]:
    """Report each loss at once, and fail when the read has reached its end."""
    losses: list[Incomplete] = []

    def lose(partition: int, offset: int, start: int) -> None:
        losses.append(lost_records(partition, offset, start))
        note(f"jobctl: {losses[-1].message}")

    yield lose
    if losses:
        raise Incomplete("some of these records are no longer kept", remedy=losses[0].remedy)


def _pages(
    client: Client, topic: str, number: int, query: dict[str, Any], limit: int | None, lose: _Lose
) -> Iterator[list[msgspec.Raw]]:
    """Yield the records of a partition until the end that it had at the first read."""
    from jobd.cli.streams.stream_pages import read_page

    end = None
    while True:
        page = read_page(client, topic, number, query, limit)
        if page.gap or (query["offset"] is not None and query["offset"] < page.start):
            lose(number, query["offset"] or 0, page.start)
        if page.items:
            yield page.items
        end = page.end if end is None else end
        if page.next_offset >= end:
            return
        query, limit = {"offset": page.next_offset}, limit and limit - len(page.items)


def _tail(client: Client, topic: str, query: dict[str, Any], lose: _Lose) -> Iterator[str]:
    for name, _, text in client.stream(Ops.tail_topic(topic, **query), parse=str):
        if name == "record":
            yield text
        elif name == "gap":
            gap = json.loads(text)
            lose(gap["partition"], gap["from"], gap["to"])


add_verbs(stream, "stream")
