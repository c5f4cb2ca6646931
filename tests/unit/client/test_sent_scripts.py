"""Which specs get a warning about the paths in a sent script."""

import pytest

from jobd.client.sent_scripts import warn_of_scripts

JOB = {"type": "command", "cmd": "./bin/backup", "files": ["bin/backup"]}
SAVED = JOB | {"trigger": {"cron": "@daily"}}


@pytest.mark.parametrize(
    ("spec", "warns"),
    [
        (SAVED, True),
        (SAVED | {"cmd": "bash", "args": ["bin/backup"], "files": ["."]}, True),
        (SAVED | {"cmd": "./b", "files": [{"source": "bin/backup", "target": "b"}]}, True),
        (SAVED | {"files": [], "project": "."}, True),
        ({"name": "a", "files": ["bin"], "jobs": {"a": JOB | {"files": []}}}, True),
        ({"on": "tick", "job": JOB}, True),
        (JOB, False),
        (JOB | {"trigger": {"delay": "1h"}}, False),
        (SAVED | {"placement": {"spread": True}}, False),
        (SAVED | {"args": ["/srv"]}, False),  # it has a usual node
        ({"name": "a", "jobs": {"a": JOB, "b": JOB | {"cwd": "/srv"}}}, False),  # likewise
        (SAVED | {"tasks": 2}, False),
        (SAVED | {"cmd": "./routes.py", "files": ["."]}, False),
        (SAVED | {"cmd": "a" * 5000 + ".sh", "files": ["."]}, False),
    ],
)
def test_only_saved_work_that_could_move_in_silence_gets_a_warning(tmp_path, caplog, spec, warns):
    (tmp_path / "bin").mkdir()
    (tmp_path / "bin/backup").write_text("#!/usr/bin/env bash\nrsync -a /srv/www nas:")
    (tmp_path / "routes.py").write_text("#!/usr/bin/python3\nget('/users')")
    warn_of_scripts(spec, tmp_path, "yaml", lambda _: {"items": ["n1", "pc"]})
    assert ("names /srv/www" in caplog.text) == warns
