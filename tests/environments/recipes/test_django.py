"""Django 6 runs its tasks against PostgreSQL, in an environment that the node installs."""

from __future__ import annotations

import os
import subprocess
from urllib.parse import urlsplit

import pytest

from actors.folders.uv_program import find_uv
from tests.docs.pages import ROOT
from tests.integration.gpu.downloads import REACH
from tests.integration.node_process import running
from tests.integration.python.django_site import run_site
from tests.support.parts import need
from tests.support.postgres import find_pg_ctl, postgres

_PACKAGES = ("django>=6,<6.1", "django-tasks>=0.12,<0.13", "psycopg[binary]>=3.2,<4")
_STORY = """
with transaction.atomic():
    order = Order.objects.create()
    queued = pay.enqueue(order.id)
assert finished(queued).return_value == 1 and Order.objects.get(id=order.id).paid

import django_tasks
with contextlib.suppress(django_tasks.exceptions.TaskResultDoesNotExist):
    assert not django_tasks.default_task_backend.get_result("x")
assert is_missing(default_task_backend.get_result, "x")

def sessions():
    ran = [finished(sql.enqueue("SELECT pg_backend_pid()")) for _ in range(6)]
    return {tuple(each.return_value) for each in ran}

before = sessions()
assert len(before) < 6, "workers keep their connections"
for _, session in before:
    sql.call(f"SELECT pg_terminate_backend({session}, 10000)")
after = sessions()
assert not before & after and dict(before).keys() & dict(after).keys(), "the same workers reconnect"
"""


@pytest.mark.timeout(600)
def test_tasks_write_to_the_database_and_outlive_their_connections(tmp_path):
    uv, pg_ctl, python = find_uv(), find_pg_ctl(), tmp_path / "web/bin/python"
    create = [uv, "venv", "--no-project", "--no-python-downloads", "-p", ">=3.12", tmp_path / "web"]
    has_python = subprocess.run(create, check=False).returncode == 0
    need("django", has_python and bool(pg_ctl), "install PostgreSQL, and Python 3.12 or later")
    subprocess.run([uv, "pip", "install", "-p", python, "-e", ROOT, *_PACKAGES], check=True)
    variables = REACH | {"PATH": os.environ["PATH"], "UV_PYTHON_DOWNLOADS": "never"}
    with postgres(pg_ctl) as url, running(tmp_path / "node") as node:
        server = urlsplit(url)
        database = {"ENGINE": "django.db.backends.postgresql", "NAME": "postgres"}
        database |= {"HOST": server.hostname, "PORT": server.port, "USER": server.username}
        run_site(
            tmp_path / "project",
            node,
            python,
            _STORY,
            requirements="\n".join(_PACKAGES),
            keys={"environment": variables},
            database=database | {"CONN_MAX_AGE": 600, "CONN_HEALTH_CHECKS": True},
            framework="django.tasks",
        )
