"""`jobctl runs` shows what a gate asks, and who decided it."""

from __future__ import annotations

import pytest

from tests.unit.pipelines.over_http import advance


@pytest.mark.parametrize(
    ("flags", "decision"),
    [((), "approved by {}"), (("--reject", "--comment", "too late"), "rejected by {}: too late")],
)
def test_a_gate_shows_its_description_and_then_its_decision(served, jobctl, flags, decision):
    gate = {"description": "Publishes the report\nto all customers"}
    served.api("PUT", "/pipelines/p", {"name": "p", "jobs": {"ask": {"gate": gate}}})
    run_id = served.api("POST", "/pipelines/p/trigger", {}).json["run_id"]
    served.do(advance, served, run_id)

    def shown():
        return [jobctl("runs", command, run_id).text for command in ("graph", "get")]

    assert all("Publishes the report to all customers" in text for text in shown())
    jobctl("runs", "approve", run_id, *flags, code=0)
    (step,) = served.api("GET", f"/runs/{run_id}").json["graph"]
    assert step["answered_by_name"]
    assert all(decision.format(step["answered_by_name"]) in text for text in shown())
