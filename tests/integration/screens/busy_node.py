"""A real node with something of every kind, with realistic names and failures."""

from __future__ import annotations

import shutil
from collections.abc import Iterator
from contextlib import chdir, contextmanager
from pathlib import Path
from urllib.parse import urlsplit

from tests.integration.access.conftest import public_node
from tests.integration.node_process import NodeProcess, until
from tests.integration.screens.pseudo_terminal import on_terminal
from tests.support.nvml.machine import Machine
from tests.support.parts import need

MARKUP = "[bold]訓練[/oops] :smile:"
_CARD = {"name": "NVIDIA GeForce RTX 4090", "uuid": "GPU-4090", "total": 24 << 30, "used": 0}
_FILES = {
    "key": "open-sesame",
    "thumbnails.js": "export const run = () => 1",
    "reviews/train.csv": "text,stars\n",
    "github.yaml": "issuer: https://127.0.0.1:PORT/realms/continuous-integration\n"
    "audience: jobs.example.org\n"
    "rules: [{claims: {repository_id: 123456}, only: [pipeline/deploy]}]",
    "shop/tasks.py": "import jobd\napp = jobd.App('shop')\n@app.job\ndef send_invoice(): ...",
    "train.sh": """echo Epoch 7; echo '::report {"loss": 0.31, "done": 7, "total": 10}'\n"""
    "sleep 3600",
    "evaluate.sh": """echo ok >report.html; echo '{"accuracy": 0.93}' >$JOBD_OUTPUT""",
    "shop/__init__.py": "",
}
_SETUP = """
secret put github-webhook --from-file key
apply -f work.yaml
module put thumbnails.js
dataset push product-reviews reviews
token create github-actions-deploy --only pipeline/deploy --only trigger/release-on-push --ttl 90d
invite colleague
app deploy shop.tasks:app --now
cluster token create
sso put github github.yaml
stream create orders.created --partitions 2
stream consume orders.created --group billing-service
broadcast run --name disk-usage --wait -- echo 41% of the data disk is in use
trigger run nightly-database-backup --wait
event emit order:refunded --subject orders/7 --data '{"total": 12, "items": [{"sku": "a"}]}'
"""


@contextmanager
def busy_node(folder: Path) -> Iterator[NodeProcess]:
    """Run the node. No job starts or ends on it during the block."""
    need("compiler", shutil.which("cc") is not None, "cc")
    machine = Machine(folder)
    machine.set(_CARD)
    node = public_node(folder / "gaming-pc", "--slots=4")
    node.environment |= machine.environment
    node.environment["JOBD_CFG_EXECUTION__POOLS__LAB__KUBERNETES__KUBECONFIG"] = "/no/kubeconfig"
    try:
        node.start()
        files = _FILES | {"work.yaml": Path(__file__).with_name("work.yaml").read_text()}
        for name, text in files.items():
            path = folder / "project" / name
            path.parent.mkdir(exist_ok=True)
            path.write_text(text.replace("PORT", str(urlsplit(node.url).port)))
        with chdir(folder / "project"):
            _define(node)
            _run_pipelines(node)
            _run_jobs(node)
        # The node rejects the test message, so the alert has a failure to show.
        on_terminal(node, f"alert add phone json://{urlsplit(node.url).netloc}", code=None)
        until(lambda: node.call("GET", "/pools/lab")["problem"])
        yield node
    finally:
        node.end()


def _define(node: NodeProcess) -> None:
    for line in _SETUP.strip().splitlines():
        on_terminal(node, line)
    node.call("PUT", "/kv/settings/last-loaded-day", b"2026-12-31")
    until(lambda: node.call("GET", "/hooks/page-the-on-call-engineer")["failure"])
    on_terminal(node, "trigger run monthly-revenue-report")  # unwatched, so it needs attention
    on_terminal(node, "wait monthly-revenue-report", code=1)


def _run_pipelines(node: NodeProcess) -> None:
    on_terminal(node, "pipeline trigger etl")
    on_terminal(node, "wait etl", code=1)
    on_terminal(node, "pipeline trigger deploy")
    until(lambda: node.call("GET", "/runs?pipeline=deploy")["items"][0]["gates"])


def _run_jobs(node: NodeProcess) -> None:
    on_terminal(node, "run --name evaluate --send evaluate.sh --get report.html -- sh evaluate.sh")
    node.ended(node.submit(name="transcode-holiday-videos", cmd="/usr/ffmpeg-7.1/bin/ffmpeg"))
    hostile = rf"printf '{MARKUP} \033]0;title\007\033[2J'; exit 2"
    node.ended(node.submit(name="scrape", shell=hostile, description=MARKUP))
    node.submit(name="simulate", cmd="true", placement={"pool": "university"})
    on_terminal(node, "job create train.py --gpu 1 --send train.sh -- sh train.sh --epochs 10")
    until(lambda: node.call("GET", "/jobs?name=train.py")["items"][0]["progress"])
    until(lambda: node.call("GET", "/gpus")["items"][0]["jobs"][0]["use"])
    on_terminal(node, "job create embed-reviews --gpu 1 -- python3 embed.py")
