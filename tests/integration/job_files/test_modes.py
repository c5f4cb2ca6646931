"""A command's files follow its `umask`, so that `docker build` passes on usable modes."""

import pytest

from actors.core.files.listing import FileEntry
from actors.core.spec import job_from_mapping
from actors.execution.results.artifact_collector import _as_artifacts
from actors.folders.packing import Packed
from actors.model.job_defaults import with_earlier_defaults
from tests.integration.job_files.conftest import artifacts, succeeded, upload
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.shares_node


@pytest.mark.parametrize("keys", [{}, {"checkpoint": {"folder": True}}])
@pytest.mark.parametrize(
    ("umask", "modes"), [("077", "700 600 700"), (None, "755 644 755"), ("007", "770 660 770")]
)
def test_sent_files_follow_the_umask_but_secrets_stay_private(node, keys, umask, modes):
    node.call("PUT", "/secrets/modes", b"hush-hush", {"Content-Type": "application/octet-stream"})
    sent = upload(node, {"src/a.txt": b"a", "src/run": b"#!/bin/sh"})
    job = node.submit(
        shell="stat -c %a . src/key src src/a.txt src/run > modes",
        files=[sent, {"secret": "modes", "target": "src/key"}],
        artifacts=["modes"],
        umask=umask,
        **keys,
    )
    found = artifacts(node, succeeded(node, job))["modes"].decode()
    assert found.split() == ["700", "600", *modes.split()]


@pytest.mark.sampled
@pytest.mark.parametrize("keys", [{}, {"checkpoint": {"folder": True}}])
@pytest.mark.parametrize(("umask", "page"), [(None, "644"), ("077", "600")])
def test_a_published_site_follows_the_umask_and_a_key_stays_private(
    node, tmp_path, keys, umask, page
):
    script = "mkdir public; echo new >public/index.html; install -m 600 /dev/null public/key"
    build = succeeded(node, node.submit(shell=script, artifacts=["public"], umask=umask, **keys))
    publish = f"cp -a public {tmp_path}/www"
    succeeded(node, node.submit(shell=publish, files=[{"job": build}], **keys))
    modes = [f"{(tmp_path / 'www' / e).stat().st_mode:o}"[-3:] for e in ("", "index.html", "key")]
    assert modes == ["755", page, "600"]


def test_a_private_file_stays_private_on_its_way_there_and_back(node, tmp_path):
    (tmp_path / "key").touch(0o600)
    (tmp_path / "page").touch(0o644)
    flags = ("--send", "key", "--send", "page", "--get", "out/")
    Laptop(node, tmp_path)("run", *flags, "mkdir -p out; cp -p key page out", code=0)
    assert [(tmp_path / "out" / e).stat().st_mode & 0o777 for e in ("key", "page")] == [
        0o600,
        0o644,
    ]


def test_the_earlier_default_umask_marks_no_artifact_as_private():
    spec = job_from_mapping({"name": "a", "type": "command", "shell": "make"}, now_ms=0)
    packed = Packed([FileEntry("page", "file", 0, (), is_private=True)], [], {})
    found = [_as_artifacts(packed, each).entries[0] for each in (spec, with_earlier_defaults(spec))]
    assert [entry.is_private for entry in found] == [True, False]
