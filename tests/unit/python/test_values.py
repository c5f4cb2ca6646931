"""Values that JSON lacks arrive unchanged, or are refused."""

from __future__ import annotations

import json
import math
from collections import Counter
from dataclasses import dataclass
from datetime import UTC, date, datetime
from pathlib import Path
from typing import Any

import numpy as np
import pandas as pd
import pytest
from numpy.typing import NDArray
from pydantic import BaseModel

import jobd
from actors import limits
from actors.core.python.conversion import conversion_of
from actors.values.file import File
from actors.values.tagging import to_tagged_json, untagged
from actors.values.value_files import ValueFiles
from tests.integration.python import values

pytestmark = pytest.mark.slow

DAYS = pd.date_range("2026-01-01", periods=2, tz="Europe/Berlin")


@dataclass
class Fit:
    weights: NDArray[np.float32]
    day: date
    loss: float = math.nan
    more: Any = b"\xff"


class Score(BaseModel):
    loss: float
    image: bytes = b"\xff"
    where: Path = Path("a")
    file: File | None = None


@pytest.fixture(params=["inline", "files"])
def received(request, monkeypatch):
    monkeypatch.setattr(limits, "INLINE_VALUE_BYTES", 0)
    files = ValueFiles()

    def send(value, annotation=Any):
        conversion = conversion_of(annotation)
        plain = conversion.encode(value, "x")
        text = to_tagged_json(plain, "x", files if request.param == "files" else None)
        return conversion.decode(untagged(json.loads(text), "x", files), "x")

    return send


@pytest.mark.parametrize(
    ("annotation", "value"),
    [
        (Any, {"a": [b"\xff", b"", bytearray(2), math.nan, -math.inf]}),
        (Any, {"jobd.value": "float", "text": "nan", "inner": b"x"}),
        (Any, [DAYS[0], pd.Timestamp(1), pd.NaT, pd.NA]),
        (Any, np.arange(6, dtype=">i2").reshape(2, 3).T[::2]),
        (Any, np.array([("a", "2026-01-01")], dtype="U1,M8[D]")),
        (np.ndarray | None, np.empty((0, 3))),
        (dict[int, tuple[float, bytes]], {1: (math.inf, b"\xff")}),
        (list[Fit], [Fit(np.ones(2, "f4"), date.min)]),
        (Score, Score(loss=math.nan)),
        (tuple[Score, np.ndarray], (Score(loss=1), np.ones(2))),
        (tuple[Path, Counter[int], Counter], (Path("a/b"), Counter([1, 1]), Counter("a"))),
        (pd.Timestamp, DAYS[0]),
        (dict[str, NDArray[np.int8] | float | str | bytes], {"a": np.ones(1, "i1"), "b": b""}),
    ],
)
def test_a_value_arrives_unchanged(received, annotation, value):
    assert repr(received(value, annotation)) == repr(value)


def test_the_scalars_of_pandas_and_numpy_fit_the_types_of_python(received):
    assert received(DAYS[0], datetime) == datetime(2025, 12, 31, 23, tzinfo=UTC)
    day, loss = received((DAYS[0], np.float32("nan")), tuple[datetime, float])
    assert (day, math.isnan(loss)) == (DAYS[0], True)


