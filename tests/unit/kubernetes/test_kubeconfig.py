"""Kubeconfig files as people have them. Nothing here connects to a server."""

import base64
import json
import sys

import pytest

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.errors import PoolError
from actors.runners.job_supervisor.pools.kubernetes.kubeconfig import access_of
from tests.unit.kubernetes.kubeconfigs import SERVER, plugin, write


@pytest.fixture
def read(tmp_path, monkeypatch):
    monkeypatch.setattr("logging.root.handlers", [])
    return lambda kubeconfig, **keys: access_of(
        KubernetesSettings(kubeconfig=kubeconfig, **keys), str(tmp_path)
    )


@pytest.mark.slow
def test_a_list_of_files_is_merged_and_each_has_its_own_relative_paths(read, tmp_path):
    user = {"client-certificate": "me.crt", "client-key-data": base64.b64encode(b"KEY").decode()}
    cluster = {"server": f"{SERVER}/prefix/", "certificate-authority": "ca.crt"}
    paths = [write(tmp_path / "a/config"), "/absent", write(tmp_path / "b/c", user, cluster, "two")]
    (tmp_path / "b/me.crt").write_text("ME")
    (tmp_path / "b/ca.crt").write_text("CA")
    two = read(":".join(paths), context="two")
    assert (two.server, two.namespace) == (f"{SERVER}/prefix", "two")
    assert (two.certificate, two.authority, two.authorization) == ("ME\nKEY", "CA", "")
    one = read(":".join(paths), context="one", namespace="mine")
    assert (one.authorization, one.namespace) == ("Bearer one", "mine")
    with pytest.raises(PoolError, match="set the pool's `context` to one of: one, two"):
        read(":".join(paths))


@pytest.mark.slow
@pytest.mark.parametrize(
    ("status", "expected"),
    [
        ({"token": "t", "expirationTimestamp": None}, ("Bearer t", "")),
        ({"token": None, "clientCertificateData": "C", "clientKeyData": "K"}, ("", "C\nK")),
    ],
)
def test_the_null_fields_of_a_plugin_count_as_absent(read, tmp_path, status, expected):
    printed = {"apiVersion": "client.authentication.k8s.io/v1", "kind": "ExecCredential"}
    user = plugin(f"echo '{json.dumps(printed | {'status': status})}'")
    access = read(write(tmp_path / "config", user))
    assert (access.authorization, access.certificate) == expected


def test_no_token_is_sent_in_clear(read, tmp_path):
    path = write(tmp_path / "config", cluster={"server": "http://cluster.invalid"})
    assert read(path).authorization == ""


@pytest.mark.parametrize(
    ("user", "cluster", "problem", "text"),
    [
        (None, {"insecure-skip-tls-verify": True}, "unusable", "no `server`"),
        (None, {"server": SERVER, "certificate-authority": "gone"}, "unusable", "does not exist"),
        (None, {"server": SERVER, "proxy-url": "socks5://proxy.invalid"}, "unusable", "SOCKS"),
        ({"token": "t", "as": "admin"}, None, "unusable", "has `as`"),
        (plugin("echo log in first >&2; exit 1"), None, "credential", "log in first"),
    ],
)
def test_a_file_that_cannot_be_used_is_explained(read, tmp_path, user, cluster, problem, text):
    with pytest.raises(PoolError, match=text) as caught:
        read(write(tmp_path / "config", user, cluster))
    assert caught.value.problem == problem


def test_nothing_falls_back_to_the_users_own_cluster(read, tmp_path, monkeypatch):
    monkeypatch.setenv("HOME", str(tmp_path))
    monkeypatch.setenv("KUBECONFIG", write(tmp_path / ".kube/config"))
    monkeypatch.delenv("KUBERNETES_SERVICE_HOST", raising=False)
    for path in ("", str(tmp_path / "absent")):
        with pytest.raises(PoolError, match="doesn't exist"):
            read(path)
    with pytest.raises(PoolError, match="run the node in a Pod"):
        read("", in_cluster=True)


@pytest.mark.parametrize("text", ["", "[]", "token: swordfish: [", "contexts: 1", "users: []"])
def test_a_broken_file_is_named_but_not_quoted(read, tmp_path, text):
    (tmp_path / "config").write_text(text)
    with pytest.raises(PoolError, match="check that kubectl works") as caught:
        read(str(tmp_path / "config"))
    assert "swordfish" not in str(caught.value)


def test_a_missing_library_is_named(read, monkeypatch):
    monkeypatch.setitem(sys.modules, "kubernetes.config.kube_config", None)
    with pytest.raises(PoolError, match=r"pip install 'jobd-cluster\[kubernetes\]'"):
        read("/any")
