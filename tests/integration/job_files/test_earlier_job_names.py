"""The job that a name means to `--resume` and `--from-job`, when several jobs could be meant."""

from __future__ import annotations

import pytest

from tests.integration.job_files.project import Project

pytestmark = pytest.mark.thorough


def test_a_resume_names_the_newer_job_that_has_not_finished(node, tmp_path):
    project = Project(node, tmp_path)
    project.jobctl("run --send . --name night --resumable 'touch w'")
    newer = project.jobctl("run -d --send . --name night --resumable 'sleep 600'").text.strip()
    try:
        said = project.jobctl("run --resume night").err
        assert f"job {newer}" in said and "[newer_job_unfinished]" in said
        assert newer not in project.jobctl("run --resume night").err, "it is older by now"
    finally:
        project.jobctl(f"job cancel {newer}")


def test_the_artifacts_of_a_failure_come_with_the_id_of_the_last_success(node, tmp_path):
    project = Project(node, tmp_path)
    project.jobctl("run --send . --name learn --get w 'touch w'")
    good = project.newest_job()
    assert "instead" not in project.jobctl("run --from-job learn true").err
    project.jobctl("run --send . --name learn --get w false", code=1)
    assert f"--from-job {good}" in project.jobctl("run --from-job learn true", code=64).err
