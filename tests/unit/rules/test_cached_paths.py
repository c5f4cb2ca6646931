"""A cached command that names a path of its node needs a version."""

import pytest

from actors.core.spec.job import job_from_mapping
from actors.errors import InvalidSpec

CODE = "untracked_cache_input"
JOB = {"name": "a", "type": "command", "cache": "1h"}
READS = {"shell": "wc /srv/sales.csv"}


def read(keys, **options):
    return job_from_mapping(JOB | keys, now_ms=0, **options)


@pytest.mark.parametrize(
    ("keys", "path"),
    [
        (READS, "/srv/sales.csv"),
        ({"shell": "sort < ~/names"}, "~/names"),
        ({"shell": 'cat "$HOME/.netrc"'}, "$HOME/.netrc"),
        ({"shell": "cat /tmp/in.csv > /tmp/out"}, "/tmp/in.csv"),
        ({"shell": "date >> /tmp/log; cat /tmp/log"}, "/tmp/log"),
        ({"shell": "/usr/bin/python3 /srv/report.py"}, "/srv/report.py"),
        ({"shell": "ls /tank/photos"}, "/tank/photos"),
        ({"cmd": "/usr/local/share/report.sh"}, "/usr/local/share/report.sh"),
        ({"cmd": "/usr/local/bin/prepare.sh"}, "/usr/local/bin/prepare.sh"),
        ({"cmd": "sh", "args": ["-c", "wc ${HOME}/data"]}, "${HOME}/data"),
        ({"cmd": "train", "args": ["--data=/mnt/nas"]}, "/mnt/nas"),
        ({"type": "python", "code": "pass", "args": ["/data"]}, "/data"),
    ],
)
def test_a_path_is_refused_with_its_remedies(keys, path):
    with pytest.raises(InvalidSpec) as raised:
        read(keys)
    assert all(word in str(raised.value) for word in (f" {path} ", "cache.version", CODE))


@pytest.mark.parametrize(
    "keys",
    [
        READS | {"cache": {"ttl": "1h", "version": 0}},
        READS | {"ignore": [CODE]},
        {"shell": "#!/usr/bin/env bash\n# reads no /srv/data\n/usr/bin/python3 a.py 2>/dev/null"},
        {"shell": "/srv/venv/bin/python3.14 a.py; /usr/local/bin/uv run b.py"},
        {"shell": "grep -c processor /proc/cpuinfo; . /etc/os-release"},
        {"shell": "sed '/data/d' a | awk '/error/ {print $1 /2}'; echo '<b>x</b>' $((4 / 2))"},
        {"cmd": "sed", "args": ["-n", "/data/p", "a"]},
        {"shell": "curl https://example.com/data/a.csv; gh api /repos/a/b"},
        {"shell": "sort a > /tmp/sorted; uniq /tmp/sorted; mkdir -p /tmp/w; cp a /tmp/w/a"},
        {"shell": "make >> /var/log/make.log 2>/srv/errors; date | tee -a ~/log"},
        {"shell": "HF_HOME=~/.cache/hf python a.py"},
        {"type": "container", "image": "a@sha256:" + "0" * 64, "command": ["cat", "/data/a"]},
    ],
)
def test_other_commands_are_accepted(keys):
    assert read(keys).cache


def test_a_stored_command_keeps_running():
    assert read(READS, is_stored=True).cache


@pytest.mark.parametrize(
    ("of_step", "of_pipeline", "status"), [([], [], 422), ([CODE], [], 200), ([], [CODE], 200)]
)
def test_a_step_is_refused_at_saving(served, of_step, of_pipeline, status):
    step = READS | {"cache": "1h", "ignore": of_step}
    pipeline = {"name": "p", "jobs": {"s": step}, "ignore": of_pipeline}
    assert served.api("PUT", "/pipelines/p", pipeline).status == status
