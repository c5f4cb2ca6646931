"""Inside a Git repository, a folder is sent as Git lists it."""

from __future__ import annotations

import os
import random
from pathlib import Path

import pytest

from actors.errors import InvalidInput
from actors.model.origin import Origin
from jobd.files.choosing.selection import select_folder
from jobd.files.origin import origin_of
from tests.unit.files.local_files import landed, sent, write
from tests.unit.files.repositories import commit, git, needs_git, repository

pytestmark = [pytest.mark.slow, needs_git]


@pytest.fixture(autouse=True)
def home(tmp_path, monkeypatch):
    for name in [name for name in os.environ if name.startswith(("GIT_", "XDG_"))]:
        monkeypatch.delenv(name)
    monkeypatch.setenv("GIT_CONFIG_NOSYSTEM", "1")
    monkeypatch.setenv("HOME", str(tmp_path / "home"))
    return tmp_path / "home"


@pytest.fixture
def top(tmp_path):
    return repository(tmp_path / "top", {"exp/train.py": "", "exp/local.json": ""})


@pytest.fixture(params=["with Git", "without Git"])
def either_way(request, monkeypatch):
    if request.param == "without Git":
        monkeypatch.setenv("PATH", "")


NAMES = ["a", "b", "Ab", "a.log", "B.LOG", "x y", "é", "#a", "!b", "[a]", "a*", "a ", "a\\", "-"]
PIECES = [
    *(*NAMES, "*", "*", "**", "**", "***", "?", "??", "*.log", "**b", "A*", "*b", "x\\ y"),
    *("[ab]", "[!a]", "[^b]*", "[a-c]*", "[[:upper:]]*", "[]a]", "[a", "\\#a", "\\!b", "\\[a]"),
    *("a\\*", "a\\ ", "a\\\\", "a\t", "[\\ ]", "[--a]"),
]


def random_rules(chance):
    def rule():
        body = "/".join(chance.choices(PIECES, k=chance.choice([1, 1, 1, 2, 2, 3])))
        start = chance.choice(["", "", "", "/", "!", "!", "!/"])
        return start + body + chance.choice(["", "", "", "", "/", "/", " ", "\r"])

    return "\n".join(rule() for _ in range(chance.randint(1, 6)))


def random_tree(chance, prefix=""):
    for name in chance.sample(NAMES, 4):
        if prefix.count("/") < 3 and chance.random() < 0.45:
            yield from random_tree(chance, f"{prefix}{name}/")
        else:
            yield prefix + name


def listed_by_git(folder):
    listed = git(folder, "ls-files", "-z", "--cached", "--others", "--exclude-standard")
    return sorted(path for path in listed.split("\0") if (folder / path).is_file())


@pytest.mark.thorough
@pytest.mark.parametrize(
    "seeds", [range(8), pytest.param(range(8, 150), marks=pytest.mark.slow)], ids=["few", "many"]
)
def test_random_repositories_are_sent_as_git_lists_them(tmp_path, home, monkeypatch, seeds):
    for seed in seeds:
        chance = random.Random(seed)
        files = list(random_tree(chance))
        top = repository(tmp_path / str(seed), dict.fromkeys(files, ""))
        folders = sorted({(top / file).parent for file in files} | {top})
        for folder in [top, *chance.choices(folders, k=3)]:
            write(folder, {".gitignore": random_rules(chance)})
        write(top, {".git/info/exclude": random_rules(chance)})
        write(home, {".config/git/ignore": random_rules(chance)})
        git(top, "config", "core.ignoreCase", str(chance.random() < 0.25))
        tracked = chance.sample(files, 3)
        git(top, "--literal-pathspecs", "add", "--force", "--", *tracked)
        (top / tracked[0]).unlink()
        for folder in (top, (top / tracked[1]).parent):
            listed = listed_by_git(folder)
            assert sent(folder) == listed, f"seed {seed}, in {folder}"
            with monkeypatch.context() as patch:
                patch.setenv("PATH", "")
                assert sent(folder) == listed, f"seed {seed}, in {folder}, without Git"


