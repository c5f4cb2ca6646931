"""`apply` makes a cluster match a repository with subfolders, pauses, clones and other files."""

from __future__ import annotations

import shutil

import pytest

from tests.unit.cli.applied_folder import CRON, EVENT, PAUSED, Folder, job, make_clone, pipeline

pytestmark = pytest.mark.slow
PRUNE = ("--prune", "--yes")
WEB = ("--set", "web")


@pytest.fixture
def folder(served, jobctl, tmp_path):
    return Folder(served, jobctl, tmp_path / "jobs")


def run(folder, verb, *flags, code=None):
    return folder.jobctl(verb, "-f", str(folder.path), *flags, code=code)


@pytest.mark.parametrize("verb", ["apply", "diff", "plan", "validate"])
def test_subfolders_with_specs_are_named(folder, verb):
    folder.write(**{"a": job("a", CRON), "etl/b": job("b"), "data/c": {"name": "Ada"}})
    assert f"specs in {folder.path}/etl are left out; add -R" in run(folder, verb).err
    assert folder.jobs() == []


def test_recursion_skips_folders_and_files_that_are_not_for_it(folder):
    skipped = (".github", "node_modules/x", "old", "etl/config", "site/deep")
    folder.write(**{f"{path}/x": job("x", CRON) for path in skipped})
    folder.write(**{stem: {"name": "x"} for stem in ("package", "package-lock", "tsconfig.app")})
    folder.write(**{"etl/b": job("b", CRON) | {"files": ["."]}})
    folder.write(a=job("a", CRON) | {"files": ["site"]})
    (folder.path / ".gitignore").write_text("old/\n")
    err = run(folder, "validate", "-R", code=0).err
    assert "2 specs are valid" in err
    assert "site/deep are left out; a folder that is sent" in err


@pytest.mark.parametrize("named", [(), WEB])
def test_prune_spares_a_moved_spec_and_covers_a_deleted_subfolder(folder, named):
    folder.apply(*named, a=job("a", CRON), b=job("b", CRON))
    folder.apply(*named, *PRUNE, **{"b": None, "etl/deep/b": job("b", EVENT)})
    (folder.path / "etl/deep/b.json").write_text('{"name": "b",')
    folder.apply(*named, *PRUNE)
    assert folder.there() == {"schedule/a", "schedule/b"}
    folder.apply(*named, "-R", **{"etl/deep/b": job("b", EVENT)})
    folder.apply(*named, only=".own/c", **{".own/c": job("c", CRON)})
    shutil.rmtree(folder.path / "etl")
    folder.apply(*named, "-R", *PRUNE)
    assert folder.there() == {"schedule/a", "schedule/c"}


@pytest.mark.parametrize("make", [job, pipeline])
def test_a_pause_ends_with_its_line_unless_it_was_also_set_by_hand(folder, make):
    assert "is paused, as its spec says" in folder.apply(a=make("a", PAUSED)).err
    run(folder, "diff", code=0)
    folder.write(a=make("a", CRON))
    assert "-paused: true" in run(folder, "diff", code=1).text
    assert "is no longer paused" in folder.apply().err
    assert not folder.is_paused("a")

    folder.apply(a=make("a", PAUSED))
    folder.jobctl("schedule", "pause", "a", code=0)
    folder.apply()
    assert "is paused; `jobctl resume a`" in folder.apply(a=make("a", CRON)).err
    assert folder.is_paused("a")
    run(folder, "diff", code=0)


def test_a_named_set_keeps_its_members_when_a_clone_is_applied(folder, tmp_path):
    make_clone(folder.path, "git@git.invalid:ann/web.git")
    folder.apply(*WEB, a=job("a", CRON), b=job("b", CRON), c=job("c", CRON))
    clone = Folder(folder.served, folder.jobctl, shutil.copytree(folder.path, tmp_path / "clone"))
    assert clone.apply().err == ""
    clone.apply(*PRUNE, a=None, c=job("c"))
    assert (folder.there(), folder.jobs()) == ({"schedule/a", "schedule/b", "trigger/c"}, [])
    folder.apply(*WEB, *PRUNE, b=None, c=None)
    assert folder.there() == {"schedule/a"}


@pytest.mark.parametrize("trigger", [CRON, "manual", None])
def test_a_definition_that_was_created_by_hand_can_be_adopted(folder, trigger):
    folder.served.api("POST", "/jobs", job("a", {"every": "1h"}))
    assert "--adopt" in folder.apply(a=job("a", CRON)).err
    assert "--adopt" in folder.apply(a=job("a", "manual"), code=76).err
    folder.apply("--adopt", a=job("a", trigger))
    folder.apply(*PRUNE, a=None, b=job("b", CRON))
    assert (folder.there(), folder.jobs()) == ({"schedule/b"}, [])


