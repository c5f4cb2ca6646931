"""Modules that don't fit into a spec, and modules that import npm packages, on a real node."""

import json

import pytest

from actors.limits import CONTENT_BYTES, SPEC_BYTES
from jobd.client import Client
from tests.integration.npm.packages import installed
from tests.integration.scripts.jobs import outputs
from tests.support.jobctl import Laptop

pytestmark = pytest.mark.sampled

LARGE = f"export const text = '{'é' * 33_000}';\n"
RUN = "export const run = () => text.length"


@pytest.fixture
def laptop(node, tmp_path):
    return Laptop(node, tmp_path)


@pytest.fixture
def project(laptop):
    (laptop.folder / "node_modules").symlink_to(installed() / "node_modules")
    return laptop


def write(laptop, files):
    for name, text in files.items():
        (laptop.folder / name).parent.mkdir(exist_ok=True)
        (laptop.folder / name).write_text(text, "utf-8")


def create(laptop, name, module, *more):
    return laptop("job", "create", name, "-t", "js", "--module", module, "--follow", *more)


def test_large_modules_run_instead_of_a_stored_module_of_that_name(node, laptop):
    node.call("PUT", "/modules/main.js", {"code": "export const run = () => 'stored'"})
    imports = "import { text } from './lib/text.js'; import '../shared.js';"
    write(laptop, {"src/main.js": imports + RUN, "src/lib/text.js": LARGE, "shared.js": ""})
    ran = create(laptop, "large", "src/main.js")
    assert ran.code == 0, ran.err
    assert outputs(node, "large", 1) == [33_000]


def test_code_leaves_the_spec_only_when_it_would_not_fit(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as client:
        for spare in (2500, 1700, 1600, 1500, 1000, 0):
            code = "const run = () => 1".ljust(SPEC_BYTES - spare)
            spec = {"type": "js", "module": "m.js", "code": code, "environment": {"A": "a" * 1000}}
            job = node.ended(client.submit({"name": "edge", **spec}).id)
            assert job["state"] == "succeeded"
            assert ("code" in job["spec"]["backend"]) == (spare >= 1600)


def test_a_large_module_in_a_hook_and_in_a_registration(node, laptop):
    register = "jobd.register({ name: 'late', function: 'run', events: 'large:again' });"
    hook = json.dumps({"name": "early", "on": "large:first", "js": "main.js"})
    write(laptop, {"main.js": LARGE + register + RUN, "hook.json": hook})
    laptop("apply", "-f", "hook.json", code=0)
    node.call("POST", "/events", {"type": "large:first", "data": {}})
    assert outputs(node, "early", 1) == [33_000]
    node.call("POST", "/events", {"type": "large:again", "data": {}})
    assert outputs(node, "late", 1) == [33_000]


def test_large_code_needs_no_name(node, laptop):
    spec = {"name": "unnamed", "type": "js", "code": LARGE + RUN}
    write(laptop, {"job.json": json.dumps(spec)})
    laptop("job", "create", "-f", "job.json", code=0)
    assert outputs(node, "unnamed", 1) == [33_000]


def test_a_stored_module_of_several_mib_runs_as_a_job_and_as_a_reducer(node, laptop):
    text = f"export const text = '{'x' * 3 * CONTENT_BYTES}'"
    write(laptop, {"text.js": text, "main.js": f"import {{ text }} from './text.js'; {RUN}"})
    reducing = ("broadcast", "run", "--code", "1", "--wait", "--reduce-js")
    write(laptop, {"one.js": f"{text}; {RUN}"})
    assert "jobctl module put" in laptop(*reducing, "one.js").err
    laptop("module", "put", "main.js", "--name", "huge.js", code=0)
    assert "file set" in laptop("module", "get", "huge.js").err
    node.call("POST", "/jobs", {"name": "huge", "type": "js", "module": "huge.js"})
    assert outputs(node, "huge", 1) == [3 * CONTENT_BYTES]
    assert str(3 * CONTENT_BYTES).encode() in laptop(*reducing, "huge.js").out


def test_the_library_stores_a_module_of_several_mib(node, monkeypatch):
    monkeypatch.setenv("JOBD_DATA", str(node.data))
    with Client() as client:
        client.modules.put("big.js", f"const text = '{'x' * 2 * CONTENT_BYTES}'; {RUN}")
        job = client.submit({"name": "big", "type": "js", "module": "big.js"}, wait=True)
        assert client.output(job) == 2 * CONTENT_BYTES


def test_waiting_for_a_failed_job_shows_its_error(laptop):
    spec = {"name": "bare", "type": "js", "code": "import 'zod'"}
    write(laptop, {"job.json": json.dumps(spec)})
    ran = laptop("job", "create", "-f", "job.json", "--wait", code=1)
    assert "failed: ReferenceError: bare.js imports zod" in ran.err
    assert "with jobctl" in ran.err


@pytest.mark.parametrize(
    ("make", "problem", "is_submitted"),
    [
        (lambda file: file.write_text(""), "the module main.js is not among the job's files", True),
        (lambda file: file.write_bytes(b"\xff"), "a.js is not UTF-8 text", False),
        (lambda file: file.symlink_to("b.js"), "a.js is a link", False),
    ],
)
def test_files_that_are_not_the_jobs_modules(node, laptop, make, problem, is_submitted):
    write(laptop, {"lib/b.js": ""})
    make(laptop.folder / "lib/a.js")
    name = f"unusable-{len(problem)}"
    ran = create(laptop, name, "main.js", "--send", "lib")
    assert ran.code != 0
    assert problem in ran.err
    assert bool(node.call("GET", f"/jobs?name={name}")["items"]) == is_submitted


def test_a_binary_file_that_is_already_in_the_cluster_fails_the_attempt(node):
    maker = node.submit(type="command", shell=r"printf '\377' > a.js", artifacts=["a.js"])
    node.ended(maker)
    job = node.ended(node.submit(type="js", module="a.js", files=[{"job": maker}]))
    assert "a.js is not UTF-8 text" in job["detail"]


def test_a_bundle_of_several_mib_names_its_source_files(node, project):
    functions = ",\n".join(f"(value) => value + {n} + '{'x' * 60}'.length" for n in range(60_000))
    main = """import { z } from "zod";
import { log } from "jobd:api";
import { all } from "./lib/all";
export function run(ctx: { input: unknown }): number {
  log(all.at(-1)(z.number().parse(ctx.input)));
  return all[0](Symbol());
}"""
    write(project, {"main.ts": main, "lib/all.js": f"export const all = [\n{functions}]"})
    ran = create(project, "bundled", "main.ts", "--input", "1")
    assert ran.out == b"60060\n", ran.err
    assert "(lib/all.js:2:" in ran.err
    assert "at run (main.ts:6:" in ran.err


def test_an_import_that_cannot_be_bundled(project):
    write(project, {"main.js": "\nimport fs from 'node:fs'; fs.rmSync('a')"})
    ran = create(project, "unbundled", "main.js")
    assert ran.code != 0
    assert 'main.js:2: Could not resolve "node:fs"' in ran.err
    assert "not available to jobs" in ran.err
    assert "--raw" in ran.err
