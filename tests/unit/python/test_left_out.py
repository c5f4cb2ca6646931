"""A deploy names the ignored files of its project, unless `files` sends them."""

import jobd
from jobd.functions.left_out import left_out_of


def predict(): ...


def said(**keys):
    return "\n".join(left_out_of([jobd.job(**keys)(predict)._definition]))


def test_an_ignored_file_that_the_app_names_is_not_left_out(tmp_path):
    (tmp_path / "models").mkdir()
    for name in ("requirements.txt", "model.joblib", "models/large.bin", "words.joblib"):
        (tmp_path / name).touch()
    (tmp_path / ".gitignore").write_text("*.joblib\nmodels/\n")
    assert "left out: model.joblib, models/" in said(project=tmp_path)
    files = [str(tmp_path / name) for name in ("model.joblib", "models/large.bin")]
    assert "left out: words.joblib. " in said(project=tmp_path, files=files)


def test_a_projects_env_file_is_named_unless_it_is_sent(tmp_path):
    (tmp_path / "requirements.txt").touch()
    (tmp_path / ".env").write_text("KEY=hush\nMODE=fast")
    (tmp_path / ".gitignore").write_text(".env")
    assert ".env is left out" in said(project=tmp_path)
    secret = {"KEY": {"secret": "key"}}
    assert ".env is left out" in said(project=tmp_path, environment=secret)
    assert not said(project=tmp_path, environment=secret | {"MODE": "slow"})
    assert not said(project=tmp_path, env_file=str(tmp_path / ".env"))
    (tmp_path / ".jobdignore").write_text("!.env")
    assert not said(project=tmp_path)
