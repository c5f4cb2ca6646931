"""Which modules need a bundle, and what `jobctl` says when it can't make one."""

import pytest

from jobd.cli.base.failure import Failure
from jobd.cli.specs.module_files import module_files
from tests.unit.javascript.scripts import ran


def sent(folder, files):
    for name, text in files.items():
        (folder / name).write_text(text)
    return module_files(folder / next(iter(files)))


@pytest.mark.parametrize(
    "files",
    [
        {"a.js": "import { z } from 'zod'"},
        {"a.js": 'import"zod"'},
        {"zod.js": "import { z } from 'zod'"},
        {"zod.ts": "import { z } from 'zod'; export const a: unknown = z"},
        {"a.js": "import './zod.js'", "zod.js": "import { z } from 'zod'"},
        {"a.js": "import './b.js'", "b.js": "import './a.js'; export *\n  from 'zod'"},
        {"a.ts": "import { z } from 'zod'; export const a: unknown = z"},
    ],
)
def test_a_package_needs_esbuild(tmp_path, files):
    with pytest.raises(Failure, match="imports the package zod") as raised:
        sent(tmp_path, files)
    assert "npm install --save-dev esbuild" in raised.value.remedy


@pytest.mark.parametrize(
    "files",
    [
        {"a.js": "import { jobs } from 'jobd:api'"},
        {"a.js": "// import 'zod'\n/*\nimport 'zod' */ `\nimport 'zod'`; \"from 'zod'\""},
        {"a.js": "Array.from('zod'); await import('zod').catch(() => {})"},
        {"a.js": "if (false) import('./b.js')", "b.js": "import 'zod'"},
        {"a.ts": "import { T } from 'zod'; import type U from 'zod'; let a: T | U"},
    ],
)
def test_a_module_that_runs_without_packages_is_sent_as_it_is(tmp_path, files):
    assert sent(tmp_path, files)["code"] == next(iter(files.values()))


@pytest.mark.parametrize("package", ["zod", "chart.js"])
def test_an_installed_package_is_preferred_to_a_file_of_its_name(tmp_path, package):
    local = package.removesuffix(".js") + ".js"
    files = {"a.js": f"import './{local}'; import '{package}'", local: "export {}"}
    assert sent(tmp_path, files)["modules"] == {local: "export {}"}
    (tmp_path / "node_modules" / package).mkdir(parents=True)
    with pytest.raises(Failure, match=f"imports the package {package}"):
        sent(tmp_path, files)


@pytest.mark.slow
def test_a_module_that_was_not_bundled_does_not_import_itself_as_a_package():
    error = ran("import Stripe from 'stripe'", name="stripe.js").end.error
    assert "to use an npm package, submit or store the module's file with jobctl" in error


def test_a_module_of_node_is_refused_without_asking_for_esbuild(tmp_path):
    with pytest.raises(Failure, match="imports node:url") as raised:
        sent(tmp_path, {"a.js": "import { fileURLToPath } from 'node:url'"})
    assert raised.value.remedy.startswith("The modules of Node.js")
