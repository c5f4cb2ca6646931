"""The examples of the documentation run: each page's marked blocks, in order, in one directory.

Pages find their node where their reader does: in `./jobd-data`, and at the default URL. They share
it, but the reader of docs/start has a blank node. All pages run in a terminal.
"""

from __future__ import annotations

import shutil
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path

import pytest

from tests.docs.example_folders import check_folder
from tests.docs.pages import EXAMPLE_FOLDERS, ROOT, Block, blocks, commented_session, links, pages
from tests.docs.screens import shows
from tests.docs.session import DEFAULT_URL, agrees, commands, environment, run, sessions, with_forks
from tests.integration.isolation.conftest import need_isolation
from tests.integration.node_process import NodeProcess, running
from tests.support.parts import need

EXAMPLES = {
    str(page.relative_to(ROOT)): found
    for page in pages()
    if (found := list(blocks(page.read_text("utf-8"))))
}
SPECS = sorted(EXAMPLE_FOLDERS.glob("*/*.yaml"))
QUICK = ("README.md",)
START = "docs/start/"


@pytest.fixture
def readers_node(page: str, request, tmp_path_factory) -> Iterator[NodeProcess]:
    if not page.startswith(START):
        yield request.getfixturevalue("node")
        return
    with running(tmp_path_factory.mktemp("blank") / "data", "--name", "vm") as blank:
        yield blank


@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "page",
    [pytest.param(page, marks=() if page in QUICK else pytest.mark.slow) for page in EXAMPLES],
)
def test_examples_run(page: str, readers_node, tmp_path: Path, tmp_path_factory) -> None:
    node = readers_node
    if any("| jq " in block.code for block in EXAMPLES[page]):
        need("jq", shutil.which("jq") is not None, "jq is not installed")
    if any("node site.mjs" in block.code for block in EXAMPLES[page]):
        need("npm", shutil.which("node") is not None, "Node.js is not installed")
    if any("--isolated" in block.code for block in EXAMPLES[page]):
        need_isolation()
    (tmp_path / "jobd-data").symlink_to(node.data)
    for name in ("LICENSE", "docs"):
        (tmp_path / name).symlink_to(ROOT / name)
    variables = environment(tmp_path)
    if page not in QUICK:
        variables = with_forks(variables, tmp_path_factory.mktemp("bin"))
    for block in sessions(EXAMPLES[page]):
        code = block.code.replace(DEFAULT_URL, node.url)
        wrong = run(block._replace(code=code), tmp_path, variables)
        assert not wrong, f"{page}:{block.line}\n{wrong}"


@pytest.mark.slow
@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    "spec", list(filter(commented_session, SPECS)), ids=lambda spec: spec.parent.name
)
def test_a_copy_of_a_folder_works_as_its_spec_says(spec, node, tmp_path) -> None:
    check_folder(spec, commented_session(spec), node, tmp_path)


def test_a_new_recording_moves_no_other_recording_to_another_task(tmp_path: Path) -> None:
    folder = shutil.copytree(EXAMPLE_FOLDERS / "robot-data", tmp_path / "robot-data")

    def recordings_of(task: int) -> set[str]:
        variables = {"JOBD_TASK_INDEX": str(task), "JOBD_TASK_COUNT": "2"}
        command = [sys.executable, "resample.py"]
        log = subprocess.check_output(command, cwd=folder, env=variables, text=True)
        return {line.partition(":")[0] for line in log.splitlines()}

    before = [recordings_of(task) for task in (0, 1)]
    assert sorted([*before[0], *before[1]]) == ["grasp.csv", "wave.csv"]
    shutil.copy(folder / "recordings/wave.csv", folder / "recordings/approach.csv")
    assert [recordings_of(task) - {"approach.csv"} for task in (0, 1)] == before


def test_the_index_of_the_examples_lists_every_spec() -> None:
    listed = links((EXAMPLE_FOLDERS / "README.md").read_text("utf-8"))
    assert sorted(EXAMPLE_FOLDERS / link for link in listed if link.endswith(".yaml")) == SPECS


def problems_of(page: str, directory: Path) -> str:
    return "".join(run(each, directory, environment(directory)) for each in sessions(blocks(page)))


def marked(language: str, code: str) -> str:
    return f"<!-- test -->\n```{language}\n{code}```\n"


@pytest.mark.parametrize("comment", ["#", "//", ";;"])
def test_a_block_with_a_file_name_is_saved_exactly(tmp_path: Path, comment: str) -> None:
    code = f"{comment} new/a.py\n$ '$HOME' %s \\\n\n> `b`\n"
    assert problems_of(marked("python", code), tmp_path) == ""
    assert (tmp_path / "new" / "a.py").read_text() == code


def test_hidden_steps_and_files_share_the_terminal_of_the_page(tmp_path: Path) -> None:
    page = "<!-- test run: n=0; mkdir -v sub; cd sub -->\n" + marked("yaml", "# a.yaml\n")
    page += "<!-- test until: ((++n == 2)) -->\n"
    page += marked("console", "$ echo $n \\\n    ../sub/*\n2 ../sub/a.yaml\n")
    assert problems_of(page, tmp_path) == ""


