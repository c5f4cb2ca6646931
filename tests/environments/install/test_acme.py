"""The installed service obtains and renews a certificate from Pebble, on port 80."""

import json
import os
import re
import shutil
import subprocess
from contextlib import ExitStack

import pytest
from playwright.sync_api import sync_playwright

from jobd.release.build import CHECKOUT
from tests.environments.install.archives import archive
from tests.environments.reach.llama import client_python
from tests.environments.ui.conftest import CHROMIUM_FLAGS, CHROMIUMS
from tests.integration.node_process import until
from tests.support.machines.machine import machines
from tests.support.parts import need
from tests.support.pebble import running_pebble, served_serial

pytestmark = pytest.mark.timeout(1800)

NAME = "jobs.example.test"
JOBCTL = "jobctl --data /var/lib/jobd"
VALIDITY_S = 120
SERVER = {
    "name": "llm",
    "type": "command",
    "shell": 'exec python3 -m http.server -b 127.0.0.1 -d /srv/llm "$JOBD_PORT"',
    "placement": {"node": "pc"},
    "trigger": {"serve": {"ready": "/models"}},
}
OPENAI = """
import socket, sys, openai
address, url, token = sys.argv[1:]
resolve = socket.getaddrinfo
socket.getaddrinfo = lambda _, *rest, **options: resolve(address, *rest, **options)
print(openai.OpenAI(base_url=url, api_key=token, max_retries=0).models.list().data[0].id)
"""


class Visitor:
    """Programs that have been given Pebble's root, and know nothing of the cluster's CA."""

    def __init__(self, home, address, root):
        self._address = address
        store, pem = home / ".pki/nssdb", home / "root.pem"
        store.mkdir(parents=True)
        pem.write_text(root)
        need("browser", bool(shutil.which("certutil")), "certutil, from libnss3-tools")
        for words in (["-N", "--empty-password"], ["-A", "-n", "pebble", "-t", "C,,", "-i", pem]):
            subprocess.run(["certutil", "-d", f"sql:{store}", *words], check=True)
        self._environment = {
            "PATH": os.environ["PATH"],
            "HOME": str(home),
            "SSL_CERT_FILE": str(pem),
            "SSL_CERT_DIR": str(store),
        }

    def page_title(self):
        chromium = next(filter(None, map(shutil.which, CHROMIUMS)), None)
        need("browser", chromium is not None, "chromium-headless-shell or chromium on PATH")
        names = f"--host-resolver-rules=MAP {NAME} {self._address}, MAP * ~NOTFOUND"
        with sync_playwright() as playwright:
            page = playwright.chromium.launch(
                executable_path=chromium, args=[*CHROMIUM_FLAGS, names], env=self._environment
            ).new_page()
            page.goto(f"https://{NAME}:8443/")
            return page.title()

    def model(self, token):
        url = f"https://{NAME}:8443/api/v1/servers/llm"
        command = [client_python(), "-c", OPENAI, self._address, url, token]
        return subprocess.check_output(command, env=self._environment, text=True).strip()


def prepare(cloud, pc, address, pebble, tmp_path):
    """Give the machines their files, and return the command that installs JobD."""
    for machine in (cloud, pc):
        machine.run(f"echo {address} {NAME} >>/etc/hosts")
    with (cloud.root / "etc/ssl/certs/ca-certificates.crt").open("a") as trusted:
        trusted.write(f"\n{pebble.api_ca.read_text()}")
    no_builds = shutil.ignore_patterns("__pycache__", "node_modules", "static")
    for name in ("actors", "jobd", "scripts"):
        shutil.copytree(CHECKOUT / name, cloud.root / "srv" / name, ignore=no_builds)
    shutil.copy(archive(tmp_path), cloud.root / "srv/jobd.zip")
    (pc.root / "srv/llm").mkdir()
    (pc.root / "srv/llm/models").write_text(json.dumps({"data": [{"id": "smol"}]}))
    (pc.root / "srv/llm.yaml").write_text(json.dumps(SERVER))
    return f"cd /srv && sudo ./scripts/install --release jobd.zip --public {NAME}"


