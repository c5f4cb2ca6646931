"""Folders and tar archives become file sets and come back the same; nothing leaves its place."""

import gzip
import io
import os
import random
import subprocess
import tarfile
from pathlib import Path

import pytest

from actors.core.files.listing import FileEntry, digest_of, select
from actors.errors import Conflict, Corrupt, InvalidInput, TooLarge
from actors.folders.archives import pack_tar, tar_pieces, tar_size
from actors.folders.packing import FileChanged, pack
from actors.folders.unpacking import check_windows_names, unpack, unpack_new
from actors.folders.walking import walk

LARGE = random.Random(0).randbytes(2_500_000)


@pytest.fixture
def folder(tmp_path):
    top = tmp_path / "top"
    (top / "src/empty").mkdir(parents=True)
    (top / "src/größe.bin").write_bytes(LARGE)
    (top / "nothing").touch()
    (top / "run.sh").write_text("#!/bin/sh\n")
    (top / "run.sh").chmod(0o755)
    (top / "src/link").symlink_to("../run.sh")
    return top


def archive_of(*members):
    data = io.BytesIO()
    with tarfile.open(fileobj=data, mode="w") as archive:
        for name, kind, target in members:
            member = tarfile.TarInfo(name)
            member.type, member.linkname = kind, target
            archive.addfile(member)
    return data.getvalue()


def from_tar(data, **options):
    return pack_tar(io.BytesIO(data), store={}.__setitem__, **options)


def test_a_folder_comes_back_the_same(folder, tmp_path):
    packed = pack(walk(folder))
    unpack(packed.entries, tmp_path / "out", packed.read)
    assert (tmp_path / "out/src/größe.bin").read_bytes() == LARGE
    assert os.access(tmp_path / "out/src/link", os.X_OK)
    assert pack(walk(tmp_path / "out")).summary == packed.summary
    assert (packed.summary.files, packed.summary.size_bytes) == (4, len(LARGE) + 10)


def test_a_new_directory_gets_the_same_files_and_their_implied_folders(folder, tmp_path):
    packed = pack(walk(folder))
    entries = [each for each in packed.entries if each.path != "src"]
    unpack_new(entries, tmp_path / "out", packed.read, lambda _: None)
    assert pack(walk(tmp_path / "out")).summary == packed.summary


@pytest.mark.parametrize("name", ["src", "run.sh"])
def test_a_new_directory_is_not_written_through_a_name_that_is_taken(folder, tmp_path, name):
    packed, out = pack(walk(folder)), tmp_path / "out"
    out.mkdir()
    (out / name).symlink_to(tmp_path / "elsewhere")
    with pytest.raises(Conflict, match=f"'{name}' and another path are the same name"):
        unpack_new(packed.entries, out, packed.read, lambda _: None)
    assert not (tmp_path / "elsewhere").exists()


def test_a_folder_can_be_filtered_and_a_single_file_renamed(folder):
    kept = walk(folder, "in", keep=lambda path, is_folder: not is_folder)
    assert sorted(each.path for each in kept) == ["in", "in/nothing", "in/run.sh"]
    assert [each.path for each in walk(folder / "run.sh", "go.sh")] == ["go.sh"]
    with pytest.raises(InvalidInput, match=r"can't read .*missing"):
        list(walk(folder / "missing"))


def test_special_files_are_skipped(folder):
    os.mkfifo(folder / "pipe")
    assert [each.path for each in pack(walk(folder)).skipped] == ["pipe"]


@pytest.mark.parametrize("name", ["outside", "caf\udce9"])
def test_outside_links_and_broken_names_are_errors_or_skipped(folder, name):
    whole = pack(walk(folder)).summary
    (folder / name).symlink_to("../secret" if name == "outside" else "run.sh")
    with pytest.raises(InvalidInput, match=r"outside|UTF-8"):
        pack(walk(folder))
    lenient = pack(walk(folder), strict=False)
    assert (lenient.summary, len(lenient.skipped)) == (whole, 1)


def test_a_file_that_changes_is_noticed_while_it_is_read_and_later(folder):
    path = folder / "src/größe.bin"
    packed = pack(walk(path))

    def grow(_):
        with path.open("ab") as file:
            file.write(b"more")

    with pytest.raises(FileChanged, match="größe"):
        pack(walk(path), progress=grow)
    with pytest.raises(FileChanged):
        packed.read(packed.entries[0].chunks[-1])


def test_a_link_that_replaces_a_file_after_the_walk_is_not_followed(folder, tmp_path):
    found = list(walk(folder))
    (tmp_path / "secret").write_text("0123456789")
    (folder / "run.sh").unlink()
    (folder / "run.sh").symlink_to(tmp_path / "secret")
    with pytest.raises(InvalidInput, match=r"run\.sh"):
        pack(found)


