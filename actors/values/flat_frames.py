"""Take apart a DataFrame whose labels or categories Arrow would change, and put it together again.

`pd.cut`, `get_dummies` and `crosstab` return such frames. The flat frame has numbered columns,
including the levels of the index, with codes instead of categories. Its *layout* has the rest.
"""

from __future__ import annotations

import base64
import json
from importlib import import_module
from typing import Any


def flatten_frame(frame: Any) -> tuple[Any, dict[str, Any]]:
    """Return the flat frame, and its layout as JSON's types. Raises Arrow's errors."""
    pandas = import_module("pandas")
    parts = [*(column for _, column in frame.items()), *map(pandas.Series, _levels(frame.index))]
    coded = (each.cat.codes if each.dtype == "category" else each for each in parts)
    flat = pandas.DataFrame({str(i): each.reset_index(drop=True) for i, each in enumerate(coded)})
    flat.attrs = frame.attrs
    layout = {
        "columns": list(map(_write_labels, _levels(frame.columns))),
        "index": list(frame.index.names),
        "categories": [_categories(each.dtype) for each in parts],
    }
    return flat, json.loads(json.dumps(layout))


def rebuild_frame(flat: Any, layout: dict[str, Any]) -> Any:
    """Return the frame that `flatten_frame` was given."""
    for i, categories in enumerate(layout["categories"]):
        flat.isetitem(i, _decoded(flat.iloc[:, i], categories))
    names = layout["index"]
    keys = flat.columns[-len(names) :]
    flat.index = _axis([flat.pop(key).rename(name) for key, name in zip(keys, names, strict=True)])
    flat.columns = _axis(list(map(_read_labels, layout["columns"])))
    return flat


def _levels(axis: Any) -> list[Any]:
    return list(map(axis.get_level_values, range(axis.nlevels)))


def _axis(levels: list[Any]) -> Any:
    pandas = import_module("pandas")
    return pandas.MultiIndex.from_arrays(levels) if levels[1:] else pandas.Index(levels[0])


def _categories(dtype: Any) -> list[Any] | None:
    return [_write_labels(dtype.categories), dtype.ordered] if dtype == "category" else None


def _decoded(values: Any, categories: list[Any] | None) -> Any:
    if categories is None:
        return values
    labels, is_ordered = categories
    return import_module("pandas").Categorical.from_codes(values, _read_labels(labels), is_ordered)


def _write_labels(labels: Any) -> dict[str, Any]:
    categories = _categories(labels.dtype)
    frame = import_module("pandas").DataFrame({"labels": labels.codes if categories else labels})
    data = import_module("pyarrow.ipc").serialize_pandas(frame, nthreads=1)
    return {"name": labels.name, "categories": categories, "arrow": base64.b64encode(data).decode()}


def _read_labels(written: dict[str, Any]) -> Any:
    data = base64.b64decode(written["arrow"])
    values = import_module("pyarrow.ipc").deserialize_pandas(data, use_threads=False)["labels"]
    labels = import_module("pandas").Index(_decoded(values, written["categories"]))
    return labels.rename(written["name"])
