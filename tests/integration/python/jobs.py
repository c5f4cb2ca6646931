"""Submit Python jobs to a real node, and read their results."""

from __future__ import annotations

from textwrap import dedent

_NEW_WORKER = "[jobd] this call starts a new worker: "


def submit_code(node, code, **keys):
    function = {"function": "run"} if "def run(" in code else {}
    return node.submit(type="python", code=dedent(code), **function | keys)


def run_code(node, code, **keys):
    return node.ended(submit_code(node, code, **keys))


def output_of(node, code, **keys):
    job = run_code(node, code, **keys)
    assert job["state"] == "succeeded", (job, log_of(node, job["id"]))
    return node.call("GET", f"/jobs/{job['id']}/output")


def log_of(node, job_id):
    return text_of(node.logs(job_id))


def text_of(records):
    """Leave out the reason for a new worker, which depends on the node's earlier calls."""
    texts = (record["text"] for record in records)
    return "".join(text for text in texts if not text.startswith(_NEW_WORKER))
