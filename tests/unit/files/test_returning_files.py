"""JobD knows which of the sent files come back among a job's artifacts."""

from __future__ import annotations

import pytest

from jobd.files.outputs import EarlierJobs, outputs_in


@pytest.mark.parametrize(
    ("pattern", "returning"),
    [(".", ["a.db", "b", "data/c.db"]), ("*.db", ["a.db"]), ("data", ["data/c.db"])],
)
def test_a_file_is_a_result_if_a_pattern_covers_it(tmp_path, pattern, returning):
    (tmp_path / "data").mkdir()
    for path in (paths := ["a.db", "b", "data/c.db"]):
        (tmp_path / path).touch()
    outputs = outputs_in(tmp_path, "", {"type": "command", "artifacts": [pattern]}, EarlierJobs())
    assert list(filter(outputs.is_result, paths)) == returning
