"""The scripts that must end as they did in 0.6.0 really end that way in that release."""

import json
import subprocess

from tests.environments.upgrade.releases import checkout_of
from tests.unit.javascript.released_scripts import MODULES, SCRIPTS

RUN_ALL = """
import json, sys
from tests.unit.javascript.scripts import ran
scripts, modules = json.load(sys.stdin)
results = [ran(script, modules) for script in scripts]
print(json.dumps([(r.end.how, r.output, r.log) for r in results]))
"""


def test_the_release_calls_the_entry_of_each_script_once():
    release = checkout_of("0.6.0")
    command = [release / ".venv/bin/python", "-c", RUN_ALL]
    given = json.dumps([SCRIPTS, MODULES]).encode()
    ends = subprocess.check_output(command, cwd=release, input=given)
    assert json.loads(ends) == [["done", 3, "ran\n"]] * len(SCRIPTS)