@pytest.mark.sampled
@pytest.mark.parametrize(
    "rules",
    [
        {"top/.gitignore": "local.json"},
        {"top/.gitignore": "/exp/*.json"},
        {"top/.jobdignore": "local.json"},
        {"top/.git/info/exclude": "local.json"},
        {"home/.config/git/ignore": "local.json"},
        {"home/.gitconfig": "[core]\nexcludesFile = ~/mine", "home/mine": "local.json"},
        {"home/.gitconfig": "[core]\nexcludesFile = mine", "top/mine": "local.json"},
        {
            "home/.gitconfig": '[includeIf "gitdir:top/"]\npath = work',
            "home/work": "[core]\nexcludesFile = ~/mine",
            "home/mine": "local.json",
        },
    ],
)
def test_rules_outside_of_the_folder_apply(top, either_way, rules):
    write(top.parent, rules)
    assert sent(top / "exp") == ["train.py"]
    assert select_folder(top / "exp").left_out == {"ignored": ["local.json"]}


@pytest.mark.parametrize("index", ["--no-split-index", "--split-index", "--index-version=4"])
def test_a_tracked_file_is_sent_although_a_rule_matches_it(top, index):
    write(top, {"data/loader.py": "", "data/big": "", "data/more/big": "", ".gitignore": "data/"})
    commit(top, "data/loader.py")
    git(top, "update-index", index)
    assert sent(top / "data") == ["loader.py"]
    assert sorted(select_folder(top).left_out["ignored"]) == [".git/", "data/big", "data/more/"]


def test_a_sparse_checkout_is_sent_as_it_is_on_disk(top):
    write(top, {"far/a": "", ".gitignore": "*.json\n*.py"})
    commit(top, "far/a", "exp/train.py")
    git(top, "sparse-checkout", "set", "--sparse-index", "exp")
    assert sent(top) == [".gitignore", "exp/train.py"]


def test_a_worktree_has_the_rules_of_its_repository_and_its_own_index(top, tmp_path, either_way):
    commit(top, "exp/train.py")
    git(top, "worktree", "add", tmp_path / "tree")
    write(tmp_path, {"top/.git/info/exclude": "*.py", "tree/new.py": "", "tree/private.py": ""})
    commit(tmp_path / "tree", "new.py")
    assert sent(tmp_path / "tree") == ["exp/train.py", "new.py"]


@pytest.mark.parametrize("is_submodule", [True, False])
def test_a_repository_inside_has_its_own_rules_and_tracked_files(top, either_way, is_submodule):
    files = {"kept.json": "", "new": "", "private": "", "local.json": ""}
    inner = repository(top / "lib", files)
    commit(inner, "kept.json")
    write(top, {"lib/.git/info/exclude": "private", ".gitignore": "*.json"})
    if is_submodule:
        commit(top, "lib")
    assert sent(top) == [".gitignore", "exp/train.py", "lib/kept.json", "lib/new"]
    write(top, {".gitignore": "*.json\nlib/"})
    assert ("lib/kept.json" in sent(top), "lib/new" in sent(top)) == (is_submodule, False)


def test_jobdignore_and_the_rule_for_credentials_apply_to_tracked_files(top):
    write(top, {"exp/.env": "", "exp/.jobdignore": ".jobdignore\n*.json"})
    commit(top, "exp")
    assert sent(top) == ["exp/train.py"]


def test_other_rules_still_apply_in_an_ignored_folder_that_is_asked_for(top):
    write(top, {".git/info/exclude": "exp/\nlocal.json"})
    assert sent(top) == []
    assert sent(top / "exp") == ["train.py"]
    (top / "exp/local.json").rename(top / "exp/token.json")
    write(top, {".jobdignore": "!exp/"})
    assert sent(top) == [".jobdignore", "exp/train.py"]


def test_a_project_below_a_repository_that_ignores_everything_is_sent(top):
    write(top, {".gitignore": "*", "exp/.gitignore": "*.json"})
    assert sent(top / "exp") == [".gitignore", "train.py"]


def test_empty_folders_are_sent(top):
    (top / "exp/out").mkdir()
    assert "out" in [each.path for each in select_folder(top / "exp").found]


def test_the_variables_of_a_git_hook_do_not_select_another_repository(top, tmp_path, monkeypatch):
    other = repository(tmp_path / "other", {"exp/local.json": ""})
    commit(other, "exp")
    write(top, {".gitignore": "*.json"})
    monkeypatch.setenv("GIT_DIR", str(other / ".git"))
    monkeypatch.setenv("GIT_INDEX_FILE", str(other / ".git/index"))
    assert sent(top / "exp") == ["train.py"]


def test_no_program_in_the_configuration_of_a_repository_is_run(top):
    commit(top, "exp")
    git(top, "config", "core.fsmonitor", f"touch {top}/ran")
    sent(top)
    assert not (top / "ran").exists()


