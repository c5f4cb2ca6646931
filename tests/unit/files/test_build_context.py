"""Which files a client sends for a build."""

from __future__ import annotations

import pytest

from actors.errors import InvalidInput
from jobd.files.choosing.build_context import BuildChoices, select_context
from jobd.files.downloads.received import Received
from jobd.files.sources import prepare, with_sets

PRIVATE = {".env", "a/b.pem", ".git/HEAD", ".git/config", ".ssh/id_rsa", ".jobd-replaced/a"}


@pytest.fixture
def folder(tmp_path, monkeypatch):
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "cache"))
    write(tmp_path / "app", {"Dockerfile": "FROM a\nCOPY . ."})
    return tmp_path / "app"


def write(folder, files):
    for name, text in files.items():
        (folder / name).parent.mkdir(parents=True, exist_ok=True)
        (folder / name).write_text(text)


def sent(folder, build=".", **keys) -> set[str]:
    def paths(source):
        return {entry.path for entry in prepare(source).packed.entries}

    return with_sets({"type": "container", "build": build, **keys}, folder, paths)["build"]["set"]


@pytest.mark.parametrize(
    ("instruction", "ignore", "named"),
    [
        ("COPY * .* a/ ./", "!**\n!a", set()),
        ("COPY --from=other .env .\nCOPY example .env", "", set()),
        ("RUN cat <<END\nCOPY .env .\nEND", "", set()),
        ('copy --chown=1 \\\n# why\n ["./.env", "/"]', "", {".env"}),
        ("COPY .env .", ".env", set()),
        ("COPY .ssh /root/.ssh", "", {".ssh/id_rsa"}),
        ("RUN --mount=source=.git,target=.git true", "", {".git/HEAD", ".git/config"}),
        ("", "!.git/HEAD\n!**/*.pem", {".git/HEAD", "a/b.pem"}),
    ],
)
def test_private_files_are_sent_only_by_name(folder, instruction, ignore, named):
    write(folder, dict.fromkeys(PRIVATE, "") | {"Dockerfile": instruction, ".dockerignore": ignore})
    assert sent(folder) & PRIVATE == named


def test_without_a_workspace_a_build_gets_your_downloads(folder):
    write(folder, {"model/w": "1"})
    with Received(folder) as received:
        received.add("model/w")
    assert "model/w" in sent(folder, artifacts=["model/"])


@pytest.mark.parametrize(
    ("files", "more"),
    [
        ({}, set()),
        ({"model/mine": ""}, {"model", "model/mine"}),
        ({"Dockerfile": "COPY model /model"}, {"model", "model/last", "model/last/w"}),
        ({".dockerignore": "!model/last/w"}, {"model", "model/last", "model/last/w"}),
    ],
)
def test_a_download_from_the_workspace_is_sent_only_if_the_build_may_read_it(folder, files, more):
    downloads = {"model/last/w": "1", "uv.lock": ""}
    write(folder, downloads | files)
    found = select_context(folder, BuildChoices("Dockerfile", frozenset(downloads))).found
    assert {entry.path for entry in found} - {".dockerignore"} == {"Dockerfile", "uv.lock", *more}


def test_only_the_ignore_file_of_the_dockerfile_counts(folder):
    own = {"ci/D": "", "ci/D.dockerignore": "*\n!a", "a": ""}
    write(folder, own | dict.fromkeys((".dockerignore", ".gitignore", ".jobdignore", "ci/b"), "a"))
    assert sent(folder, {"dockerfile": "ci/D"}) == {"ci", *own}


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-16-le"])
def test_an_ignore_file_works_however_it_was_saved(folder, encoding):
    write(folder, {"data/big": "", "bücher": "", "main.py": ""})
    (folder / ".dockerignore").write_bytes("data\r\nbücher\r\n".encode(encoding))
    assert sent(folder) == {".dockerignore", "Dockerfile", "main.py"}


def test_an_ignore_file_that_was_cut_off_is_refused(folder):
    (folder / ".dockerignore").write_bytes("data".encode("utf-16")[:-1])
    with pytest.raises(InvalidInput, match=r"\.dockerignore isn't valid UTF-16-LE at byte 8"):
        sent(folder)


def test_a_virtual_environment_stays_behind(folder):
    write(folder, {".venv/pyvenv.cfg": ""})
    assert sent(folder) == {"Dockerfile"}


@pytest.mark.parametrize(
    ("build", "words"),
    [
        ("missing", "doesn't exist"),
        ("Dockerfile", "Name the folder"),
        ({"dockerfile": "other"}, "there is no other"),
        (".", "malformed"),
    ],
)
def test_mistakes_are_refused_before_the_upload(folder, build, words):
    write(folder, {".dockerignore": "a["})
    with pytest.raises(InvalidInput, match=words):
        sent(folder, build)


def test_a_link_out_of_the_folder_stops_only_a_build_that_names_it(folder):
    (folder / "debug.log").symlink_to(folder.parent / "cache/debug.log")
    (folder / "data").symlink_to("..")
    (folder / "inner").symlink_to("Dockerfile")
    assert sent(folder) == {"Dockerfile", "inner"}
    write(folder, {"Dockerfile": "COPY data /data"})
    with pytest.raises(InvalidInput, match="the link 'data'"):
        sent(folder)


def prepared(folder):
    return with_sets({"type": "container", "build": "."}, folder, prepare)["build"]["set"]


def test_the_repository_is_listed_as_left_out_once_for_each_dockerfile(folder):
    write(folder, {".git/HEAD": "", ".jobd-replaced/a": ""})
    (omission,) = prepared(folder).omissions()
    assert omission.endswith("`!.git` in .dockerignore sends it): .git/")
    write(folder, {"app.py": "edited"})
    assert not list(prepared(folder).omissions())
    write(folder, {"Dockerfile": "FROM scratch\nRUN git describe"})
    assert list(prepared(folder).omissions()) == [omission]
    write(folder, {".dockerignore": "!.git"})
    assert ".git/HEAD" in sent(folder)
