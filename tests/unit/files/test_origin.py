"""A folder's origin: its path, its commit, and whether it has edits."""

from __future__ import annotations

import os

from actors.model.origin import Origin
from jobd.files.origin import origin_of
from tests.unit.files.local_files import write
from tests.unit.files.test_repositories import (  # noqa: F401 - fixtures
    commit,
    git,
    home,
    pytestmark,
    repository,
)


def committed(tmp_path):
    top = repository(tmp_path / "top", {"cats/a.py": "1", "dogs/a.py": "1"})
    commit(top, ".")
    return top, git(top, "rev-parse", "HEAD").strip()


def test_only_changed_tracked_files_in_the_folder_are_edits(tmp_path):
    top, head = committed(tmp_path)
    write(top, {"cats/model": "", "dogs/a.py": "2"})
    os.utime(top / "cats/a.py", (1, 1))
    assert origin_of(top / "cats") == Origin(str(top / "cats"), head)
    assert origin_of(top / "dogs") == Origin(str(top / "dogs"), head, has_edits=True)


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
