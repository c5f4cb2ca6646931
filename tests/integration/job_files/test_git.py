"""A job's `files` can come from a Git repository."""

from __future__ import annotations

import json
import math
import os
import subprocess
import tempfile
from pathlib import Path

import pytest

from actors.backends.fetch.git import fetch_commit, resolve_ref
from actors.backends.fetch.session import Allowed
from actors.core.security.url_policy import parse_networks
from actors.errors import InvalidInput
from tests.integration.job_files.conftest import artifacts
from tests.integration.job_files.repository import served_repository
from tests.integration.node_process import running, until
from tests.support.jobctl import Jobctl

LOOPBACK = ("127.0.0.1/32", "::1/128")


@pytest.fixture
def repository(tmp_path):
    with served_repository(tmp_path / "app") as served:
        yield served


def fetched(url, ref="HEAD", networks=LOOPBACK):
    allowed, chunks = Allowed(parse_networks(networks), "download_networks"), {}
    with tempfile.TemporaryDirectory() as folder:
        commit, packed = fetch_commit(allowed, url, ref, Path(folder), chunks.__setitem__, bool)
    return commit, {each.path: chunks[each.chunks[0]] for each in packed.entries}


def test_a_tag_or_an_older_commit_has_all_of_its_files(repository):
    first = repository.commit({"a": "1", ".gitattributes": "a export-ignore"})
    repository.git("tag", "-am", "Release", "v1")
    repository.commit({"a": "2"})
    for ref in ("v1", first):
        commit, files = fetched(repository.url, ref)
        assert (commit, files["a"]) == (first, b"1")


@pytest.mark.limits("GIT_RESOLVE_S")
def test_a_ref_resolves_to_the_commit_that_a_fetch_gets(repository):
    repository.commit({"a": "1"})
    repository.git("tag", "-am", "Release", "v1")
    repository.commit({"a": "2"})
    repository.git("branch", "v1")
    allowed, url = Allowed(parse_networks(LOOPBACK), "download_networks"), repository.url
    assert resolve_ref(allowed, url, "v1", math.inf) == fetched(url, "v1")[0]
    assert not resolve_ref(allowed, url, "v1", 0)
    assert not resolve_ref(Allowed(parse_networks(()), "download_networks"), url, "v1", math.inf)


def test_the_rules_for_downloads_apply(repository):
    for url in (repository.url, repository.url.replace("http", "ssh")):
        with pytest.raises(InvalidInput, match="loopback address"):
            fetched(url, networks=())
    with pytest.raises(InvalidInput, match="expected a Git URL"):
        fetched(repository.folder.as_uri())
    with pytest.raises(InvalidInput, match="must not contain"):  # Git decodes a mirror's path
        fetched(repository.url.replace("/.git", "/%2e%2E/.git"), networks=())
    with pytest.raises(InvalidInput, match="301"):
        fetched(repository.url.replace("/.git", "/moved/.git"))
    assert repository.requests == 1


def test_files_are_never_missing_silently(repository):
    first = repository.commit({".gitattributes": "*.pt filter=lfs"})
    with pytest.raises(InvalidInput, match="LFS"):
        fetched(repository.url)
    repository.git("update-index", "--add", "--cacheinfo", f"160000,{first},vendor/lib")
    repository.commit({".gitattributes": "#"})
    with pytest.raises(InvalidInput, match="submodules"):
        fetched(repository.url)


@pytest.mark.skipif(not Path("/run/sshd").exists(), reason="needs an sshd that is ready to run")
def test_ssh_uses_the_machines_aliases_and_keys(repository, tmp_path, monkeypatch):
    key, known, authorized, config = (tmp_path / name for name in ("key", "known", "auth", "ssh"))
    subprocess.run(["ssh-keygen", "-q", "-t", "ed25519", "-N", "", "-f", key], check=True)
    public = key.with_suffix(".pub").read_text()
    sshd = f"/usr/sbin/sshd -i -f /dev/null -h {key} -oStrictModes=no"
    config.write_text(
        f"Host forge\nHostName localhost\nPort 2222\nUserKnownHostsFile {known}\n"
        f"IdentityFile {key}\nProxyCommand {sshd} -oAuthorizedKeysFile={authorized}\n"
    )
    monkeypatch.setenv("GIT_SSH_COMMAND", f"ssh -F {config}")
    url, commit = f"forge:{repository.folder}", repository.commit({"a": "1"})
    for file, line in ((known, f"[localhost]:2222 {public}"), (authorized, public)):
        with pytest.raises(InvalidInput) as refused:
            fetched(url)
        assert "the node's user" in refused.value.remedy
        file.write_text(line)
    assert fetched(url) == (commit, {"a": b"1"})
    repository.commit({"a": "2"})  # this server now refuses a request for the first commit
    assert fetched(url, commit) == (commit, {"a": b"1"})
    with pytest.raises(InvalidInput, match="no branch or tag"):
        fetched(url, "1" * 40)


