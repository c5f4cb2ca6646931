"""The declarations of `jobctl module types` fit the guides' examples and the engine's real API."""

import json
import re
import subprocess
from pathlib import Path

from click.testing import CliRunner

from actors.core.spec.registration import registration_schema
from jobd.cli.jobs.module import module
from tests.docs.pages import FILE_NAME
from tests.integration.npm.packages import installed
from tests.unit.javascript.scripts import ran

DOCS = Path(__file__).parents[3] / "docs"
PAGES = ("guides/javascript.md", "guides/stream-jobs.md", "reference/javascript.md")
BLOCKS = re.compile(r"^```([jt]s)\n(.*?)^```", re.DOTALL | re.MULTILINE)
CONTEXT = "/** @type {JobD.Context} */"
OPTIONS = {
    "lib": ["esnext", "webworker"],
    "types": [],
    "module": "preserve",
    "moduleDetection": "force",
    "checkJs": True,
    "strict": True,
    "noImplicitAny": False,  # the examples are plain JavaScript
    "strictNullChecks": False,
    "noEmit": True,
}


def write_types(*arguments):
    return CliRunner().invoke(module, ["types", *map(str, arguments)])


def errors_of(folder, files):
    assert write_types(folder).exit_code == 0
    (folder / "node_modules").symlink_to(installed() / "node_modules")
    (folder / "tsconfig.json").write_text(json.dumps({"compilerOptions": OPTIONS}))
    for name, text in files.items():
        (folder / name).write_text(text)
    done = subprocess.run(["node_modules/.bin/tsc"], cwd=folder, capture_output=True, text=True)
    assert (done.returncode == 0) == (done.stdout == ""), done.stderr
    return done.stdout


def test_the_file_is_written_to_the_current_folder(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    assert write_types().exit_code == 0
    assert "declare const jobd" in (tmp_path / "jobd.d.ts").read_text()


def test_the_examples_of_the_guides_have_the_right_types(tmp_path):
    text = "".join((DOCS / page).read_text() for page in PAGES)
    files = {path.name: path.read_text() for path in DOCS.glob("examples/*/*.ts")}
    for number, (ending, code) in enumerate(BLOCKS.findall(text)):
        name = FILE_NAME.match(code)
        files[name[1] if name else f"block{number}.{ending}"] = code
    assert len(files) >= 6
    typed = {name: code.replace("(ctx)", f"({CONTEXT} ctx)") for name, code in files.items()}
    mistakes = "jobd.store.set('a/b', 1);\nctx.job.nodeID;"
    errors = errors_of(
        tmp_path, typed | {"ctx.d.ts": "declare const ctx: JobD.Context", "wrong.js": mistakes}
    )
    assert re.findall(r"(?m)^(\S+)\((\d+),", errors) == [("wrong.js", "1"), ("wrong.js", "2")], (
        errors
    )


def test_the_declared_names_are_those_that_exist(tmp_path):
    parts = ("http", "jobs", "cluster", "store", "streams", "events.internal")
    objects = ["api", "ctx", "ctx.streams", "jobd", *(f"jobd.{part}" for part in parts)]
    imports = "import * as api from 'jobd:api';"
    code = f"{imports} export const run = (ctx) => [{', '.join(objects)}].map(Object.keys)"
    real = ran(code, input=1, env={}, labels={}, job={}, context={}).output
    names = dict(zip(objects, real, strict=True))
    names["options"] = registration_schema()["properties"].keys() - {"job"} | {"name"}
    checks = [
        f"({json.dumps(dict.fromkeys(keys))}) satisfies Record<keyof typeof {name}, null>;"
        for name, keys in names.items()
    ]
    declared = "declare const ctx: JobD.Context, options: JobD.Registration;"
    assert errors_of(tmp_path, {"names.ts": "\n".join([imports, declared, *checks])}) == ""
