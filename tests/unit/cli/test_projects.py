"""Neither `apply` nor `job create` replaces another project's definition unasked."""

from __future__ import annotations

import json
import re
import shutil
import subprocess
from pathlib import Path

import pytest

from actors.model.project import PROJECTS
from jobd.files.project_identity import project_of
from tests.unit.cli.applied_folder import AT, CRON, EVENT, Folder, job, make_clone, pipeline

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


def test_prune_spares_the_project_that_was_checked_out_here_before(checkout):
    runner = checkout("runner", BLOG)
    runner.apply("--prune", "--yes", a=job("blog", CRON), w=job("launch", AT))
    checkout("runner", SHOP).apply("--prune", "--yes", a=job("shop", CRON), w=None)
    assert runner.there() == {"schedule/blog", "schedule/shop"} and runner.jobs("scheduled")
    checkout("runner", BLOG).apply("--prune", "--yes", a=job("b", CRON))
    assert runner.there() == {"schedule/b", "schedule/shop"} and not runner.jobs("scheduled")
    assert len(runner.served.api("GET", f"/kv/{PROJECTS}").json["items"]) == 2


@pytest.mark.parametrize("edit", [CRON, HOURLY, EVENT])
@pytest.mark.parametrize("remote", ["", BLOG])
def test_a_project_may_move(checkout, remote, edit):
    old, new = checkout("blog", remote), checkout("blog", remote, "deploy")
    old.apply(a=job("backup", CRON))
    old.path.rename(new.path)
    assert "another project" not in new.apply(a=job("backup", edit)).err
    new.apply("--prune", "--yes", a=job("b", CRON))
    assert new.there() == {"schedule/b"}


@pytest.mark.parametrize("is_local", [False, True])
def test_a_deleted_checkout_gives_nothing_to_another_repository(checkout, tmp_path, is_local):
    remote = str(tmp_path / "blog.git") if is_local else BLOG
    subprocess.run(["git", "init", "-q", "--bare", tmp_path / "blog.git"], check=True)
    checkout("build-1", remote).apply(a=job("backup", CRON))
    shutil.rmtree(tmp_path / "build-1")
    checkout("build-2", SHOP).apply(a=job("backup", HOURLY), code=76)
    checkout("build-3", remote, "deploy").apply(a=job("backup", HOURLY))


def test_the_guide_says_how_to_apply_a_printed_spec(checkout, jobctl, tmp_path):
    checkout("blog").apply(a=job("backup", CRON))
    guide = (Path(__file__).parents[3] / "docs/guides/jobctl.md").read_text()
    (line,) = re.findall(r"`jobctl get backup --spec.*", guide)
    printed = jobctl("get", "backup", "--spec", code=0).text
    (file := tmp_path / "backup.yaml").write_text(printed.replace("@daily", "@hourly"))
    jobctl("apply", "-f", str(file), *re.findall("--adopt", line), code=0)


@pytest.mark.parametrize(
    ("remote", "repository"),
    [
        ("https://git.invalid/a/b?token=x@SECRET", "git.invalid/a/b/"),
        ("https://ann:SECRET@git.invalid/a/b#x@SECRET/c", "git.invalid/a/b/"),
        ("https://git.invalid?token=x@SECRET", "git.invalid/"),
        ("ann:SECRET@git.invalid:a/b.git", "git.invalid/a/b/"),
        ("ssh://git@[::1]:22/a/b", "[::1]/a/b/"),
        ("hg::https://ann:SECRET@git.invalid/a/b", "git.invalid/a/b/"),
        ("ext::sshpass -p SECRET ssh git.invalid %S a/b", ""),
        ("ext::sshpass -p x@SECRET ssh://git.invalid/a/b", ""),
    ],
)
def test_no_part_of_a_remote_gives_a_credential_away(tmp_path, remote, repository):
    make_clone(tmp_path, remote)
    assert project_of(tmp_path).repository == repository


def test_diff_compares_with_another_projects_definition(checkout, jobctl):
    checkout("blog").apply(a=job("backup", CRON))
    (shop := checkout("shop")).write(a=job("backup", HOURLY))
    ran = jobctl("diff", "-f", str(shop.path), code=1)
    assert "--adopt" in ran.err and "\\u000a" not in ran.err
    changes = [line for line in ran.text.splitlines()[2:] if line[0] in "+-"]
    assert changes == ["-    - '@daily'", "+    - '@hourly'"]


@pytest.mark.parametrize("flags", [(), ("--set", "blog")])
def test_only_files_are_told_how_to_join_a_named_set(checkout, jobctl, flags):
    blog, shop = checkout("blog"), checkout("shop")
    blog.apply(*flags, a=job("backup", CRON))
    refused = shop.apply(a=job("backup", HOURLY), code=76).err
    assert ("If these are the files of that set" in refused) == bool(flags)
    created = jobctl("job", "create", "-f", str(shop.path / "a.json"), code=76).err
    assert "belongs to another project" in created and "--set" not in created