def test_a_repository_of_another_user_is_read_without_git(top, monkeypatch):
    write(top, {".git/info/exclude": "*.json\n*.py"})
    commit(top, "exp/train.py")
    if os.getuid() == 0:
        os.chown(top, 1, 1)
    else:
        monkeypatch.setenv("GIT_TEST_ASSUME_DIFFERENT_OWNER", "1")
    assert sent(top / "exp") == ["train.py"]
    assert not select_folder(top / "exp").notices


def test_a_worktree_whose_repository_is_gone_keeps_its_ignore_files(tmp_path, home):
    write(tmp_path / "tree", {".git": "gitdir: ../gone", ".gitignore": "a", "x/a": "", "x/b": ""})
    write(tmp_path, {"home/.config/git/ignore": "c", "tree/x/c": ""})
    assert sent(tmp_path / "tree/x") == ["b"]
    assert "can't read its index" in select_folder(tmp_path / "tree/x").notices[0].text


def test_with_a_damaged_index_no_file_counts_as_tracked(top):
    write(top, {".gitignore": "*.json", ".git/index": "DIRC\0\0\0\2junk"})
    assert sent(top / "exp") == ["train.py"]
    assert "even if it is tracked" in select_folder(top / "exp").notices[0].text


@pytest.mark.parametrize("file", ["top/.git/config", "home/.gitconfig"])
def test_nothing_is_sent_if_the_configuration_is_damaged(top, file):
    write(top.parent, {file: "[core"})
    with pytest.raises(InvalidInput, match="which files Git ignores"):
        sent(top / "exp")


def test_nothing_is_sent_if_an_ignore_file_is_out_of_reach(top):
    Path(top, ".git/info").mkdir()
    Path(top, ".git/info/exclude").symlink_to("exclude")
    with pytest.raises(InvalidInput, match=r"can't read .*exclude"):
        sent(top / "exp")


@pytest.mark.parametrize("marker", ["pyvenv.cfg", "conda-meta/history"])
def test_an_environment_is_refused_only_if_its_files_would_be_sent(top, marker):
    write(top / ".venv", {marker: "", "lib/a.py": "", ".gitignore": "*"})
    assert sent(top) == ["exp/local.json", "exp/train.py"]
    assert sorted(select_folder(top).left_out["ignored"]) == [".git/", ".venv/"]
    commit(top, ".venv/lib/a.py")
    with pytest.raises(InvalidInput, match="installed packages"):
        sent(top)


@pytest.mark.parametrize(
    ("file", "rule"),
    [
        *((".gitignore", rule) for rule in ("data/*", "/data/**\n!README.md", "data/")),
        (".jobdignore", "data/*"),
    ],
)
def test_a_named_folder_whose_contents_are_ignored_as_a_whole_is_sent(top, file, rule):
    names = ["README.md", "a.csv", "raw/b.csv", "ck.pt", ".env", "raw/credentials.json"]
    write(top, {f"data/{name}": "" for name in names} | {file: f"*.pt\n{rule}"})
    commit(top, "data/README.md")
    assert sent(top / "data") == names[:3]


def test_a_folder_of_which_git_lists_some_files_is_sent_as_git_lists_it(top):
    write(top, {".gitignore": "exp/*\n!exp/train.py", "exp/private": ""})
    assert sent(top / "exp") == ["train.py"]
    write(top, {".gitignore": "*.log", "docs/README": "", "docs/a.log": ""})
    assert (sent(top / "docs"), select_folder(top / "docs").notices) == (["README"], [])


def test_a_folder_that_rules_above_it_would_leave_empty_is_sent_without_credentials(top):
    write(top, {".gitignore": "*.csv\n*.json", "data/d/a.csv": "", "data/token.json": ""})
    assert sent(top / "data") == ["d/a.csv"]


@pytest.mark.parametrize("rules", [".gitignore", "photos/.gitignore"])
@pytest.mark.parametrize("others", [[], ["."]])
def test_a_named_folder_brings_its_ignored_files(top, rules, others):
    private = [".env", "token.json", "prod.env", "venv/pyvenv.cfg", "node_modules/a.js", "a.raw"]
    write(top / "photos", dict.fromkeys(["a.png", "b.jpg", "old/c.jpg", *private], ""))
    write(top, {rules: ".*\n*.jpg\n*.json\n*.env\nvenv\nnode_modules", ".jobdignore": "*.raw"})
    arrived = {*landed({"files": [*others, "photos"]}, top)} - {rules}
    assert {path for path in arrived if path.startswith("photos/")} == {
        *("photos/a.png", "photos/b.jpg", "photos/old/c.jpg")
    }


