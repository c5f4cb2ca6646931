"""Which local files a spec sends, and where the job finds them."""

from __future__ import annotations

import codecs
import os
from pathlib import Path

import pytest

from actors import limits
from actors.errors import InvalidInput, TooLarge
from actors.folders import packing
from jobd.files.choosing.ignore_files import read_ignore_file
from jobd.files.choosing.selection import select_folder
from jobd.files.local_paths import has_local_paths
from jobd.files.sources import Source, prepare, with_sets
from tests.unit.files.local_files import landed, sent, write


@pytest.fixture
def top(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    (tmp_path / "top").mkdir()
    return tmp_path / "top"


@pytest.mark.parametrize(
    ("entry", "paths"),
    [
        (".", ["a.txt", "data/b.txt"]),
        ("a.txt", ["a.txt"]),
        ("./data/", ["data/b.txt"]),
        ("data/b.txt", ["data/b.txt"]),
        ("../outside.txt", ["outside.txt"]),
        ("../top/data", ["data/b.txt"]),
        (Path("a.txt"), ["a.txt"]),
        ({"source": "data", "target": "."}, ["b.txt"]),
        ({"source": "data", "target": "/app"}, ["/app/b.txt"]),
        ({"source": "a.txt", "target": "in/renamed.txt"}, ["in/renamed.txt"]),
        ({"source": "data/b.txt", "target": "in/"}, ["in/b.txt"]),
        ({"source": "data/b.txt", "target": "."}, ["b.txt"]),
    ],
)
def test_a_source_lands_at_its_own_path_or_its_target(top, entry, paths):
    write(top, {"a.txt": "a", "data/b.txt": "b", "../outside.txt": "c"})
    assert landed({"files": [entry]}, top) == paths


def test_a_link_that_is_named_is_followed_and_keeps_its_name(top):
    write(top, {"../elsewhere/b.txt": "b"})
    (top / "data").symlink_to("../elsewhere")
    assert landed({"files": ["data"]}, top) == ["data/b.txt"]
    with pytest.raises(InvalidInput, match="the link 'data' points to"):
        landed({"files": ["."]}, top)


def test_every_job_of_a_spec_gets_its_set_and_a_source_is_sent_once(top):
    write(top, {"a": "a"})
    job, calls = {"files": ["a", {"step": "x"}, {"set": "s", "source": "b"}, 7]}, []
    spec = job | {"jobs": {"one": job}, "finally": {"two": job}, "job": job}
    done = with_sets(spec, top, lambda source: calls.append(source) or "digest")
    changed = {"files": [{"set": "digest", "source": "a"}, *job["files"][1:]]}
    assert done == changed | {"jobs": {"one": changed}, "finally": {"two": changed}, "job": changed}
    assert len(calls) == 1
    assert (has_local_paths(spec), has_local_paths(done)) == (True, False)


@pytest.mark.parametrize("bad", ["missing", "", "fifo", "x" * 300, "a\0"])
def test_nothing_is_sent_if_one_path_is_bad(top, bad):
    write(top, {"a": "a"})
    os.mkfifo(top / "fifo")
    with pytest.raises(InvalidInput):
        with_sets({"files": ["a", bad]}, top, lambda source: pytest.fail("it was sent"))


@pytest.mark.parametrize(
    "text", [b"big\r\n", codecs.BOM_UTF8 + b"big\n", "big\r\n".encode("utf-16"), b"\xff[\nbig"]
)
def test_an_ignore_file_works_however_it_was_saved(top, text):
    write(top, {".jobdignore": text, "big": "", "small": ""})
    assert sent(top) == [".jobdignore", "small"]


def test_credentials_stay_unless_they_are_asked_for(top):
    secrets = [".env", ".env.local", "certs/server.key", "data/admin.token", "data/log"]
    write(top, dict.fromkeys([*secrets, ".env.example"], "") | {".gitignore": "!*"})
    assert sent(top) == [".env.example", ".gitignore"]
    assert sorted(select_folder(top).left_out["may contain credentials"]) == [*secrets[:3], "data/"]
    assert landed({"files": [".env"]}, top) == [".env"]
    write(top, {".jobdignore": "!*.key"})
    assert "certs/server.key" in sent(top)


def test_jobdignore_overrides_gitignore(top):
    write(top, {".gitignore": "data/", ".jobdignore": "!data/\n.*", "data/a": ""})
    assert sent(top) == ["data/a"]


@pytest.mark.parametrize("file", ["env/pyvenv.cfg", "web/node_modules/a.js"])
def test_installed_packages_are_refused_with_the_line_that_ignores_them(top, file):
    write(top, {file: ""})
    with pytest.raises(InvalidInput, match="installed packages") as refused:
        sent(top)
    write(top, {".jobdignore": refused.value.remedy.split("`")[1]})
    assert sent(top) == [".jobdignore"]


def test_jobdignore_can_ask_for_an_environment(top):
    write(top, {"env/pyvenv.cfg": "", ".jobdignore": "!env/"})
    assert sent(top) == [".jobdignore", "env/pyvenv.cfg"]


def test_the_home_directory_is_refused(top, monkeypatch):
    monkeypatch.setenv("HOME", str(top))
    for folder in (top, top.parent):
        with pytest.raises(InvalidInput, match="your home directory"):
            select_folder(folder)


def test_too_many_files_are_refused_with_the_largest_folders(top, monkeypatch):
    monkeypatch.setattr(limits, "FILE_SET_ENTRIES", 10)
    write(top, {f"images/{i}": "" for i in range(20)} | {"a": ""})
    with pytest.raises(TooLarge) as refused:
        select_folder(top)
    assert "The largest parts are images (" in refused.value.remedy


def test_only_changed_files_are_read_again(top, monkeypatch):
    write(top, {"same": "1", "changed": "1", "fresh": "1"})
    for name in ("same", "changed"):
        os.utime(top / name, (0, 0))
    before = prepare(Source(".", top, "")).packed.summary
    write(top, {"changed": "22"})
    read, real = [], packing._read
    monkeypatch.setattr(
        packing, "_read", lambda found, *more: read.append(found.path) or real(found, *more)
    )
    assert prepare(Source(".", top, "")).packed.summary != before
    assert sorted(read) == [
        "changed",
        "fresh",
    ]  # a fresh file may change again within the same tick


def test_a_damaged_cache_is_only_slower(top):
    write(top, {"a": "a"})
    before = prepare(Source(".", top, "")).packed.summary
    (cache,) = (top.parent / "cache/jobd/digests").iterdir()
    cache.write_bytes(b"\xc1junk")
    assert prepare(Source(".", top, "")).packed.summary == before


def test_scripts_with_windows_line_endings_get_a_warning(top, monkeypatch):
    monkeypatch.setattr(packing, "_IS_WINDOWS", True)
    write(top, {"a.sh": "#!/usr/bin/env bash\r\n", "b.sh": "#!/bin/sh\n\r\n", "c.txt": "c\r\n"})
    (warning,) = prepare(Source(".", top, "")).notices
    assert "CR LF" in warning.text
    assert warning.remedy.endswith(": a.sh")


def test_a_link_to_another_disk_is_refused_with_a_remedy_that_works(top):
    write(top.parent, {"disk/a": "", "top/train.py": ""})
    (top / "data").symlink_to(top.parent / "disk")
    with pytest.raises(InvalidInput, match="outside") as refused:
        landed({"files": ["."]}, top)
    _, line, _, flag, _ = refused.value.remedy.split("`")
    write(top, {".jobdignore": line})
    assert landed({"files": [".", flag.split()[1]]}, top) == [".jobdignore", "data/a", "train.py"]


def test_a_link_to_a_shared_file_is_not_simply_left_out(top):
    write(top.parent, {"blobs/weights": "", "top/config.json": ""})
    (top / "etag").symlink_to("../blobs/weights")
    with pytest.raises(InvalidInput, match="outside") as refused:
        landed({"files": ["."]}, top)
    assert refused.value.remedy.startswith("Send a copy")


def test_a_folder_that_jobdignore_names_is_sent_whole_unless_that_only_undoes_a_rule(top):
    write(top, {".gitignore": "*.bin", "b.bin": "", "data/a.bin": "", "data/token.json": ""})
    write(top, {".jobdignore": ".*\n!data/"})
    assert sent(top) == ["data/a.bin"]
    write(top, {".jobdignore": "/*\n!data/", "data/a.csv": ""})
    assert sent(top) == ["data/a.csv"]


def test_an_ignore_file_whose_lines_end_with_cr_is_refused(tmp_path):
    (file := tmp_path / ".jobdignore").write_bytes(b"secret.txt\rdata/\r")
    with pytest.raises(InvalidInput, match="carriage returns"):
        read_ignore_file(file, 0)
    file.write_bytes(b"Icon\r\r\nsecret.txt\n")  # macOS has a file with that name
    assert read_ignore_file(file, 0)
