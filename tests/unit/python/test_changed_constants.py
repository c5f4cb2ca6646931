"""A job reads a module's constants from its file, so a call is refused after one has changed."""

from __future__ import annotations

import importlib.util
import sys
import textwrap

import pytest

import jobd.testing
from actors.errors import InvalidInput

_CODE = """\
import jobd
{top}

@jobd.job({keys})
def work(n=0):
    {body}

def main():
    global RATE
    RATE = 5

if __name__ == "__main__":
{main}
"""


@pytest.fixture
def program(tmp_path, monkeypatch):
    """Import a program, run its main block, and return its function."""

    def run(top, body, main, keys=""):
        code = _CODE.format(top=top, body=body, main=textwrap.indent(main, "    "), keys=keys)
        (file := tmp_path / "tuned.py").write_text(code)
        module = importlib.util.module_from_spec(
            importlib.util.spec_from_file_location("tuned", file)
        )
        monkeypatch.setitem(sys.modules, "tuned", module)
        module.__loader__.exec_module(module)
        exec(main, vars(module))
        return module.work

    return run


_HELPER = "RATE = 1\ndef rate(): return RATE"
REFUSED = {
    "the main block sets it": ("RATE = 1", "return RATE", "RATE = 5"),
    "a main function sets it": ("RATE: float = 0.1", "return RATE", "main()"),
    "a helper reads it": (_HELPER, "return rate()", "RATE = 5"),
    "a table has that helper": (_HELPER + "\nALL = [rate]", "return ALL[0]()", "RATE = 5"),
    "a method reads it": ("RATE = 1\nclass A:\n def f(_): return RATE", "return A().f()", "main()"),
    "a comprehension reads it": ("RATE = 1", "return [RATE for _ in 'a']", "RATE = 5"),
    "another constant is computed from it": ("RATE = 1\nB = RATE", "return RATE + B", "RATE = 5"),
    "an item is set": ("RATE = {'a': 1}", "return RATE['a']", "RATE['a'] = 5"),
    "an empty table is filled": ("RATE = {}", "return RATE['a']", "RATE.update(a=5)"),
    "it was a placeholder": ("RATE = None", "return RATE", "RATE = object()"),
}
CORRECT = {
    "nothing changes": ("RATE = 1", "return RATE", "pass"),
    "it gets an equal value": ("RATE = 1", "return RATE", "RATE = 1.0"),
    "only other code reads it": (_HELPER, "return n", "RATE = 5"),
    "a parameter has its name": ("n = 1", "return n", "for n in range(5): pass"),
    "a local variable has its name": ("RATE = 1", "RATE = 2; return RATE", "RATE = 5"),
    "only the import has read it": ("RATE = 1\nB = RATE", "return B", "RATE = 5"),
    "the file sets it again": ("RATE = 1\nif True: RATE = 2", "return RATE", "pass"),
    "the import calls what sets it": (
        "RATE = 1\ndef load():\n global RATE\n RATE = 2\nload()",
        "return RATE",
        "pass",
    ),
    "the import fills it": ("A = [1]\ndef fill(to): to.append(2)\nfill(A)", "return A", "pass"),
    "a decorator fills it": (
        "A = {'': 0}\ndef add(f):\n table = A\n table['f'] = f\n@add\ndef f(): pass",
        "return A",
        "pass",
    ),
    "the function loads it": ("A = None", "global A; A = A or 5", "work()"),
    "the function fills it": ("A = {'a': [0]}", "A['a'].append(1)", "work()"),
    "the function sets an inner item": ("A = {'a': [0]}", "A['a'][0] = 1", "work()"),
    "it is a cache of the function": ("A = {}", "table = A; table[n] = 1", "work()"),
    "its setup sets it": ("RATE = 1", "return RATE", "main()", "setup='tuned:main'"),
    "the code is ignored": ("RATE = 1", "return RATE", "RATE = 5", "ignore=['changed_constant']"),
}


@pytest.mark.parametrize("case", REFUSED)
def test_a_call_is_refused_if_its_job_would_read_another_value(program, case):
    work = program(*REFUSED[case])
    for send in (work.submit, work.spec, lambda: work.map([1])):
        with pytest.raises(InvalidInput, match=r"^tuned\.RATE has changed.* as an argument"):
            send()


@pytest.mark.parametrize("case", CORRECT)
def test_a_correct_program_is_left_alone(program, caplog, case):
    assert program(*CORRECT[case]).spec()["function"] == "work"
    assert not caplog.messages


def test_a_test_may_patch_a_constant_for_its_inline_calls(program):
    work = program("RATE = 1", "return RATE", "RATE = 5")
    with jobd.testing.inline():
        assert work.submit().result() == 5
