"""The command that `scripts/run` offers on a Mac, with a real Compose and the clients outside."""

import json
import subprocess
import sys

import pytest

from tests.docs.pages import ROOT
from tests.environments.install.images import import_base, relayed_registries
from tests.environments.install.mirror import conda_package
from tests.integration.containers.engines import running_engine

pytestmark = pytest.mark.timeout(1200)

FUNCTION = """
import socket
import jobd

@jobd.job
def greet(name):
    return f"{socket.gethostname()} greets {name}"

if __name__ == "__main__":
    print(greet.submit("Ann").result())
"""


def test_clients_reach_a_node_that_compose_builds_from_the_checkout(tmp_path):
    program = next(conda_package("docker-compose", "2").rglob("docker-compose"))
    override = tmp_path / "override.json"
    (tmp_path / "greet.py").write_text(FUNCTION)

    def compose(*arguments):
        command = [program, "--file", "scripts/compose.yaml", "--file", override, *arguments]
        subprocess.run(command, cwd=ROOT, env=engine.client_environment, check=True)

    def client(*arguments):
        variables = (f"HOME={tmp_path}", "JOBD_URL=http://127.0.0.1:8080", f"JOBD_TOKEN={token}")
        command = engine.inside("env", "-i", *variables, sys.executable, *arguments)
        return subprocess.check_output(command, cwd=tmp_path, text=True).strip()

    with running_engine("docker") as engine:
        import_base(engine, tmp_path)
        with relayed_registries(engine) as hosts:
            build = {"args": {"BASE": "debian:test"}, "network": "host", "extra_hosts": hosts}
            override.write_text(json.dumps({"services": {"node": {"build": build}}}))
            compose("up", "--build", "--wait")
        token = engine.docker("exec", "jobd", "cat", "/data/admin.token")
        assert client("-m", "jobd.cli", "run", "--", "hostname") == "jobd"
        assert client("greet.py") == "jobd greets Ann"
        client("-m", "jobd.cli", "run", "--", "fallocate", "--length=100M", "/dev/shm/batch")
        compose("down")
        compose("up", "--wait")
        assert "greet" in client("-m", "jobd.cli", "job", "list")