@pytest.mark.parametrize(
    ("step", "problem"), [("run: false", "status 1"), ("until: SECONDS=999; false", "timed out")]
)
def test_a_failing_hidden_step_is_noticed(tmp_path: Path, step: str, problem: str) -> None:
    assert problems_of(f"<!-- test {step} -->\n", tmp_path).endswith(f"{problem}\n")


@pytest.mark.slow
def test_a_wrong_repl_session_is_noticed(node: NodeProcess, tmp_path: Path) -> None:
    (tmp_path / "jobd-data").symlink_to(node.data)
    page = marked("pycon", ">>> nodes()[0].name\n'pc'\n")
    assert "Got:\n    'vm'" in problems_of(page, tmp_path)


def test_marked_blocks_are_found_and_others_are_not() -> None:
    text = "```bash\nno\n```\n\n<!-- test -->\n```python\nprint(1)\n```\n"
    assert list(blocks(text)) == [Block(6, "python", "print(1)\n")]


def test_console_blocks_that_follow_one_another_are_one_session() -> None:
    code = [("console", "a"), ("console", "b"), ("bash", "c"), ("bash", "d"), ("console", "e")]
    page = [Block(line, language, text) for line, (language, text) in enumerate(code)]
    assert [b.code for b in sessions(page)] == ["ab", "c", "d", "e"]


def test_the_python_of_a_page_is_one_program() -> None:
    code = [("python", "a"), ("console", "b"), ("console", "c"), ("python", "d")]
    page = [Block(line, language, text) for line, (language, text) in enumerate(code)]
    assert [b.code for b in sessions(page)] == ["a\nd", "bc"]


def test_a_session_is_read_as_commands_and_what_they_print() -> None:
    found = list(commands("$ cat <<.\n> a\n>\n> .\na\n\n$ true\n$ echo b\nb\n"))
    assert found == [("cat <<.\na\n\n.", "a\n"), ("true", ""), ("echo b", "b")]


@pytest.mark.parametrize(
    ("language", "code"),
    [
        ("bash", "false | true\n"),
        ("python", "assert False\n"),
        ("console", "$ echo a\nb\n"),
        ("console", "$ echo a\n"),
        ("console", "$ true\na\n"),
        ("console", "$ echo 'jobctl: warning: a [b]'\n…\n"),
        ("bash", "echo '[jobd] warning: a [b]'\n"),
        ("console", "$ exit\n$ echo a\na\n"),
        ("console", "$ (exit 3)\n$ echo $?\n4\n"),
    ],
)
@pytest.mark.parametrize("terminal", [True, False])
def test_a_failing_example_is_noticed(tmp_path, language: str, code: str, terminal: bool) -> None:
    assert run(Block(1, language, code), tmp_path, environment(tmp_path), in_terminal=terminal)


@pytest.mark.parametrize("terminal", [True, False])
def test_a_session_that_prints_what_it_says_passes(tmp_path: Path, terminal: bool) -> None:
    code = "$ x=1\n$ (exit 3)\n$ echo $? $x >&2; sleep 60 & echo $!\n3 1\n…\n$ kill $!\n"
    assert (
        run(Block(1, "console", code), tmp_path, environment(tmp_path), in_terminal=terminal) == ""
    )


def test_what_varies_may_differ_and_nothing_else() -> None:
    said = "01m856jf2pnh99n0c0a469vx3e  flaky  3s\nuntil 2026-11-23T22:08:10Z …\n"
    assert agrees(said, "01m856jta39426j4t7sy1par4d flaky 12s\nuntil 2027-01-01T00:00:00Z x\ny\n")
    assert not agrees(said, "01m856jta39426j4t7sy1par4d other 12s\nuntil 2027-01-01T00:00:00Z x\n")


def test_a_terminal_keeps_no_colors_and_no_erased_line(tmp_path: Path) -> None:
    code = "$ test -t 0 -a -t 1 -a -t 2 && printf 'a\\n1%%\\r\\e[K\\e[1mb\\e[0m'\na\nb\n"
    assert run(Block(1, "console", code), tmp_path, environment(tmp_path)) == ""


def test_a_terminal_keeps_nothing_of_its_alternate_screen(tmp_path: Path) -> None:
    code = "$ printf 'a\\n\\e[?1049hlive\\ntable\\e[?1049lb'\na\nb\n"
    assert run(Block(1, "console", code), tmp_path, environment(tmp_path)) == ""


def test_a_screen_may_differ_only_in_its_ids_and_times() -> None:
    said = "404tpg  passed  0.1s\nended just now"
    assert shows(said, "abcdef  passed   1m 04s\nended 3s ago\n")
    assert shows("at 127.0.0.1:8443", "at 127.0.0.1:44727")
    assert not shows(said, "404tpg  parsed  0.1s\nended just now")
    assert not shows(said, "404tpg  passed  0.1s ended just now")
    assert not shows(said, "01mbg2ngcg3etr056amm404tpg  passed  0.1s\nended just now")
