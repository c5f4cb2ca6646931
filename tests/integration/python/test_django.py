"""Django's tasks run as jobs. The stage `recipes` repeats this with Django 6 and PostgreSQL."""

from __future__ import annotations

import sys
from importlib.util import find_spec

import pytest

from tests.integration.python.django_site import run_site

_SQLITE = '{"ENGINE": "django.db.backends.sqlite3", "NAME": BASE_DIR / "db.sqlite3"}'
_STORY = """
assert "use a database server" in client.wait(pay.enqueue(1)).detail
assert (client.get_job(result).name, client.get_job(result).priority) == ("shop-greet", 52)

refused = [store.enqueue(None, method, "photo.jpg") for method in ("save", "delete", "exists")]
refused += [store.enqueue("shop", method, "story.py") for method in ("save", "delete")]
for each in [*refused, store.enqueue("shop", "open", "story.py", "w")]:
    assert "MEDIA_ROOT" in (client.wait(each).detail or ""), each.args
assert finished(store.enqueue("shop", "open", "story.py")).return_value
assert not finished(store.enqueue("shop", "exists", "media")).return_value
assert finished(store.enqueue(str(django.conf.settings.MEDIA_ROOT), "save", "a")).return_value

os.environ["JOBD_TOKEN"] = client.tokens.create("site", ["run"]).token
assert "`read` and `run`" in client.wait(delegate.enqueue()).detail
"""


@pytest.mark.slow
def test_tasks_run_and_never_write_to_a_copy_of_the_database_or_media(node, tmp_path):
    framework = "django.tasks" if find_spec("django.tasks") else "django_tasks"
    said = run_site(tmp_path, node, sys.executable, _STORY, database=_SQLITE, framework=framework)
    assert said.count("a copy of the database shop/db.sqlite3") == said.count("shop/.env") == 1
