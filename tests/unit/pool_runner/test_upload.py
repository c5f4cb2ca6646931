"""The code that a pool gets from its holder."""

from actors.runners.job_supervisor.pools import upload


def test_a_package_that_only_older_pythons_need_may_be_missing(monkeypatch):
    monkeypatch.setattr(upload, "CLIENT_PACKAGES", {"absent": "absent", "pykka": "pykka"})
    assert any(name.endswith("pykka/__init__.py") for name, _ in upload._client_files())
