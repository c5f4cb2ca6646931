"""Everyday stories, each with its second run, read well in a terminal.

A file in stories/ has the commands and their screens. `JOBD_GOLDEN=rewrite` writes the screens
again. The lines of the stories' own programs begin with `|`.
"""

from __future__ import annotations

import os
import re
from pathlib import Path

import pytest

from actors.model.ids import short_id
from tests.docs.screens import on_screen
from tests.docs.session import commands, environment, with_forks
from tests.integration.node_process import running
from tests.integration.python.conftest import write_wheel

STORIES = sorted(Path(__file__).with_name("stories").glob("*.txt"))
PROJECT = {
    ".gitignore": "data/\nmodel/\n",
    "notes.txt": "This file is much larger than an edit.\n" * 100,
    "numbers.txt": "1\n2\n3\n",
    "hello.py": "print('| hello')\n",
    "hello.js": "export function run() { console.log('| hello') }\n",
    "count.sh": "echo '| counted'\n",
    "report.sh": "wc -l < numbers.txt > report.txt; echo '| counted'\n",
    "train.py": """import os, pathlib, sys
os.makedirs("model", exist_ok=True)
pathlib.Path("model/config.json").write_text("{}")
pathlib.Path("model/weights").write_text(sys.argv[1])
print("| trained")
sys.exit(sys.argv[1] == "fail")
""",
    "count.yaml": "name: count\nshell: sh count.sh\nfiles: [count.sh, numbers.txt]\n",
    "report.yaml": "name: report\ntrigger: manual\nshell: sh report.sh\n"
    "files: [report.sh, numbers.txt]\nartifacts: [report.txt]\n",
    "primes.yaml": """name: primes
jobs:
  find: {shell: seq 9 > found.txt, artifacts: [found.txt]}
  count: {shell: echo "| $(wc -l < found.txt)", files: [{step: find}]}
""",
}
_ID = "[0-9a-hjkmnp-tv-z]"
VARYING = {
    r"(?m)^Installed .*\n": "",  # only the first story with a project gets this line
    rf"\b{_ID}{{26}}\b": "FULL_ID",
    r"(?<=\.jobd-replaced/)[\w-]+": "TIME",
    r"[A-Z][a-z]{2} \d+(, \d{4})?(, \d\d:\d\d)?(?=[,:.\n]| your)": "DATE",
    r"(?<=[Ss]ent )[1-9]\d* B": "SIZE",  # it includes JobD's list of the files
    r"just now|\d+[sm] ago": "RECENTLY",
    r"\b\d[\d.]*[smhd]( \d+[smh])?\b": "SPAN",
}
LINES, COLUMNS = 3, 100
# What a success may print on top of those lines, whatever its width.
EXTRA_LINES = {
    "real work": r"Installed \d+ packages? .*",
    "a step of a pipeline": r"  ✓ .*",
    "your files that were left out": r"Left out \((?!ignored).*",
    "rule 4: an ignored file that is sent for the first time": r"The run gets .* too, although .*",
    "rule 5: a download that a job gets": r"The job starts with an earlier download of .*",
    "rule 5: a replaced download": r"The previous download of .* is now in .*",
}
# These commands show what you have asked for, so the rule isn't about them.
QUESTIONS = ("jobctl get ", "jobctl logs ")


@pytest.fixture(scope="module")
def node(tmp_path_factory):
    top = tmp_path_factory.mktemp("stories")
    for tool in ("pip", "setuptools"):  # each project's environment gets them
        write_wheel(top, tool, code="")
    offline = {"JOBD_CFG_EXECUTION__INHERIT_ENV": f"UV_OFFLINE=1,UV_FIND_LINKS={top}"}
    with running(top / "data", "--name", "pc", environment=offline) as started:
        yield started


def check_success(screen: str) -> None:
    """Check that JobD has said little, and has given no warning."""
    others = "|".join([r"\| .*", *EXTRA_LINES.values()])
    own = [line for line in screen.splitlines() if not re.fullmatch(others, line)]
    assert len(own) <= LINES and all(len(line) <= COLUMNS for line in own), screen
    assert "warning" not in screen, screen


def steady(screen: str, node, home: Path) -> str:
    """Replace the ids, the times and the temporary folder."""
    screen = screen.replace(str(home), "~")
    for listing in ("/jobs?limit=500", "/runs"):
        for work in node.call("GET", listing)["items"]:
            screen = re.sub(rf"\b{short_id(work['id'])}\b", "ID", screen)
    for pattern, text in VARYING.items():
        screen = re.sub(pattern, text, screen)
    return screen


@pytest.mark.sampled
@pytest.mark.parametrize("story", STORIES, ids=lambda story: story.stem)
def test_a_story_matches_its_transcript(story, node, tmp_path, tmp_path_factory):
    project = tmp_path / "shop"
    project.mkdir()
    for name, text in PROJECT.items():
        # The stories share a node, which must not have one story's files from another story.
        comment = "//" if name.endswith(".js") else "#"
        (project / name).write_text(f"{text}{comment} {story.stem}\n")
    variables = environment(tmp_path) | {"JOBD_DATA": str(node.data)}
    variables = with_forks(variables, tmp_path_factory.mktemp("bin"))
    transcript = ""
    for command in commands(story.read_text()):
        status, screen = on_screen(["sh", "-c", command.text], project, variables, columns=200)
        transcript += f"$ {command.text}\n{steady(screen, node, tmp_path)}"
        if status:
            transcript += f"[exit code {status}]\n"
        elif not command.text.startswith(QUESTIONS):
            check_success(screen.replace(str(tmp_path), "~"))
    if os.environ.get("JOBD_GOLDEN") == "rewrite":
        story.write_text(transcript)
    assert transcript == story.read_text()


@pytest.mark.sampled
@pytest.mark.parametrize("screen", ["a\nb\nc\nd", "a" * 101, "jobctl: warning: a [b]"])
def test_a_wordy_success_is_noticed(screen):
    with pytest.raises(AssertionError):
        check_success(screen)
