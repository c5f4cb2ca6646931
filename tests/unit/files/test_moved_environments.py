"""A virtual environment in a folder whose path changes."""

import venv

from actors.folders.environments import moved_warnings


def test_only_a_moved_environment_gets_a_warning(tmp_path):
    venv.create(tmp_path / "old/.venv", symlinks=True)
    assert moved_warnings(tmp_path / "old") == ()
    (warning,) = moved_warnings((tmp_path / "old").rename(tmp_path / "new"))
    assert "'.venv'" in warning.text and "--project" in warning.remedy
