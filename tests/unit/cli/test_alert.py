"""`jobctl alert`."""

from types import SimpleNamespace

import pytest

from actors.core.store.txn import Txn
from actors.core.trigger import Sent, sent
from actors.model import keys
from actors.model.codec import encode
from actors.model.health import HealthFinding, HealthRecord


def test_a_refused_alert_leaves_no_secret(jobctl, served, monkeypatch):
    monkeypatch.setattr("actors.limits.ALERT_DESTINATIONS", 0)
    assert jobctl("alert", "add", "phone", "json://127.0.0.1").code
    assert not _secrets(served)


def test_a_new_alert_replaces_no_secret(jobctl, served):
    octets = {"Content-Type": "application/octet-stream"}
    served.api("PUT", "/secrets/alert-phone", b"precious", headers=octets)
    before = served.api("GET", "/secrets").json["items"]
    refused = jobctl("alert", "add", "phone", "json://127.0.0.1", code=64)
    assert "`jobctl secret delete alert-phone`" in refused.err
    assert served.api("GET", "/secrets").json["items"] == before
    assert not served.api("GET", "/hooks").json["items"]


def _add(served, name, secret):
    served.api(
        "PUT",
        f"/secrets/{secret}",
        b"json://127.0.0.1",
        headers={"Content-Type": "application/octet-stream"},
    )
    assert served.api("PUT", f"/hooks/{name}", {"alert": {"to": {"secret": secret}}}).status < 300


def _secrets(served):
    return [each["name"] for each in served.api("GET", "/secrets").json["items"]]


@pytest.mark.parametrize("group", ["alert", "hook"])
def test_deleting_an_alert_leaves_no_secret(jobctl, served, group):
    _add(served, "phone", "alert-phone")
    assert jobctl("alert", "list", "-o", "name").out == b"alert/phone\n"
    jobctl(group, "delete", "phone", code=0)
    assert (jobctl("alert", "list", "-o", "name").out, _secrets(served)) == (b"", [])


def test_a_secret_stays_if_it_is_shared_or_not_the_alerts_own(jobctl, served):
    _add(served, "phone", "alert-phone")
    _add(served, "second", "alert-phone")
    assert "secret/alert-phone stays" in jobctl("alert", "delete", "phone").err
    jobctl("alert", "delete", "second", code=0)
    assert _secrets(served) == ["alert-phone"]


def test_another_hook_is_no_alert(jobctl, served):
    job = {"name": "clean", "type": "command", "cmd": "true"}
    served.api("PUT", "/hooks/clean", {"on": "disk:full", "job": job})
    assert jobctl("alert", "list", "-o", "name").out == b""
    jobctl("alert", "delete", "clean", code=66)
    assert served.api("GET", "/hooks/clean").status == 200


def test_the_api_deletes_the_secret_too_unless_a_job_needs_it(served):
    for name in ("phone", "shared"):
        _add(served, name, f"alert-{name}")
    job = {"name": "a", "type": "command", "cmd": "true", "trigger": {"every": "1h"}}
    served.api("POST", "/jobs", job | {"environment": {"URL": {"secret": "alert-shared"}}})
    assert [served.api("DELETE", f"/hooks/{each}").status for each in ("phone", "shared")] == [
        204
    ] * 2
    assert _secrets(served) == ["alert-shared"]


_STEP = {
    "type": "command",
    "cmd": "true",
    "environment": {"URL": {"secret": "alert-phone"}},
}
_WEBHOOK = {"path": "a", "auth": {"scheme": "github", "secret": "alert-phone"}}


@pytest.mark.parametrize(
    ("path", "spec"),
    [
        ("/pipelines/a", {"name": "a", "jobs": {"a": _STEP}}),
        ("/triggers/a", {"webhook": _WEBHOOK, "emit": "a"}),
    ],
)
def test_a_secret_stays_for_a_pipeline_or_a_webhook(served, path, spec):
    _add(served, "phone", "alert-phone")
    assert served.api("PUT", path, spec).status < 300
    assert served.api("DELETE", "/hooks/phone").status == 204
    assert _secrets(served) == ["alert-phone"]


def test_only_an_admin_deletes_the_secret(served):
    _add(served, "phone", "alert-phone")
    token = served.do(served.node.mint, "read", "write")
    assert served.api("DELETE", "/hooks/phone", token=token).status == 204
    assert _secrets(served) == ["alert-phone"]


@pytest.mark.parametrize(
    ("status", "said"), [(200, "was delivered"), (0, "was not delivered: no route")]
)
def test_a_test_message_is_awaited(jobctl, served, monkeypatch, status, said):
    def respond(_):
        [(key, _)] = served.node.state.scan(keys.DELIVERIES)
        txn = sent(served.node.state, key, Sent(status, "no route", 1), now_ms=1)
        served.do(served.node.commit, txn)

    _add(served, "phone", "alert-phone")
    monkeypatch.setattr(
        "jobd.cli.triggers.hook.time", SimpleNamespace(monotonic=int, sleep=respond)
    )
    done = jobctl("alert", "test", "phone")
    assert (said in done.err, done.code == 0) == (True, status == 200)


def test_the_status_lists_broken_hooks(jobctl, served):
    for name in ("clean", "fine"):
        job = {"name": name, "type": "command", "cmd": "true"}
        served.api("PUT", f"/hooks/{name}", {"on": "disk:full", "job": job})
    health = encode(HealthRecord(problem=HealthFinding("failed", 1, "exit code 3")))
    served.do(served.node.commit, Txn((), ((keys.health(keys.hook("clean")), health),)))
    _, row = jobctl("status").text.partition("\n\n")[0].splitlines()
    assert row.split()[:2] == ["hook/clean", "failed"] and row.endswith("exit code 3")
