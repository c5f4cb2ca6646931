"""The parts of a build that need no engine: its command, its bases, and its folder."""

from __future__ import annotations

import os
from pathlib import Path
from types import SimpleNamespace

import pytest

from actors.backends.reports.build_records import BuildRecord, BuildRecords
from actors.core.files.listing import FileEntry
from actors.core.supervisor.launch import Build, Container
from actors.core.text.dockerfile import Dockerfile
from actors.model.build import lasting_name
from actors.runners.job_supervisor.containers.build_contexts import Contexts
from actors.runners.job_supervisor.containers.build_files import _registry_for_login
from actors.runners.job_supervisor.containers.docker.build_process import log_lines, output_of
from actors.runners.job_supervisor.containers.docker.builder import Builder
from actors.runners.job_supervisor.containers.docker.traits import Traits
from actors.runners.job_supervisor.containers.engine import BuildFiles
from actors.runners.job_supervisor.containers.problems import CannotStartError, failed_build


@pytest.mark.slow
@pytest.mark.limits(IMAGE_BUILD_S=0.01)
def test_an_endless_build_is_killed():
    with pytest.raises(CannotStartError, match="IMAGE_BUILD_S"):
        list(output_of(["sleep", "600"], os.environ, lambda: None))


@pytest.mark.limits(BUILD_LOG_BYTES=100)
def test_a_noisy_build_logs_its_start_and_its_end():
    logged = []
    last = log_lines(output_of(["seq", "5000"], os.environ, lambda: None), logged.append)
    assert logged[:3] == ["1", "2", "3"]
    assert "BUILD_LOG_BYTES" in logged[3]
    assert logged[4:] == last == [str(n) for n in range(4961, 5001)]


def registry(text: str) -> str:
    build = Build(dockerfile="Dockerfile", args={"GIVEN": "given.example"})
    return _registry_for_login(Dockerfile(text.encode()), build)


@pytest.mark.parametrize(
    ("text", "host"),
    [
        ("FROM python\nCOPY --from=other.example/uv /uv /", "index.docker.io"),
        ("FROM --platform=a r.example/a AS a\nFROM python\nFROM a", "r.example"),
        ('ARG A="r.example"\nARG B=$A/b\nFROM ${B}:1', "r.example"),
        ("ARG GIVEN=r.example\nFROM ${GIVEN:-other.example}/a", "given.example"),
    ],
)
def test_the_login_goes_to_the_registry_of_the_base_image(text, host):
    assert registry(text) == host


def test_the_login_never_goes_to_two_registries():
    with pytest.raises(CannotStartError, match="a login for one registry"):
        registry("FROM me/private\nFROM r.example/public")


@pytest.mark.parametrize(
    ("text", "target", "images"),
    [
        ("FROM a AS one\nFROM b AS Two\nFROM two\nCOPY --from=c / /", "", ["b", "c"]),
        ("FROM a AS one\nFROM b", "ONE", ["a"]),
        ("FROM a\nFROM scratch\nRUN --mount=from=0,target=/a true", "", ["a"]),
        ("FROM python AS python\nFROM python", "", ["python"]),
        ("ARG TARGETARCH\nFROM --platform=$BUILDPLATFORM a:$TARGETARCH", "", ["a:amd64"]),
        ("FROM --platform=linux/arm64 a\nFROM a${A:+b}\nCOPY --from=0 / /", "", []),
        ("", "", []),
    ],
)
def test_only_the_bases_of_the_needed_stages_are_pulled(text, target, images):
    assert Dockerfile(text.encode()).needed_images({}, target, "amd64") == images


def test_a_secret_is_named_by_its_id_or_its_target():
    text = b"RUN --mount=type=secret,id=A,target=/b --mount=dst=/c/d,type=secret --mount=id=e a"
    assert Dockerfile(text).secret_ids({}) == {"A", "d"}
    text = b"FROM a\nARG S=B T=C\nRUN --mount=type=secret,id=$S --mount=type=secret,id=${T} a"
    assert Dockerfile(text).secret_ids({"T": "D"}) == {"B", "D"}


