"""A deploy names the ignored files of its project, unless `files` sends them."""

from jobd.files.sources import with_absolute_paths
from jobd.functions.left_out import left_out_of


def test_an_ignored_file_that_the_app_names_is_not_left_out(tmp_path):
    (tmp_path / "models").mkdir()
    for name in ("requirements.txt", "model.joblib", "models/large.bin", "words.joblib"):
        (tmp_path / name).touch()
    (tmp_path / ".gitignore").write_text("*.joblib\nmodels/\n")
    project = {"project": str(tmp_path)}
    assert "left out: model.joblib, models/" in left_out_of([project])
    files = with_absolute_paths({"files": ["model.joblib", "models/large.bin"]}, tmp_path)
    assert "left out: words.joblib. " in left_out_of([project | files])
