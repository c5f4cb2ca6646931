"""Pebble, the test authority of Let's Encrypt, with a DNS server that knows only a test's names."""

import json
import os
import shutil
import socket
import ssl
import subprocess
import urllib.request
from contextlib import ExitStack, contextmanager

from jobd.dev.free_port import free_port
from tests.integration.node_process import until
from tests.support.parts import need
from tests.unit.access.certificates import Ca


class Pebble:
    """ACME clients must trust the file `api_ca`. The issued certificates descend from `root()`."""

    def __init__(self, folder, host):
        self.api, self.management = (f"{host}:{free_port()}" for _ in range(2))
        self.dns, self.dns_management = (f"127.0.0.1:{free_port()}" for _ in range(2))
        self.directory = f"https://{self.api}/dir"
        self.api_ca, self.log = folder / "api-ca.pem", folder / "log"

    def root(self):
        context = ssl.create_default_context(cafile=self.api_ca)
        with urllib.request.urlopen(f"https://{self.management}/roots/0", context=context) as got:
            return got.read().decode()

    def point(self, name, address):
        """Replace a name's DNS record."""
        body = json.dumps({"host": name, "addresses": [address]}).encode()
        for action in ("clear-a", "add-a"):
            urllib.request.urlopen(f"http://{self.dns_management}/{action}", body).close()

    def orders(self):
        return self.log.read_text().count("Added order")


@contextmanager
def running_pebble(folder, http_port, *, host="127.0.0.1", validity_s=86400, reuses_proofs=False):
    need("pebble", bool(shutil.which("pebble")), "Debian's package pebble")
    folder.mkdir()
    own, pebble = Ca(folder), Pebble(folder, host)
    own.issue(host)
    pebble.api_ca.write_text(own.pem)
    settings = {
        "listenAddress": pebble.api,
        "managementListenAddress": pebble.management,
        "certificate": str(own.files.chain),
        "privateKey": str(own.files.key),
        "httpPort": http_port,
        "certificateValidityPeriod": validity_s,
    }
    (folder / "config").write_text(json.dumps({"pebble": settings}))
    unused = [
        f"-{name}=" for name in ("defaultIPv4", "defaultIPv6", "http01", "https01", "tlsalpn01")
    ]
    commands = (
        [
            "pebble-challtestsrv",
            "-dns01",
            pebble.dns,
            "-management",
            pebble.dns_management,
            *unused,
        ],
        ["pebble", "-config", folder / "config", "-dnsserver", pebble.dns],
    )
    environment = {
        "PATH": os.environ["PATH"],
        "PEBBLE_VA_NOSLEEP": "1",
        "PEBBLE_WFE_NONCEREJECT": "0",
        "PEBBLE_AUTHZREUSE": "100" if reuses_proofs else "0",
    }
    with ExitStack() as undo, pebble.log.open("a") as log:
        for command in commands:
            process = subprocess.Popen(command, env=environment, stdout=log, stderr=log)
            undo.enter_context(process)
            undo.callback(process.kill)
        until(lambda: all(map(_listens, (pebble.api, pebble.management, pebble.dns_management))))
        yield pebble


def _listens(address):
    host, port = address.split(":")
    with socket.socket() as probe:
        return probe.connect_ex((host, int(port))) == 0


def served_serial(address, name, root):
    """Return the serial number of a name's certificate, or None unless the root vouches for it."""
    context = ssl.create_default_context(cadata=root)
    try:
        with (
            socket.create_connection(address, 30) as plain,
            context.wrap_socket(plain, server_hostname=name) as tls,
        ):
            return tls.getpeercert()["serialNumber"]
    except OSError:
        return None
