"""The changes to a laptop's relative volumes come home from any engine, and from a Pod."""

from __future__ import annotations

import pytest

from tests.integration.containers.engines import IMAGE
from tests.integration.job_files.conftest import artifacts
from tests.support.jobctl import Laptop

_WRITES = """set -e; echo job >>/out/log; echo job >/out/new; echo job >>/etc/a.db
echo job >/empty/r
mkdir -p model .venv .cache/uv; touch .venv/a .cache/uv/CACHEDIR.TAG .cache/uv/a; cat /data/a key
echo job | tee model/w inner/deep 'a b*' old; touch -t 202001010000 old; ln -s w model/best"""


def files_in(folder):
    paths = (path.relative_to(folder).as_posix() for path in folder.rglob("*") if path.is_file())
    return sorted(path for path in paths if not path.startswith(".jobd-replaced/"))


def contents_of(folder):
    return {path: (folder / path).read_text() for path in files_in(folder)}


class VolumeScenarios:
    """A subclass gives the flags that place its jobs."""

    placement: tuple[str, ...] = ()

    @pytest.fixture
    def run(self, node, tmp_path):
        def run(*flags, script, code=0):
            words = "run", "--image", IMAGE, *self.placement, *flags, "--", "sh", "-c", script
            return Laptop(node, tmp_path)(*words, code=code).err

        return run

    @pytest.mark.parametrize("app", ["/app", "/jobd/work"])
    def test_new_and_changed_files_come_home(self, node, run, tmp_path, app):
        mine = dict.fromkeys(("res/log", "data/a", "a.db", "b/a", "code"), "mine\n")
        for path, text in mine.items():
            (tmp_path / path).parent.mkdir(exist_ok=True)
            (tmp_path / path).write_text(text)
        (tmp_path / "none").mkdir()
        node.call("PUT", "/secrets/key", b"swordfish", {"Content-Type": "application/octet-stream"})
        volumes = f".:{app}", "./res:/out", "./data:/data:ro", "./a.db:/etc/a.db", "./none:/empty"
        flags = [word for each in (*volumes, f"./b:{app}/inner") for word in ("-v", each)]
        secret = f"files=[{{secret: key, target: {app}/key}}]"
        said = run(*flags, "-w", app, "--set", secret, "--get", "model", script=_WRITES)
        assert "warning" not in said and "keeps" not in said, said
        new = "res/new", "none/r", "model/w", "model/best", "b/deep", "a b*", "old"
        changed = dict.fromkeys(("res/log", "a.db"), "mine\njob\n")
        assert contents_of(tmp_path) == mine | dict.fromkeys(new, "job\n") | changed

    def test_a_new_file_that_is_rewritten_at_once_comes_home_alone(self, run, tmp_path):
        for name in ("edited", "same"):
            (tmp_path / name).write_text("old")
        (tmp_path / "link").symlink_to("same")
        said = run("-v", ".:/o", script="printf new >/o/edited")
        assert (tmp_path / "edited").read_text() == "new" and "(3 B)" in said, said

    @pytest.mark.parametrize("volume", [".:/app", "./model:/app/model"])
    def test_a_result_that_is_up_to_date_is_not_missing(self, run, tmp_path, volume):
        (tmp_path / "model").mkdir()
        flags = "-v", volume, "-w", "/app", "--get", "model"
        script = "test -e model/w || echo step >>model/w"
        assert "warning" not in (said := run(*flags, script=script)), said
        assert "[unwritten_artifacts]" in run(*flags, script=script)
        assert contents_of(tmp_path) == {"model/w": "step\n"}

    def test_a_failure_brings_its_changes_too(self, run, tmp_path):
        run("-v", ".:/out", script="echo job >/out/r; exit 3", code=3)
        assert contents_of(tmp_path) == {"r": "job\n"}

    def test_a_resumable_job_brings_only_its_changes(self, node, run, tmp_path):
        (tmp_path / "code").write_text("mine")
        script = "test -e first && touch second && exit; touch first; sleep 1; false"
        flags = "--resumable", "--retries", "1", "-v", ".:/jobd/work", "-w", "/jobd/work"
        run(*flags, script=script)
        assert files_in(tmp_path) == ["code", "first", "second"]
        job_id = node.call("GET", "/jobs?limit=1")["items"][0]["id"]
        assert artifacts(node, job_id).keys() == {"first", "second"}
