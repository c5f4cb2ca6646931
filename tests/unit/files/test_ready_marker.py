"""The marker that says in which boot of the machine an attempt's folder was filled."""

from pathlib import Path

import pytest

from actors.backends.job_folders import work_directories
from actors.backends.job_folders.work_directories import WorkDirectories
from actors.model import keys

ATTEMPT = keys.attempt("01mb8qbra4ragkck153d9c7btx", 0, 1)


def test_a_kill_while_the_marker_is_written_is_no_restart_of_the_machine(tmp_path, monkeypatch):
    def killed(path, text):
        path.touch()
        raise SystemExit

    store = WorkDirectories(tmp_path / "work")
    with monkeypatch.context() as patched:
        patched.setattr(Path, "write_text", killed)
        with pytest.raises(SystemExit):
            store.fill(ATTEMPT, [], None, bytes)
    assert store.stage(ATTEMPT) == "new"
    store.fill(ATTEMPT, [], None, bytes)
    assert store.stage(ATTEMPT) == "ready"


def test_every_name_that_leads_to_a_marker_is_synced(tmp_path, monkeypatch):
    synced = []
    monkeypatch.setattr(work_directories, "sync_path", synced.append)
    store = WorkDirectories(tmp_path / "work")
    for attempt, above in ((ATTEMPT, [tmp_path]), (keys.attempt("b", 0, 1), [])):
        synced.clear()
        store.fill(attempt, [], None, bytes)
        directory = store.path(attempt)
        assert synced == [directory / "ready", directory, tmp_path / "work", *above]
