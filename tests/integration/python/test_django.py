"""Django's tasks run as jobs. The stage `recipes` repeats this with Django 6 and PostgreSQL."""

from __future__ import annotations

import sys

from tests.integration.python.django_site import run_site

_SQLITE = '{"ENGINE": "django.db.backends.sqlite3", "NAME": BASE_DIR / "db.sqlite3"}'
_STORY = """
import json, signal, time
from actors.errors import InvalidSpec, JobdError
assert "use a database server" in client.wait(pay.enqueue(1)).detail
assert (client.get_job(result).name, client.get_job(result).priority) == ("shop-greet", 52)

refused = [store.enqueue(None, method, "photo.jpg") for method in ("save", "delete", "exists")]
refused += [store.enqueue("shop", method, "story.py") for method in ("save", "delete")]
refused += [store.enqueue(f"shop/{name}", "exists", "photo.jpg") for name in ("private", "scans")]
refused += [export.enqueue("shop/media/reports/a.csv")]
for each in [*refused, store.enqueue("shop", "open", "story.py", "w")]:
    assert "MEDIA_ROOT" in (client.wait(each).detail or ""), each.args
assert "MEDIA_ROOT" in client.wait(store.enqueue(None, "listdir", "")).detail
assert finished(store.enqueue("shop", "open", "story.py")).return_value
assert not finished(store.enqueue("shop", "exists", "media/photo.jpg")).return_value
assert finished(store.enqueue(str(django.conf.settings.MEDIA_ROOT), "save", "a")).return_value

written = [export.enqueue("shop/media/reports/a.csv") for _ in range(3)]
assert all(finished(each).status == "FAILED" for each in written), "in the same worker too"

for mistake in {"timeout": "5 parsecs"}, {"environment": {"A": {"secret": "parsecs"}}}:
    backend = type(pay.get_backend())("default", {"OPTIONS": mistake})
    with transaction.atomic(), TestCase().assertRaisesRegex(InvalidSpec, "parsecs"):
        backend.enqueue(pay, [1], {})

client.secrets.put("mail", b"x")
keys = {"environment": {"A": {"secret": "mail"}}}
backend = type(pay.get_backend())("default", {"OPTIONS": keys})
with contextlib.suppress(InvalidSpec), transaction.atomic():
    _, second, third = backend.enqueue(pay, [1], {}), count.enqueue(), backend.enqueue(sql, [], {})
    client.secrets.delete("mail")
assert finished(second).status == "SUCCESSFUL", "a refused task doesn't take others with it"
assert is_missing(sql.get_result, third.id)

transaction.set_autocommit(False)
count.enqueue(), count.enqueue()
transaction.set_autocommit(True)

os.environ["JOBD_TOKEN"] = client.tokens.create("site", ["run"]).token
assert "`read` and `run`" in client.wait(delegate.enqueue()).detail

pid = json.load(open(os.environ["JOBD_DATA"] + "/run/node.json"))["pid"]
os.kill(pid, signal.SIGSTOP)
began = time.monotonic()
try:
    with TestCase().assertRaises(JobdError):
        count.enqueue()
finally:
    os.kill(pid, signal.SIGCONT)
assert time.monotonic() - began < 29, "gunicorn kills a worker after 30 s"
"""


def test_tasks_run_and_never_write_to_a_copy_of_the_database_or_media(node, tmp_path):
    keys = {"database": _SQLITE, "framework": "django.tasks"}
    said = run_site(tmp_path, node, sys.executable, _STORY, **keys)
    assert said.count("shop/.env") == 1
    assert said.count("[autocommit_off]") == said.count("[private_files_left_out]") == 1
