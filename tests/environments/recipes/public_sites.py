"""Wagtail's starter site and I Hate Money, with the few files that connect them to JobD.

Each site answers `POST /order/N` with the id of a call that stores row N and returns its `VERSION`.
"""

from __future__ import annotations

from typing import NamedTuple


class Site(NamedTuple):
    """`create`, `migrate` and `count` are shell lines. `count` prints the stored rows."""

    app: str
    target: str
    wsgi: str
    packages: tuple[str, ...]
    create: str
    files: dict[str, str]  # appended to the files of these names
    migrate: str
    count: str


WAGTAIL = Site(
    app="bakery",
    target="bakery.settings.dev",
    wsgi="bakery.wsgi",
    packages=("wagtail>=7,<7.3", "psycopg[binary]", "dj-database-url", "gunicorn"),
    create="wagtail start bakery .",
    files={
        "bakery/settings/dev.py": """
import dj_database_url, json, os
DEBUG = False
DATABASES = {"default": dj_database_url.config(conn_max_age=600) | {"ATOMIC_REQUESTS": True}}
OPTIONS = {"deployed": True, "environment": json.loads(os.environ.get("FOR_JOBS", "{}"))}
TASKS = {"default": {"BACKEND": "jobd.django.Backend", "OPTIONS": OPTIONS}}
""",
        "home/tasks.py": """
from django_tasks import task
from home.models import HomePage
from version import VERSION

@task()
def publish(number):
    page = HomePage.objects.get(slug=f"loaf-{number}")
    page.save_revision().publish()  # Wagtail then enqueues its own tasks
    return VERSION
""",
        "bakery/urls.py": """
from django.http import HttpResponse
from django.views.decorators.csrf import csrf_exempt
from home.tasks import HomePage, publish

@csrf_exempt
def work(request, number):
    home = HomePage.objects.select_for_update().get(depth=2)
    home.add_child(instance=HomePage(title=f"Loaf {number}", live=False))
    return HttpResponse(publish.enqueue(number).id)

urlpatterns.insert(0, path("order/<int:number>", work))
""",
    },
    migrate="echo '    fresh = models.BooleanField(db_default=True)' >> home/models.py && "
    "python manage.py makemigrations && python manage.py migrate",
    count="python manage.py shell -v0 -c \"print(HomePage.objects.live().search('loaf').count())\"",
)

I_HATE_MONEY = Site(
    app="money",
    target="tasks:app",
    wsgi="wsgi:site",
    packages=("ihatemoney[database]>=7,<8", "gunicorn"),
    create="true",
    files={
        "money.py": """
import os
from ihatemoney.run import create_app

class Settings:
    SQLALCHEMY_DATABASE_URI = os.environ["DATABASE_URL"]
    SECRET_KEY = "for a test"

site = create_app(Settings)
context = site.app_context
""",
        "tasks.py": """
import json, os, jobd
from version import VERSION
variables = json.loads(os.environ.get("FOR_JOBS", "{}"))
app = jobd.App("money", project=True, around="money:context", environment=variables)

@app.job
def open_project(number: int) -> int:
    from ihatemoney.models import Project, db
    db.session.add(Project(id=f"p{number}", name="A", password="", contact_email="a@example.org"))
    db.session.commit()
    Project.query.count()  # opens a transaction, which must not outlast the call
    return VERSION
""",
        "wsgi.py": """
import jobd
from money import site

@site.post("/order/<int:number>")
def work(number):
    return jobd.get_function("money", "open_project").submit(number).id
""",
    },
    migrate="psql $DATABASE_URL -c \"SET lock_timeout = '60s'; ALTER TABLE project ADD note text\"",
    count="psql $DATABASE_URL -Atc 'SELECT count(*) FROM project'",
)
