"""Credentials stay at home, and JobD asks about a file whose name only suggests them."""

from __future__ import annotations

import io
import re
from pathlib import Path

import pytest

from actors.errors import InvalidInput
from jobd.client import Client
from jobd.files.answers import Unanswered
from jobd.files.doubtful_files import InDoubt
from jobd.files.sources import prepare, with_sets
from tests.unit.files.local_files import landed, write
from tests.unit.files.repositories import commit, needs_git, repository

EXACT = {"prod.env", "credentials.json", "token.json", "kaggle.json", "rclone.conf", ".pgpass"}
EXACT |= {".streamlit/secrets.toml"}
LIKELY = ["id_to_token.json", "a/creds.yaml", "#[1] *_token.txt", "client_secret_1.apps.json"]
# From the layouts of Hugging Face models, Django, Flask, Node.js, Rails, Helm and Go.
ORDINARY = """
    tokenizer.json tokenizer_config.json tokenizer.model added_tokens.json special_tokens_map.json
    tokens.txt vocab.txt token_counts.csv token2id.json token_ids.npy secrets.py client_secret.py
    credentials.py tokens.py password_reset.html passwords.csv .env.example example.env
    templates/registration/password_reset_subject.txt app/templates/email/reset_password.txt
    auth/common-passwords.txt.gz rest_framework/authtoken/models.py package-lock.json next-env.d.ts
    src/token/index.ts app/reset-password/page.tsx locales/en/password.json design-tokens.json
    messages/de/forgot-password.json config/credentials.yml.enc chart/templates/secret.yaml
    k8s/service-account.yaml .github/workflows/rotate-secrets.yml secrets.example.json
    token/token.go secrets/__init__.py .secrets.baseline
""".split()  # noqa: SIM905 - a list would take forty lines
DOCKERFILE = {"Dockerfile": "FROM a\nCOPY . ."}


def built(top):
    def paths(source):
        return [entry.path for entry in prepare(source).packed.entries if entry.kind == "file"]

    return with_sets({"type": "container", "build": "."}, top, paths)["build"]["set"]


def sent(top):
    return landed({"files": ["."]}, top)


def named(top):
    return [path.removeprefix("top/") for path in landed({"files": ["top"]}, top.parent)]


WAYS = pytest.mark.parametrize("way", [sent, named, built])


@pytest.fixture
def top(tmp_path):
    write(tmp_path / "top", DOCKERFILE)
    return tmp_path / "top"


def answer(refusal, index):
    *lines, file = re.findall("`(.+?)`", refusal.lines[index])
    with Path(file).open("a") as opened:
        opened.writelines(f"{line}\n" for line in lines)


@WAYS
def test_exact_names_stay_behind_unless_git_tracks_them(top, way):
    write(top, dict.fromkeys({*EXACT, ".env"}, "1"))
    assert way(top) == ["Dockerfile"]


@needs_git
@WAYS
def test_of_the_tracked_files_only_the_certain_names_stay_behind(top, way):
    commit(repository(top, dict.fromkeys({*EXACT, *LIKELY, ".env", "a.pem"}, "1")), ".")
    assert set(way(top)) == {*EXACT, *LIKELY, "Dockerfile"}


@WAYS
def test_ordinary_projects_meet_no_question(top, way):
    write(top, dict.fromkeys(ORDINARY, "1"))
    assert set(way(top)) == {*ORDINARY, "Dockerfile"}


@WAYS
@pytest.mark.parametrize("is_sent", [True, False])
def test_a_likely_name_is_refused_with_a_line_for_each_answer(top, way, is_sent):
    write(top, dict.fromkeys(LIKELY, "1"))
    with pytest.raises(Unanswered, match="id_to_token") as refused:
        way(top)
    answer(refused.value, 0 if is_sent else 1)
    assert set(way(top)) - {"Dockerfile", ".jobdignore"} == (set(LIKELY) if is_sent else set())


@pytest.mark.parametrize("way", [named, built])
@pytest.mark.parametrize("path", ["id_to_token.json", "secrets/db_password.txt"])
def test_ignoring_a_likely_name_in_git_is_no_answer_where_git_does_not_decide(top, way, path):
    write(top, {".gitignore": "*.json\nsecrets/", path: "1"})
    with pytest.raises(Unanswered) as refused:
        way(top)
    answer(refused.value, 0)
    assert path in way(top)


@WAYS
def test_packages_folders_and_links_may_have_such_names(top, way):
    paths = {"lib/site-packages/a/token.json", "prod.env/settings.py"}
    write(top, dict.fromkeys(paths, "1"))
    (top / "creds.json").symlink_to("Dockerfile")
    assert set(way(top)) == {*paths, "Dockerfile"}


