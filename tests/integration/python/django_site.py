"""A Django project whose manage.py would be one folder below its requirements.txt."""

from __future__ import annotations

import os
import subprocess

_SETTINGS = """\
from pathlib import Path
BASE_DIR = Path(__file__).resolve().parent.parent
MEDIA_ROOT = BASE_DIR / "media"
LOCAL = "django.core.files.storage.FileSystemStorage"
STORAGES = {{
    "default": {{"BACKEND": LOCAL}},
    "private": {{"BACKEND": LOCAL, "OPTIONS": {{"location": BASE_DIR / "private"}}}},
}}
INSTALLED_APPS = ["orders"]
DATABASES = {{"default": {database}, "other": {database}}}
EMAIL_BACKEND = "django.core.mail.backends.locmem.EmailBackend"
TEMPLATES = [{{"BACKEND": "django.template.backends.django.DjangoTemplates", "APP_DIRS": True}}]
RETRY = {{"max_attempts": 2, "delay": "1ms"}}
TASKS = {{"default": {{
    "BACKEND": "jobd.django.Backend",
    "QUEUES": ["default", "mail"],
    "OPTIONS": {{"queues": {{"mail": {{"retry": RETRY}}}}, **{keys}}},
}}}}
"""
_MODELS = """\
from django.conf import settings
from django.core.files.storage import FileSystemStorage
from django.db import models
class Order(models.Model):
    scan = models.FileField(storage=FileSystemStorage(settings.BASE_DIR / "scans"))
    paid = models.BooleanField(default=False)
"""
_TASKS = """\
import os
from django.core.files import base, storage
from django.db import connection
from django.template.loader import render_to_string
from {framework} import task
from orders.models import Order

@task(takes_context=True, queue_name="mail", priority=3)
def greet(context, *names):
    if context.attempt == 1:
        Order.objects.get(id=-1)
    return [render_to_string("hello.txt", {{"name": names[0]}}), context.task_result.id]

@task
def pay(id):
    return Order.objects.filter(id=id).update(paid=True)

@task
async def count():
    return await Order.objects.acount()

@task
def delegate():
    return count.enqueue().id

@task
def store(folder, method, *args):
    content = [base.ContentFile(b"a")] if method == "save" else []
    return bool(getattr(storage.FileSystemStorage(folder), method)(*args, *content))

@task
def export(path):
    os.makedirs(os.path.dirname(path), exist_ok=True)
    open(path, "w").close()

@task
def sql(text):
    with connection.cursor() as cursor:
        cursor.execute(text)
        return [os.getpid(), *cursor.fetchone()]
"""
_START = """\
import asyncio, contextlib, datetime, django, jobd
django.setup()
from unittest import mock
from actors.errors import NotFound
from actors.model.ids import make_id
from django.core.management import call_command
from django.db import transaction
from django.test import TestCase
from django.test.utils import setup_test_environment, teardown_test_environment
from django.utils import timezone
from {framework} import default_task_backend, exceptions
from jobd.client import Client
from orders.tasks import *
call_command("migrate", run_syncdb=True, verbosity=0)
Order.objects.create()

def finished(result):
    with contextlib.suppress(jobd.JobFailed):
        jobd.Call(result.id).result(200)
    result.refresh()
    return result

def is_missing(get, id):
    with contextlib.suppress(exceptions.TaskResultDoesNotExist, NotFound):
        return not get(id)
    return True

client = Client()
with transaction.atomic():
    with transaction.atomic("other"):
        result = greet.enqueue("Ada")
    promised = result.id
    assert is_missing(client.get_job, promised), "it waits for every database"
    assert result.status == greet.get_result(promised).status == "READY"
    with contextlib.suppress(TypeError):
        assert not pay.enqueue(object())
    undone = []
    for database in "default", "other":
        with transaction.atomic(database):
            undone.append(count.enqueue().id)
            transaction.set_rollback(True, database)
    with mock.patch("jobd.django.pending.mint_key", return_value=(old := make_id(1, 1))):
        greet.enqueue("in a long transaction")
assert result.id == promised and all(is_missing(count.get_result, id) for id in undone)
client.wait(next(client.list_jobs(label="django.result")))
assert greet.get_result(old).id == greet.get_result(old).return_value[1] == old

assert finished(result).status == "SUCCESSFUL", result.errors
assert (result.return_value, result.attempts) == (["Hello Ada", result.id], 2)
assert result.errors[0].exception_class_path == "orders.models.Order.DoesNotExist"
assert "in greet" in result.errors[0].traceback
assert result.started_at <= result.last_attempted_at <= result.finished_at
assert greet.get_result(result.id).args == ["Ada"]
assert finished(count.get_result(finished(delegate.enqueue()).return_value)).return_value == 1
assert finished(asyncio.run(pay.aenqueue("x"))).errors[0].exception_class is ValueError

later = count.using(run_after=timezone.now() + datetime.timedelta(hours=1)).enqueue()
assert count.get_result(later.id).task.run_after == later.task.run_after
jobd.Call(later.id).cancel()
assert (finished(later).attempts, later.errors[0].exception_class) == (0, jobd.JobFailed)
for unknown in "", "a/b", "0" * 26, result.id[-8:], result.id[:-1]:
    assert is_missing(default_task_backend.get_result, unknown)

assert repr(count.get_result(count.enqueue(float("nan"), {{"jobd.value": 1}}).id).args) == (
    "[nan, {{'jobd.value': 1}}]"
)
assert "too large" in repr(count.get_result(count.enqueue("x" * 2_000_000).id).args)

with jobd.testing.inline():
    assert pay.enqueue(Order.objects.create().id).return_value == 1
    assert greet.enqueue("Bob").attempts == 2
    assert Order.objects.filter(paid=True).count() == 1

setup_test_environment()  # as `manage.py test` and pytest-django do
newest = next(client.list_jobs()).id
with transaction.atomic():
    waiting = greet.enqueue("Eve")
    assert greet.get_result(waiting.id).status == "READY"
    with transaction.atomic():
        undone = count.enqueue()
        transaction.set_rollback(True)
    transaction.on_commit(delegate.enqueue)
assert greet.get_result(waiting.id).return_value == ["Hello Eve", waiting.id]
assert undone.status == "READY"
blocks = TestCase._enter_atomics()  # they never commit
with transaction.atomic():
    assert sql.get_result(sql.enqueue("SELECT 1").id).return_value == [os.getpid(), 1]
TestCase._rollback_atomics(blocks)
assert count.get_result(later.task.enqueue().id).status == "READY"
assert next(client.list_jobs()).id == newest and is_missing(greet.get_result, result.id)
teardown_test_environment()
with mock.patch("sys.argv", ["manage.py", "testserver"]):
    assert sql.enqueue("SELECT 1").return_value == [os.getpid(), 1]
"""


def run_site(folder, node, python, story, *, requirements="", keys=None, **choices):
    """Write the project, run the common checks and then a story in it, and return its stderr."""
    files = {
        "requirements.txt": requirements,
        "shop/media/photo.jpg": "",
        "shop/private/photo.jpg": "",
        "shop/scans/photo.jpg": "",
        "shop/.env": "KEY=1",
        "shop/shop/__init__.py": "",
        "shop/shop/settings.py": _SETTINGS.format(keys=keys or {}, **choices),
        "shop/orders/__init__.py": "",
        "shop/orders/models.py": _MODELS,
        "shop/orders/tasks.py": _TASKS.format(**choices),
        "shop/orders/templates/hello.txt": "Hello {{ name }}",
        "shop/story.py": _START.format(**choices) + story,
    }
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)
    env = os.environ | {"JOBD_DATA": str(node.data), "DJANGO_SETTINGS_MODULE": "shop.settings"}
    argv = [python, folder / "shop/story.py"]
    ran = subprocess.run(argv, env=env, capture_output=True, text=True, check=False)
    assert ran.returncode == 0, ran.stderr
    return ran.stderr
