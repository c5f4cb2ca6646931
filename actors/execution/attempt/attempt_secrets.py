"""A slot's knowledge of the secrets of one attempt, with which it masks the attempt's ending.

The values of the launch stay in memory until the attempt ends, because a secret may be replaced or
deleted meanwhile. A node that has restarted knows only the stored values. If those have changed, it
leaves out the texts that it has made from the job's files or output.
"""

from __future__ import annotations

from collections.abc import Callable
from typing import Final

from actors.core.job.attempt.launch import has_newer_secret
from actors.core.job.finish import Ending
from actors.core.security.credentials import credentials_in
from actors.core.security.job_token import job_token
from actors.core.security.masking import secret_part, secrets_of, with_texts
from actors.core.security.secret_forms import Masker
from actors.core.store.view import View
from actors.core.supervisor.launch import Launch
from actors.core.supervisor.supervisor_protocol import ExitRecord
from actors.errors import JobdError
from actors.model.spec import JobSpec

_LEFT_OUT: Final = (
    "details are left out, because a secret of the job has changed and its node has restarted"
)


class AttemptSecrets:
    """The secrets of one attempt."""

    def __init__(
        self, view: View, attempt: str, spec: JobSpec, open_secret: Callable[[str], str]
    ) -> None:
        self._view = view
        self._attempt = attempt
        self._spec = spec
        self._open_secret = open_secret
        self._launched: set[str] | None = None

    def launched(self, launch: Launch) -> None:
        """Note the launch with which the attempt is started for the first time."""
        self._launched = secrets_of(launch) | (self._launched or set())

    def masked(self, ending: Ending, exit_: ExitRecord | None) -> Ending:
        """Return an ending without secrets in any of its texts.

        A job supervisor of release 0.1.0 masks only logs, so the exit record's texts are included.
        """
        values, is_complete = self._values()
        if not is_complete and exit_ is not None:
            ending = self._without_unmasked(ending, exit_)
        return with_texts(ending, Masker(values).masked) if values else ending

    def _values(self) -> tuple[set[str], bool]:
        """Return the values that are known, and whether they are all that the attempt has had."""
        if self._launched is not None:
            return self._launched, True
        values = {
            secret_part(job_token(self._view, self._attempt, is_isolated=each))
            for each in (False, True)
        }
        values |= credentials_in(self._spec.environment)
        is_complete = not has_newer_secret(self._view, self._attempt)
        for name in self._spec.secret_names:
            try:
                values.add(self._open_secret(name))
            except JobdError:
                is_complete = False
        return values, is_complete

    def _without_unmasked(self, ending: Ending, exit_: ExitRecord) -> Ending:
        artifacts = self._spec.artifacts
        if artifacts is None and ending.left is None and not exit_.output_size:
            return ending  # the node has read nothing that the job wrote
        safe = {exit_.detail, exit_.output_error, *(artifacts.paths if artifacts else ())}
        safe.update(*exit_.notices)

        def kept(text: str) -> str:
            if text in safe:
                return text
            said = exit_.detail if exit_.detail in text else ""
            return "; ".join(filter(None, (said, _LEFT_OUT)))

        return with_texts(ending, kept)