@pytest.mark.parametrize(
    "frame",
    [
        pd.DataFrame(),
        pd.DataFrame(np.eye(2)),
        pd.DataFrame({"a": [1.5, None], "b": ["x", None], "c": pd.array([1, None])}, index=DAYS),
        pd.DataFrame({"a": pd.Categorical([3, 1]), "b": DAYS.as_unit("s")}),
        pd.DataFrame({"a": [[1], []], "b": ["x", math.nan], "c": [1, None]}, dtype=object),
        pd.DataFrame({"a": list(np.eye(2, dtype="f4"))}),
        pd.DataFrame({"a": [1], "b": [2], "c": [3]}).groupby(["a", "b"]).agg(["min", "max"]),
        pd.DataFrame({"a": pd.cut([1.5, math.nan], 2), "b": [[1], []]}, index=DAYS),
        pd.cut(pd.Series([1, 2, 9]), 3).value_counts().to_frame(),
        pd.get_dummies(pd.Categorical(["x", "y"])),
        pd.crosstab([pd.cut([1, 2], 2), pd.Series(["x", "y"])], pd.Series([True, False])),
        pd.DataFrame({"a": [1, 5], "b": [1, 2]}, dtype="int32[pyarrow]").set_index("a"),
    ],
)
def test_a_frame_arrives_unchanged_and_writable(received, frame):
    got = received(frame, pd.DataFrame)
    pd.testing.assert_frame_equal(got, frame, check_exact=True)
    for column in map(frame.get, frame):
        pd.testing.assert_series_equal(received(column), column)
    got.iloc[:1] = got.iloc[-1:]


@pytest.mark.parametrize(
    ("value", "cause"),
    [
        (np.array([{}]), "lacks the dtype object"),
        (np.ma.array([1], mask=[True]), "MaskedArray"),
        (pd.DataFrame({"a": [1, "x"]}), "astype"),
        (pd.DataFrame({"a": [(1, 2)]}), r"\(1, 2\) becomes \[1, 2\]"),
        (pd.DataFrame({"a": [{"x": 1}, {"y": 2}]}), "becomes"),
        (pd.DataFrame({1: [1], "a": [2]}), "would arrive changed"),
        (File("."), "is not a file"),
    ],
)
def test_a_value_that_would_change_is_refused(received, value, cause):
    with pytest.raises(jobd.NotJson, match=rf"x\[0\] .*{cause}"):
        received([value])


def test_each_received_file_is_a_copy_with_the_same_name(received, tmp_path):
    (path := tmp_path / "é.csv").write_text("sent")
    first, second = received([Score(loss=0, file=File(path))] * 2, list[Score])
    first.file.path.write_text("changed")
    (tmp_path / "to").mkdir()
    assert second.file.save(tmp_path / "to") == tmp_path / "to" / "é.csv"
    assert (tmp_path / "to" / "é.csv").read_text() == path.read_text() == "sent"


def test_a_tag_names_only_the_files_of_its_call(tmp_path):
    (tmp_path / "other").touch()
    with pytest.raises(jobd.NotJson, match="wasn't sent"):
        untagged({"jobd.value": "bytes", "jobd.file": str(tmp_path / "other")}, "x", ValueFiles())


def test_a_test_gets_the_same_values_without_a_node():
    with jobd.testing.inline():
        assert values.relay.submit(b"abc").result(logs=True) == [[b"cb", math.inf], 2e6, b"abc"]


def _defaults(a=1, b=math.pi, **more): ...


def test_the_cache_ignores_only_differences_that_a_function_cannot_see():
    spec = jobd.job(_defaults, cache="1h").spec
    assert list(spec(z=0, y=0, b=math.pi, a=1)["input"]) == ["b", "z", "y"]
    assert spec(a=True)["input"] == {"a": True}


def test_a_list_with_too_many_values_for_a_spec_travels_as_a_file():
    assert values.same.spec([0] * limits.SPEC_VALUES)["tagged_input"]
    assert "tagged_input" not in values.same.spec(["," * limits.SPEC_VALUES])


def test_small_values_need_no_folder(tmp_path):
    to_tagged_json([pd.DataFrame([1]), bytearray(1)], "x", ValueFiles(str(tmp_path / "unused")))
    assert not list(tmp_path.iterdir())


def test_a_temporary_folder_goes_with_its_last_user():
    folder = ValueFiles().folder()
    assert not folder.exists()


def test_no_table_is_read_by_a_pyarrow_that_unpickles(monkeypatch):
    tag = json.loads(to_tagged_json(pd.DataFrame(), "x"))
    monkeypatch.setattr("pyarrow.__version__", "14.0.0")
    with pytest.raises(jobd.NotJson, match="pyarrow>=15"):
        untagged(tag, "x", ValueFiles())
