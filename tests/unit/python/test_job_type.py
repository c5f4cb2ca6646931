"""The keys of a Python job: dependencies, versions and the script block."""

from __future__ import annotations

import contextlib
import random

import pytest

from actors.core.spec.effort import TooManyStepsError, within
from actors.core.spec.job import job_from_mapping
from actors.core.spec.requirements import Needs, script_needs
from actors.errors import InvalidSpec
from actors.limits import SPEC_DEPTH
from jobd.api.jobs.written_job import written_job

_BLOCK = """\
#!/usr/bin/env python
# /// script
# requires-python = ">=3.11"
#
# dependencies = [
#   "rich<15", "JobD_Cluster[python]",
# ]
# note = '''
# ///
# '''
# ///
print()
"""


def _spec(**keys):
    return job_from_mapping({"name": "a", "type": "python", "code": "pass", **keys}, now_ms=0)


@pytest.mark.parametrize("newline", ["\n", "\r\n"])
def test_a_script_block_ends_at_its_last_closing_line(newline):
    assert script_needs(_BLOCK.replace("\n", newline)) == Needs(("rich<15",), ">=3.11")


@pytest.mark.parametrize("form", ["{} = 1", "[{}]", "x = {{{} = 1}}"])
@pytest.mark.parametrize("part", ["a.", "'a' . ", '"\\".".'])
def test_a_deep_key_is_refused_because_toml_needs_quadratic_time_for_it(form, part):
    def block(depth):
        return f"# /// script\n# {form.format(part * (depth - 1) + 'a')}\n# ///\n"

    assert script_needs(block(SPEC_DEPTH)) == Needs()
    with pytest.raises(ValueError, match="SPEC_DEPTH"):
        script_needs(block(SPEC_DEPTH + 1))


@pytest.mark.parametrize(
    "keys",
    [
        {"code": "# /// script\n# a = [" + "1," * 5000 + "]\n# ///\n"},
        {"code": f"# /// script\n# requires-python = '{'>=3,' * 500}'\n# ///\n"},
        {"dependencies": [f"a{n}" + ">=1," * 200 + ">0" for n in range(12)]},
    ],
    ids=["block", "python", "dependencies"],
)
def test_long_requirements_count_as_work_so_that_they_leave_the_event_loop(keys):
    with pytest.raises(TooManyStepsError):
        within(1000, lambda: _spec(**keys))


def test_the_keys_add_to_the_script_block_and_read_back_the_same():
    spec = _spec(code=_BLOCK, dependencies=["pillow"], python="3.12", umask="027")
    assert (spec.backend["dependencies"], spec.backend["python"]) == (
        ["rich<15", "pillow"],
        "==3.12.*",
    )
    assert job_from_mapping(written_job(spec), now_ms=0) == spec


@pytest.mark.parametrize(
    ("keys", "message"),
    [
        ({"code": None}, "module or code or deployed is missing"),
        ({"module": "../a.py"}, "expected a relative path"),
        ({"module": "/a.py"}, "expected a relative path"),
        ({"dependencies": ["JobD>=1"]}, "another project"),
        ({"dependencies": ["--index-url=x"]}, "is not a requirement"),
        ({"dependencies": ["a; " + "(" * 900]}, "is not a requirement"),
        ({"python": "/bin/sh"}, "is not a version"),
        ({"python": 3.1}, "expected a version"),
        ({"code": "# /// script\n# a = 1\n"}, "doesn't end"),
        ({"code": "# /// script\n# a =\n# ///"}, "is not TOML"),
        ({"code": "# /// script\n# dependencies = 'a'\n# ///"}, "must be a list"),
        ({"code": "# /// script\n# dependencies = ['jobd']\n# ///"}, "another project"),
        ({"code": "# /// script\n# [tool.uv]\n# ///"}, "is not supported"),
        ({"code": _BLOCK * 2}, "more than one"),
    ],
)
def test_invalid_keys_are_refused(keys, message):
    with pytest.raises(InvalidSpec, match=message):
        _spec(**keys)


@pytest.mark.slow
def test_a_damaged_script_block_is_read_or_refused():
    rng = random.Random(1)
    for _ in range(1000):
        text = list(_BLOCK)
        for _ in range(rng.randint(1, 4)):
            text[rng.randrange(len(text))] = rng.choice(["", *"\n#/[]'\"=;@(.*\\é "])
        with contextlib.suppress(InvalidSpec):
            _spec(code="".join(text))
