"""Write a single value in its standard format, and read it again. Nothing is pickled."""

from __future__ import annotations

import base64
import hashlib
import io
import json
import re
import shutil
import tempfile
from importlib import import_module
from pathlib import Path
from typing import IO, Any, Final

from actors import limits
from actors.core.python.plain_json import NotJson
from actors.core.python.tags import FILE, TAG
from actors.errors import JobdError
from actors.values.file import File
from actors.values.frames import read_frame, read_timestamp, write_frame, write_timestamp
from actors.values.value_files import ValueFiles

_STORED: Final = re.compile(r"[0-9a-f]{64}/[^/\\]+")
_SUFFIXES: Final = {"array": "npy", "json": "json"}
_RECEIVED: Final = ValueFiles()
_WITHOUT_DATA: Final = ("NaT", "NA", "timestamp")
_INSTALL: Final = "install it for the caller, and add it to the job's dependencies"


def write_value(kind: str, value: Any, name: str, files: ValueFiles | None) -> dict[str, Any]:
    """Return the tag of a value, whose data goes to `files` if it is large. Raises NotJson."""
    try:
        if kind in _WITHOUT_DATA:
            return write_data(kind, value, io.BytesIO())
        if files is not None and _size(value) > limits.INLINE_VALUE_BYTES and _is_writable(files):
            return _stored(kind, value, files)
        tag = write_data(kind, value, data := io.BytesIO())
        return tag | {"base64": base64.b64encode(data.getvalue()).decode()}
    except ImportError as error:
        raise NotJson(f"{name} needs the package {error.name}; {_INSTALL}") from None
    except (OSError, TypeError, ValueError) as error:
        raise NotJson(f"{name} can't be sent: {error}") from None


def _size(value: Any) -> int:
    if isinstance(value, File):
        return value.path.stat().st_size
    if hasattr(value, "iloc"):
        return 8 * int(value.size)  # its use of memory varies between equal tables
    return len(value) if isinstance(value, bytes | bytearray) else int(value.nbytes)


def _is_writable(files: ValueFiles) -> bool:
    try:
        files.folder().mkdir(0o700, parents=True, exist_ok=True)
    except PermissionError:  # the job has a `user`, and its node has made no folder for it
        return False
    return True


def _stored(kind: str, value: Any, files: ValueFiles) -> dict[str, Any]:
    draft = files.folder() / "draft"
    try:
        with draft.open("w+b") as stream:
            tag = write_data(kind, value, stream)
        with draft.open("rb") as written:
            hashed = hashlib.sha256()  # Ray may run Python 3.10, which has no `file_digest`
            while piece := written.read(1 << 20):
                hashed.update(piece)
        digest = hashed.hexdigest()
        suffix = tag.get("format") or _SUFFIXES.get(kind, "bin")
        stored = f"{digest}/{tag.get('name', f'value.{suffix}')}"
        (files.folder() / digest).mkdir(exist_ok=True)
        draft.replace(files.folder() / stored)
    finally:
        draft.unlink(missing_ok=True)
    files.names.add(stored)
    files.size_bytes += max(_size(value), (files.folder() / stored).stat().st_size)
    return tag | {FILE: stored}


def write_data(kind: str, value: Any, stream: IO[bytes]) -> dict[str, Any]:
    """Write a value's data, and return its tag. Raises ImportError, OSError, ValueError."""
    return {TAG: kind, **_write(kind, value, stream)}


def _write(kind: str, value: Any, stream: IO[bytes]) -> dict[str, Any]:
    if kind in _WITHOUT_DATA:
        return write_timestamp(value) if kind == "timestamp" else {}
    if kind in ("frame", "series"):
        return write_frame(value, stream)
    if kind == "file":
        if not value.path.is_file():
            raise ValueError(f"{value} is not a file; send folders with `files` or `artifacts`")
        with value.path.open("rb") as source:
            shutil.copyfileobj(source, stream)
        return {"name": value.path.name, "executable": bool(value.path.stat().st_mode & 0o100)}
    if kind != "array":
        stream.write(value)
    elif value.dtype.hasobject or value.dtype.isbuiltin == 2:  # another library defines the type
        raise ValueError(f"the NPY format lacks the dtype {value.dtype}; use astype() or tolist()")
    else:
        import_module("numpy").save(stream, value, allow_pickle=False)
    return {}


def read_value(tag: dict[str, Any], name: str, files: ValueFiles) -> Any:
    """Return the value of a tag, which anyone may have written. Raises NotJson."""
    try:
        match tag[TAG]:
            case "float":
                return float(tag["text"])
            case "dict":
                return dict(tag["items"])
            case "NaT" | "NA" | "timestamp":
                return read_data(tag, io.BytesIO())
            case "file":
                return _file(tag, files)
        if FILE not in tag:
            return read_data(tag, io.BytesIO(base64.b64decode(tag["base64"])))
        with _path(tag, files).open("rb") as stream:
            return read_data(tag, stream)
    except JobdError:  # of the download
        raise
    except ImportError as error:
        raise NotJson(f"{name} needs the package {error.name}; {_INSTALL}") from None
    except (EOFError, LookupError, OSError, TypeError, ValueError) as error:
        raise NotJson(f"{name} has a `{TAG}` that can't be read: {error}") from None


def _path(tag: dict[str, Any], files: ValueFiles) -> Path:
    stored: str = tag[FILE]
    if not (_STORED.fullmatch(stored) and (path := files.fetched(stored)).is_file()):
        raise ValueError("its file wasn't sent; pass the value itself instead of a job's output")
    files.names.add(stored)
    files.size_bytes += path.stat().st_size
    return path


def _file(tag: dict[str, Any], files: ValueFiles) -> File:
    """Return a file of its own, because the receiver may change or move it."""
    if FILE not in tag:
        return _new_file(tag, files, io.BytesIO(base64.b64decode(tag["base64"])))
    if (path := _path(tag, files)) in files.lent:
        with path.open("rb") as stream:
            return _new_file(tag, files, stream)
    return _lent(tag, files, path)


def _new_file(tag: dict[str, Any], files: ValueFiles, stream: IO[bytes]) -> File:
    path = Path(tempfile.mkdtemp(dir=files.folder()), Path(tag["name"]).name)
    with path.open("wb") as copy:
        shutil.copyfileobj(stream, copy)
    return _lent(tag, files, path)


def _lent(tag: dict[str, Any], files: ValueFiles, path: Path) -> File:
    if tag.get("executable"):
        path.chmod(0o755)
    files.lent.add(path)
    return File(path)


def read_data(tag: dict[str, Any], stream: IO[bytes]) -> Any:
    """Return the value of a tag and its data. A file lasts until this process exits."""
    match tag[TAG]:
        case "NaT" | "NA":
            return getattr(import_module("pandas"), tag[TAG])
        case "timestamp":
            return read_timestamp(tag)
        case "file":
            return _new_file(tag, _RECEIVED, stream)
        case "bytes":
            return stream.read()
        case "bytearray":
            return bytearray(stream.read())
        case "array":
            return import_module("numpy.lib.format").read_array(stream, allow_pickle=False)
        case "frame" | "series":
            return read_frame(tag, stream)
        case "json":
            if b"\t" not in (text := stream.read()):
                return json.loads(text)
            from actors.core.python.marked_json import read_marked

            return read_marked(text)
    raise ValueError(f"this version of JobD doesn't know the kind {tag[TAG]!r}")
