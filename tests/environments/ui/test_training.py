"""A training's progress, curves and use of its GPU, and the comparison of a sweep."""

from __future__ import annotations

import os
import re
import sys
import tarfile
from datetime import datetime

import pytest
from playwright.sync_api import expect

from actors.core.gpu.measurement import Process, Reading
from actors.core.gpu.owner import Running
from actors.core.supervisor.attempt_mark import mark_of
from actors.model.gpu import GpuGrant
from tests.environments.ui.tab import PHONE
from tests.integration.node_process import until
from tests.unit.jobs.gpu_node import card

GIB = 1 << 30
TRAIN = """
import sys
rate = float(sys.argv[2])
for step in range(1, 41):
    loss = float("nan") if rate > 1 and step > 9 else 2 / (1 + rate * step)
    print({"loss": loss, "grad_norm": 1 + step % 3, "learning_rate": rate, "step": step})
print("\\rtuning: 40%|####      | 40/100 [14:00<21:00, 21.00s/it]", end="")
"""
USAGE_CHART = re.compile(r"^(CPU cores|Memory), peak \d")
COLORS = "all => all.map((each) => each.style.color)"
NOTE_FONTS = """
const {fillText} = CanvasRenderingContext2D.prototype;
globalThis.fonts = [];
CanvasRenderingContext2D.prototype.fillText = function (...values) {
  fonts.push(parseInt(this.font));
  fillText.apply(this, values);
};
"""


def point_at(tab, part):
    """Move the pointer to a part of the first chart's width, and return the values shown."""
    area = tab.main.locator(".u-over").first
    area.hover(position={"x": 2 + part * (area.bounding_box()["width"] - 4), "y": 80})
    return tab.main.get_by_role("tooltip")


def pinch(tab, *distances):
    """Move two fingers around the middle of the first chart."""
    box = tab.main.locator(".u-over").first.bounding_box()
    x, y = box["x"] + box["width"] / 2, box["y"] + box["height"] / 2
    fingers = [[{"x": x - each / 2, "y": y}, {"x": x + each / 2, "y": y}] for each in distances]
    kinds = ["touchStart", *["touchMove"] * (len(distances) - 1), "touchEnd"]
    session = tab.page.context.new_cdp_session(tab.page)
    for kind, points in zip(kinds, [*fingers, []], strict=True):
        session.send("Input.dispatchTouchEvent", {"type": kind, "touchPoints": points})


