"""Real tar archives give the set of their folder, and crafted ones cost little time and memory."""

import gzip
import io
import os
import shutil
import subprocess
import tarfile

import pytest

from actors import limits
from actors.errors import InvalidInput, TooLarge
from actors.folders.archives import pack_tar
from actors.folders.packing import pack
from actors.folders.walking import walk
from actors.runners.job_supervisor.containers.docker import files
from actors.runners.job_supervisor.pools.copying import BrokenCopyError
from actors.runners.job_supervisor.pools.kubernetes import transfers
from tests.integration.security.fuzz_files import END, capped, extended, header, record
from tests.unit.limits.reaching import refused

MIB = 1 << 20


def from_tar(data, **options):
    return pack_tar(io.BytesIO(data), store=lambda *_: None, **options)


def paths_in(data):
    return [entry.path for entry in from_tar(data).entries]


@pytest.fixture(scope="module")
def folder(tmp_path_factory):
    top = tmp_path_factory.mktemp("top")
    deep = top / ("d" * 90) / ("é" * 20)
    deep.mkdir(parents=True)
    (deep / "größe").write_text("long")
    (top / "empty").touch()
    (top / "run.sh").write_text("#!/bin/sh\n")
    (top / "run.sh").chmod(0o755)
    (top / "link").symlink_to("run.sh")
    with (top / "holes").open("wb") as file:
        for number in range(1, 60):  # more regions than fit into one block of any sparse format
            file.seek(number * 20_000)
            file.write(b"%d" % number)
        file.truncate(MIB + 300_000)
    with (top / "hole").open("wb") as file:
        file.truncate(50_000)
    return top


@pytest.mark.slow
@pytest.mark.parametrize(
    "command",
    [
        "tar --format=gnu",
        "tar --format=oldgnu -z",
        "tar --format=ustar",
        "tar --format=pax --xattrs",
        "tar --format=gnu --sparse",
        "tar --format=pax --sparse-version=0.0",
        "tar --format=pax --sparse-version=0.1",
        "tar --format=pax --sparse-version=1.0 -b 2048",
        "busybox tar",
        "bsdtar",
        "bsdtar --format=gnutar",
    ],
)
def test_the_archives_of_real_programs_give_the_set_of_their_folder(folder, command):
    if not shutil.which(command.split()[0]):
        pytest.skip("the program isn't installed")
    data = subprocess.check_output([*command.split(), "-cf", "-", "-C", folder, "."])
    assert from_tar(data).summary == pack(walk(folder)).summary