def test_two_files_cannot_replace_each_other(folder):
    for flags in ((), (), ("--adopt",)):
        folder.apply(*flags, a=job("a", CRON), b=job("a", EVENT), code=76)
        assert folder.there() == {"schedule/a"}


def test_diff_needs_neither_the_scope_write_nor_the_other_definitions(folder, monkeypatch):
    folder.write(a=pipeline("a"), b={"name": "b", "on": "x", "pipeline": "a"})
    monkeypatch.setenv("JOBD_TOKEN", folder.served.do(folder.served.node.mint, "read"))
    assert "no hook b" in run(folder, "diff", code=1).text


def test_a_missing_script_or_module_gets_a_warning(folder):
    folder.write(a=job("a", CRON) | {"cmd": "./gone.sh"})
    folder.write(b={"name": "b", "type": "python", "module": "gone.py", "trigger": CRON})
    folder.write(c=job("c", CRON) | {"cmd": "./there.sh", "cwd": "/srv"})
    for verb in ("validate", "apply"):
        err = run(folder, verb, code=0).err
        assert [err.count(name) for name in ("gone.sh", "gone.py", "there.sh")] == [1, 1, 0]


def test_a_spec_may_have_the_name_of_another_tools_file_or_of_a_data_file(folder):
    folder.apply(package=job("package", CRON), a=job("a", CRON), **{"data/a": {"model_name": "x"}})
    folder.apply(*PRUNE, a=None)
    assert folder.there() == {"schedule/package"}
    folder.apply(b=job("b", CRON), package={"name": "site", "type": "module"})


def test_two_schedules_with_their_own_inputs_get_the_alternative(folder):
    folder.write(a=pipeline("a") | {"schedule": [CRON | {"inputs": {"n": n}} for n in (1, 2)]})
    assert "schedule a second pipeline" in run(folder, "validate", code=78).err


@pytest.mark.parametrize("make", [job, pipeline])
def test_a_terminal_gets_the_next_run_of_a_saved_schedule(folder, monkeypatch, make):
    monkeypatch.setattr("jobd.cli.base.remarks.is_watched", lambda: True)
    folder.write(a=make("a", CRON | {"timezone": "Europe/Berlin"}))
    assert "Europe/Berlin" in run(folder, "apply", code=0).err
    assert "Europe/Berlin" not in run(folder, "apply", code=0).err


@pytest.mark.parametrize("named", [(), WEB])
def test_recursion_names_and_skips_the_other_files_of_a_repository(folder, named):
    folder.write(mkdocs={"site_name": "x"}, a=job("a", CRON), **{"etl/b": job("b", CRON)})
    folder.write(**{"db/compose": {"name": "shop", "services": {}}, "data/a": [1, 2]})
    assert "db/compose.json" in folder.apply(*named, "-R").err
    folder.apply(*named, "-R", only="mkdocs", code=78)
    folder.apply(*named, "-R", *PRUNE, a={"name": "a", "trigger": CRON}, code=78)
    # A file that is damaged beyond recognition keeps its definition.
    folder.apply(*named, "-R", *PRUNE, a=None, c=job("c", CRON), **{"etl/b": {"name": "b"}})
    assert folder.there() == {"schedule/b", "schedule/c"}


@pytest.mark.parametrize(
    "limit",
    [
        pytest.param("SPEC_SEARCH_ENTRIES", marks=pytest.mark.limits(SPEC_SEARCH_ENTRIES=5)),
        pytest.param("SPEC_SEARCH_BYTES", marks=pytest.mark.limits(SPEC_SEARCH_BYTES=1000)),
    ],
)
def test_subfolders_that_are_too_large_to_search_lose_no_definition(folder, limit):
    folder.write(**{f"data/{number}/label": {"name": "x" * 400} for number in range(3)})
    err = folder.apply("-R", a=job("a", CRON), b=job("b", CRON), c=job("c", CRON), code=64).err
    assert limit in err and f"stopped in {folder.path}/data," in err
    assert folder.there() == set()
    err = folder.apply(*PRUNE).err
    assert limit in err and "[unsearched_folders]" in err

    folder.write(**{"b": None, "c": None, "etl/b": job("b", CRON)})
    assert "nothing was deleted" in folder.apply(*PRUNE, code=64).err
    assert folder.there() == {"schedule/a", "schedule/b", "schedule/c"}
    (folder.path / ".jobdignore").write_text("data/\n")
    assert limit not in folder.apply(*PRUNE).err
    assert folder.there() == {"schedule/a", "schedule/b"}
