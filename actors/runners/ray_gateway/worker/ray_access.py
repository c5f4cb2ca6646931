"""Let a job that sets `RAY_ADDRESS=auto` connect to the Ray cluster on which it runs."""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

from actors.core.security.redact import Redactor
from actors.core.security.secret_forms import Masker, forms_of
from actors.limits import INLINE_OUTPUT_BYTES
from actors.model.notice import Notice
from actors.runners.ray_gateway.wire import Launch

_ADDRESS: Final = "RAY_ADDRESS"
_TOKEN: Final = "RAY_AUTH_TOKEN"  # noqa: S105 - the name of a variable
_TOKEN_FILE: Final = ".ray/auth_token"  # noqa: S105 - in the home, unless a variable names another
_PASSED_ON: Final = ("RAY_AUTH_", "RAY_TLS_", "RAY_USE_TLS", "RAY_ENABLE_K8S_TOKEN_AUTH")
_HOLDS_GPU: Final = Notice(
    "ray_driver_holds_gpu",
    "the job reserves GPUs for its own process, so the Ray tasks that it starts may wait for them "
    "forever",
    "leave out --gpu, and let the tasks ask for GPUs with `num_gpus`",
)


class RayAccess:
    """A job's `variables` and `notices`, and the `masker` of Ray's token. Most jobs have none."""

    def __init__(self, launch: Launch, address: str) -> None:
        own, tokens = launch["environment"], set[str]()
        self.variables: dict[str, str] = {}
        self.notices: list[Notice] = []
        if own.get(_ADDRESS) == "auto":
            passed_on = (name for name in os.environ.keys() - own if name.startswith(_PASSED_ON))
            self.variables = {name: os.environ[name] for name in passed_on} | {_ADDRESS: address}
            self.notices = [_HOLDS_GPU] if launch["gpus"] else []
            tokens = _tokens()
        self.masker = Masker(tokens)
        self._forms = {form for token in tokens for form in forms_of(token)}
        self._redactors: dict[int, Redactor] = {}

    def masked(self, stream: int, data: bytes) -> bytes:
        """Return the output that can be sent by now. Empty `data` ends a stream."""
        if not self._forms:
            return data
        if stream not in self._redactors:
            self._redactors[stream] = Redactor(self._forms)
        if not data:
            return self._redactors.pop(stream).close()
        return self._redactors[stream].feed(data) + self._redactors[stream].flush()

    def output_problem(self, output: Path) -> str:
        """Return why a job's output must stay on the worker, as one with a secret would."""
        with suppress(OSError):
            is_searched = self._forms and 0 < output.stat().st_size <= INLINE_OUTPUT_BYTES
            if is_searched and self.masker.finds(output.read_bytes()):
                return "$JOBD_OUTPUT contains Ray's token, which would be stored unencrypted"
        return ""


def _tokens() -> set[str]:
    found = {os.environ.get(_TOKEN, "")}
    with suppress(OSError, RuntimeError, ValueError):
        found.add(Path(os.environ.get(f"{_TOKEN}_PATH") or Path.home() / _TOKEN_FILE).read_text())
    return {token for token in found if token.strip()}
