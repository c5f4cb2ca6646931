"""An unchanged spec does nothing, whoever applies it and whenever. `diff` always agrees."""

from __future__ import annotations

import json
import shutil

import pytest

from actors import limits
from actors.core.job import evict
from actors.model.codec import SCHEMA
from actors.model.level import FLOOR
from actors.model.mark import WITHDRAWN
from tests.unit.cli.applied_folder import CRON, Folder, job, make_clone

MIGRATE = job("migrate")


@pytest.fixture
def folder(served, jobctl, tmp_path):
    make_clone(tmp_path / "laptop", "git@git.invalid:ann/shop.git")
    return Folder(served, jobctl, tmp_path / "laptop")


def runs(folder, **specs):
    """Return whether `apply` starts a job, and check that `diff` has foreseen that."""
    folder.write(**specs)
    before, diff = folder.jobs(), folder.jobctl("diff", "-f", str(folder.path))
    folder.apply()
    has_run = folder.jobs() != before
    assert diff.code == int(has_run), diff.both
    return has_run


def end(folder, code=0):
    job_id = folder.jobs("pending")[0]
    folder.served.do(lambda: folder.served.node.run(job_id, code=code))
    return job_id


def expire(folder):
    """Let every finished job and idempotency key go."""
    served, node = folder.served, folder.served.node
    node.clock.time_ms += 2 * limits.IDEMPOTENCY_TTL_S * 1000
    ids = folder.jobs()
    while txn := served.do(lambda: evict(node.state, ids, now_ms=node.clock.time_ms)):
        served.do(node.commit, txn)
    assert folder.jobs() == []


def test_neither_a_clone_nor_a_token_nor_time_repeats_a_job(folder, served, tmp_path, monkeypatch):
    (folder.path / "add.sql").write_text("insert")
    assert runs(folder, a=MIGRATE | {"files": ["add.sql"], "timeout": "1m"})
    end(folder)
    expire(folder)
    copy = shutil.copytree(folder.path, tmp_path / "ci", copy_function=shutil.copy)
    ci = Folder(served, folder.jobctl, copy)
    monkeypatch.setenv("JOBD_TOKEN", served.do(served.node.mint, "read", "run"))
    assert not runs(ci)
    assert not runs(ci, a=MIGRATE | {"files": ["add.sql"], "timeout": "60s"})
    (ci.path / "add.sql").write_text("update")
    assert runs(ci)
    monkeypatch.setenv("JOBD_TOKEN", served.do(served.node.mint, "run"))
    assert ci.results(ci.apply()) == ["unchanged"]


def test_a_revert_is_a_change(folder):
    assert [runs(folder, a=MIGRATE | {"args": [word]}) for word in "aaba"] == [1, 0, 1, 1]


def test_namesakes_do_not_repeat_each_other(folder, served, tmp_path):
    blog = Folder(served, folder.jobctl, tmp_path / "blog")
    assert runs(folder, a=MIGRATE, b=MIGRATE | {"args": ["b"]})
    assert runs(blog, a=MIGRATE | {"args": ["blog"]})
    for _ in range(3):
        end(folder)
    expire(folder)
    assert not runs(folder) and not runs(blog)


@pytest.mark.parametrize("way_out", ["retry", "delete", "delete when gone"])
def test_a_failed_job_fails_each_apply(folder, jobctl, way_out):
    folder.apply(a=MIGRATE)
    failed = end(folder, code=1)
    assert f"`jobctl retry {failed}`" in folder.apply(z=job("z", CRON), code=76).err
    assert (folder.there(), folder.jobs()) == ({"schedule/z"}, [failed])
    if way_out == "retry":
        jobctl("retry", failed, code=0)
        second = end(folder, code=1)
        folder.apply(code=76)
        jobctl("retry", second, code=0)
        end(folder)
    else:
        folder.served.node.clock.time_ms += 60_000
        if way_out == "delete when gone":
            expire(folder)
            assert f"`jobctl job delete {failed}`" in folder.apply(code=76).err
        jobctl("job", "delete", failed, code=0)
    assert not runs(folder)
    expire(folder)
    assert not runs(folder)