@pytest.mark.parametrize(
    ("line", "words"),
    [
        ("error: secret A not found", "--secret A=SECRET"),
        ("Error: secret required but no secret with id A found", "on Podman gets no secrets"),
    ],
)
def test_the_words_of_a_missing_secret_choose_only_the_remedy(line, words):
    error = failed_build([line])
    assert words in str(error)
    assert error.reason == failed_build([line.replace("secret", "thing")]).reason


@pytest.mark.parametrize(
    ("traits", "step", "words"),
    [
        (Traits(), "RUN <<EOF\ntrue\nEOF", "here-document, .* docker-buildx"),
        (Traits(podman=(4, 3)), "COPY <<-'A' /a\n\tb\n\tA", "here-document, .* 4.8"),
        (Traits(), "RUN python -c 'print(1 <<8 )'", "the legacy builder ran"),
    ],
)
def test_an_old_builder_never_gets_a_here_document(tmp_path, monkeypatch, traits, step, words):
    (tmp_path / "docker").write_text("#!/bin/sh\necho the legacy builder ran")
    (tmp_path / "docker").chmod(0o755)
    monkeypatch.setenv("PATH", str(tmp_path))
    container = Container(image="a", build=Build(dockerfile="Dockerfile"))
    files = BuildFiles(tmp_path, tmp_path, tmp_path, "", Dockerfile(step.encode()), "id")
    log = SimpleNamespace(note=print, progress=print)
    with pytest.raises(CannotStartError, match=words):
        Builder(str(tmp_path / "socket")).build(traits, container, files, log, lambda: None)


def offering(contexts: Contexts, text: str, modified_s: int):
    def write(folder: Path) -> None:
        folder.mkdir()
        (folder / "a").write_text(text)
        os.utime(folder / "a", (modified_s, modified_s))

    return contexts.written("project", [FileEntry("a", "file", len(text), (text,))], write)


def folders_for(contexts: Contexts, *versions: tuple[str, int]) -> list[int]:
    """Return, for each version, the first version that got the same folder."""
    folders = []
    for version in versions:
        with offering(contexts, *version) as folder:
            folders.append(folder)
    return list(map(folders.index, folders))


def test_a_file_that_looks_like_any_earlier_version_gets_a_new_folder(tmp_path):
    versions = ("a", 1), ("b", 2), ("a", 1), ("b", 2), ("c", 1), ("c", 1)
    assert folders_for(Contexts(tmp_path), *versions) == [0, 0, 0, 0, 4, 4]


@pytest.mark.limits(BUILD_CONTEXT_VERSIONS=2)
def test_a_full_ledger_starts_again(tmp_path):
    assert folders_for(Contexts(tmp_path), ("a", 1), ("b", 2), ("c", 3), ("d", 4)) == [0, 0, 2, 2]


def test_concurrent_builds_of_a_project_have_their_own_files(tmp_path):
    contexts = Contexts(tmp_path)
    with offering(contexts, "a", 1) as first, offering(contexts, "b", 1) as second:
        contexts.tidy()
        assert first.name != second.name
        assert [(folder / "a").read_text() for folder in (first, second)] == ["a", "b"]


@pytest.mark.limits(BUILD_JOBS=1)
def test_only_the_latest_jobs_keep_their_image(tmp_path):
    records = BuildRecords(tmp_path / "images")
    records.note_use("old", "a")
    os.utime(tmp_path / "built-jobs/old", (0, 0))
    records.note_use("new", "b")
    records.tidy(bool, ())
    assert list(map(records.image_of_job, ("old", "new"))) == ["", "b"]


def test_the_record_of_a_removed_image_stays_only_for_a_definition(tmp_path):
    records, names = BuildRecords(tmp_path / "images"), [lasting_name(each) for each in "ab"]
    for name in names:
        records.put(name, BuildRecord("gone"))
    for file in (tmp_path / "builds").iterdir():
        os.utime(file, (0, 0))
    records.tidy(lambda image_id: False, [names[0], "other:b"])
    assert list(map(records.of_name, names)) == [BuildRecord("gone"), None]
