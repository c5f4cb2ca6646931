"""Find a pool's gateway among Ray's jobs, and submit one if there is none.

A pool's gateways are numbered, so two nodes can't each submit one. The metadata has what a node
needs to connect: the certificate to pin, and a random value from which the password is derived with
the cluster's id. So any node can take the pool over, but Ray's list of jobs alone gives no access.
"""

from __future__ import annotations

import hashlib
import hmac
import os
import socket
import ssl
from contextlib import suppress
from typing import Final, NamedTuple

from actors.backends.security.certificates import new_self_signed
from actors.core.supervisor.pools.ray import RaySettings
from actors.core.supervisor.supervisor_protocol import Configure
from actors.runners.job_supervisor.pools.errors import PoolError
from actors.runners.job_supervisor.pools.ray.dashboard import Dashboard, RayJob
from actors.runners.job_supervisor.pools.upload import packed, release
from actors.runners.ray_gateway import CERTIFICATE, PASSWORD_DIGEST, PRIVATE_KEY
from actors.runners.ray_gateway.wire import pinning

# The shell has to stay, because the first process of a group can't start a session of its own.
_COMMAND: Final = '"$(command -v python || command -v python3)" -m actors.runners.ray_gateway'
_PROBE_S: Final = 5.0


class Found(NamedTuple):
    """A gateway that runs or is starting. `instance` is new with each gateway."""

    instance: str
    tls: ssl.SSLContext
    password: str
    is_current: bool  # it has this release's code and the configured port
    port: int


def new_identity(cluster: str, salt: str) -> dict[str, str]:
    """Return the files with which a new gateway proves who it is, and checks its holders."""
    certificate, private_key = new_self_signed("JobD gateway")
    digest = hashlib.sha256(password_of(cluster, salt).encode()).hexdigest()
    return {CERTIFICATE: certificate, PRIVATE_KEY: private_key, PASSWORD_DIGEST: digest}


def password_of(cluster: str, salt: str) -> str:
    """Return the password with which the nodes of a cluster connect to one gateway."""
    return hmac.new(cluster.encode(), salt.encode(), "sha256").hexdigest()


class Locator:
    """Its methods block, and raise PoolError."""

    def __init__(self, frame: Configure, settings: RaySettings) -> None:
        secret = settings.token.secret if settings.token else ""
        token = frame.credentials.by_variable.get(secret, "")
        self._dashboard = Dashboard(settings.address, token, secret)
        self._cluster = frame.cluster
        digest = hashlib.sha256(frame.cluster.encode()).hexdigest()
        self.name = self._prefix = f"jobd-{frame.pool}-{digest[:12]}-"
        self.host, self._port = settings.gateway_address
        self._submitted = ""  # the instance that this locator has started and not yet reached

    def find(self) -> Found:
        """Return the pool's gateway."""
        jobs = self._gateways()
        job = jobs[max(jobs)] if jobs else None
        if job is not None and job.has_ended:
            if (orphan := self._orphan(jobs)) is not None:
                return orphan
            submitted, self._submitted = self._submitted, ""
            if submitted and submitted == (job.metadata or {}).get("instance"):
                raise self._did_not_start(job)
        if job is None or job.has_ended:
            # Ray fails a job that has the name of an earlier job, even if that one was deleted.
            self._submit(f"{self._prefix}{max(jobs, default=0) + 1}")
            jobs = self._gateways()
        return self._found(jobs.get(max(jobs, default=0)))

    def _gateways(self) -> dict[int, RayJob]:
        """Return the jobs of the pool's gateways by their numbers, and note the latest name."""
        jobs = {
            int(suffix): job
            for name, job in self._dashboard.jobs().items()
            if name.startswith(self._prefix) and (suffix := name[len(self._prefix) :]).isdecimal()
        }
        self.name = f"{self._prefix}{max(jobs, default=0)}"
        return jobs

    def _orphan(self, jobs: dict[int, RayJob]) -> Found | None:
        """Return a gateway that has outlived its Ray job. It is replaced once it is empty."""
        with suppress(ValueError, OSError, PoolError):
            found = self._found(
                jobs[max(number for number in jobs if jobs[number].may_be_orphaned)]
            )
            with socket.create_connection((self.host, found.port), _PROBE_S) as plain:
                found.tls.wrap_socket(plain).close()
            return found._replace(is_current=False)
        return None

    def reached(self) -> None:
        """Note that the gateway has started."""
        self._submitted = ""

    def is_starting(self, found: Found) -> bool:
        """Return whether this locator has submitted a gateway that it hasn't reached yet."""
        return found.instance == self._submitted

    def _submit(self, name: str) -> None:
        self._submitted, salt = os.urandom(8).hex(), os.urandom(16).hex()
        identity = new_identity(self._cluster, salt)
        metadata = {
            "instance": self._submitted,
            "release": release(),
            "port": str(self._port),
            "salt": salt,
            "certificate": identity[CERTIFICATE],
        }
        self._dashboard.submit(name, f"{_COMMAND} {self._port}; exit", packed(identity), metadata)

    def _found(self, job: RayJob | None) -> Found:
        metadata = (job and job.metadata) or {}
        try:
            port = int(metadata["port"])
            return Found(
                metadata["instance"],
                pinning(metadata["certificate"]),
                password_of(self._cluster, metadata["salt"]),
                (metadata["release"], port) == (release(), self._port),
                port,
            )
        except (KeyError, ValueError, ssl.SSLError):
            raise self.foreign("is not a gateway of JobD") from None

    def foreign(self, what: str) -> PoolError:
        """Return the problem that the job with the gateway's name can't be used."""
        detail = f"the Ray job {self.name} {what}; end it with `ray job stop {self.name}`"
        return PoolError("unusable", detail)

    def _did_not_start(self, job: RayJob) -> PoolError:
        said = (job.message or job.status).strip().rpartition("\n")[2][:300]
        return PoolError(
            "unusable",
            f"JobD's gateway failed to start on the Ray head ({said}); `ray.gateway` must name a "
            f"port that is free there, and `ray job logs {self.name}` shows the details",
        )
