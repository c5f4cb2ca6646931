"""What jobctl shows somebody who sits before it: pages, watches, progress, colours, Ctrl-C."""

from __future__ import annotations

import re
import shutil
from pathlib import Path

import pytest

from tests.integration.node_process import NodeProcess, until
from tests.integration.terminal.conftest import Terminal
from tests.support.parts import need

pytestmark = [pytest.mark.real_starts, pytest.mark.sampled]

GREEN, RED = "\x1b[32m", "\x1b[31m"


def test_top_lives_fits_the_window_and_leaves_at_q(terminal: Terminal, node: NodeProcess) -> None:
    failed = node.submit(name="broken", cmd="false")
    node.ended(failed)
    terminal.type("jobctl top")
    page = terminal.until("0 of 2 in use")
    assert page.startswith("vm  JobD ")
    assert "0 pending   0 waiting   0 scheduled" in page
    assert failed[-6:] in page
    long = node.submit(name="long", shell="sleep 60")
    wide = node.submit(name="wide", shell="sleep 60", tasks=3)
    page = terminal.until("2 of 2 in use")
    terminal.until("0 of 3")
    assert long[-6:] in page
    terminal.resize(60, 13)
    page = terminal.until(lambda screen: "and 1 more" in screen)
    assert max(map(len, page.splitlines())) <= 60
    assert wide[-6:] in page
    for job in (long, wide):
        node.call("POST", f"/jobs/{job}/cancel")
    terminal.until("0 of 2 in use")
    terminal.press("q")
    assert "in use" not in terminal.until(lambda screen: screen.count("$") == 2)
    terminal.type("echo left with $?")
    terminal.until("left with 0")


def test_top_without_a_terminal_is_one_snapshot(terminal: Terminal) -> None:
    terminal.type("jobctl top | cat")
    page = terminal.until(lambda screen: screen.count("$") == 2)
    assert "0 of 2 in use" in page
    assert "leaves" not in page


def test_the_table_of_a_broadcast_is_live(terminal: Terminal, tmp_path: Path) -> None:
    command = f"until [ -e {tmp_path}/go ]; do sleep 0.05; done; echo 7 >$JOBD_OUTPUT"
    terminal.type(f"jobctl broadcast run --reduce sum --wait '{command}'; echo ended $?")
    terminal.until("vm    ● running")
    (tmp_path / "go").touch()
    page = terminal.until("ended 0")
    assert "vm    ✓ ok" in page and "sum: 7" in page and "running" not in page


def test_watched_list_is_redrawn_and_left_behind(terminal: Terminal, node: NodeProcess) -> None:
    terminal.type("jobctl job list --watch --name redrawn")
    terminal.until(lambda screen: screen.startswith("No jobs match."))
    job = node.submit(name="redrawn", shell="sleep 60")
    terminal.until("running")
    node.call("POST", f"/jobs/{job}/cancel")
    page = terminal.until("cancelled")
    assert len(page.strip().splitlines()) == 2
    terminal.resize(36, 10)
    page = terminal.until(lambda screen: "NODE" not in screen and "cancelled" in screen)
    assert len(page.strip().splitlines()) == 2
    terminal.resize(100, 24)
    terminal.until("NODE")
    terminal.press("C-c")
    left = terminal.until(lambda screen: screen.count("$") == 2)
    assert "cancelled" in left
    assert "Traceback" not in left


def test_watched_job_ends_with_the_job(terminal: Terminal, node: NodeProcess) -> None:
    job = node.submit(name="watched", shell="sleep 60")
    terminal.type(f"jobctl job get --watch {job[:20]}")
    terminal.until(lambda screen: "running" in screen and "$ " not in screen)
    node.call("POST", f"/jobs/{job}/cancel")
    terminal.until(lambda screen: "cancelled" in screen and screen.rstrip().endswith("\n$"))


def test_waiting_says_why_and_leaves_no_trace(terminal: Terminal, node: NodeProcess) -> None:
    job = node.submit(name="late", cmd="echo", args=["done"], trigger={"delay": "1h"})
    terminal.type("jobctl job logs -f late")
    terminal.until("job late is scheduled: waiting for its start time (")
    terminal.press("C-c")
    page = terminal.until("to follow it again")
    assert "is scheduled" not in page
    assert (
        f"jobctl: job {job} continues in the background\n  Run `jobctl job logs -f {job}` to "
        "follow it again."
    ) in page
    node.call("POST", f"/jobs/{job}/cancel")
    terminal.type("clear; jobctl run --name counted --tasks 4 'sleep 1; echo counted; sleep 1'")
    terminal.until("job counted is running: ")
    page = terminal.until(lambda screen: screen.count("counted\n") == 4)
    assert "is running" not in page


def test_run_redraws_a_progress_bar_that_never_pauses(terminal: Terminal) -> None:
    terminal.type(r"""jobctl run 'while sleep 0.02; do printf "\rstep %d" $((n += 1)); done'""")
    steps = set()

    def has_moved_often(screen: str) -> bool:
        shown = re.findall(r"step \d+", screen)
        assert len(shown) <= 1, screen
        steps.update(shown)
        return len(steps) > 15  # on a busy machine, the job does pause now and then

    terminal.until(has_moved_often)
    terminal.press("C-c")
    terminal.until(lambda screen: screen.rstrip().endswith("\n$"))


