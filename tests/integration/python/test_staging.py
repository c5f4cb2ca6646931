"""One module is deployed as two apps, although nodes import it without the deployer's variables."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

import jobd
from jobd.client import Client
from tests.integration.python.deploying import stop_jobs
from tests.support.jobctl import MODULE, Jobctl

pytestmark = pytest.mark.thorough

_CRM = """\
import os, jobd
STAGE = os.environ.get("STAGE", "prod")
app = jobd.App(f"crm-{{STAGE}}", deployed=True, project=True, env_file=f"{{STAGE}}.env")
billing = jobd.App("billing", environment={{"DB": "billing"}})
early = [jobd.get_function(name, "erase") for name in (app.name, billing.name, "crm-prod")]

def seen():
    return " ".join(os.environ.get(name, "-") for name in ("JOBD_APP", "DB", "OWN"))

@app.server(environment={{"OWN": STAGE}})
class Index:
    def __init__(self):
        {constructor}

    def look(self):
        return [seen(), {version}]

index = jobd.get_server(Index)

@app.job(environment={{"OWN": STAGE}})
def erase(_=None):
    return seen()

@billing.job
def bill():
    return seen()

@app.job(durable=True)
def workflow():
    return [erase.submit().result(), erase.options(environment={{"OWN": "mine"}}).submit().result()]

@app.job
def by_name():
    return [early[0].submit().result(), *map(repr, early[1:])]

@app.job
def close():
    children = [erase.submit().result(), *erase.map([1]), *workflow.submit().result()]
    return [*children, index.look()[0], bill.submit().result(), app.name]
"""


@pytest.fixture
def jobctl(node, tmp_path):
    files = {"requirements.txt": "", "prod.env": "DB=prod", "staging.env": "DB=staging"}
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    env = {"JOBD_DATA": str(node.data), "PYTHONDONTWRITEBYTECODE": "1", "STAGE": "staging"}
    yield Jobctl(os.environ | env, tmp_path, MODULE)
    stop_jobs(node)


def test_staging_stays_in_staging_through_broken_deploys_and_a_rollback(jobctl, node, tmp_path):
    def deploy(version, constructor="pass", code=0):
        (tmp_path / "crm.py").write_text(_CRM.format(version=version, constructor=constructor))
        return jobctl("app", "deploy", "crm:app", code=code).err

    def git(*words):
        who = ("-c", "user.name=a", "-c", "user.email=a@example.com")
        return subprocess.check_output(["git", *who, *words], cwd=tmp_path, text=True).strip()

    git("init", "-q")
    git("commit", "-q", "--allow-empty", "-m", "Begin")
    said = deploy(1)
    assert "declares billing, crm-prod instead of crm-staging" in said
    assert "created server crm-staging-index" in said
    with Client(node.url, token=node.token) as admin:
        own = "crm-staging staging staging"
        close = jobd.get_function("crm-staging", "close").options(client=admin)
        assert close.submit().result(120) == [
            *(own, own, own, "crm-staging staging mine", own),
            *("billing billing -", "crm-staging"),
        ]
        by_name = jobd.get_function("crm-staging", "by_name").options(client=admin)
        others = ["<function billing/erase>", "<function crm-prod/erase>"]
        assert by_name.submit().result(120) == [own, *others]

        assert "no drawer" in deploy(2, "raise OSError('no drawer')", code=1)
        assert "version 1 stays current" in jobctl("app", "rollback", "crm-staging", code=0).err
        (tmp_path / "empty.py").write_text("import jobd\napp = jobd.App('crm-staging')")
        assert "--prune" in jobctl("app", "deploy", "empty", code=1).err
        (tmp_path / "heavy.py").write_text("import no_such_package")
        assert (
            f"{sys.prefix}/bin/python" in (said := jobctl("app", "deploy", "heavy", code=1).err)
            and "import it inside the function" in said
        )
        assert "updated server" in deploy(2)
        assert git("rev-parse", "HEAD")[:12] in jobctl("app", "rollback", "crm-staging").err
        versions = admin.apps.get("crm-staging").versions
        assert [(each.version, each.restores) for each in versions] == [(4, 1), (3, None)]
        assert "[seen(), 1]" in admin.triggers.get("crm-staging-index").spec["backend"]["code"]
