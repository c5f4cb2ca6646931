"""Public sites under gunicorn keep calling their tasks through deploys and replaced tokens."""

from __future__ import annotations

import json
import os
import subprocess
import sys
import threading
import time
import urllib.error
import urllib.request
from contextlib import ExitStack, contextmanager
from datetime import datetime

import pytest

import jobd
from actors.folders.uv_program import find_uv
from jobd.client import Client
from jobd.dev.free_port import free_port
from tests.docs.pages import ROOT
from tests.environments.recipes.public_sites import I_HATE_MONEY, WAGTAIL
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import running, until
from tests.support.parts import need
from tests.support.postgres import find_pg_ctl, postgres


class Project:
    def __init__(self, site, tmp_path, node, database):
        self.site, self.folder = site, tmp_path / "project"
        self.folder.mkdir()
        for_jobs = REACH | {"PATH": os.environ["PATH"], "UV_PYTHON_DOWNLOADS": "never"}
        self.env = os.environ | {
            "PATH": f"{tmp_path}/web/bin:{os.environ['PATH']}",
            "VIRTUAL_ENV": str(tmp_path / "web"),
            "PYTHONDONTWRITEBYTECODE": "1",
            "JOBD_URL": node.url,
            "DATABASE_URL": database,
            "FOR_JOBS": json.dumps(for_jobs | {"DATABASE_URL": database}),
        }
        uv, packages = find_uv(), " ".join(map(repr, site.packages))
        self.run(f"{uv} venv --no-project --python {sys.executable} $VIRTUAL_ENV")
        self.run(f"{uv} pip install {packages} && {site.create}")
        self.run(f"{uv} pip freeze > requirements.txt && {uv} pip install -e {ROOT}")
        for name, text in (site.files | {"version.py": "VERSION = 0"}).items():
            with (self.folder / name).open("a") as file:
                file.write(text)

    def run(self, line, token="none", code=0):
        env = self.env | {"JOBD_TOKEN": token}
        ran = subprocess.run(
            ["sh", "-c", line],
            cwd=self.folder,
            env=env,
            capture_output=True,
            text=True,
            check=False,
        )
        assert ran.returncode == code, ran.stdout + ran.stderr
        return ran.stdout

    def deploy(self, version, token, code=0):
        (self.folder / "version.py").write_text(f"import os\nVERSION = {version}")
        self.run(f"jobctl app deploy {self.site.target}", token, code)
        return time.time()

    @contextmanager
    def serving(self, token):
        url = f"http://127.0.0.1:{(port := free_port())}"
        argv = ["gunicorn", "-w", "2", "-b", f"127.0.0.1:{port}", self.site.wsgi]
        with subprocess.Popen(
            argv, cwd=self.folder, env=self.env | {"JOBD_TOKEN": token}
        ) as server:
            try:
                until(lambda: _answers(url), 120)
                yield url
            finally:
                server.terminate()


def _answers(url):
    try:
        urllib.request.urlopen(f"{url}/static/none", timeout=60).close()
    except OSError as error:
        return isinstance(error, urllib.error.HTTPError)
    return True


class Load(threading.Thread):
    """Sends one request after another to `url`, and keeps the ids of their calls."""

    def __init__(self, url):
        super().__init__(daemon=True)
        self.url, self.ids, self.error, self.is_over = url, [], None, threading.Event()

    def run(self):
        try:
            while not self.is_over.wait(1):
                with urllib.request.urlopen(f"{self.url}/order/{len(self.ids) + 1}", b"") as reply:
                    self.ids.append(reply.read().decode())
        except OSError as error:
            self.error = error

    def go_on(self):
        wanted = len(self.ids) + 10
        until(lambda: self.error or len(self.ids) >= wanted, 120)
        assert not self.error


@pytest.mark.timeout(1500)
@pytest.mark.parametrize("site", [WAGTAIL, I_HATE_MONEY], ids=lambda site: site.app)
def test_no_call_is_lost_or_starts_on_an_outdated_version(site, tmp_path):
    need("django", bool(pg_ctl := find_pg_ctl()), "install PostgreSQL")
    with ExitStack() as stack:
        node = stack.enter_context(running(tmp_path / "node", "--slots=3"))
        admin = stack.enter_context(Client(node.url, token=node.token))
        project = Project(site, tmp_path, node, stack.enter_context(postgres(pg_ctl)))
        deployers = [admin.tokens.create(name, ["read", "run", "write"]) for name in "ab"]
        callers = [admin.tokens.create(name, only=[f"app/{site.app}"]) for name in "cd"]
        deployed_s = {1: project.deploy(1, deployers[0].token)}
        project.run("[ ! -e manage.py ] || python manage.py migrate", callers[0].token)

        (load := Load(stack.enter_context(project.serving(callers[0].token)))).start()
        load.go_on()
        deployed_s[2] = project.deploy(2, deployers[0].token)
        load.go_on()
        project.deploy("1 // ('JOBD_JOB_ID' not in os.environ)", deployers[0].token, code=1)
        load.go_on()
        project.run(site.migrate, callers[0].token)
        deployed_s[3] = project.deploy(3, deployers[0].token)
        load.url = stack.enter_context(project.serving(callers[1].token))
        load.go_on()
        for old, new in deployers, callers:
            project.run(f"jobctl token revoke {old.id} --replace-with {new.id}", node.token)
        load.go_on()
        deployed_s[4] = project.deploy(4, deployers[1].token)
        load.go_on()
        load.is_over.set()
        load.join()

        with Client(node.url, token=callers[1].token) as narrow:
            versions = [jobd.Call(each, narrow).result(600) for each in load.ids]
        for job_id, version in zip(load.ids, versions, strict=True):
            started_s = datetime.fromisoformat(admin.get_job(job_id).started_at).timestamp()
            assert version >= max(v for v, at_s in deployed_s.items() if at_s < started_s)
        assert set(versions) == deployed_s.keys()
        until(lambda: not list(admin.list_jobs(state=["pending", "running"], limit=1)), 600)
        failed = [job.name for job in admin.list_jobs(state="failed")]
        assert failed == [f"{site.app}-deploy"]
        assert int(project.run(site.count)) == len(load.ids)
