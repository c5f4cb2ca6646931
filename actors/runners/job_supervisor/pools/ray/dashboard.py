"""Call Ray's Jobs API, which its dashboard serves. The calls block."""

from __future__ import annotations

import http.client
import ssl
from contextlib import closing
from typing import Final
from urllib.parse import urlsplit

import msgspec

from actors.limits import RAY_SILENT_S
from actors.runners.job_supervisor.pools.errors import PoolError

_ANSWER_BYTES: Final = 256 * 1024 * 1024
_ENDED: Final = ("STOPPED", "SUCCEEDED", "FAILED")


class RayJob(msgspec.Struct, frozen=True):
    """The fields of Ray's description of a job that JobD reads."""

    status: str
    submission_id: str | None = None
    message: str | None = None
    metadata: dict[str, str] | None = None
    driver_exit_code: int | None = None

    @property
    def may_be_orphaned(self) -> bool:
        """Whether it has failed without an exit of its program, which may then still be running."""
        return self.status == "FAILED" and self.driver_exit_code is None

    @property
    def has_ended(self) -> bool:
        """Whether it will never run again."""
        return self.status in _ENDED


class Dashboard:
    """The dashboard at a URL. `secret` names the token's secret. Methods raise PoolError."""

    def __init__(self, address: str, token: str, secret: str) -> None:
        self._address = address
        self._url = urlsplit(address)
        self._token = token.strip()
        self._secret = secret

    def jobs(self) -> dict[str, RayJob]:
        """Return the submitted jobs by their submission ids."""
        status, body = self._request("GET", "/api/jobs/")
        self._check(status, body)
        try:
            jobs = msgspec.json.decode(body, type=list[RayJob])
        except ValueError:
            raise self._not_ray("something that isn't a list of jobs") from None
        return {job.submission_id: job for job in jobs if job.submission_id}

    def submit(self, name: str, command: str, package: bytes, metadata: dict[str, str]) -> None:
        """Submit a job that runs in an uploaded zip archive, unless its name is taken."""
        file = f"_ray_pkg_{metadata['instance']}.zip"
        self._check(*self._request("PUT", f"/api/packages/gcs/{file}", package))
        job = {
            "submission_id": name,
            "entrypoint": command,
            "runtime_env": {"working_dir": f"gcs://{file}"},
            "metadata": metadata,
        }
        status, body = self._request("POST", "/api/jobs/", msgspec.json.encode(job))
        if status != 200 and name not in self.jobs():  # Ray has no status of its own for a conflict
            self._check(status, body)

    def _request(self, method: str, path: str, body: bytes | None = None) -> tuple[int, bytes]:
        if not (self._token.isascii() and self._token.isprintable()):
            raise self._wrong_token("is not one line of ASCII text")
        is_secure = self._url.scheme == "https"
        kind = http.client.HTTPSConnection if is_secure else http.client.HTTPConnection
        headers = {"Authorization": f"Bearer {self._token}"} if self._token else {}
        try:
            with closing(kind(self._url.netloc, timeout=RAY_SILENT_S)) as connection:
                connection.request(method, self._url.path.rstrip("/") + path, body, headers)
                answer = connection.getresponse()
                return answer.status, answer.read(_ANSWER_BYTES)
        except ssl.SSLCertVerificationError as error:
            raise PoolError(
                "unusable",
                f"the certificate of {self._address} isn't trusted ({error.verify_message}); "
                "add its authority to this machine's trusted certificates",
            ) from None
        except OSError as error:
            raise PoolError(
                "unreachable",
                f"Ray's dashboard at {self._address} can't be reached ({error.strerror or error}); "
                "check `ray.address`, and that Ray was started with `--dashboard-host 0.0.0.0`",
            ) from None
        except (http.client.HTTPException, UnicodeError):
            raise self._not_ray("something that isn't HTTP") from None

    def _check(self, status: int, body: bytes) -> None:
        if status in (401, 403) and self._secret:
            raise self._wrong_token("was refused")
        if status in (401, 403):
            raise PoolError(
                "credential",
                f"Ray at {self._address} requires a token; store it with `jobctl secret put ray`, "
                "and add `token: {secret: ray}` to the pool's `ray` settings",
            )
        if status >= 500 or status == 400:
            said = body.decode(errors="replace").strip().rpartition("\n")[2][:300]
            raise PoolError(
                "unreachable",
                f"Ray's dashboard at {self._address} answered {status} ({said}); "
                "check the cluster with `ray status`",
            )
        if status != 200:
            raise self._not_ray(f"status {status}")

    def _wrong_token(self, how: str) -> PoolError:
        return PoolError(
            "credential",
            f"the token for Ray at {self._address} {how}; "
            f"store the right one with `jobctl secret put {self._secret}`, "
            "or remove `ray.token` if Ray's authentication is disabled",
        )

    def _not_ray(self, answer: str) -> PoolError:
        return PoolError(
            "unusable",
            f"{self._address} answered with {answer}; "
            "set `ray.address` to the URL of Ray's dashboard, whose usual port is 8265",
        )
