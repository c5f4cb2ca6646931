"""Write a downloaded output to a temporary file, check its digest, and move it into place."""

from __future__ import annotations

import hashlib
import io
import os
from pathlib import Path
from typing import IO, TYPE_CHECKING, Any, TypeAlias

from actors.errors import Corrupt, NotFound
from jobd.client.flow import Flow
from jobd.client.operation import Operation

if TYPE_CHECKING:
    from jobd.api.views.job_views import ArtifactView

Destination: TypeAlias = str | os.PathLike[str] | IO[bytes]


def read_output(output: Operation[Any], digest: str | None = None) -> Flow[bytes]:
    """Download an output into memory. Raises Corrupt."""
    buffer = io.BytesIO()
    writer = Writer(buffer, digest, None)
    yield from writer.fetch(output)
    writer.finish()
    return buffer.getvalue()


class Writer:
    """Takes the bytes of one output file, and resumes after a broken connection."""

    def __init__(self, file: IO[bytes], digest: str | None, path: Path | None) -> None:
        self._file = file
        self._digest = digest
        self._path = path
        self._size = 0
        self._hash = hashlib.sha256()

    @classmethod
    def to(
        cls, destination: Destination, files: list[ArtifactView], name: str, task: int
    ) -> Writer:
        """Write one of a job's output files. Raises NotFound."""
        found = [each for each in files if (each.name, each.task) == (name, task)]
        if not found:
            raise NotFound(f"task {task} of the job has no output file {name!r}")
        if not isinstance(destination, str | os.PathLike):
            return cls(destination, found[0].digest, None)
        path = Path(destination)
        partial = path.with_name(f".jobd-{os.urandom(8).hex()}.part")
        return cls(partial.open("xb"), found[0].digest, path)

    def fetch(self, output: Operation[Any]) -> Flow[None]:
        """Write an output. A small output comes with the response, and others come before it."""
        yield output.reading(lambda reply: self.write(reply.body))._replace(writer=self)

    def rest(self, asked: Operation[Any]) -> Operation[Any]:
        """Return the operation that reads the missing bytes."""
        return asked.with_query(offset=self._size or None)

    def write(self, piece: bytes) -> None:
        """Take the next bytes."""
        self._file.write(piece)
        self._hash.update(piece)
        self._size += len(piece)

    def finish(self) -> int:
        """Check the bytes, put them in their place and return their number. Raises Corrupt."""
        if self._digest is not None and self._hash.hexdigest() != self._digest:
            raise Corrupt(f"the downloaded output is corrupt: its digest is not {self._digest}")
        self._file.flush()
        if self._path is not None:
            self._file.close()
            Path(self._file.name).replace(self._path)
        return self._size

    def close(self) -> None:
        """Leave nothing behind that is not complete."""
        if self._path is not None:
            self._file.close()
            Path(self._file.name).unlink(missing_ok=True)
