"""Credentials of all kinds against the real API server, and the problems that it reports."""

import asyncio
import json
import subprocess
import sys
from datetime import UTC, datetime, timedelta
from pathlib import Path

import pytest
import yaml

from actors.core.supervisor.pools.kubernetes import KubernetesSettings
from actors.runners.job_supervisor.pools.errors import PoolError
from actors.runners.job_supervisor.pools.kubernetes import access
from tests.integration.node_process import until
from tests.unit.kubernetes.kubeconfigs import plugin, write

pytestmark = pytest.mark.timeout(400)


def write_kubeconfig(path, cluster, user, **server):
    config = yaml.safe_load(cluster.kubeconfig.read_text())
    config["users"][0]["user"] = user
    config["clusters"][0]["cluster"] |= server
    path.write_text(yaml.safe_dump(config))
    return str(path)


def token_of(cluster, account="jobd"):
    return cluster.kubectl("create", "token", account).strip()


def test_a_client_certificate_with_relative_paths_works(hold, cluster):
    holder = hold(kubeconfig=str(cluster.directory / "admin.conf"), namespace="jobd")
    assert holder.end_of(holder.run("echo 1 >$JOBD_OUTPUT")).code == 0


def test_a_wrong_token_is_reported_until_its_file_is_corrected(hold, cluster, tmp_path):
    (tmp_path / "token").write_text("wrong")
    holder = hold(kubeconfig=write_kubeconfig(tmp_path / "config", cluster, {"tokenFile": "token"}))
    assert "wrong or has expired" in holder.await_problem("credential")
    (tmp_path / "token").write_text(token_of(cluster) + "\n")
    holder.await_problem("")


def test_a_plugin_runs_again_only_when_its_token_expires(hold, cluster, tmp_path):
    version = "client.authentication.k8s.io/v1"
    for name, life in (("first", timedelta(seconds=1)), ("next", timedelta(hours=1))):
        expiry = f"{datetime.now(UTC) + life:%Y-%m-%dT%H:%M:%SZ}"
        status = {"token": token_of(cluster), "expirationTimestamp": expiry}
        printed = {"apiVersion": version, "kind": "ExecCredential", "status": status}
        (tmp_path / name).write_text(json.dumps(printed))
    script = "echo >>runs; cat first; cp next first"
    user = {"exec": {"apiVersion": version, "command": "sh", "args": ["-c", script]}}
    holder = hold(kubeconfig=write_kubeconfig(tmp_path / "config", cluster, user))
    until(lambda: (tmp_path / "runs").exists() and (tmp_path / "runs").read_text() == "\n\n")
    assert holder.end_of(holder.run("sleep 12")).code == 0
    assert (tmp_path / "runs").read_text() == "\n\n"


def test_missing_permissions_are_named(hold, cluster, tmp_path):
    cluster.kubectl("create", "serviceaccount", "weak")
    cluster.kubectl("create", "role", "weak", "--verb=*", "--resource=pods,secrets,events,leases")
    cluster.kubectl("create", "rolebinding", "weak", "--role=weak", "--serviceaccount=jobd:weak")
    user = {"token": token_of(cluster, "weak")}
    holder = hold(kubeconfig=write_kubeconfig(tmp_path / "config", cluster, user))
    assert "lacks get pods/log, create pods/exec, get pods/exec in" in holder.await_problem(
        "credential"
    )


def test_a_permission_that_is_taken_away_is_reported(holder, cluster):
    removal = [{"op": "remove", "path": "/rules/0/verbs/0"}]
    cluster.kubectl("patch", "role/jobd", "--type=json", "-p", json.dumps(removal))
    try:
        key = holder.run("true")
        assert "lacks create pods in" in holder.await_problem("credential")
    finally:
        cluster.kubectl("apply", "-f", cluster.directory / "jobd.yaml")
    assert holder.end_of(key).code == 0


def test_a_wrong_namespace_authority_or_port_is_explained(hold, cluster, tmp_path):
    admin = str(cluster.directory / "admin.conf")
    assert "doesn't exist" in hold(kubeconfig=admin, namespace="none").await_problem("unusable")
    assert "lacks any permissions" in hold(namespace="none").await_problem("credential")
    misnamed = write_kubeconfig(tmp_path / "a", cluster, {}, **{"tls-server-name": "other"})
    assert "can't be verified" in hold(kubeconfig=misnamed).await_problem("credential")
    closed = write_kubeconfig(tmp_path / "b", cluster, {}, server="https://127.0.0.1:6444")
    assert "can't be reached" in hold(kubeconfig=closed).await_problem("unreachable")


def test_a_node_in_a_pod_uses_the_token_of_its_service_account(cluster):
    """The process gets the files and the variables that a kubelet gives to a Pod."""
    script = """
        mount -t tmpfs none /run; mkdir -p $D; cp "$1" $D/ca.crt
        printf jobd >$D/namespace; printf %s "$2" >$D/token; exec "$3" -c "$4"
    """
    program = (
        "import pathlib; from tests.environments.kubernetes.holder import Holder;"
        "print(Holder({'in_cluster': True}, pathlib.Path(), 'inside').open().await_problem(''))"
    )
    variables = ["KUBERNETES_SERVICE_HOST=127.0.0.1", "KUBERNETES_SERVICE_PORT=6443"]
    variables += ["D=/var/run/secrets/kubernetes.io/serviceaccount"]
    given = [cluster.directory / "ca.crt", token_of(cluster), sys.executable, program]
    command = ["env", *variables, "unshare", "--mount", "sh", "-ec", script, "sh", *given]
    assert subprocess.check_output(command, text=True) == "v1.34.3\n"


def test_a_plugin_that_hangs_is_killed(tmp_path, monkeypatch):
    monkeypatch.setattr(access, "_HELPER_S", 15)
    path = write(tmp_path / "config", plugin("echo $$ >pid; exec sleep 600"))
    with pytest.raises(PoolError, match="didn't finish within"):
        asyncio.run(access.read_access(KubernetesSettings(kubeconfig=path)))
    until(lambda: not Path(f"/proc/{int((tmp_path / 'pid').read_text())}/exe").exists())