@pytest.mark.parametrize("code", [0, 1])
def test_a_retained_job_of_the_previous_release_counts(folder, served, code):
    spec = {"name": "migrate", "shell": "psql -f add.sql"}
    folder.set_level(FLOOR)
    served.api("POST", "/jobs", spec)
    end(folder, code)
    folder.set_level(SCHEMA)
    folder.write(a=spec)
    folder.jobctl("diff", "-f", str(folder.path), code=0)
    folder.apply(code=76 if code else 0)
    expire(folder)
    folder.apply(code=76 if code else 0)
    assert folder.jobs() == []


def version(word):
    return MIGRATE | {"args": [word]}


def clone(folder, name, remote="git@git.invalid:ann/shop.git"):
    make_clone(path := folder.path.with_name(name), remote)
    return Folder(folder.served, folder.jobctl, path)


def test_clones_share_their_last_spec(folder):
    other = clone(folder, "ci")
    assert runs(folder, a=version("1"))
    assert runs(other, a=version("2")) and runs(other, a=version("1"))
    assert not runs(folder)
    assert runs(other, a=version("2")) and runs(clone(folder, "new"), a=version("1"))


def test_a_named_set_rolls_back_what_its_clone_has_applied(folder):
    folder.apply("--set", "shop", a=version("1"))
    assert runs(clone(folder, "ci"), a=version("2"))
    assert folder.results(folder.apply("--set", "shop")) == ["created"]


def test_another_projects_edit_repeats_nothing_and_hides_no_revert(folder):
    blog = clone(folder, "blog", "git@git.invalid:ann/blog.git")
    assert runs(folder, a=version("1")) and not runs(blog, a=version("1"))
    end(folder)
    expire(folder)
    assert runs(folder, a=version("2")) and not runs(blog)
    assert runs(folder, a=version("1"))


def test_a_namesake_may_come_and_go(folder):
    assert runs(folder, a=version("a")) and runs(folder, b=version("b"))
    assert len(folder.jobs()) == 2 and not runs(folder, a=None)


def test_each_subfolder_rolls_back_its_own_job(folder):
    folder.apply("-R", **{"blog/a": version("blog"), "shop/a": version("1")})
    for word in "21":
        ran = folder.apply("-R", **{"shop/a": version(word)})
        assert folder.results(ran) == ["unchanged", "created"]


def test_a_relative_cwd_is_the_same_in_each_clone(folder, served, tmp_path, monkeypatch):
    (node,) = served.api("GET", "/nodes").json["items"]
    (run := tmp_path / "data/run").mkdir(parents=True)
    (run / "node.json").write_text(json.dumps({"url": served.url, "node": node["id"]}))
    monkeypatch.setenv("JOBD_DATA", str(run.parent))
    spec = MIGRATE | {"cmd": "./mig.sh", "cwd": "."}
    assert runs(folder, a=spec)
    assert not runs(clone(folder, "ci"), a=spec)
    assert runs(clone(folder, "laptop", "git@git.invalid:ann/blog.git")), "it has another script"
    assert runs(clone(folder, "ci"), a=spec | {"cwd": "db"})


def test_a_revert_of_a_namesake_is_a_change(folder):
    folder.write(b=version("b"))
    assert [runs(folder, a=version(word)) for word in "11211"] == [1, 0, 1, 1, 0]
    assert len(folder.jobs()) == 4


def test_a_revert_counts_although_a_namesake_has_come_or_gone(folder):
    assert runs(folder, a=version("1")) and runs(folder, a=version("2"), b=version("b"))
    assert runs(folder, a=version("1"))
    assert runs(folder, a=version("2"), b=None)


def test_namesakes_in_one_file_may_be_reverted_and_reordered(folder):
    def results(words):
        specs = (json.dumps(version(word)) for word in words)
        (folder.path / "all.yaml").write_text("".join(f"---\n{spec}\n" for spec in specs))
        return [each == "created" for each in folder.results(folder.apply())]

    assert [results(words) for words in ("1b", "2b", "1b")] == [[1, 1], [1, 0], [1, 0]]
    assert results("nb1") == [1, 0, 0]