def test_a_named_folder_that_its_own_rules_leave_empty_is_sent(top):
    write(top, {"out/.gitignore": "*", "out/a.csv": ""})
    assert landed({"files": ["out"]}, top) == ["out/.gitignore", "out/a.csv"]


def test_a_repository_that_is_named_or_lies_in_a_named_folder_keeps_its_rules(top):
    write(top, {".gitignore": "*.json"})
    repository(top / "vendor/lib", {".gitignore": "*.o", "a.o": "", "a.c": ""})
    assert landed({"files": ["vendor"]}, top) == ["vendor/lib/.gitignore", "vendor/lib/a.c"]
    write(top, {".jobdignore": ".jobdignore\nvendor"})
    assert landed({"files": ["top"]}, top.parent) == ["top/.gitignore", "top/exp/train.py"]


@pytest.mark.parametrize("folder", ["top/exp", "without-git"])
def test_the_folder_in_which_you_work_keeps_its_rules(top, folder):
    here = top.parent / folder
    write(here, {".gitignore": "*.bin", "a.bin": "", "specs/job.yaml": ""})
    for source, target, start in [
        *((".", None, here), (".", "app", here), (str(here), None, here)),
        *(("..", "app", here / "specs"), (folder, ".", top.parent)),
    ]:
        arrived = landed({"files": [{"source": source, "target": target}]}, start)
        assert {"a.bin", "job.yaml"} & {Path(path).name for path in arrived} == {"job.yaml"}


@pytest.mark.parametrize("rule", ["!data/**", "!*", "!*.*", "!data/*.json\n!*.csv\n!.*"])
def test_a_broad_pattern_sends_no_credentials(top, rule):
    private = ["data/.env", "data/a.pem", "data/token.json", "data/.ssh/config", "data/x/.hg/hgrc"]
    wanted = ["data/a.csv", "data/tokenizer.json"]
    write(top, dict.fromkeys(private + wanted, "") | {".gitignore": "*.json\n*.csv\n.env"})
    write(top, {".jobdignore": rule})
    assert [path for path in sent(top) if path.startswith("data/")] == wanted
    write(top, {".jobdignore": f"!*.pem\n!token.json\n{rule}\n!data/.env"})
    assert set(private) & set(sent(top)) == set(private[:3])


def committed(tmp_path):
    top = repository(tmp_path / "top", {"cats/a.py": "1", "dogs/a.py": "1"})
    commit(top, ".")
    return top, git(top, "rev-parse", "HEAD").strip()


def test_new_results_and_changes_in_other_folders_are_no_edits(tmp_path):
    top, head = committed(tmp_path)
    write(top, {"cats/model": "", "dogs/a.py": "2"})
    os.utime(top / "cats/a.py", (1, 1))
    assert origin_of(top / "cats") == Origin(str(top / "cats"), head)
    assert origin_of(top / "dogs") == Origin(str(top / "dogs"), head, has_edits=True)


@pytest.mark.parametrize("script", ["train.py", "new/run.sh", "Dockerfile", "train"])
def test_a_script_that_the_commit_lacks_is_an_edit(tmp_path, script):
    top, _ = committed(tmp_path)
    others = ["dogs/b.py", "cats/ignored.py", "cats/.cache/a.py", "cats/node_modules/a.js"]
    others += ["cats/env/pyvenv.cfg", "cats/env/bin/activate_this.py"]
    write(top, dict.fromkeys(others, "") | {".gitignore": "ignored.py"})
    assert not origin_of(top / "cats").has_edits
    write(top / "cats", {script: "#!/bin/sh" if script == "train" else ""})
    assert origin_of(top / "cats").has_edits


def test_a_folder_has_no_commit_unless_git_can_tell_one(tmp_path, monkeypatch):
    top, _ = committed(tmp_path)
    for folder in (tmp_path, tmp_path / "gone", repository(tmp_path / "new", {"a": ""})):
        assert origin_of(folder) == Origin(str(folder))
    monkeypatch.setenv("PATH", "")
    assert origin_of(top) == Origin(str(top))


def test_no_filter_of_the_repository_is_run(tmp_path):
    top, head = committed(tmp_path)
    write(top, {".gitattributes": "* filter=own", "cats/a.py": "2"})
    git(top, "config", "filter.own.clean", f"touch {top}/ran")
    git(top, "config", "filter.own.required", "true")
    assert origin_of(top) == Origin(str(top), head, has_edits=True)
    assert not (top / "ran").exists()
