"""A real S3-compatible server on loopback: conda-forge's SeaweedFS, with its telemetry off."""

import fcntl
import json
import shutil
import subprocess
import sys
from contextlib import closing, contextmanager, suppress
from pathlib import Path

from botocore.exceptions import BotoCoreError, ClientError

from actors.backends.s3 import S3Objects
from jobd.dev.free_port import free_port
from tests.integration.node_process import until
from tests.support.parts import need

BUCKET = "models"
KEYS = ("access-of-the-test", "secret-of-the-test")
WRITER_KEYS = ("access-of-the-writer", "secret-of-the-writer")  # may not list or read
_PACKAGE = "seaweedfs=4.18"


def s3_program():
    """Return the server's program. The first test installs it into the virtual environment."""
    prefix = Path(sys.prefix, _PACKAGE.replace("=", "-"))
    with Path(f"{prefix}.lock").open("w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not (prefix / "bin" / "weed").exists():
            need("conda", bool(shutil.which("micromamba")), "micromamba installs SeaweedFS")
            create = ["micromamba", "create", "--quiet", "--yes", "--prefix", prefix]
            channel = ["--override-channels", "--channel", "conda-forge"]
            subprocess.run([*create, *channel, _PACKAGE], check=True)
    return prefix / "bin" / "weed"


def _identity(keys, *actions):
    credentials = [{"accessKey": keys[0], "secretKey": keys[1]}]
    return {"name": keys[0], "credentials": credentials, "actions": actions}


@contextmanager
def running_s3(directory):
    """Yield the endpoint of a server that has one empty bucket, and a client for it."""
    identities = [_identity(KEYS, "Admin"), _identity(WRITER_KEYS, "Write")]
    (directory / "s3.json").write_text(json.dumps({"identities": identities}))
    services = ("master", "volume", "filer", "s3")
    ports = {f"{each}.{kind}": free_port() for each in services for kind in ("port", "port.grpc")}
    options = ports | {
        "dir": ".",
        "ip": "127.0.0.1",
        "ip.bind": "127.0.0.1",
        "master.telemetry": "false",
        "master.telemetry.url": "",
        "master.peers": "none",
        "master.volumeSizeLimitMB": 256,
        "filer.localSocket": "filer.sock",
        "s3": "true",
        "s3.config": "s3.json",
        "s3.ip.bind": "127.0.0.1",
        "s3.localSocket": "s3.sock",
        "s3.port.iceberg": 0,
    }
    command = [s3_program(), "server", *(f"-{name}={value}" for name, value in options.items())]
    endpoint, home = (
        f"http://127.0.0.1:{ports['s3.port']}",
        dict.fromkeys(("HOME", "TMPDIR"), directory),
    )
    with (
        (directory / "log").open("w") as log,
        subprocess.Popen(command, cwd=directory, env=home, stdout=log, stderr=log) as server,
        closing(S3Objects(endpoint, "us-east-1", *KEYS)) as objects,
    ):

        def has_bucket():
            assert server.poll() is None, (directory / "log").read_text()
            with suppress(BotoCoreError, ClientError):
                objects._client.create_bucket(Bucket=BUCKET)
            with suppress(BotoCoreError, ClientError):
                return objects._client.put_object(Bucket=BUCKET, Key="ready", Body=b"yes")

        try:
            until(has_bucket, 90)
            yield endpoint, objects._client
        finally:
            server.kill()
            for each in services:  # no option moves these sockets
                name = f"seaweedfs-{each}-grpc-{ports[f'{each}.port.grpc']}.sock"
                Path("/tmp", name).unlink(missing_ok=True)