def test_a_run_keeps_its_commit_across_a_push_and_a_restart(repository, tmp_path):
    first, seen = repository.commit({"a": "1"}), tmp_path / "seen"
    step = {"type": "command", "shell": f"cat a >> {seen}"}
    jobs = {"one": step, "ask": {"gate": {}, "needs": "one"}, "two": step | {"needs": "ask"}}
    url = repository.url.replace("localhost", "127.0.0.1")
    files = [{"git": url, "ref": "main"}]
    allowed = {"JOBD_CFG_EXECUTION__DOWNLOAD_NETWORKS": LOOPBACK[0]}
    with running(tmp_path / "data", environment=allowed) as node:
        node.call("PUT", "/pipelines/p", {"name": "p", "files": files, "jobs": jobs})
        run = "/runs/" + node.call("POST", "/pipelines/p/trigger", {})["run_id"]
        until(lambda: node.call("GET", run)["gates"])
        second = repository.commit({"a": "2"})
        node.stop()
        node.start()
        node.call("POST", f"{run}/gates/ask", {"approve": True})
        until(lambda: node.call("GET", run)["state"] == "succeeded")
        assert node.call("GET", run)["commits"] == {f"{url}#main": first}
        assert node.ended(node.submit(**step, files=files))["commits"] == {f"{url}#main": second}
        planned = node.call("GET", f"{run}/rerun?latest=true")["steps"][0]
        repository.git("reset", "--hard", first)
        assert node.call("GET", f"{run}/rerun?latest=true")["steps"][0]["kept"]
        assert planned["reason"] == "its Git commit changed"
        again = "/runs/" + node.call("POST", f"{run}/rerun", {"latest": True})["run_id"]
        until(lambda: node.call("GET", again)["state"] == "succeeded")
    assert seen.read_text() == "112"


def test_a_module_that_was_applied_from_a_clone_follows_the_branch(repository, tmp_path):
    (repository.folder / "jobs").mkdir()
    seen, clone = tmp_path / "seen", tmp_path / "clone"
    python = f"open({str(seen)!r}, 'a').write('%s ')"
    repository.commit({"jobs/train.py": python % "old", "a.js": "export const run = () => 0"})
    url = repository.url.replace("localhost", "127.0.0.1")
    repository.git("clone", url, str(clone))
    (clone / "untracked.py").write_text(python % "local")
    files = [{"git": url, "ref": "main"}]
    jobs = {
        "train": {"type": "python", "module": "jobs/train.py"},
        "local": {"type": "python", "module": "untracked.py", "needs": "train"},
        "script": {"type": "js", "module": "a.js", "files": files},
    }
    spec = {"name": "p", "files": files, "jobs": jobs, "outputs": {"js": "${steps.script.output}"}}
    (file := clone / "p.json").write_text(json.dumps(spec))
    allowed = {"JOBD_CFG_EXECUTION__DOWNLOAD_NETWORKS": LOOPBACK[0]}
    with running(tmp_path / "data", environment=allowed) as node:
        said = Jobctl(os.environ | {"JOBD_DATA": str(node.data)})("apply", "-f", file, code=0).err
        assert "this machine's untracked.py" in said and "train.py comes from Git" in said
        assert "[module_not_from_git]" in said
        repository.commit({"jobs/train.py": python % "new", "a.js": "export const run = () => 1"})
        run = "/runs/" + node.call("POST", "/pipelines/p/trigger", {})["run_id"]
        until(lambda: node.call("GET", run)["state"] in ("succeeded", "failed"))
        assert node.call("GET", run)["outputs"] == {"js": 1}
    assert seen.read_text() == "new local "


def test_a_cached_result_lasts_until_the_next_push(repository, tmp_path):
    repository.commit({"a": "1"})
    seen, url = tmp_path / "seen", repository.url.replace("localhost", "127.0.0.1")
    files = [{"git": url, "ref": "main"}]
    step = {"type": "command", "shell": f"cat a >> {seen}", "artifacts": ["a"], "cache": "7d"}
    jobs = {"one": step, "two": step | {"needs": "one", "cache": {"ttl": "7d", "version": 1}}}
    allowed = {"JOBD_CFG_EXECUTION__DOWNLOAD_NETWORKS": LOOPBACK[0]}
    with running(tmp_path / "data", environment=allowed) as node:

        def after_a_run():
            run = "/runs/" + node.call("POST", "/pipelines/p/trigger", {})["run_id"]
            until(lambda: node.call("GET", run)["state"] == "succeeded")
            return seen.read_text()

        node.call("PUT", "/pipelines/p", {"name": "p", "files": files, "jobs": jobs})
        assert (after_a_run(), after_a_run()) == ("11", "11")
        repository.commit({"a": "2"})
        assert (after_a_run(), after_a_run()) == ("1122", "1122")

        first, hit = (node.ended(node.submit(name="j", **step, files=files)) for _ in range(2))
        assert (first["reason"], hit["reason"]) == ("exit", "cached")
        assert artifacts(node, hit["id"]) == {"a": b"2"}
        assert first["id"] in str(node.call("GET", f"/jobs/{hit['id']}/explain")["reasons"])
        until(lambda: not list(node.data.glob(f"work/{hit['id']}*")))
        node.call("DELETE", f"/jobs/{first['id']}")
        assert node.ended(node.submit(name="j", **step, files=files))["reason"] == "exit"
