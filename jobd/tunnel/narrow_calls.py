"""Tell a warm class that its caller has a narrow token, which may not read the class's source."""

from __future__ import annotations

from actors.core.python.call_lines import NARROW_HEADER
from actors.core.spec.job_types.python import is_warm_class
from actors.core.store.view import View
from actors.model import keys
from jobd.tunnel.ends import End
from jobd.tunnel.messages import Message


def for_narrow_token(view: View, attempt: str, end: End) -> End:
    """Return the end through which a narrow token talks to a server's attempt."""
    spec = view.get(keys.spec(keys.attempt_parts(attempt)[0]))
    if spec is None or not is_warm_class(spec.record):
        return end
    return _Marked(end)


class _Marked:
    """Adds a header after the first line. A warm class takes one HTTP request per connection."""

    def __init__(self, end: End) -> None:
        self._end = end
        self._is_marked = False

    async def receive(self) -> Message | None:
        return await self._end.receive()

    async def send(self, message: Message) -> None:
        if not self._is_marked and isinstance(message, bytes) and b"\n" in message:
            self._is_marked = True
            message = message.replace(b"\n", f"\n{NARROW_HEADER}: 1\r\n".encode(), 1)
        await self._end.send(message)
