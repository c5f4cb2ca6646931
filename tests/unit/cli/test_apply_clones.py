"""`apply` and `diff` name the definitions that another clone has left behind, and --prune fails."""

from __future__ import annotations

import re
import shlex
import shutil

import pytest

from tests.unit.cli.applied_folder import CRON, EVENT, Folder, job, make_clone, pipeline

pytestmark = pytest.mark.slow
PRUNE = ("-R", "--prune", "--yes")
CODE = "[left_by_clone]"
HOOK = {"name": "tell", "on": "x", "webhook": {"url": "https://example.com"}}


@pytest.fixture
def laptop(served, jobctl, tmp_path):
    make_clone(tmp_path / "laptop", "git@git.invalid:ann/blog.git")
    folder = Folder(served, jobctl, tmp_path / "laptop/jobs")
    folder.apply("-R", a=job("a", CRON), b=job("b", CRON), **{"etl/c": pipeline("c", CRON)})
    return folder


def clone_of(folder, name):
    path = shutil.copytree(folder.path.parent, folder.path.parents[1] / name)
    return Folder(folder.served, folder.jobctl, path / folder.path.name)


def diff(folder):
    return folder.jobctl("diff", "-R", "-f", folder.path, code=0)


def test_they_are_named_until_the_printed_line_has_deleted_them(laptop):
    laptop.apply("-R", d=job("d", EVENT), tell=HOOK)
    assert clone_of(laptop, "server").apply("-R").err == ""
    everything = laptop.there()
    laptop.write(b=None, d=None, tell=None)
    shutil.rmtree(laptop.path / "etl")

    refused = laptop.apply(*PRUNE, code=76).err
    runs = [diff(laptop), laptop.apply("-R"), diff(laptop), laptop.apply("-R")]
    (warning,) = {ran.err for ran in runs}
    assert warning.count("[left_by_clone]") == 1 and "server/jobs" in warning
    assert (runs[0].text, laptop.results(runs[1])) == ("", ["unchanged"])
    assert laptop.there() == everything

    (line,) = re.findall("`jobctl (.*?)`", warning)
    assert line in refused
    laptop.jobctl(*shlex.split(line), code=0)
    assert laptop.there() == {"schedule/a"}
    assert diff(laptop).err == laptop.apply(*PRUNE).err == ""
    assert laptop.served.api("GET", "/kv/applied-missing").json["items"] == []


def test_a_third_clone_names_them_too(laptop):
    clone_of(laptop, "server").apply("-R")
    laptop.apply("-R", b=None)
    assert "jobctl delete schedule/b" in clone_of(laptop, "ci").apply("-R").err


def test_a_clone_may_have_the_same_path_on_another_machine(laptop, monkeypatch):
    monkeypatch.setattr("socket.gethostname", lambda: "another")
    assert "jobctl delete schedule/b" in laptop.apply(*PRUNE, b=None, code=76).err
    assert "schedule/b" in laptop.there()


def test_specs_may_be_at_the_top_of_a_repository(laptop):
    make_clone(laptop.path, "git@git.invalid:ann/jobs.git")
    laptop.apply("--adopt")
    copy = shutil.copytree(laptop.path, laptop.path.with_name("checkout"))
    assert CODE in Folder(laptop.served, laptop.jobctl, copy).apply(b=None).err


def test_a_spec_that_returns_ends_the_warning(laptop):
    clone_of(laptop, "server").apply("-R")
    assert CODE in laptop.apply("-R", b=None).err
    assert laptop.apply("-R", b=job("b", CRON)).err == ""


def test_definitions_that_the_command_does_not_cover_are_not_named(laptop):
    server = clone_of(laptop, "server")
    assert server.apply(only="a").err == ""
    assert CODE not in server.apply().err  # without its subfolder
    (laptop.path / "b.json").write_text('{"name": "b", "type":')
    assert CODE not in laptop.apply("-R", code=78).err


def test_another_project_with_an_equal_spec_is_no_clone(laptop):
    other = Folder(laptop.served, laptop.jobctl, laptop.path.parents[1] / "shop/jobs")
    err = other.apply(*PRUNE, a=job("a", CRON)).err
    assert CODE not in err and "belongs to another project" in err


def test_a_folder_from_which_a_spec_has_moved_is_no_clone(laptop):
    laptop.write(a=None)
    for path in ("laptop/nightly", "other/jobs"):
        other = Folder(laptop.served, laptop.jobctl, laptop.path.parents[1] / path)
        assert CODE not in other.apply(a=job("a", CRON)).err
        laptop.apply("-R", a=job("a", CRON))
        laptop.write(a=None)