@pytest.mark.parametrize(
    ("ignored", "line"), [("secrets/", "/secrets/"), ("", "/secrets/db_password.txt")]
)
def test_a_folder_is_in_doubt_as_a_whole_if_git_ignores_it(top, ignored, line):
    write(top, {".gitignore": ignored, "secrets/db_password.txt": "1"})
    with pytest.raises(Unanswered) as refused:
        built(top)
    assert re.findall("`(.+?)`", refused.value.lines[1])[:-1] == [line]


def test_naming_a_folder_answers_only_for_that_folder(top):
    write(top, {"a/secrets/db_password.txt": "1", "a/.ssh/creds.json": "1", "b/notes": "1"})
    with pytest.raises(Unanswered, match="db_password"):
        landed({"files": ["a", {"source": "b", "target": "a/secrets"}]}, top)
    assert len(set(landed({"files": ["a", "a/secrets", "a/.ssh"]}, top))) == 2


@pytest.mark.parametrize("name", ["prod.env", "a.pem"])
def test_a_pattern_for_their_suffix_sends_credentials(top, name):
    write(top, {name: "1", ".jobdignore": f"!*{Path(name).suffix}"})
    assert name in sent(top)


@pytest.mark.parametrize(("count", "prompts"), [(4, 4), (5, 1)])
def test_many_files_get_one_prompt(top, count, prompts):
    names, asked = [f"{n}_token.json" for n in range(count)], []
    InDoubt(top, ["creds.json"]).settle(asked.append)
    asked.clear()
    InDoubt(top, names).settle(asked.append)
    assert len(asked) == prompts
    lines = (top / ".jobdignore").read_text().splitlines()
    assert lines == [f"/{name}" for name in ("creds.json", *names)]


def test_the_name_of_your_current_folder_is_no_answer(tmp_path):
    write(tmp_path / "secrets", {"creds.json": "1"})
    with pytest.raises(Unanswered):
        sent(tmp_path / "secrets")


@needs_git
def test_jobdignore_keeps_no_tracked_file_from_a_build(top):
    commit(repository(top, {"creds.json": "1", ".jobdignore": "creds.json"}), ".")
    assert "creds.json" in built(top)


def test_an_answer_that_cannot_be_saved_is_an_error(top):
    with pytest.raises(InvalidInput, match="can't be saved"):
        InDoubt(top / "gone", ["creds.json"]).settle(bool)


def test_a_file_that_you_name_is_sent(top):
    write(top, {"a/creds.json": "1", "a/token.json": "1", "secrets/db_password": "1"})
    files = ["a/creds.json", "a/token.json"]
    assert set(files) <= set(landed({"files": ["a", *files]}, top))
    assert landed({"files": ["secrets"]}, top) == ["secrets/db_password"]
    write(top, {"Dockerfile": "COPY a/creds.json a/token.json secrets /"})
    assert {*files, "secrets/db_password"} <= set(built(top))


def test_a_job_is_not_asked_about_the_files_that_it_got(top, monkeypatch):
    write(top, {"creds.json": "1"})
    monkeypatch.setenv("JOBD_JOB_ID", "0" * 26)
    assert "creds.json" in sent(top)


def test_a_program_is_refused(top, served, monkeypatch):
    write(top, {"creds.json": "1", "requirements.txt": ""})
    monkeypatch.chdir(top)
    with Client(served.url, token=served.token) as client, pytest.raises(Unanswered):
        client.submit({"name": "a", "type": "command", "cmd": "true", "project": "."})


@pytest.mark.parametrize("option", ["--send", "--project", "--workspace"])
def test_a_terminal_asks_once(top, jobctl, monkeypatch, option):
    write(
        top, {"creds.json": "1", "id_to_token.json": "1", ".jobdignore": "*.log".encode("utf-16")}
    )
    write(top, {"requirements.txt": ""})
    monkeypatch.chdir(top)
    run = ("run", "-d", option, ".", "--", "true")
    refusal = jobctl(*run)
    assert refusal.code and "`!/creds.json`" in refusal.err.splitlines()[1]
    monkeypatch.setattr("jobd.cli.specs.sent_files.is_attended", lambda: True)
    monkeypatch.setattr("sys.stdin", io.StringIO("n\ny\n"))
    jobctl(*run, code=0)
    assert "credentials" not in jobctl(*run, code=0).err
    assert (top / ".jobdignore").read_text() == "*.log\n/creds.json\n!/id_to_token.json\n"
