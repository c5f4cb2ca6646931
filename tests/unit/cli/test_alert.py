"""`jobctl alert`."""


def test_a_refused_alert_names_the_secret_that_holds_its_url(jobctl, served, monkeypatch):
    monkeypatch.setattr("actors.limits.ALERT_DESTINATIONS", 0)
    refused = jobctl("alert", "add", "phone", "json://127.0.0.1")
    assert refused.code and "`jobctl secret delete alert-phone`" in refused.err
    assert [each["name"] for each in served.api("GET", "/secrets").json["items"]] == ["alert-phone"]
