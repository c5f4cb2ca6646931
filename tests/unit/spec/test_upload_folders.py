"""An artifact's `to` can name the run's date and job. Other placeholders get a warning."""

import json

import msgspec
import pytest

from actors.core.spec import job_from_mapping, parse_job
from actors.core.spec.upload_folders import with_upload_folders
from actors.model.job_files import Artifacts, Upload
from actors.model.spec import JobSpec
from jobd.api.jobs.written_job import written_job


def parsed(folder, **keys):
    job = {"name": "j", "type": "command", "cmd": "true"} | keys
    job["artifacts"] = [{"path": "a", "to": f"s3://bucket/{folder}/"}]
    warnings = []
    spec = parse_job(json.dumps(job).encode(), now_ms=0, warnings=warnings)
    return spec, [warning.message for warning in warnings]


@pytest.mark.parametrize(
    "folder",
    ["{date}", "$DATE", "${DATE}", "$JOBD_DATE_x", "$(date +%F)", "%Y", "${run.date}", "{{ ds }}"],
)
def test_another_placeholder_gets_one_notice(folder):
    _, [warning] = parsed(folder, ignore=["unfilled_template"])
    assert "use $JOBD_DATE or $JOBD_JOB_ID" in warning


def test_variables_are_filled_in():
    spec, warnings = parsed("${JOBD_DATE}_$JOBD_JOB_ID", environment={"JOBD_DATE": "other/place"})
    assert warnings == []
    assert job_from_mapping(written_job(spec), now_ms=0) == spec
    [upload] = with_upload_folders(spec, "id", "2030-01-02").artifacts.uploads
    assert upload.to == "s3://bucket/2030-01-02_id/"


def test_a_spec_of_an_earlier_release_keeps_its_folder():
    stored = msgspec.convert(["a", "s3://bucket/$JOBD_DATE/"], Upload)
    spec = JobSpec(name="j", type="command", artifacts=Artifacts(("a",), uploads=(stored,)))
    assert with_upload_folders(spec, "id", "2030-01-02") == spec