def test_interrupted_run_cancels_the_job(terminal: Terminal, node: NodeProcess) -> None:
    terminal.type("jobctl run --name stopped 'echo up; sleep 60'; echo ended with $?")
    terminal.until("up\n")
    terminal.press("C-c")
    page = terminal.until("ended with 130")
    assert "press Ctrl-C again to exit" in page
    (job,) = node.call("GET", "/jobs?name=stopped")["items"]
    assert until(lambda: node.job(job["id"])["state"]) == "cancelled"


def test_progress_of_many_specs_is_on_stderr_only(terminal: Terminal, tmp_path: Path) -> None:
    specs = "---\n".join(f"name: many-{i}\ntype: command\ncmd: 'true'\n" for i in range(30))
    (tmp_path / "many.yaml").write_text(specs)
    terminal.type(f"jobctl apply -o name -f {tmp_path}/many.yaml 2>{tmp_path}/told >{tmp_path}/out")
    terminal.until(lambda screen: screen.count("$") == 2)
    assert (tmp_path / "told").read_text() == ""
    terminal.type(f"jobctl apply -o name -f {tmp_path}/many.yaml >{tmp_path}/again; echo over")
    terminal.until("over\n$")
    assert "30 of 30" not in terminal.screen()
    assert (tmp_path / "out").read_text() == (tmp_path / "again").read_text()
    assert len((tmp_path / "out").read_text().splitlines()) == 30


@pytest.mark.parametrize(
    ("before", "behind", "coloured"),
    [
        ("", "", True),
        ("", "| cat", False),
        ("NO_COLOR=1 ", "", False),
        ("CLICOLOR_FORCE=1 ", "| cat", True),
        ("CLICOLOR_FORCE=1 NO_COLOR=1 ", "| cat", False),
    ],
)
def test_colours_are_for_terminals(
    terminal: Terminal, node: NodeProcess, before: str, behind: str, coloured: bool
) -> None:
    node.ended(node.submit(name="red", cmd="false"))
    node.ended(node.submit(name="red", cmd="true"))
    terminal.type(f"{before}jobctl job list --name red --limit 2 {behind}")
    terminal.until(lambda screen: "succeeded" in screen and "failed" in screen)
    screen = terminal.screen(escapes=True)
    assert (GREEN in screen, RED in screen) == (coloured, coloured)


SHELLS = {
    "bash": ("bash --norc", "source <(jobctl completion bash)"),
    "zsh": ("zsh -f", "autoload -U compinit; compinit -u -D; source <(jobctl completion zsh)"),
    "fish": (
        "fish --no-config",
        "set fish_autosuggestion_enabled 0; jobctl completion fish | source",
    ),
}
# The text that you type, and the text that Tab adds.
COMPLETIONS = {
    "va": "lidate",
    "job get pack": "aging",
    "logs night": "ly",
    "run --send hel": "lo.py",
    "run --project sou": "rces/",
    "run python3 hel": "lo.py",
    "run -- python3 -u hel": "lo.py",
    "apply -f et": "l.yaml",
    "apply et": "l.yaml",
}


@pytest.mark.parametrize("shell", SHELLS)
def test_a_shell_completes_words_paths_and_live_names(
    environment: dict[str, str], node: NodeProcess, tmp_path: Path, shell: str
) -> None:
    if shell != "bash":
        need(shell, shutil.which(shell) is not None, f"{shell} is not installed")
    node.ended(node.submit(name="packaging", cmd="true"))
    (tmp_path / "sources").mkdir()
    (tmp_path / "hello.py").touch()
    (tmp_path / "etl.yaml").write_text("{name: nightly, jobs: {a: {type: command, cmd: date}}}")
    command, setup = SHELLS[shell]
    opened = Terminal(tmp_path / "tmux", environment, command)
    try:
        opened.type(f"cd {tmp_path}; {setup}; jobctl apply etl.yaml && clear && echo rea''dy")
        opened.until("ready\n")
        for typed, added in COMPLETIONS.items():
            opened.press("C-u", f"jobctl {typed}", "Tab")
            opened.until(f"jobctl {typed}{added}")
    finally:
        opened.end()


def test_a_warning_replaces_the_status_line(terminal: Terminal, tmp_path: Path) -> None:
    (tmp_path / "out.yaml").write_text("{name: out, type: command, cmd: ../bin/jobctl}")
    terminal.type(f"cd {tmp_path}/bin; jobctl apply -f - <../out.yaml; echo ended $?")
    page = terminal.until("ended 0")
    assert "\njobctl: warning: ../bin/jobctl is outside" in page
    assert "[program_not_sent]" in page.replace("\n", "")
    assert "1 of 1" not in page


def test_saving_a_schedule_prints_its_next_run_and_zone(terminal: Terminal) -> None:
    terminal.type("TZ=JST-9 jobctl job create yearly --cron '0 2 1 7 *' -- true")
    page = terminal.until(", 11:00 your time). Its time zone is UTC.")
    assert re.search(r"yearly runs next in \w+ \(Jul 1,", page)
