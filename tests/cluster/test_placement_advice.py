"""Each way to save a definition gives advice in its own syntax, which works when it is pasted."""

import json
import os
import re
import subprocess
import sys

import pytest

from tests.cluster.cluster import running
from tests.support.jobctl import Jobctl

CRON = "'0 0 29 2 *'"
JOB = "type: command, cmd: ls, cwd: /srv"
SPECS = {
    "schedule": f"{JOB}, trigger: {{cron: {CRON}}}, ADVICE",
    "pipeline": f"jobs: {{a: {{{JOB}}}}}, defaults: {{ADVICE}}",
    "hook": f"on: tick, job: {{name: a, {JOB}, ADVICE}}",
}
APP = f"""import jobd
app = jobd.App("NAME", deployed=DEPLOYED)
@app.job(environment={{"DB": "localhost"}}, ADVICE)
def dump(): pass
app.schedule("dump", dump.spec(), cron={CRON})
def save(): app.deploy(now=True)
"""
PROGRAMS = {
    "deployed": APP.replace("DEPLOYED", "True"),
    "undeployed": APP.replace("DEPLOYED", "False"),
    "library": """import logging
from jobd.client import Client
logging.basicConfig(level="INFO")
spec = {"name": "NAME", "type": "command", "cmd": "ls", "cwd": "/srv", "trigger": "manual", ADVICE}
def save():
    with Client() as client: client.submit(spec)
""",
}


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    with running([tmp_path_factory.mktemp("advice") / "n1"]) as cluster, cluster.worker("pc"):
        yield cluster.nodes[0]


@pytest.fixture
def environment(node):
    return os.environ | {"JOBD_DATA": str(node.data)}


@pytest.fixture
def jobctl(environment, tmp_path):
    return Jobctl(environment, tmp_path)


def check_advice(save):
    """`save` takes a setting, and returns the messages."""
    said = save("")
    found = re.findall(r"runs only on node \w+\. To allow any node, add `(.+?)`", said)
    assert found, said
    assert "runs on any node" in save(found[0])


def test_flags(jobctl):
    create = "job", "create", "flags", "--every", "24h"
    check_advice(lambda advice: jobctl(*create, *advice.split(), "ls /srv", code=0).err)


@pytest.mark.thorough
@pytest.mark.parametrize("name", SPECS)
def test_yaml(jobctl, tmp_path, name):
    def save(advice):
        (tmp_path / "a.yaml").write_text(
            f"{{name: {name}, {SPECS[name]}}}".replace("ADVICE", advice)
        )
        return jobctl("apply", "-f", "a.yaml", code=0).err

    check_advice(save)


@pytest.mark.thorough
@pytest.mark.parametrize("name", PROGRAMS)
def test_python(environment, tmp_path, name):
    def save(advice):
        code = PROGRAMS[name].replace("NAME", name).replace("ADVICE", advice)
        (tmp_path / "shop.py").write_text(code)
        command = [sys.executable, "-B", "-c", "import shop; shop.save()"]
        ended = subprocess.run(
            command, cwd=tmp_path, env=environment, capture_output=True, text=True
        )
        assert ended.returncode == 0, ended.stderr
        assert not re.search(r"(?m)^(\S+): \1 runs", ended.stderr)
        return ended.stderr

    check_advice(save)


@pytest.mark.thorough
def test_javascript(jobctl, tmp_path):
    def save(advice):
        options = f"name: 'script', function: 'tick', cron: {CRON}, {advice}"
        code = f"function tick() {{}}\njobd.register({{ {options} }})"
        (tmp_path / "a.json").write_text(json.dumps({"name": "a", "type": "js", "code": code}))
        return jobctl("run", "-e", "DB=localhost", "-f", "a.json", code=0).err

    check_advice(save)
