"""An argument that a program runs as a command line may have variables."""

import pytest

from actors.core.spec.unexpanded_values import unexpanded_values
from actors.model.notice import Refusal


@pytest.mark.parametrize(
    ("args", "is_refused"),
    [
        (["--wrap", "ls $HOME/a"], False),
        (["--wrap=ls $HOME/a"], False),
        (["--wrap", "$HOME/a"], True),
        (["--title", "ls $HOME/a"], True),
    ],
)
def test_a_line_has_several_words_and_an_option_that_runs_it(args, is_refused):
    found = unexpanded_values({"cmd": "sbatch", "args": args})
    assert [isinstance(notice, Refusal) for _, notice in found] == [True] * is_refused
