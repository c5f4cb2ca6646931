"""The value of a Docker flag becomes the keys with the same effect, or has no counterpart."""

from __future__ import annotations

from actors.core.docker import values
from actors.core.docker.values import gpus, mount, network, restart, tmpfs, ulimit
from tests.unit.tables import cases

BIND = {"source": "/a", "target": "/b"}


@cases(
    {
        "an unlisted value": (values.only(always={}), "never", None),
        "no whole number": (values.integer, "1.5", None),
        "no number": (values.decimal, "1e3", None),
        "a size in powers of 1024": (values.size, "2gb", "2GiB"),
        "no size": (values.size, "big", None),
        "the default network": (network, "default", {"network": "bridge"}),
        "a named network": (network, "shop", {"network": "shop"}),
        "the network of a container": (network, "container:db", None),
        "an index among the GPUs": (gpus, "device=GPU-1,0", None),
        "no restart": (restart, "no", {}),
        "restarts come after the first attempt": (
            restart,
            "on-failure:2",
            {"retry": {"max_attempts": 3}},
        ),
        "another policy": (restart, "always:2", None),
        "one amount": (ulimit, "memlock=-1", {"ulimits": {"memlock": {"soft": -1, "hard": -1}}}),
        "two amounts": (ulimit, "stack=1:2", {"ulimits": {"stack": {"soft": 1, "hard": 2}}}),
        "a limit of all jobs": (ulimit, "nofile=9:9", {"limits": {"nofile": 9}}),
        "which has one amount": (ulimit, "nofile=8:9", None),
        "another limit": (ulimit, "rtprio=9", None),
        "a tmpfs": (tmpfs, "/t:rw,size=1m", {"tmpfs": {"/t": "1MiB"}}),
        "a tmpfs with more options": (tmpfs, "/t:exec,size=1m", None),
        "a mounted tmpfs": (mount, "type=tmpfs,dst=/t,tmpfs-size=1m", {"tmpfs": {"/t": "1MiB"}}),
        "a tmpfs without a size": (mount, "type=tmpfs,dst=/t", None),
        "a volume with a size": (mount, "dst=/t,tmpfs-size=1m", None),
        "a folder": (mount, "type=bind,src=/a,dst=/b", {"volumes": [BIND]}),
        "a read-only one": (
            mount,
            "type=bind,src=/a,dst=/b,ro",
            {"volumes": [BIND | {"read_only": True}]},
        ),
        "another type of mount": (mount, "type=image,src=/a,dst=/b", None),
    }
)
def test_a_value(translate, text, expected):
    try:
        assert translate(text) == expected
    except values.NoCounterpartError:
        assert expected is None
