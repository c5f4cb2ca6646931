"""Read an attempt's input when it starts: the records of its batch that are not yet committed."""

from __future__ import annotations

import msgspec
from msgspec.structs import replace

from actors import limits
from actors.core.consumer.commit import span_of
from actors.core.store.view import View
from actors.core.supervisor.launch import Launch
from actors.core.topic.batch import Record
from actors.core.topic.json_form import RecordView, view_of
from actors.core.topic.page import page_at
from actors.core.topic.requests import Fetch, Fetched
from actors.errors import Conflict, Corrupt, NotFound
from actors.model.topic import Batch


class BatchInput:
    """Collects the records of one attempt. If it can't have all of them, the launch is refused."""

    def __init__(self, view: View, job_id: str, n: int, batch: Batch) -> None:
        self._batch = batch
        self._token = f"{job_id}:{n}"
        self._records: list[Record] = []
        self._refusal = ""
        self._is_asking = False
        try:
            self._next = span_of(view, job_id, batch)[1].offset
        except Conflict as error:
            self._next, self._refusal = batch.end, error.message

    @property
    def is_complete(self) -> bool:
        """Whether there is nothing more to read."""
        return self._next >= self._batch.end or bool(self._refusal)

    def request(self) -> Fetch | None:
        """Return the next read, None while one has no answer."""
        if self._is_asking:
            return None
        self._is_asking = True
        most = min(self._batch.size_bytes, limits.TOPIC_BATCH_BYTES)
        return Fetch(self._batch.partition_id, self._next, most)

    def take(self, fetched: Fetched) -> None:
        """Take the answer of a read."""
        self._is_asking, end = False, self._batch.end
        if fetched.start > self._next:
            self._refusal = f"retention has removed the records below offset {fetched.start}"
        elif fetched.next <= self._next:
            self._refusal = f"the partition has no record at offset {self._next}"
        try:
            page = page_at(fetched, self._next, end - self._next)
        except Corrupt as error:
            self.fail(error)
            return
        self._records += [record for record in page.records if record.offset < end]
        self._next = page.next

    def fail(self, error: BaseException) -> None:
        """Take the failure of a read. Most pass: the partition gets another owner."""
        self._is_asking = False
        if isinstance(error, NotFound | Corrupt):
            self._refusal = f"its records can't be read: {error.message}"

    def given_to(self, launch: Launch) -> Launch:
        """Return a launch with the records as its input, and variables that say whose they are."""
        batch, refusal = self._batch, launch.refusal or self._refusal
        views = [view_of(batch.partition, record) for record in self._records]
        text = _json(views, launch)
        if len(text) > limits.CONSUMER_INPUT_BYTES:  # a control character takes six bytes in JSON
            text = _json([_as_base64(view) for view in views], launch)
        if len(text) > limits.CONSUMER_INPUT_BYTES:
            refusal = f"its records take {len(text)} bytes as JSON, more than CONSUMER_INPUT_BYTES"
        if refusal:
            return Launch(argv=("",), refusal=refusal)
        variables = {
            "JOBD_STREAM_TOPIC": batch.topic,
            "JOBD_STREAM_GROUP": batch.group,
            "JOBD_STREAM_PARTITION": str(batch.partition),
            "JOBD_STREAM_TOKEN": self._token,
        }
        environment = launch.environment | variables
        return replace(launch, input_json=text, environment=environment)


def _json(views: list[RecordView], launch: Launch) -> bytes:
    if launch.script is None:
        return msgspec.json.Encoder().encode_lines(views)
    return msgspec.json.encode({"events": views})


def _as_base64(view: RecordView) -> RecordView:
    if view.text is msgspec.UNSET:
        return view
    return replace(view, text=msgspec.UNSET, base64=view.text.encode())
