"""The viewer draws a job's results, also while it runs. Matplotlib saved the files in figures/."""

from __future__ import annotations

import shutil
import wave
from pathlib import Path

import pytest
from playwright.sync_api import expect

from tests.environments.ui.tab import PHONE
from tests.integration.node_process import until

TABLES = {
    "1.csv": 'name,loss\r\n"Zoë\n""b""","0,5"\r\n'.encode("utf-8-sig"),
    "2.csv": 'name;loss\r\n"Zoë\n""b""";0,5\r\n'.encode("cp1252"),
    "3.tsv": 'name\tloss\r\n"Zoë\n""b"""\t0,5\r\n'.encode("utf-16"),
    "10.csv": 'sep=;\nname;loss\n"Zoë\n""b""";0,5'.encode(),
}
REPORT = """<!doctype html><h1>Report</h1><ul></ul><script>
const say = (text) => document.querySelector("ul").innerHTML += `<li>${text}`;
say(`origin ${origin}`);
say(`token ${localStorage.getItem("jobd.token")}`);
try { say(parent.localStorage.getItem("jobd.token")) } catch (error) { say(error.name) }
onsecuritypolicyviolation = (event) => say(event.effectiveDirective);
fetch("api/v1/jobs").catch(() => {});
</script>"""
NOTES = """---
license: mit
---
# Results &amp; notes

- **Best** run: [open](javascript:localStorage.ran=1)

| lr | loss |
|---|--:|
| `1e-5` | 0.31 |

<img src=x onerror="localStorage.ran=1">

![curve](./loss.png)
"""
SCRIPTED = '<svg xmlns="http://www.w3.org/2000/svg" width="9" onload="localStorage.ran=1"/>'
HAS_BLUE_CURVE = """async (image) => {
    await image.decode();
    const size = [image.naturalWidth, image.naturalHeight];
    const context = new OffscreenCanvas(...size).getContext("2d");
    context.drawImage(image, 0, 0);
    return new Uint32Array(context.getImageData(0, 0, ...size).data.buffer).includes(0xffb4771f);
}"""


@pytest.fixture(scope="module")
def results(tmp_path_factory):
    folder = tmp_path_factory.mktemp("results") / "out"
    shutil.copytree(Path(__file__).with_name("figures"), folder)
    texts = {"report.html": REPORT, "notes.md": NOTES, "scripted.svg": SCRIPTED}
    texts |= {"wide.csv": "a," * 300, "torn.pdf": "%PDF-1.4"}
    for name, data in (TABLES | {name: text.encode() for name, text in texts.items()}).items():
        (folder / name).write_bytes(data)
    with wave.open(str(folder / "voice.wav"), "wb") as sound:
        sound.setparams((1, 2, 48_000, 0, "NONE", ""))
        sound.writeframes(bytes(2 * 48_000 * 3))
    return folder


@pytest.fixture(scope="module")
def files(node, results):
    job = node.submit(shell=f"cp -r {results} .", artifacts=["out/"])
    node.ended(job)
    return f"/job?id={job}&tab=files&file=out/"


def press(tab, name):
    tab.dialog.get_by_role("button", name=name).click()


def view(tab, name):
    press(tab, "Close")
    tab.button(f"out/{name}").click()


def test_figures_are_drawn_and_zoomed_on_a_dark_phone(new_tab, node, files):
    tab = new_tab(node, color_scheme="dark", **PHONE)
    tab.log_in(f"{files}loss.pdf")
    assert tab.dialog.get_by_alt_text("Page 1").evaluate(HAS_BLUE_CURVE)
    press(tab, "Next page")
    expect(tab.dialog.get_by_alt_text("Page 2")).to_have_js_property("naturalWidth", 2048)
    image = tab.dialog.locator("img")
    for pixels in (900, 576):
        press(tab, "Next file")
        expect(image).to_have_js_property("naturalWidth", pixels)
        expect(image).to_have_css("background-color", "rgb(255, 255, 255)")
        fitted = image.bounding_box()["width"]
        press(tab, "Zoom in")
        assert fitted < 390 < image.bounding_box()["width"]
    view(tab, "torn.pdf")
    expect(tab.dialog).to_contain_text("This PDF cannot be displayed")


def test_spreadsheets_are_drawn_and_sound_is_loaded(tab, files):
    tab.log_in(f"{files}1.csv")
    for name in TABLES:
        expect(tab.dialog.locator("h2")).to_have_text(f"out/{name}")
        expect(tab.dialog.locator("th, td")).to_have_text(["name", "loss", 'Zoë "b"', "0,5"])
        tab.page.keyboard.press("ArrowRight")
    view(tab, "wide.csv")
    expect(tab.dialog).to_contain_text("and column 200")
    view(tab, "voice.wav")
    expect(tab.dialog.locator("audio")).to_have_js_property("duration", 3)


def test_the_scripts_of_a_job_never_get_the_origin_of_the_ui(tab, files):
    tab.tolerate("Content Security Policy")
    tab.log_in(f"{files}report.html")
    found = tab.dialog.frame_locator("iframe").locator("li")
    expect(found).to_have_text(["origin null", "token null", "SecurityError", "connect-src"])
    view(tab, "notes.md")
    expect(tab.dialog.locator("h3")).to_have_text("Results & notes")
    expect(tab.dialog.locator("td")).to_have_text(["1e-5", "0.31"])
    expect(tab.dialog.locator("img")).to_have_js_property("naturalWidth", 900)
    expect(tab.dialog.locator("a")).to_have_count(0)
    view(tab, "scripted.svg")
    expect(tab.dialog.locator("img")).to_have_js_property("naturalWidth", 9)
    other = tab.page.context.new_page()
    for address in (tab.dialog.locator("img").get_attribute("src"), "/sandbox"):
        other.goto(address)  # as with "Open in new tab"
        assert other.evaluate("origin") == "null"
    assert tab.page.evaluate("localStorage.ran") is None


def test_the_folder_of_a_running_job_needs_the_run_scope(tab, new_tab, node, results):
    job = node.submit(shell=f"cp -r {results} .; echo ready; sleep 600")
    until(lambda: node.logs(job))
    tab.log_in(f"/job?id={job}&tab=files")
    tab.button("out").click()
    tab.button("out/loss.png").click()
    expect(tab.dialog.locator("img")).to_have_js_property("naturalWidth", 900)
    press(tab, "Close")
    tab.button("Go up").click()
    expect(tab.button("out")).to_be_visible()
    token = node.call("POST", "/tokens", {"name": "guest", "scopes": ["read"]})["token"]
    guest = new_tab(node)
    guest.log_in(f"/job?id={job}&tab=files", token)
    guest.sees("You need the run scope")
    guest.page.keyboard.press("Control+k")  # a request for the secrets would log an error
    guest.dialog.get_by_role("combobox").fill("node1")
    expect(guest.dialog.get_by_role("listbox")).to_contain_text("node1node")


def test_a_retry_offers_its_folder_beside_the_earlier_artifacts(tab, node):
    shell = "touch try-$JOBD_ATTEMPT; [ $JOBD_ATTEMPT = 2 ] && echo ready && sleep 600"
    job = node.submit(shell=shell, artifacts=["try-*"], retry={"max_attempts": 2})
    until(lambda: node.logs(job))
    tab.log_in(f"/job?id={job}&tab=files")
    tab.main.get_by_label("Source").select_option("Working directory")
    expect(tab.button("try-2")).to_be_visible()
