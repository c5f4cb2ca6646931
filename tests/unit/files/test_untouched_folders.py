"""A quick container's folder is untouched only if each file is as it was given, or as in its image.

Docker is too slow for the quick stage, so its real client talks to an engine that serves folders.
"""

from __future__ import annotations

import io
import json
import os
import shutil
import tarfile
import uuid
from urllib.parse import parse_qs, urlsplit

import pytest
from docker.api.client import APIClient
from requests.adapters import HTTPAdapter
from urllib3 import HTTPResponse

from actors.core.files.patterns import Patterns
from actors.runners.job_supervisor.containers.docker import contents, search
from actors.runners.job_supervisor.containers.engine import ATTEMPT_LABEL, Search, Written
from tests.support.tables import table

START = "2027-01-01T00:00:00Z"
ATTEMPT = "attempt/01JD0000000000000000000000/0/1"
LABELS = {ATTEMPT_LABEL: ATTEMPT}
IN_IMAGE = {"lib/a": (2, 5), "lib/b": (2, 5)}  # sizes and times
GIVEN = {"code": (3, 7)}


def write(top, stamps):
    for path, (size, time) in stamps.items():
        (top / path).parent.mkdir(parents=True, exist_ok=True)
        (top / path).write_bytes(bytes(size))
        os.utime(top / path, (time, time))


class Engine(HTTPAdapter):
    """Has the exited container `job`, and can create the container `reader` of its image."""

    def __init__(self, top):
        super().__init__()
        self.top, self.mounts, self.readers, self.removed = top, [], [], 0
        self.image = uuid.uuid4().hex
        write(top / "reader/app", IN_IMAGE)
        write(top / "job/app", IN_IMAGE | GIVEN)

    def description(self):
        mounts = [{"Destination": path} for path in self.mounts]
        found = {"Id": "job", "Image": self.image, "State": {"StartedAt": START}, "Mounts": mounts}
        return found | {"Config": {"Labels": LABELS | {"other": "label"}, "Env": None}}

    def send(self, request, **_):
        url = urlsplit(request.url)
        status, body = self._answer(request, url.path.split("/")[3:], parse_qs(url.query))
        data = body if isinstance(body, bytes) else json.dumps(body).encode()
        raw = HTTPResponse(io.BytesIO(data), status=status, preload_content=False)
        return self.build_response(request, raw)

    def _answer(self, request, names, query):
        match request.method, names:
            case "GET", [_, "json"]:
                return 200, self.description()
            case "GET", [container, "archive"]:
                if not (folder := self.top / container / query["path"][0][1:]).exists():
                    return 500, {"message": "unreadable"}
                with tarfile.open(fileobj=(archive := io.BytesIO()), mode="w") as tar:
                    tar.add(folder, folder.name)
                return 200, archive.getvalue()
            case "POST", ["create"]:
                self.readers.append(json.loads(request.body))
                return 201, {"Id": "reader"}
            case "DELETE", ["reader"]:
                self.removed += 1
                return 204, b""
        return 404, {"message": "unknown"}

    def is_untouched(self, given=GIVEN):
        with APIClient("tcp://127.0.0.1:1", version="1.41") as client:
            client.mount("http://", self)
            client._get_raw_response_socket = lambda _: None  # it would remove a socket's timeout
            glance = Search("/app", Patterns(["."]), (), Written({}, (), Patterns(["*.pyc"])))
            found = contents.DockerContents(client, ATTEMPT, self.description())
            return found.is_untouched(glance, {f"/app/{path}": given[path] for path in given})


@pytest.fixture
def engine(tmp_path):
    return Engine(tmp_path)


@table(
    {
        "nothing": ({}, True),
        "only what isn't kept": ({"code.pyc": (1, 9)}, True),
        "a new file with an old time": ({"data": (2, 5)}, False),
        "another size for a file of the image": ({"lib/a": (1, 5)}, False),
        "an earlier time for a file of the image": ({"lib/a": (2, 4)}, False),
        "another time for a file that it was given": ({"code": (3, 6)}, False),
    }
)
def test_what_a_job_has_written(written, is_untouched, engine, tmp_path):
    write(tmp_path / "job/app", written)
    assert engine.is_untouched() is is_untouched


def test_an_image_is_not_read_if_all_files_were_given(engine):
    assert engine.is_untouched(IN_IMAGE | GIVEN)
    assert not engine.readers


def test_an_image_is_read_once_by_a_container_that_is_removed(engine):
    assert engine.is_untouched() and engine.is_untouched()
    (reader,) = engine.readers
    assert (reader["Image"], reader["Labels"], engine.removed) == (engine.image, LABELS, 1)


def test_only_a_few_images_are_remembered(engine, monkeypatch):
    monkeypatch.setattr(contents, "_KNOWN_FOLDERS", 2)
    monkeypatch.setattr(contents, "_image_folders", {})
    for engine.image in "ababca":
        assert engine.is_untouched()
    assert [reader["Image"] for reader in engine.readers] == list("abca")


@pytest.mark.parametrize("container", ["job", "reader"])
def test_a_folder_that_cannot_be_read_may_have_changed(engine, tmp_path, container):
    shutil.rmtree(tmp_path / container)
    assert not engine.is_untouched()


@pytest.mark.parametrize(("mount", "is_untouched"), [("/app/data", False), ("/apps", True)])
def test_a_folder_with_a_mount_is_not_read(engine, mount, is_untouched):
    engine.mounts.append(mount)
    assert engine.is_untouched() is is_untouched


@pytest.mark.parametrize(("excess", "is_untouched"), [(0, True), (1, False)])
def test_a_large_folder_is_not_read(engine, monkeypatch, excess, is_untouched):
    sizes = [0, *(size for size, _ in (IN_IMAGE | GIVEN).values())]  # the first is that of lib/
    total = sum(tarfile.BLOCKSIZE + size for size in sizes)
    monkeypatch.setattr(search, "_GLANCE_BYTES", total - excess)
    assert engine.is_untouched() is is_untouched
