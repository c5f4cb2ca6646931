"""The state from which a dry run decides: as if the spec's files had been uploaded."""

from __future__ import annotations

from actors.core.dag.step_files import sets_of
from actors.core.define.request import DefineRequest
from actors.core.files.references import is_sent
from actors.core.pipeline_spec import ReadPipeline
from actors.core.store.extension import ViewAfter
from actors.core.store.txn import Txn
from actors.core.store.view import View
from actors.model import keys
from actors.model.codec import encode
from actors.model.file_set import FileSet


def with_uploads(view: View, request: DefineRequest) -> View:
    """Return a view in which every node has the file sets that a request names."""
    digests = list(request.job.file_sets) if request.job else []
    if isinstance(request.spec, ReadPipeline):
        digests = list(sets_of(request.spec.spec))
    nodes = tuple(keys.last(key) for key, _ in view.scan(keys.SESSIONS))
    uploaded = encode(FileSet(files=0, size_bytes=0, holders=nodes, copies="majority"))
    missing = [digest for digest in digests if not is_sent(view, digest)]
    return ViewAfter(view, Txn((), tuple((keys.file_set(digest), uploaded) for digest in missing)))
