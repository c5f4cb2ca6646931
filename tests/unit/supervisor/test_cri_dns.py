"""The DNS settings that containerd's containers get from the machine's files."""

import pytest

from actors.backends.cri import dns
from actors.backends.cri.messages import Dns

LOCAL = "".join(
    f"nameserver {each}\n" for each in ("127.0.0.53", "::1", "::", "fe80::1%2", "x", "")
)


@pytest.mark.parametrize(
    ("files", "expected"),
    [
        ({"a": LOCAL}, None),
        ({"a": LOCAL, "c": "nameserver 192.0.2.2"}, Dns(("192.0.2.2",))),
        ({"a": f"{LOCAL}nameserver 192.0.2.1", "b": "nameserver 192.0.2.2"}, Dns(("192.0.2.1",))),
        ({"a": "nameserver fd00::1\nnameserver 169.254.0.1"}, Dns(("169.254.0.1", "fd00::1"))),
        (
            {"a": "nameserver 192.0.2.1#x\ndomain a\nsearch b c ; d\noptions debug\noptions edns0"},
            Dns(("192.0.2.1",), ("b", "c"), ("debug", "edns0")),
        ),
    ],
)
def test_the_first_file_with_a_reachable_server_counts(tmp_path, monkeypatch, files, expected):
    monkeypatch.setattr(dns, "_FILES", [tmp_path / name for name in "abc"])
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    assert dns.container_dns() == expected
