"""A deploy finds forgotten packages, and names the files and the token that the app will miss."""

from __future__ import annotations

import os
import re
from contextlib import suppress

import pytest

import jobd
from jobd.client import Client
from tests.integration.node_process import Refused, until
from tests.support.jobctl import MODULE, Jobctl

_HEAD = "import jobd, os, pathlib\napp = jobd.App('depot', deployed=True, {keys})\n"


class Depot:
    def __init__(self, node, client, folder):
        self.node, self.client, self.folder = node, client, folder

    def write(self, files):
        for name, text in files.items():
            (self.folder / name).parent.mkdir(parents=True, exist_ok=True)
            (self.folder / name).write_text(text)

    def deploy(self, source, *flags, keys="", code=0, token=None, path="depot/tasks.py"):
        self.write({path: _HEAD.format(keys=keys) + source})
        return self.jobctl("app", "deploy", path, *flags, code=code, token=token).err

    def jobctl(self, *words, code, token=None):
        access = {"JOBD_URL": self.node.url, "JOBD_TOKEN": token or self.node.token}
        env = os.environ | access | {"PYTHONDONTWRITEBYTECODE": "1"}
        return Jobctl(env, self.folder, MODULE)(*words, code=code)

    def call(self, name):
        return jobd.get_function("depot", name).options(client=self.client).submit().result(60)


@pytest.fixture
def depot(node, tmp_path):
    with Client(node.url, token=node.token) as client:
        yield Depot(node, client, tmp_path)
    with suppress(Refused):
        node.call("DELETE", "/apps/depot")


def test_a_forgotten_package_fails_the_check(depot):
    depot.write({"depot/text.py": "def plain():\n    from forgotten import clean"})
    source = """
from depot.text import plain
@app.job
def welcome(): ...
@app.job
def embed(): return plain()
"""
    said = depot.deploy(source, code=1)
    assert "embed needs forgotten (depot/text.py, line 2)" in said and "--now" in said
    assert "Traceback" not in said and said.count("needs forgotten") == 1
    assert "is current" in depot.deploy(source, "--now")


@pytest.mark.thorough
def test_each_function_is_judged_in_its_own_environment(depot):
    depot.write({"only_for_embed.py": "raise SystemExit('a check must not run this')"})
    source = """
@app.job(files=["only_for_embed.py"])
def embed():
    import only_for_embed
@app.job
def index(): return embed.submit().result()
def unused():
    import nowhere
"""
    (warning,) = re.findall("warning: .*", said := depot.deploy(source))
    assert said.count("installing and importing") == 1
    assert "nowhere" in warning and "only_for_embed" not in warning
    direct = source.replace("embed.submit().result()", "embed()")
    assert "index needs only_for_embed" in depot.deploy(direct, code=1)


@pytest.mark.thorough
@pytest.mark.parametrize("package", ["depot/", ""])
def test_the_recommended_settings_send_the_files_that_were_left_behind(depot, package):
    depot.write({f"{package}cases/a.json": "", ".env": "MODEL=e5", ".gitignore": ".env"})
    source = """
@app.job
def evaluate():
    cases = (pathlib.Path(__file__).parent / "cases").glob("*.json")
    return [len(list(cases)), os.getenv("MODEL")]
"""
    said = depot.deploy(source, path=f"{package}tasks.py")
    assert depot.call("evaluate") == [0, None]
    keys = ", ".join(re.findall(r"`(\w+=.*?)`", said))
    assert "left out" not in depot.deploy(source, keys=keys, path=f"{package}tasks.py")
    assert depot.call("evaluate") == [1, "e5"]


def test_the_expiry_of_the_deployers_token_is_announced_and_explained(depot, node):
    source = (
        "@app.job\ndef inner(): return 1\n@app.job\ndef outer(): return inner.submit().result()"
    )
    scopes = ["read", "run", "write"]
    week = node.call("POST", "/tokens", {"name": "week", "scopes": scopes, "ttl": "7d"})
    (listed,) = (token for token in depot.client.tokens.list() if token.name == "week")
    assert str(listed.expires_at)[:10] in depot.deploy(source, token=week["token"])
    node.call("DELETE", f"/tokens/{week['id']}")
    with pytest.raises(jobd.JobFailed, match="deploy"):
        depot.call("outer")
    assert "token" not in depot.deploy(source)
    assert depot.call("outer") == 1


@pytest.mark.thorough
def test_a_later_deploy_with_other_settings_repairs_a_failed_check(depot, node):
    def listed():
        items = node.call("GET", "/attention")["items"]
        return [each for each in items if each["name"].startswith("depot")]

    source = "@app.job\ndef embed():\n    import {}"
    depot.deploy(source.format("forgotten"), keys="environment={'MODE': 'a'}", code=1)
    assert listed()
    depot.deploy(source.format("json"), keys="environment={'MODE': 'b'}")
    until(lambda: not listed())


@pytest.mark.thorough
def test_a_retried_call_advises_a_deploy_of_your_edits(depot, node):
    depot.write({"words.txt": "old"})
    depot.deploy("@app.job(files=['words.txt'])\ndef embed(): ...")
    call = jobd.get_function("depot", "embed").options(client=depot.client).submit()
    call.result(60)
    depot.write({"words.txt": "new"})
    assert "deploy its app again [edited_files]" in depot.jobctl("retry", call.id, code=0).err
