"""A job's page lists, previews and downloads the files that the job has left."""

from __future__ import annotations

import sys
import tarfile

import pytest
from playwright.sync_api import expect

SVG = '<svg xmlns="http://www.w3.org/2000/svg"><script>alert(1)</script></svg>'
WRITE_FILES = f"""
import os, pathlib, struct, zlib

def chunk(data):
    return struct.pack(">I", len(data) - 4) + data + struct.pack(">I", zlib.crc32(data))

rows = b"".join(b"\\0" + os.urandom(1200) for _ in range(300))
header = b"IHDR" + struct.pack(">IIBBBBB", 400, 300, 8, 2, 0, 0, 0)
chunks = map(chunk, (header, b"IDAT" + zlib.compress(rows), b"IEND"))
png = b"\\x89PNG\\r\\n\\x1a\\n" + b"".join(chunks)
os.mkdir("out")
for name, data in {{
    "loss #1.png": png,
    "huge.png": png.ljust(17 << 20, b"\\0"),
    "disguised.png": b'{SVG}',
    "long.txt": b"a line of text.\\n" * 20_000 + b"the end",
    "model.bin": bytes(range(256)),
}}.items():
    pathlib.Path("out", name).write_bytes(data)
"""


@pytest.fixture(scope="module")
def job(node):
    command = {"cmd": sys.executable, "args": ["-c", WRITE_FILES]}
    command["ignore"] = ["unmatched_artifacts"]
    job = node.submit(name="train", artifacts=["out/", "*.csv"], **command)
    assert node.ended(job)["state"] == "succeeded", node.logs(job)
    return job


def test_files_are_listed_and_downloaded(tab, job):
    tab.log_in(f"/job?id={job}")
    tab.button("Files").click()
    tab.sees("5 files")
    tab.sees("No file matched: *.csv")
    tab.sees(f"jobctl job download {job} --folder")
    one = tab.download(tab.row("model.bin").get_by_role("button", name="Download"))
    assert (one.suggested_filename, one.path().read_bytes()) == ("model.bin", bytes(range(256)))
    with tarfile.open(tab.download(tab.button("Download all")).path()) as archive:
        assert archive.extractfile("out/disguised.png").read() == SVG.encode()
        assert sum(member.isreg() for member in archive) == 5


def test_previews_are_bounded_and_distrust_the_names_of_images(tab, job):
    tab.log_in(f"/job?id={job}&tab=files")
    tab.button("out/loss #1.png").click()
    expect(tab.dialog.get_by_role("img")).to_have_js_property("naturalWidth", 400)
    for name, text in {
        "disguised.png": SVG,
        "huge.png": "this file is larger than 16 MiB",
        "model.bin": "this file is not text",
        "long.txt": "Only the first 256 KiB are shown",
    }.items():
        tab.dialog.get_by_role("button", name="Close").click()
        tab.button(f"out/{name}").click()
        expect(tab.dialog).to_contain_text(text)
        expect(tab.dialog.locator("img, svg:not(.lucide), iframe")).to_have_count(0)
    assert len(tab.dialog.locator("pre").text_content()) == 256 * 1024


def test_each_task_has_its_own_files(tab, node):
    job = node.submit(shell="echo $JOBD_TASK_INDEX > n.txt", tasks=2, artifacts=["n.txt"])
    node.ended(job)
    tab.log_in(f"/job?id={job}&tab=files")
    tab.main.get_by_label("Task", exact=True).select_option("Task 1")
    tab.sees("--task 1")
    assert tab.download(tab.button("Download")).path().read_text() == "1\n"


@pytest.mark.parametrize(
    "more",
    [
        {},
        {"artifacts": ["*.csv"], "ignore": ["unmatched_artifacts"]},
        {"output_schema": {"type": "null"}},
    ],
)
def test_a_large_output_is_downloaded_under_the_name_of_its_job(tab, more):
    text = '"' + "7" * 160_000 + '"'
    shell = """printf '"%s"' $(head -c 160000 /dev/zero | tr '\\0' 7) > $JOBD_OUTPUT"""
    job = tab.node.submit(name="score", shell=shell, **more)
    tab.node.ended(job)
    tab.log_in(f"/job?id={job}&tab=input")
    saved = tab.download(tab.button("Download"))
    assert saved.suggested_filename == f"score-{job[-6:]}-output.json"
    assert saved.path().read_text() == text
