"""The layer that draws lists and details on a terminal."""

from __future__ import annotations

import time
from datetime import UTC, datetime
from operator import itemgetter

import pytest
from rich.cells import cell_len

from actors.model.ids import ID_RE
from jobd.cli.base.drawing.details import Whole, facts, next_step
from jobd.cli.base.drawing.fitting import shortened, wrapped
from jobd.cli.base.drawing.layout import Layout
from jobd.cli.base.drawing.lists import list_lines
from jobd.cli.base.drawing.words import relative, span, state_label
from jobd.cli.base.shown import marked, shown

LAYOUT = Layout(
    [(key.upper(), itemgetter(key)) for key in ("id", "type", "node", "gpu", "detail")],
    drop=("TYPE", "NODE"),
    shorten=("DETAIL",),
    empty="There are no jobs.",
    create="jobctl run -- date",
)
JOB = {"id": "6vq73k", "type": "container", "node": "gaming-pc", "gpu": "", "detail": "exit code 3"}


@pytest.fixture(autouse=True)
def _terminal(monkeypatch):
    for name, value in {"COLUMNS": "40", "LC_ALL": "C.UTF-8", "TERM": "xterm"}.items():
        monkeypatch.setenv(name, value)


@pytest.mark.parametrize(
    ("width", "titles"),
    [(41, "ID TYPE NODE DETAIL"), (40, "ID NODE DETAIL"), (20, "ID DETAIL")],
)
def test_a_list_drops_empty_columns_and_then_the_least_important(monkeypatch, width, titles):
    monkeypatch.setenv("COLUMNS", str(width))
    head, row = list_lines(LAYOUT, [JOB])
    assert head.split() == titles.split()
    assert row == "  ".join(JOB[title.lower()] for title in titles.split())


@pytest.mark.parametrize("text", ["long " * 40, "訓練" * 40, "🚀" * 60, "\x1b[2J\n" * 30])
def test_a_list_fits_every_width(monkeypatch, text):
    for width in range(6, 100):
        monkeypatch.setenv("COLUMNS", str(width))
        lines = list_lines(LAYOUT, [JOB, JOB | {"detail": text}])
        assert max(map(cell_len, lines)) <= width
        assert all(line.isprintable() for line in lines)
        assert lines[2].startswith("6vq73k")


def test_a_list_says_when_an_important_column_is_missing():
    long_id = "a" * 50
    assert list_lines(LAYOUT, [JOB | {"id": long_id}]) == ["ID", long_id, "More columns: -o wide"]


def test_an_empty_list_gives_the_command_for_its_first_entry():
    assert list_lines(LAYOUT, []) == ["There are no jobs. To add one:", "  jobctl run -- date"]


def test_markup_is_plain_text():
    assert wrapped("[red]a[/] :smile: [/oops]", 18) == ["[red]a[/] :smile:", "[/oops]"]


@pytest.mark.parametrize("pasted", ["`jobctl node uncordon pc`", "https://example.org/a/b/c/d"])
def test_text_to_paste_is_never_broken(pasted):
    assert wrapped(f"now try {pasted} again", 20) == ["now try", pasted, "again"]
    assert shortened(f"now try {pasted} again", 20) == "now try …"


@pytest.mark.parametrize("word", ["x" * 90, "訓練" * 30, '{"id":"01mbbeqfswjxnhjt053b30ejxe"}' * 3])
def test_a_long_word_is_folded_around_its_ids(word):
    lines = wrapped(word, 30)
    assert "".join(lines) == word and max(map(cell_len, lines)) <= 30
    assert ID_RE.findall("\n".join(lines)) == ID_RE.findall(word)


@pytest.mark.parametrize("copied", ["~/projects/shop/reports/monthly.yaml", "sha256:" + "0f" * 32])
def test_a_long_value_to_copy_moves_below_its_label(copied):
    assert facts({"Source": copied, "Node": "pc"}) == ["Source", f"  {copied}", "Node    pc"]


def test_shortened_text_keeps_and_ends_its_colour():
    assert shown(shortened(marked("overlong", "red"), 5)) == "\x1b[31mover\x1b[0m…"


def test_facts_omit_empty_values_and_wrap_all_but_commands():
    text = "one two three four five six seven eight"
    assert facts({"Command": Whole(text), "A long label": "", "Note": [text, "", "nine"]}) == [
        "Command",
        f"  {text}",
        "Note     one two three four five six",
        "         seven eight",
        "         nine",
    ]
    assert next_step("To retry", "jobctl retry a") == ["To retry: jobctl retry a"]


def test_the_c_locale_gets_ascii(monkeypatch):
    assert state_label("failed") == "✗ failed"
    monkeypatch.setenv("LC_ALL", "C")
    assert state_label("failed") == "x failed"
    assert shortened("overlong", 7) == "over..."


def test_durations_have_at_most_two_units():
    seconds = (-1, 0.01, 0.97, 59.6, 64, 3_900, 183_600)
    assert [*map(span, seconds)] == ["0s", "0.1s", "1s", "1m", "1m 04s", "1h 05m", "2d 3h"]


@pytest.mark.parametrize(
    ("ahead_s", "text"), [(10_790, "in 3h"), (172_000, "in 2d"), (3_599, "in 1h"), (-200, "3m ago")]
)
def test_a_time_ahead_is_rounded_to_the_nearest_unit(ahead_s, text):
    assert relative(datetime.fromtimestamp(time.time() + ahead_s, UTC).isoformat()) == text
