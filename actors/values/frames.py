"""Write the values of pandas, and refuse those that would arrive changed.

Parquet changes some types without an error, such as times in seconds and categories of numbers.
The writer therefore reads each table back, and falls back on Arrow's file format. The tag has the
facts that both formats drop: the frequency of the index, and the columns of Python objects.
"""

from __future__ import annotations

import math
import warnings
from importlib import import_module
from typing import IO, Any

from actors.core.python.tags import kind_of
from actors.values.flat_frames import flatten_frame, rebuild_frame


def write_frame(value: Any, stream: IO[bytes]) -> dict[str, Any]:
    """Write a DataFrame or a Series, and return the keys of its tag. Raises ValueError."""
    arrow = _safe_arrow()
    is_unnamed = value.ndim == 1 and value.name is None
    frame = value.to_frame() if value.ndim == 1 else value
    objects = [i for i, dtype in enumerate(frame.dtypes) if str(dtype) == "object"]
    tag: dict[str, Any] = {
        "freq": getattr(frame.index, "freqstr", None),
        "objects": [[i, _cells_of(frame.iloc[:, i])] for i in objects],
        "series": value.ndim == 1,
        "unnamed": is_unnamed,
    }
    causes = []
    for tag["format"], is_flat in (("parquet", False), ("arrow", False), ("arrow", True)):
        try:
            table, tag["layout"] = flatten_frame(frame) if is_flat else (frame, None)
            stream.seek(0)
            stream.truncate()
            _write_table(table, tag["format"], stream)
            stream.seek(0)
            _compare(frame, read_frame(tag | {"series": False}, stream), objects)
        except (
            AssertionError,
            OverflowError,
            TypeError,
            ValueError,
            arrow.ArrowException,
        ) as error:
            causes.append(" ".join(str(error).split())[:300])
        else:
            return {key: each for key, each in tag.items() if each}
    raise ValueError(f"it would arrive changed ({causes[1]}); convert that part with astype()")


def _safe_arrow() -> Any:
    arrow = import_module("pyarrow")
    if int(arrow.__version__.partition(".")[0]) < 15:  # it may unpickle a type (CVE-2023-47248)
        raise ImportError(name="pyarrow>=15")
    return arrow


def _cells_of(column: Any) -> str:
    """Return whether a column of objects holds arrays, or else how it marks its gaps."""
    for cell in column:
        if kind_of(type(cell)) == "array":
            return "arrays"
        if isinstance(cell, float) and math.isnan(cell):
            return "nan"
    return "none"


def _write_table(frame: Any, form: str, stream: IO[bytes]) -> None:
    with warnings.catch_warnings():
        warnings.simplefilter("ignore")  # the comparison reports any loss
        table = import_module("pyarrow").Table.from_pandas(frame, nthreads=1)
    if form == "parquet":
        import_module("pyarrow.parquet").write_table(table, stream)
        return
    with import_module("pyarrow.ipc").new_file(stream, table.schema) as writer:
        writer.write_table(table)


def _compare(sent: Any, got: Any, objects: list[int]) -> None:
    for i in objects:  # pandas would take 1.0 for 1, and a list for a tuple
        for ours, theirs in zip(sent.iloc[:, i], got.iloc[:, i], strict=True):
            if _exact(ours) != _exact(theirs):
                raise ValueError(f"in the column {sent.columns[i]!r}, {ours!r} becomes {theirs!r}")
    import_module("pandas.testing").assert_frame_equal(sent, got, check_exact=True)
    if sent.attrs != got.attrs:
        raise ValueError("its attrs differ")


def _exact(cell: Any) -> object:
    return str(cell.dtype) if kind_of(type(cell)) == "array" else repr(cell)


def read_frame(tag: dict[str, Any], stream: IO[bytes]) -> Any:
    """Return the DataFrame or the Series of a tag."""
    pandas = import_module("pandas")
    _safe_arrow()
    if tag["format"] == "parquet":
        table = import_module("pyarrow.parquet").ParquetFile(stream).read(use_threads=False)
    else:
        table = import_module("pyarrow.ipc").open_file(stream).read_all()
    frame = table.to_pandas(use_threads=False).copy()  # Arrow's memory is read-only
    for i, kind in tag.get("objects", ()):
        if kind == "arrays":
            continue
        gap = math.nan if kind == "nan" else None
        cells = [gap if each is None else each for each in table.column(i).to_pylist()]
        frame.isetitem(i, pandas.Series(cells, index=frame.index, dtype=object))
    if tag.get("layout"):
        frame = rebuild_frame(frame, tag["layout"])
    if tag.get("freq") and frame.index.freq is None:
        frame.index.freq = tag["freq"]
    if not tag.get("series"):
        return frame
    return frame.iloc[:, 0].rename(None) if tag.get("unnamed") else frame.iloc[:, 0]


def write_timestamp(value: Any) -> dict[str, Any]:
    """Return the keys of a Timestamp's tag."""
    zone = getattr(value.tz, "key", None) or getattr(value.tz, "zone", None)
    return {"text": value.isoformat(), "unit": value.unit, "zone": zone}


def read_timestamp(tag: dict[str, Any]) -> Any:
    """Return the Timestamp of a tag."""
    value = import_module("pandas").Timestamp(tag["text"]).as_unit(tag["unit"])
    return value.tz_convert(tag["zone"]) if tag["zone"] else value
