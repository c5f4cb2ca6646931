"""Neither `apply` nor `job create` replaces another project's definition unasked."""

from __future__ import annotations

import json
import shutil

import pytest

from actors.model.project import PROJECTS
from jobd.files.project_identity import project_of
from tests.unit.cli.applied_folder import CRON, EVENT, Folder, job, make_clone, pipeline

BLOG, SHOP = "git@git.invalid:ann/blog.git", "git@git.invalid:ann/shop.git"
HOURLY = {"cron": "@hourly"}


@pytest.fixture
def checkout(served, jobctl, tmp_path):
    def make(name, remote="", path="jobs"):
        if remote:
            make_clone(tmp_path / name, remote)
        return Folder(served, jobctl, tmp_path / name / path)

    return make


def saved(served):
    return json.dumps(served.api("GET", "/schedules/backup").json)


@pytest.mark.slow
@pytest.mark.parametrize(
    ("first", "second"),
    [
        (("blog",), ("shop",)),
        (("blog", BLOG), ("shop", SHOP)),
        (("all", BLOG, "blog"), ("all", BLOG, "shop")),
    ],
)
@pytest.mark.parametrize("make", [job, pipeline])
def test_another_project_needs_adopt(checkout, served, first, second, make):
    blog, shop = checkout(*first), checkout(*second)
    blog.apply(a=make("backup", CRON))
    before = saved(served)
    assert shop.results(shop.apply(a=make("backup", CRON))) == ["unchanged"]
    refused = shop.apply(a=make("backup", HOURLY), code=76).err
    assert "blog" in refused and "--adopt" in refused and saved(served) == before
    shop.apply("--prune", "--yes", a=None, b=job("b", CRON))
    assert saved(served) == before
    shop.apply("--adopt", a=make("backup", HOURLY))
    blog.apply(code=76)


def test_clones_are_one_project(checkout, served):
    checkout("laptop", BLOG).apply(a=job("backup", CRON))
    ci = checkout("ci", "https://ci:s3cret@GIT.invalid:8443/ann/blog/")
    assert ci.apply(a=job("backup", HOURLY)).err == ""
    assert b"s3cret" not in served.api("GET", f"/kv/{PROJECTS}/schedule/backup").body
    colleague = checkout("colleague", "ssh://git@git.invalid/ann/blog")
    colleague.apply(a=job("backup", EVENT))
    assert colleague.there() == {"trigger/backup"}


@pytest.mark.parametrize("password", ["p", "p@ss", "p/a:ss", "p#?x"])
def test_a_project_has_no_credentials(tmp_path, password):
    make_clone(tmp_path, f"https://ann:{password}@git.invalid/ann/blog.git?token=t")
    assert project_of(tmp_path).repository == "git.invalid/ann/blog/"


def test_a_folder_stays_its_project_when_it_gets_a_remote_or_a_local_clone(checkout, tmp_path):
    checkout("blog").apply(a=job("backup", CRON))
    checkout("blog", BLOG).apply(a=job("backup", HOURLY))
    checkout("copy", str(tmp_path / "blog")).apply(a=job("backup", CRON))


def test_a_named_set_is_one_project_wherever_its_files_are(checkout):
    checkout("build-1").apply("--set", "blog", a=job("backup", CRON))
    second = checkout("build-2")
    second.apply("--set", "blog", a=job("backup", HOURLY))
    second.apply("--set", "shop", a=job("backup", CRON), code=76)
    assert "--set blog" in checkout("shop").apply(a=job("backup", CRON), code=76).err


def test_a_spec_may_move_within_a_tree(checkout):
    checkout("laptop", BLOG).apply("-R", **{"old/a": job("backup", CRON)})
    checkout("ci", BLOG).apply("-R", **{"new/a": job("backup", HOURLY)})


def test_an_old_mark_goes_to_the_first_project_that_applies_it(checkout, served):
    old = checkout("old")
    old.apply(a=job("backup", CRON))
    served.api("DELETE", f"/kv/{PROJECTS}/schedule/backup")
    checkout("new").apply(a=job("backup", CRON))
    old.apply(a=job("backup", HOURLY), code=76)


def test_job_create_replaces_neither_other_work_nor_another_project(
    checkout, served, jobctl, tmp_path, monkeypatch
):
    def create(folder, *flags, command="./backup.sh", code=0):
        (tmp_path / folder).mkdir(exist_ok=True)
        monkeypatch.chdir(tmp_path / folder)
        return jobctl("job", "create", "backup", *flags, "--", command, code=code)

    create("blog", "--cron", "0 3 * * *")
    create("blog", "--cron", "0 4 * * *")
    before = saved(served)
    assert "blog" in create("shop", "--cron", "0 5 * * *", code=76).err
    assert "--adopt" in create("blog", "--cron", "0 4 * * *", command="date", code=76).err
    checkout("shop").apply(a=job("backup", CRON), code=76)
    assert saved(served) == before
    create("shop", "--cron", "0 5 * * *", "--adopt", command="date")
    create("blog", "--cron", "0 3 * * *", command="date", code=76)
    shutil.rmtree(tmp_path / "shop/jobs")
    jobctl("delete", "backup", code=0)
    assert served.api("GET", f"/kv/{PROJECTS}").json["items"] == []


def test_a_program_replaces_other_work_only_if_it_says_so(served):
    served.api("POST", "/jobs", job("backup", CRON))
    other = job("backup", CRON) | {"cmd": "date"}
    assert served.api("POST", "/jobs", other).status == 409
    assert served.api("POST", "/jobs", other | {"ignore": ["replaced_work"]}).status == 201