def test_a_phone_shows_the_progress_and_the_loss(node, new_tab, tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    script = f"{TRAIN}while True: print(open('{pipe}', newline='').read(), end='')"
    job = node.submit(name="finetune", cmd=sys.executable, args=["-uc", script, "--lr", "0.1"])
    tab = new_tab(node, **PHONE)
    tab.log_in()
    now = tab.main.get_by_role("region", name="Now and next")
    expect(now).to_contain_text(re.compile(r"● tuning: 40%, 2\d min left.*40/100"))
    tab.page.goto("/jobs")
    expect(tab.row("finetune")).to_contain_text("40%")
    pipe.write_text("\rtuning: 50%|#####     | 50/100 [17:30<17:30, 21.00s/it]")
    expect(tab.row("finetune")).to_contain_text("50%")

    tab.link("finetune").tap()
    tab.sees("50 of 100")
    tab.sees("loss 0.4, best 0.4")
    expect(tab.main.get_by_role("img", name="Curve of loss")).to_be_in_viewport(ratio=1)
    expect(tab.main.locator("header").get_by_role("button")).to_have_text(["Follow", ""])
    tab.main.get_by_role("img", name="Curve of loss").tap()
    expect(tab.main.get_by_role("tooltip")).to_contain_text(re.compile(r"Step \d+loss0\.\d"))
    pinch(tab, 60, 120, 180)
    expect(tab.button("Reset zoom")).to_be_visible()
    pinch(tab, 240, 120, 20)
    expect(tab.button("Reset zoom")).to_be_hidden()
    tab.main.get_by_role("button", name="more metric").click()  # a tap after a pinch can get lost
    expect(tab.main.get_by_role("img", name="Curve of learning_rate")).to_be_visible()
    pipe.write_text("\n{'loss': nan, 'step': 51}\n")
    tab.sees("loss NaN, best 0.4")
    node.call("POST", f"/jobs/{job}/cancel", {})
    expect(tab.main).not_to_contain_text("min left")


def test_a_long_training_fits_a_sharp_screen(node, new_tab, tmp_path):
    os.mkfifo(pipe := tmp_path / "pipe")
    script = f"while true; do cat {pipe}; done"
    job = node.submit(name="long", shell=script, labels={"team": "vision"})

    def train(epochs):
        lines = (f"Epoch {n}/200 loss={1 / n:.4f} val_loss={2 / n:.4f}\n" for n in epochs)
        pipe.write_text("".join(lines))

    train(range(1, 120))
    tab = new_tab(node, viewport={"width": 1440, "height": 800}, device_scale_factor=2)
    tab.page.add_init_script(NOTE_FONTS)
    tab.log_in(f"/job?id={job}")
    curves = tab.main.get_by_role("img", name="Curve of")
    expect(curves).to_have_count(2)
    until(lambda: tab.page.evaluate("fonts.splice(0).length"))
    train([120])
    tab.sees("120 of 200")
    until(lambda: tab.page.evaluate("fonts.length"))
    assert set(tab.page.evaluate("fonts")) == {24}
    lines = [tab.main.get_by_role("log").get_by_text(f"Epoch {n}/") for n in (113, 120)]
    for part in (*curves.all(), *lines):
        expect(part).to_be_in_viewport(ratio=1)
    node.call("POST", f"/jobs/{job}/cancel", {})


def test_a_laptop_shows_the_progress_the_curves_and_the_log(node, new_tab):
    lines = "printf 'Epoch %s/20 loss=0.3 val_loss=0.4 accuracy=0.9\\n' 1 2 3 4 5"
    job = node.submit(shell=f"{lines}; sleep 600")

    def has_usage_charts():
        series = node.call("GET", f"/jobs/{job}/usage")["series"]
        return sum(len(each["times"]) >= 3 for each in series) == 2

    until(has_usage_charts, timeout_s=90)
    tab = new_tab(node, viewport={"width": 1280, "height": 720})
    tab.log_in(f"/job?id={job}")
    tab.sees(re.compile(r"Memory[\d.]+ .iB"))
    curves = tab.main.get_by_role("img", name="Curve of")
    expect(curves).to_have_count(2)
    last_line = tab.main.get_by_role("log").get_by_text("Epoch 5/20")
    for part in (tab.main.get_by_role("progressbar"), *curves.all(), last_line):
        expect(part).to_be_in_viewport(ratio=1)

    usage = tab.main.get_by_role("img", name=USAGE_CHART)
    tab.button("Show 3 more metrics").click()
    expect(usage).to_have_count(2)
    tab.button("Show fewer metrics").click()
    expect(usage).to_have_count(0)
    node.call("POST", f"/jobs/{job}/cancel", {})
    expect(usage).to_have_count(2)


def test_a_sweep_is_ranked_and_drawn_in_one_chart(tab):
    for rate in ("0.1", "5", "0.9"):
        script = TRAIN.replace("loss", "val_loss") + "open('model.txt', 'w').write(sys.argv[2])"
        spec = {"cmd": sys.executable, "args": ["-c", script, "--lr", rate]}
        job = tab.node.submit(name="train", labels={"sweep": "rates"}, artifacts=["*"], **spec)
        tab.node.ended(job)
    tab.log_in(f"/job?id={job}")
    tab.link("Compare its jobs").click()
    rates = tab.main.locator("td:nth-child(2)")
    expect(rates).to_have_text(["0.9", "0.1", "5"])
    expect(tab.row("best")).to_contain_text("0.9")
    with tarfile.open(tab.download(tab.button("Download its files")).path()) as archive:
        assert archive.extractfile("model.txt").read() == b"0.9"
    colors = tab.row("train").locator(".swatch").evaluate_all(COLORS)
    assert len(set(colors)) == 3
    tip = point_at(tab, 1)
    expect(tip).to_have_text("Step 40lr=0.10.4lr=0.90.05405")
    assert tip.locator(".swatch").evaluate_all(COLORS) == [colors[1], colors[0]]
    tab.page.mouse.down()
    point_at(tab, 0.5)
    tab.page.mouse.up()
    expect(tab.button("Reset zoom")).to_be_visible()
    expect(point_at(tab, 0)).to_contain_text("Step 2")

    tab.page.goto("/jobs?q=train")
    expect(tab.row("train")).to_have_count(3)
    tab.main.get_by_label("Select all").check()
    tab.button("Compare 3 jobs").click()
    tab.button("lr").click()
    expect(rates).to_have_text(["0.1", "0.9", "5"])


def test_a_run_with_changes_shows_its_own_value_and_keeps_its_origin(tab):
    labels = {"sweep": "near", "sweep.lr": "0.2"}
    spec = {
        "name": "fit",
        "type": "command",
        "shell": "lr=0.2 ; echo val_loss=$lr",
        "labels": labels,
    }
    old = tab.node.call("POST", "/jobs", spec, {"JobD-Origin": "folder=/src/vision"})["id"]
    tab.node.ended(old)
    tab.log_in(f"/job?id={old}")
    tab.press("Run with changes")
    expect(tab.editor).to_contain_text(old)
    tab.write(tab.node.call("GET", f"/jobs/{old}/source")["source"].replace("lr=0.2", "lr=0.1"))
    tab.button("Run job").click()
    tab.sees("val_loss=0.1")
    tab.sees("/src/vision")
    expect(tab.main.locator("h1")).to_have_text("fit")
    tab.link("Compare its jobs").click()
    expect(tab.row("best")).to_contain_text("0.1")
    expect(tab.main).not_to_contain_text("origin")


def test_an_unknown_result_is_marked_only_by_a_sort_and_drawn_by_epoch(tab):
    for name, loss, dice in (("overfitted", 0.05, 0.61), ("sound", 0.3, 0.84)):
        shell = f"printf 'Epoch %s/3 train_loss={loss} val_dice={dice}\\n' 1 2 3"
        tab.node.ended(tab.node.submit(name=name, labels={"sweep": "dice"}, shell=shell))
    tab.log_in("/jobs/compare?label=sweep%3Ddice")
    tab.sees("No run is marked as the best")
    expect(point_at(tab, 1)).to_contain_text("Epoch 3")
    tab.button("val_dice").click()
    expect(tab.row("lowest")).to_contain_text("overfitted")
    tab.button("val_dice ↑").click()
    expect(tab.row("highest")).to_contain_text("sound")
    tab.page.goto("/jobs/compare?label=sweep%3Ddice&sort=-train_loss")
    expect(tab.row("best")).to_contain_text("overfitted")


def test_the_legend_tells_apart_runs_with_the_same_parameters(tab):
    spec = {"name": "train", "cmd": sys.executable, "labels": {"sweep": "twins"}}
    jobs = [tab.node.submit(args=["-c", TRAIN, "--lr", rate], **spec) for rate in "112"]
    first, second, _ = (tab.node.ended(job)["id"][-6:] for job in jobs)
    tab.log_in("/jobs/compare?label=sweep%3Dtwins")
    legend = tab.main.get_by_role("group", name="Legend").get_by_role("button")
    expect(legend).to_have_text([f"lr=1 train {first}", f"lr=1 train {second}", "lr=2"])


def test_a_slow_run_stays_in_the_chart_and_a_diverged_one_leaves_it(tab):
    runs = {"a": (5.7, 5.6), "b": (5.7, 5.6), "c": (5.7, 5.6), "slow": (6.7, 6.1), "up": (5.7, 90)}
    for name, (first, last) in runs.items():
        shell = f"printf 'loss=%s\\n' {first} {first} {last}"
        tab.node.ended(tab.node.submit(name=name, labels={"sweep": "paces"}, shell=shell))
    tab.log_in("/jobs/compare?label=sweep%3Dpaces")
    tab.main.locator(".u-over").hover(position={"x": 2, "y": 2})
    expect(tab.main.get_by_role("tooltip").locator("[aria-current=true]")).to_contain_text("6.7")
    # On an axis that reached 90, the slow run would be the nearest down here too.
    tab.main.locator(".u-over").hover(position={"x": 2, "y": 200})
    expect(tab.main.get_by_role("tooltip").locator("[aria-current=true]")).to_contain_text("5.7")


@pytest.mark.parametrize(
    ("sees_processes", "shown"),
    [(True, "GPU load3%GPU memory6 GiB"), (False, "40% (whole card)GPU memory9 GiB (whole card)")],
)
def test_an_idle_gpu_does_not_look_full(memory_tab, sees_processes, shown):
    tab, served = memory_tab, memory_tab.node
    served.node.cards = (card(0, 24),)
    spec = {"name": "finetune", "type": "command", "cmd": "true", "resources": {"gpu": 1}}
    job = served.call("POST", "/jobs", spec)["id"]
    mark = mark_of(served.do(served.node.start, job))
    own = (Process(1, "python", 6 * GIB, mark, 3),) if sees_processes else None
    whole = {"used_bytes": 9 * GIB, "busy_percent": 40, "temperature_c": 71}
    read = Reading(uuid="GPU-0", index=0, name="", memory_bytes=0, processes=own, **whole)
    served.node.gpu_meter.read((read,), {mark: Running(job, (GpuGrant("GPU-0", GIB),))})
    tab.log_in(f"/job?id={job}")
    tab.sees(shown)
    tab.go("GPUs")
    tab.sees("Load40%Memory in use9 GiBReserved24 GiBTemperature71 °C")


def test_a_job_keeps_the_charts_of_its_cpu_and_memory(tab):
    job = tab.node.submit(shell="sleep 600")
    tab.log_in(f"/job?id={job}")
    charts = tab.main.get_by_role("img", name=USAGE_CHART)
    expect(charts).to_have_count(2, timeout=90_000)
    tab.node.call("POST", f"/jobs/{job}/cancel", {})
    tab.node.ended(job)
    tab.page.reload()
    expect(charts).to_have_count(2)


def test_a_phone_compares_a_resumed_job_with_its_state_and_without_its_wait(node, new_tab):
    line = "loss=$n eval_loss=1 grad_norm=1 learning_rate=1 eval_samples_per_second=1"
    shell = f"for n in 3 2 1; do echo {line}; sleep 0.05; done; test $JOBD_ATTEMPT = 2"
    job = node.submit(shell=shell, retry={"max_attempts": 2, "delay": "2s", "jitter": "none"})
    node.ended(job)
    tab = new_tab(node, **PHONE)
    tab.log_in(f"/jobs/compare?job={job}")
    tab.sees("a dotted line marks an interruption")
    tab.settle()
    expect(point_at(tab, 1)).to_contain_text("Sample 6")
    tab.main.get_by_label("Horizontal axis").select_option("By time")
    tab.sees("Running time")
    amount, unit = re.search(r"After (\d+) (m?s)", point_at(tab, 1).inner_text()).groups()
    points = node.call("GET", f"/jobs/{job}/metrics")["series"][0]["points"]
    first, last = (datetime.fromisoformat(points[at]["time"]) for at in (0, -1))
    assert int(amount) / (1000 if unit == "ms" else 1) < (last - first).total_seconds() - 1
    expect(tab.main.locator("td .state")).to_be_in_viewport(ratio=1)
