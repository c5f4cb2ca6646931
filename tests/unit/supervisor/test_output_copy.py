"""An output keeps its faults on the way from a container or a pool."""

import pytest

from actors.runners.job_supervisor.output_copy import NOT_A_FILE, output_size, stand_in_output


def test_only_a_regular_file_has_a_size(tmp_path):
    (tmp_path / "file").write_text("123")
    (tmp_path / "link").symlink_to("file")
    sizes = [output_size(tmp_path / name) for name in ("file", "missing", "link", ".", "file/x")]
    assert sizes == [3, 0, NOT_A_FILE, NOT_A_FILE, NOT_A_FILE]


@pytest.mark.parametrize(("size", "stand_in"), [(10, None), (10**9, 11), (NOT_A_FILE, NOT_A_FILE)])
def test_an_invalid_output_gets_a_stand_in(tmp_path, size, stand_in):
    (path := tmp_path / "output").touch()
    for _ in range(2):  # a copy may be repeated
        assert stand_in_output(path, size, 10) is (stand_in is not None)
        assert output_size(path) == (stand_in or 0)