def test_chromium_and_openai_trust_the_node_before_and_after_a_renewal(tmp_path):
    client_python()  # its installation could outlast a certificate
    with machines(tmp_path, "cloud", "pc") as (cloud, pc), ExitStack() as stack:
        address, wrong = (pc.run(f"grep -w {n} /etc/hosts").split()[0] for n in ("cloud", "pc"))
        bridge = f"{address.rpartition('.')[0]}.254"
        pebble = stack.enter_context(
            running_pebble(tmp_path / "pebble", 80, host=bridge, validity_s=VALIDITY_S)
        )
        visitor = Visitor(tmp_path / "home", address, pebble.root())
        install = prepare(cloud, pc, address, pebble, tmp_path)

        def serial():
            return served_serial((address, 8443), NAME, pebble.root())

        printed = cloud.run(install, user="ann")
        pc.run(*re.findall(r"(?m)^  (sudo python3 .*)", printed), user="ann")
        pc.run(f"jobctl login {re.search(r'--login (.+)', printed)[1]}", user="ann")
        invite = pc.run("jobctl invite bob 2>/dev/null", user="ann").split()[-1]
        pc.run("jobctl apply -f /srv/llm.yaml", user="ann")
        token = pc.run("jobctl token create shop --only trigger/llm 2>/dev/null", user="ann")

        pebble.point(NAME, wrong)
        assert "Open TCP port 80" in cloud.run(f"{install} --acme {pebble.directory}", user="ann")
        assert not serial()
        cloud.run("kill -9 $(systemctl show --value -p MainPID jobd)")
        cloud.wait_for(f"{JOBCTL} node list -o json | grep acme_failed")
        assert holders_of_port_80(cloud) == 2  # systemd and the node
        assert pebble.orders() == 1

        pebble.point(NAME, address)
        said = cloud.run(f"{install} --acme --remote-upgrades", user="ann")
        assert f"The certificate for {NAME} is valid until" in said
        first = serial()
        assert first
        assert (visitor.page_title(), visitor.model(token)) == ("JobD", "smol")
        assert serial() == first
        assert "LISTEN_" not in pc.run("jobctl run --node cloud -- env", user="ann")
        assert holders_of_port_80(cloud) == 3  # the launcher too, but no job supervisor
        pc.run(f"jobctl login {invite}")
        until(lambda: serial() not in (first, None), VALIDITY_S)
        assert (visitor.page_title(), visitor.model(token)) == ("JobD", "smol")

        cloud.run(install, user="ann")
        assert serial()
        assert holders_of_port_80(cloud) == 3
        start_afresh(cloud, f"{install} --acme {pebble.directory}")
        assert serial()


def start_afresh(cloud, install):
    """Give port 80 to another server, and then to a new node."""
    cloud.run("systemctl stop jobd")
    until(lambda: holders_of_port_80(cloud) == 0)
    cloud.run("systemd-run --unit other python3 -m http.server -d /mnt 80")
    until(lambda: holders_of_port_80(cloud) == 1)
    cloud.run("systemctl start jobd")
    cloud.wait_for(f"{JOBCTL} node list")
    assert "Stop the program that uses this port" in cloud.run(install, user="ann", code=1)
    cloud.run("systemctl stop other && jobd uninstall && rm -r /etc/jobd.yaml /var/lib/jobd")
    assert cloud.run("find /etc/systemd -name jobd.socket") == ""
    assert "TCP ports 80, 8443 and 7800" in cloud.run(install, user="ann")


def holders_of_port_80(machine):
    """Count the processes that have the listening socket."""
    inode = machine.run("""awk '$2 ~ /:0050$/ && $4 == "0A" {print $10}' /proc/net/tcp*""")
    found = machine.run(f"find /proc/[0-9]*/fd -lname 'socket:?{inode}?' 2>/dev/null", code=None)
    return len({path.split("/")[2] for path in found.split()})
