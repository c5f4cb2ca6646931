"""The guide's TypeScript service runs with a client that npm's generator makes from the API."""

from __future__ import annotations

import json
import shutil
import ssl
import subprocess

from tests.docs.pages import EXAMPLE_FOLDERS
from tests.environments.recipes.reader import Reader, example
from tests.integration.node_process import running

PAGE = "docs/guides/http-api.md"
TYPE_CHECK = "npx tsc --noEmit --strict --module preserve --target esnext --types node service.mts"


def npm_settings() -> str:
    """The reader has none of this machine's settings."""
    registry = subprocess.check_output(["npm", "config", "get", "registry"], text=True).strip()
    certificates = ssl.get_default_verify_paths().cafile
    return f"registry={registry}\ncafile={certificates}\naudit=false\nupdate-notifier=false\n"


def test_the_service_gets_the_result_of_its_job_and_of_a_retry(tmp_path):
    with running(tmp_path / "data") as node:
        reader = Reader(node, tmp_path / "laptop")
        reader.save_files(PAGE)
        shutil.copy(EXAMPLE_FOLDERS / "typescript" / "service.mts", reader.folder)
        (reader.folder / "package.json").write_text("{}")
        (reader.folder / ".npmrc").write_text(npm_settings())
        output = reader.run(example(PAGE, "npx openapi-ts") + 'echo "$token" > token')
        assert json.loads(output.splitlines()[-1]) == {"bucket": "reports", "customer": "acme"}
        reader.run(TYPE_CHECK)

        reader.run("sed 's/shell: .*/shell: exit 3/' report.yaml | jobctl apply -f -")
        as_service = "JOBD_TOKEN=$(cat token) "
        failed = reader.run(as_service + "npx tsx service.mts || true")
        job_id = failed.partition("Error: job ")[2].partition(":")[0]
        reader.run(f"jobctl apply -f report.yaml && jobctl retry {job_id} --latest")
        result = reader.run(as_service + f"npx tsx service.mts {job_id}")
        assert json.loads(result) == {"bucket": "reports", "customer": "acme"}