def test_a_namesake_is_not_repeated_because_it_has_moved_or_was_left_out(folder, jobctl):
    assert runs(folder, a=version("a"), b=version("b"))
    assert runs(folder, a=version("new"), b=version("a"), c=version("b"))
    assert len(folder.jobs()) == 3
    folder.write(d=version("d"), e=version("e"))
    jobctl("apply", "-f", str(folder.path / "d.json"), "-f", str(folder.path / "e.json"), code=0)
    assert not runs(folder)


def test_another_project_hides_no_revert_of_a_namesake(folder):
    blog = clone(folder, "blog", "git@git.invalid:ann/blog.git")
    assert runs(folder, a=version("1"), b=version("b")) and not runs(blog, a=version("1"))
    assert runs(folder, a=version("2")) and runs(folder, a=version("1"))


def test_a_namesake_may_be_reverted_after_its_file_was_renamed(folder):
    assert runs(folder, a=version("1"), b=version("b")) and not runs(folder, a=None, c=version("1"))
    assert runs(folder, c=version("2")) and runs(folder, c=version("1"))


def test_each_named_set_has_its_own_last_spec(folder):
    def result(name, word):
        return folder.results(folder.apply("--set", name, a=version(word)))[0]

    assert [result("shop", "1"), result("blog", "1")] == ["created", "unchanged"]
    assert [result("shop", "2"), result("blog", "1")] == ["created", "unchanged"]
    assert result("shop", "1") == "created"


@pytest.mark.parametrize(("reason", "runs_again"), [("not now", False), (WITHDRAWN, True)])
def test_a_cancelled_job_runs_again_only_if_apply_has_withdrawn_it(folder, reason, runs_again):
    assert runs(folder, a=MIGRATE)
    folder.jobctl("cancel", folder.jobs()[0], "--reason", reason, code=0)
    assert runs(folder) == runs_again


@pytest.mark.parametrize(("codes", "outcome"), [((0,), 0), ((1, 0), 0), ((1, None), 76)])
def test_a_retained_failure_ends_once_a_retry_has_succeeded(folder, served, jobctl, codes, outcome):
    served.api("POST", "/jobs", MIGRATE)
    newest = end(folder, code=1)
    served.api("POST", "/jobs", version("other"))
    end(folder)
    for code in codes:  # None leaves the retry unfinished
        served.node.clock.time_ms += 1
        jobctl("retry", newest, code=0)
        newest = code is not None and end(folder, code)
    before = folder.jobs()
    folder.apply(a=MIGRATE, code=outcome)
    assert folder.jobs() == before


def test_a_retained_job_counts_if_a_job_has_submitted_it(folder, served):
    parent = served.api("POST", "/jobs", job("deploy")).json["id"]
    served.do(served.node.start, parent)
    child = served.api("POST", "/jobs", MIGRATE, headers={"JobD-Job": parent}).json["id"]
    assert served.api("GET", f"/jobs/{child}").json["cause"]["kind"] == "job"
    assert not runs(folder, a=MIGRATE)


def test_a_job_that_a_definition_has_started_does_not_count(folder, served, jobctl):
    served.api("POST", "/jobs", job("migrate", "manual"))
    jobctl("start", "migrate", code=0)
    end(folder)
    jobctl("delete", "trigger/migrate", code=0)
    assert runs(folder, a=MIGRATE)


def test_an_unfinished_retry_by_a_job_does_not_end_a_retained_failure(folder, served):
    served.api("POST", "/jobs", MIGRATE)
    failed = end(folder, code=1)
    served.node.clock.time_ms += 1
    parent = served.api("POST", "/jobs", job("deploy")).json["id"]
    served.do(served.node.start, parent)
    served.api("POST", f"/jobs/{failed}/retry", {}, headers={"JobD-Job": parent})
    assert f"its job {failed} has failed" in folder.apply(a=MIGRATE, code=76).err
