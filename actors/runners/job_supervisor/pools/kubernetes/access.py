"""The address and the credentials of a cluster, which a helper process reads for the supervisor.

The library that reads kubeconfig files is large, waits forever for a credential plugin, and writes
keys into temporary files. In a process of its own, it can be killed and leaves nothing behind.
"""

from __future__ import annotations

import asyncio
import os
import signal
import ssl
import subprocess
import sys
import tempfile
from contextlib import suppress
from typing import Final

import msgspec

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.core.supervisor.supervisor_protocol import PoolStatus
from actors.runners.job_supervisor.pools.errors import PoolError

_HELPER: Final = "actors.runners.job_supervisor.pools.kubernetes.kubeconfig"
_HELPER_S: Final = 60


class Access(msgspec.Struct, frozen=True, array_like=True, kw_only=True, tag=True):
    """Everything that a connection needs. Certificates and keys are PEM texts."""

    server: str
    namespace: str
    authorization: str = ""  # the value of the HTTP header
    certificate: str = ""  # the client's, followed by its key
    expires_at: float = float(2**53)  # in Unix seconds
    authority: str = ""  # empty: the authorities of this machine
    verifies: bool = True
    server_name: str | None = None
    proxy: str | None = None

    def __repr__(self) -> str:
        """Leave out the credentials."""
        return f"Access({self.server})"

    def tls(self) -> ssl.SSLContext:
        """Return the TLS settings. Raises PoolError."""
        try:
            context = ssl.create_default_context(cadata=self.authority or None)
            context.verify_flags &= ~ssl.VERIFY_X509_STRICT  # older clusters' authorities fail it
            if not self.verifies:
                context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
            if self.certificate:
                with tempfile.TemporaryFile("w") as nameless:
                    nameless.write(self.certificate)
                    nameless.flush()
                    context.load_cert_chain(f"/proc/self/fd/{nameless.fileno()}", password="")
        except (OSError, TypeError, ValueError) as error:
            raise PoolError(
                "unusable",
                f"a certificate or key of the kubeconfig file can't be used ({error}); check that "
                "kubectl works with that file",
            ) from None
        return context


async def read_access(settings: KubernetesSettings) -> Access:
    """Read a pool's kubeconfig file, and run its credential plugin. Raises PoolError."""
    try:
        found = await asyncio.to_thread(_ask_helper, settings)
    except (OSError, msgspec.DecodeError) as error:
        raise PoolError(
            "unusable",
            f"the process that reads the kubeconfig file has failed ({error}); see the log of the "
            "pool's job supervisor",
        ) from None
    if isinstance(found, PoolStatus):
        raise PoolError(found.problem, found.detail)
    return found


def _ask_helper(settings: KubernetesSettings) -> Access | PoolStatus:
    with (
        tempfile.TemporaryDirectory(prefix="jobd-") as keys,
        subprocess.Popen(  # noqa: S603 - our own module
            [sys.executable, "-I", "-m", _HELPER, keys],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            process_group=0,
        ) as helper,
    ):
        try:
            printed, _ = helper.communicate(msgspec.json.encode(settings), _HELPER_S)
        except subprocess.TimeoutExpired:
            with suppress(ProcessLookupError):
                os.killpg(helper.pid, signal.SIGKILL)
            return PoolStatus(
                "credential",
                f"the credential plugin of the kubeconfig file didn't finish within {_HELPER_S} s; "
                "log in as the node's user, so that kubectl works without asking for anything",
            )
    found: Access | PoolStatus = msgspec.json.Decoder(Access | PoolStatus).decode(printed)
    return found
