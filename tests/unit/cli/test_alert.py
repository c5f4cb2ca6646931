"""`jobctl alert`."""

import pytest


def test_a_refused_alert_names_the_secret_that_holds_its_url(jobctl, served, monkeypatch):
    monkeypatch.setattr("actors.limits.ALERT_DESTINATIONS", 0)
    refused = jobctl("alert", "add", "phone", "json://127.0.0.1")
    assert refused.code and "`jobctl secret delete alert-phone`" in refused.err
    assert [each["name"] for each in served.api("GET", "/secrets").json["items"]] == ["alert-phone"]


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
    assert jobctl(group, "delete", "phone").code == 0
    assert (jobctl("alert", "list", "-o", "name").out, _secrets(served)) == (b"", [])


def test_a_secret_stays_if_it_is_shared_or_not_the_alerts_own(jobctl, served):
    _add(served, "phone", "alert-phone")
    _add(served, "second", "alert-phone")
    assert "the hook second uses it" in jobctl("alert", "delete", "phone").err
    assert jobctl("alert", "delete", "second").code == 0
    assert _secrets(served) == ["alert-phone"]


def test_another_hook_is_no_alert(jobctl, served):
    job = {"name": "clean", "type": "command", "cmd": "true"}
    served.api("PUT", "/hooks/clean", {"on": "disk:full", "job": job})
    assert jobctl("alert", "list", "-o", "name").out == b""
    assert jobctl("alert", "delete", "clean").code == 66
    assert served.api("GET", "/hooks/clean").status == 200