def test_nothing_is_written_through_a_link_that_was_there(folder, tmp_path):
    packed, out, elsewhere = pack(walk(folder)), tmp_path / "out", tmp_path / "elsewhere"
    elsewhere.mkdir()
    out.mkdir()
    (out / "src").symlink_to(elsewhere)
    (out / "run.sh").symlink_to(elsewhere / "victim")
    with pytest.raises(Conflict, match="src"):
        unpack(packed.entries, out, packed.read, overwrite=True)
    assert list(elsewhere.iterdir()) == []


def test_a_link_that_leads_outside_after_a_move_is_rejected(folder, tmp_path):
    packed = pack(walk(folder))
    with pytest.raises(InvalidInput, match="outside"):
        unpack(select(packed.entries, "src", ""), tmp_path / "out", packed.read)


def test_an_existing_file_is_replaced_only_on_request_and_only_by_a_sound_one(folder, tmp_path):
    packed = pack(walk(folder / "run.sh"))
    (tmp_path / "out").mkdir()
    (mine := tmp_path / "out/run.sh").write_text("mine")
    with pytest.raises(Conflict, match="already exists"):
        unpack(packed.entries, mine.parent, packed.read)
    with pytest.raises(Corrupt):
        unpack(packed.entries, mine.parent, lambda _: b"short", overwrite=True)
    assert [each.read_text() for each in mine.parent.iterdir()] == ["mine"]
    unpack(packed.entries, mine.parent, packed.read, overwrite=True)
    assert mine.read_text() == "#!/bin/sh\n"


def test_names_that_the_file_system_takes_for_the_same_are_rejected(tmp_path, monkeypatch):
    lstat = Path.lstat
    monkeypatch.setattr(Path, "lstat", lambda path: lstat(path.with_name(path.name.upper())))
    entries = [FileEntry(name, "file", 1, (digest_of(b"x"),)) for name in ("A", "a")]
    with pytest.raises(Conflict, match="'A' and 'a'"):
        unpack(entries, tmp_path, lambda _: b"x", overwrite=True)


@pytest.mark.parametrize("path", ["a\\..\\b", "C:b", "d/NUL", "con.txt", "a.", "a /b", ".. /b"])
def test_names_with_another_meaning_on_windows_are_recognized(path):
    check_windows_names([FileEntry("d/.console/a b.txt", "link", target="../x")])
    with pytest.raises(InvalidInput, match="Windows"):
        check_windows_names([FileEntry(path)])


@pytest.mark.slow
@pytest.mark.parametrize("flags", ["-c", "-cz"])
def test_an_archive_made_by_tar_gives_the_same_set_as_its_folder(folder, flags):
    os.link(folder / "run.sh", folder / "same.sh")
    data = subprocess.check_output(["tar", flags, "-C", folder, "."])
    assert from_tar(data).summary == pack(walk(folder)).summary


def test_tar_unpacks_the_archive_of_a_set(folder, tmp_path):
    packed = pack(walk(folder))
    data = b"".join(tar_pieces(packed.entries, packed.read))
    assert len(data) == tar_size(packed.entries)
    (tmp_path / "out").mkdir()
    subprocess.run(["tar", "-x", "-C", tmp_path / "out"], input=data, check=True)
    assert pack(walk(tmp_path / "out")).summary == packed.summary


@pytest.mark.parametrize(
    "members",
    [
        [("../a", tarfile.REGTYPE, "")],
        [("/etc/a", tarfile.REGTYPE, "")],
        [("a", tarfile.SYMTYPE, "/etc")],
        [("a", tarfile.LNKTYPE, "/etc/passwd")],
        [("a", tarfile.SYMTYPE, "b"), ("a/c", tarfile.REGTYPE, "")],
    ],
)
def test_an_archive_that_leads_outside_is_rejected(members):
    with pytest.raises(InvalidInput):
        from_tar(archive_of(*members))


def test_an_archive_that_is_cut_off_between_two_members_is_rejected():
    whole = archive_of(("a", tarfile.REGTYPE, ""), ("b", tarfile.REGTYPE, ""))
    for data in (b"", whole[:512], whole[:700], gzip.compress(whole)[:-3]):
        with pytest.raises(InvalidInput, match="complete tar archive"):
            from_tar(data)


def test_huge_headers_and_sizes_are_rejected_before_they_are_read():
    member = tarfile.TarInfo("a")
    member.pax_headers = {"comment": "x" * 3_000_000}
    with pytest.raises(InvalidInput, match="too large"):
        from_tar(gzip.compress(member.tobuf()))
    member.pax_headers, member.size = {}, 1 << 50
    with pytest.raises(TooLarge):
        from_tar(member.tobuf())


@pytest.mark.slow
def test_damaged_archives_never_crash_the_reader():
    rng = random.Random(2)
    whole = archive_of(("é" * 90, tarfile.REGTYPE, ""), ("l", tarfile.SYMTYPE, "é" * 90))[:5120]
    rejected = 0
    for _ in range(500):
        data = bytearray(rng.choice([whole, gzip.compress(whole)]))
        data[rng.randrange(min(len(data), 3072))] = rng.randrange(256)
        try:
            from_tar(bytes(data))
        except InvalidInput:
            rejected += 1
    assert rejected > 200
