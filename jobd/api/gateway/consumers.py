"""Manage jobs that consume topics for the API: starting offsets, commits and redrives."""

from __future__ import annotations

from actors.core.consumer.commit import commit
from actors.core.consumer.dead_letters import redrive, redriven_source
from actors.core.consumer.definition import Starts, check_group
from actors.core.store.txn import Txn
from actors.core.topic.unprocessed import letter_questions
from actors.model import keys
from actors.model.trigger import StreamSource
from jobd.api.gateway.groups import Groups
from jobd.api.gateway.repeats import Repeats
from jobd.api.gateway.topics import Topics


class Consumers:
    """The groups of stream triggers."""

    def __init__(self, repeats: Repeats, topics: Topics, groups: Groups) -> None:
        self._view = repeats.state
        self._writer = repeats.writer
        self._clock = repeats.clock
        self._topics = topics
        self._groups = groups

    async def starts(self, source: StreamSource | None) -> Starts | None:
        """Return where a source's group starts; None if it is there already, or its topic is not.

        Raises Conflict for a group of clients, InvalidInput, Unavailable.
        """
        if source is None or check_group(self._view, source.topic, source.group):
            return None
        entry = self._view.get(keys.topic(source.topic))
        if entry is None:
            return None
        return Starts(entry.record, await self._groups.resolve(entry.record, source.start_from))

    async def commit(self, job_id: str, attempt: int, offset: int | None) -> int:
        """Commit records of a running job. Raises NotFound, Conflict, InvalidInput."""

        def decide() -> Txn | int:
            txn = commit(self._view, job_id, attempt, offset, self._clock.now_ms())
            return txn or self._view.revision

        return await self._writer.write(decide, frees=True)

    async def dead_letters(self, source: StreamSource) -> int:
        """Count the dead letters that no redrive has processed, as far as their owners answer."""
        questions = letter_questions(self._view, source)
        answers = await self._topics.describe(questions)
        return sum([each.lags[0].records for each in answers if each is not None])

    async def redrive(self, topic_name: str, group: str) -> tuple[str, int]:
        """Have a group read its dead letters; return their topic and how many are still to be read.

        Raises NotFound, Conflict, Unavailable.
        """
        await self._writer.catch_up()
        source = redriven_source(self._view, topic_name, group)
        entry = self._view.get(keys.topic(source.dead_letters))
        if entry is None:
            return source.dead_letters, 0
        topic = entry.record
        questions = letter_questions(self._view, source)
        bounds = {number: await self._topics.ask(each) for number, each in enumerate(questions)}

        def decide() -> Txn | None:
            return redrive(self._view, source, topic, bounds, self._clock.now_ms())

        await self._writer.write(decide)
        return source.dead_letters, sum([each.lags[0].records for each in bounds.values()])