@pytest.mark.parametrize("form", [tarfile.USTAR_FORMAT, tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
def test_the_archives_of_python_give_the_set_of_their_folder(folder, form):
    with tarfile.open(fileobj=(data := io.BytesIO()), mode="w", format=form) as archive:
        archive.add(folder, ".")
    assert from_tar(data.getvalue()).summary == pack(walk(folder)).summary


@pytest.mark.slow
def test_the_archive_of_a_commit_gives_the_set_of_its_folder(folder, tmp_path):
    git = ["git", f"--git-dir={tmp_path}", f"--work-tree={folder}", "-c", "user.name=a"]
    for command in ("init -q", "add .", "-c user.email=a@b commit -qm a", "archive HEAD"):
        data = subprocess.check_output(
            [*git, *command.split()], cwd=folder, env={"PATH": os.environ["PATH"]}
        )
    assert from_tar(data).summary == pack(walk(folder)).summary


@pytest.mark.parametrize("form", [tarfile.GNU_FORMAT, tarfile.PAX_FORMAT])
def test_long_link_targets_and_sizes_above_8_gib_are_read(form, monkeypatch):
    member = tarfile.TarInfo("l" * 200)
    member.type, member.linkname = tarfile.SYMTYPE, "t" * 200
    assert from_tar(member.tobuf(form) + END).entries[-1].target == "t" * 200
    member.type, member.size = tarfile.REGTYPE, 9 << 30
    with pytest.raises(InvalidInput, match="end of data"):
        from_tar(member.tobuf(form))
    monkeypatch.setattr(limits, "FILE_SET_BYTES", member.size - 1)
    with pytest.raises(TooLarge):
        from_tar(member.tobuf(form))


def test_a_long_run_of_digits_takes_linear_time():
    digits = b"1" * 100_000
    with capped():
        assert paths_in(extended(record(b"comment", digits)) + END) == ["a"]
        sparse = record(b"GNU.sparse.size", b"1") + record(b"GNU.sparse.map", digits)
        for data in (digits, record(b"size", digits), sparse):
            with pytest.raises(InvalidInput):
                from_tar(extended(data) + END)


def test_the_extended_attributes_of_a_container_s_files_take_linear_time(tmp_path):
    member = extended(record(b"SCHILY.xattr.user.a", b"1" * 100_000)) + header("a")
    with capped():
        files._unpack(iter([member + bytes(1024)]), tmp_path / "output", 10)
        transfers._cut_off_end(archive := io.BytesIO(member + bytes(5120)), 0)
    assert (tmp_path / "output").read_bytes() == b""
    assert archive.getvalue() == member


def test_the_archives_of_a_pod_are_joined_only_if_they_are_complete(folder):
    made = subprocess.check_output(["tar", "-c", "-C", folder, "run.sh"])
    (archive := io.BytesIO()).write(header("b") + made)
    transfers._cut_off_end(archive, 512)
    assert paths_in(archive.getvalue() + END) == ["a", "b", "run.sh"]
    for size in (0, 600, 1024, 1536):
        with pytest.raises(BrokenCopyError, match="incomplete"):
            transfers._cut_off_end(io.BytesIO(header("b") + made[:size]), 512)


@pytest.mark.parametrize("kind", [b"L", b"K", b"x", b"g"])
@pytest.mark.limits("TAR_HEADER_BYTES")
def test_a_header_is_refused_by_its_declared_size_whatever_came_before(kind):
    refused(
        "TAR_HEADER_BYTES",
        lambda: from_tar(header("d/", tarfile.DIRTYPE, 7 << 30) + header("n", kind, 300 << 20)),
    )


@pytest.mark.limits(TAR_HEADER_BYTES=2048)
def test_an_archive_is_accepted_without_its_large_header():
    def with_comment(size_bytes):
        return extended(record(b"comment", b"x" * size_bytes)) + END

    refused("TAR_HEADER_BYTES", lambda: from_tar(with_comment(2048)))
    assert paths_in(with_comment(1000)) == ["a"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "repeated",
    [
        extended(record(b"k", b"v" * 900), b"g") + header("a"),
        extended(record(b"k", b"v")),
        extended(b"name", b"L"),
    ],
    ids=["global", "pax", "long name"],
)
def test_the_headers_of_one_member_and_the_global_headers_are_bounded_together(repeated):
    refused("TAR_HEADER_BYTES", lambda: from_tar(repeated * 2000 + END))


@pytest.mark.parametrize(
    "repeated",
    [header("a"), header("./", tarfile.DIRTYPE), extended(record(b"k", b"") * 99) + header("a")],
    ids=["one path", "no path", "records"],
)
@pytest.mark.limits(TAR_RECORDS=200)
def test_members_that_add_nothing_to_the_set_are_bounded(repeated):
    refused("TAR_RECORDS", lambda: from_tar(repeated * 200 + END)).advises("without repeated")
    assert paths_in(repeated + END) == ["a"]


@pytest.mark.parametrize(("name", "kind"), [(".", tarfile.REGTYPE), ("a", b"Z")])
@pytest.mark.limits(FILE_SET_BYTES=1024)
def test_data_that_is_left_out_counts_towards_the_size(name, kind):
    refused("FILE_SET_BYTES", lambda: from_tar(header(name, kind, 1 << 50))).advises("Leave some")
    assert from_tar(header(name, kind, 1024) + bytes(1024) + END, strict=False).summary.files == 1


@pytest.mark.limits(FILE_LISTING_BYTES=10_000)
def test_long_paths_are_refused_before_they_fill_the_memory():
    refused(
        "FILE_LISTING_BYTES",
        lambda: from_tar(b"".join(header(f"{number:0200}") for number in range(100))),
    ).advises("Leave some out")
    assert len(paths_in(b"".join(header(f"{number:0200}") for number in range(10)) + END)) == 11


@pytest.mark.parametrize("regions", [b"0,5,3,5", b"20,10", b"0,5", b"0,20", b"0,10,10", b"-1,10"])
def test_a_sparse_map_must_match_its_file(regions):
    def archive(regions):
        records = record(b"GNU.sparse.size", b"25") + record(b"GNU.sparse.map", regions)
        return extended(records) + header("s", size=10) + b"x" * 512 + END

    assert from_tar(archive(b"0,5,20,5")).summary.size_bytes == 25
    with pytest.raises(InvalidInput):
        from_tar(archive(regions))


def test_a_wiped_header_is_not_taken_for_the_end():
    with pytest.raises(InvalidInput, match="complete tar archive"):
        from_tar(header("b") + bytes(512) + END)


@pytest.mark.slow
def test_endless_data_after_the_end_is_refused():
    with pytest.raises(InvalidInput, match="after the end"):
        from_tar(gzip.compress(header("d/", tarfile.DIRTYPE, 7 << 30) + bytes(20 * MIB), 1))


@pytest.mark.limits("FILE_NAME_BYTES")
def test_a_name_that_no_file_system_accepts_is_refused_or_skipped():
    assert paths_in(header("n" * 255) + END) == ["a", "n" * 255]
    archive = header("é" * 128 + "/b") + END
    refused("FILE_NAME_BYTES", lambda: from_tar(archive))
    assert len(from_tar(archive, strict=False).skipped) == 1
