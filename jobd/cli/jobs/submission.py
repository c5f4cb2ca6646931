"""Submit a job's spec, and explain a rejection or an unknown outcome."""

from __future__ import annotations

import json
import shlex
from typing import TYPE_CHECKING, Any

from actors.errors import InvalidSpec, JobdError
from jobd.api.base.failure import may_be_done
from jobd.cli.base.output import (
    note,
    rejected_spec,
)
from jobd.cli.base.session import Session
from jobd.cli.jobs.leaving import advising_on_signal
from jobd.cli.specs.documents import (
    Document,
    findings,
)
from jobd.client.endpoints import Ops
from jobd.client.operation import mint_key

if TYPE_CHECKING:
    from jobd.client.json_views import AcceptedJson


Spec = dict[str, Any] | Document  # from flags alone, or from a file


def as_document(spec: Spec) -> Document:
    """Return a spec as a document, even if flags have made it."""
    return spec if isinstance(spec, Document) else Document("-", 1, json.dumps(spec).encode())


def submit_spec(
    session: Session,
    spec: Spec,
    key: str | None,
    resumes: str | None,
    retry_of: str | None = None,
    *,
    headers: dict[str, str] | None = None,
) -> AcceptedJson:
    """Submit a spec whose files have been sent, and return the response. Raises Failure."""
    body, key = spec.text if isinstance(spec, Document) else spec, mint_key(key)
    advice = (
        "jobctl: the job may have been created; `jobctl job list` shows whether it was",
        f"  Repeat the command with `--idempotency-key {shlex.quote(key)}` to continue without "
        "creating a second job.",
    )
    try:
        with advising_on_signal(advice):
            request = Ops.submit_job(body=body, resume=resumes, retry_of=retry_of)
            return session.client.call(request.with_key(key).with_headers(headers or {}))
    except InvalidSpec as error:
        if isinstance(spec, dict) and findings(as_document(spec))[0]:
            error.remedy = ""  # you have typed a wrong flag, and `--set` has had its own check
        file = spec.file if isinstance(spec, Document) and spec.line else None
        raise rejected_spec(file, error) from None
    except JobdError as error:
        if may_be_done(error):
            note(*advice)
        raise
