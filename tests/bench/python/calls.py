"""The CPU time of calls, maps and commands, beside Celery, Dramatiq and joblib."""

from __future__ import annotations

import subprocess
from typing import Final

from tests.bench.environments import interpreter
from tests.bench.peers import COMMAND_TASK
from tests.bench.processes import rss_mib
from tests.bench.python import workloads
from tests.bench.python.bench import Bench
from tests.bench.python.workloads import EMPTY, FIT, MAP, TORCH, for_jobd, for_joblib, padded
from tests.support.nvml.machine import RTX_4090, Machine

_LIBRARIES: Final = ("libraries", ("django>=5.2,<6", "scikit-learn"))
_MODULE: Final = padded(EMPTY, 20)
_FITS: Final = 30
_ONNX: Final = ("onnx", ("onnxruntime", "huggingface-hub", "tokenizers<1"))
_DOWNLOAD: Final = """
import os
os.environ["HF_HUB_DISABLE_TELEMETRY"] = "1"
from huggingface_hub import hf_hub_download
for name in "onnx/model.onnx", "tokenizer.json":
    path = hf_hub_download("Xenova/all-MiniLM-L6-v2", name)
print(os.path.dirname(path))
"""


def calls(bench: Bench) -> None:
    """An empty function in a module of 20 KiB, from 16 callers and then from a lone caller."""
    systems = {
        "JobD": bench.full_jobd(bench.module(for_jobd(_MODULE))),
        "JobD without reuse": bench.jobd(bench.module(for_jobd(_MODULE, "jobd.job"))),
        "Celery": bench.peer("celery", bench.module(_MODULE)),
        "Dramatiq": bench.peer("dramatiq", bench.module(_MODULE)),
    }
    found = bench.compare("empty call", systems, {"JobD without reuse": bench.asked.calls // 4})
    bench.ratio("empty call: JobD / Celery", found["JobD"].cpu_s, found["Celery"].cpu_s)
    bench.ratio("empty call: JobD / Dramatiq", found["JobD"].cpu_s, found["Dramatiq"].cpu_s)
    alone = {
        "JobD": bench.jobd(bench.module(for_jobd(_MODULE)), "jobd", "--alone"),
        "Celery": bench.peer("celery", bench.module(_MODULE), "--alone"),
    }
    jobd, celery = bench.compare("lone call", alone).values()
    bench.ratio("lone call: JobD / Celery", jobd.cpu_s, celery.cpu_s)


def alternatives(bench: Bench) -> None:
    """A loop over single calls, beside a `map` and loops over a warm class and an actor."""
    systems = {
        "single call": bench.jobd(bench.module(for_jobd(EMPTY)), "jobd", "--alone"),
        "map": bench.jobd(bench.module(for_jobd(EMPTY) + MAP), "whole"),
        "warm class": bench.jobd(bench.module(workloads.WARM_CLASS), "whole"),
        "actor": bench.jobd(bench.module(workloads.ACTOR), "whole"),
    }
    counts = dict.fromkeys(("warm class", "actor"), 5 * bench.asked.calls)
    found = bench.compare("loop", systems, counts | {"map": bench.asked.items})
    single = found.pop("single call")
    for name, cost in found.items():
        bench.ratio(f"loop: single call / {name}", single.cpu_s, cost.cpu_s)
        bench.ratio(f"loop: single call / {name}, elapsed", single.wall_s, cost.wall_s)


def by_name(bench: Bench) -> None:
    """The same function in a deployed app, beside a call that carries its code."""
    app = "app = jobd.App('shop', deployed=True)"
    systems = {
        "by name": bench.jobd(bench.module(f"{for_jobd(_MODULE, 'app.job', app)}\napp.deploy()")),
        "with its code": bench.jobd(bench.module(for_jobd(_MODULE))),
    }
    named, usual = bench.compare("empty call", systems).values()
    bench.ratio("empty call: by name / with its code", named.cpu_s, usual.cpu_s, 1)


def django(bench: Bench) -> None:
    """A query and a mail in a project of 200 files, and the caller's time to submit that task."""
    bench.use_packages(*_LIBRARIES)
    bench.variables["DJANGO_SETTINGS_MODULE"] = "shop.settings"
    workloads.write_shop(bench.project, bench.directory / "shop.db")
    keys = f"project=True, setup='django:setup', environment={bench.variables}"
    ours = bench.module(for_jobd(workloads.DJANGO, "app.job", f"app = jobd.App('shop', {keys})"))
    setup = "import django\ndjango.setup()\n"
    systems = {
        "JobD": bench.full_jobd(bench.module(f"{setup}from {ours} import work")),
        "Celery": bench.peer("celery", bench.module(setup + workloads.DJANGO)),
    }
    jobd, celery = bench.compare("Django task", systems).values()
    bench.ratio("Django task: JobD / Celery", jobd.cpu_s, celery.cpu_s)
    bench.report.add("submit: JobD", jobd.submit_s * 1e3, "ms")
    bench.report.add("submit: Celery", celery.submit_s * 1e3, "ms")
    bench.ratio("submit: JobD / Celery", jobd.submit_s, celery.submit_s, 1)


def torch(bench: Bench) -> None:
    """A forward pass of a small model, in two workers."""
    from tests.environments.recipes.training import PACKAGES

    bench.workers = 2
    bench.use_packages("training", PACKAGES)
    decorator = f"jobd.job(reuse=True, environment={bench.variables})"
    systems = {
        "JobD": bench.full_jobd(bench.module(for_jobd(TORCH, decorator))),
        "Celery": bench.peer("celery", bench.module(TORCH)),
    }
    jobd, celery = bench.compare("PyTorch call", systems).values()
    bench.ratio("PyTorch call: JobD / Celery", jobd.cpu_s, celery.cpu_s)


def embed(bench: Bench) -> None:
    """MiniLM on 16 sentences, in a deployed function whose worker holds the stand-in's GPU."""
    bench.workers = 1
    bench.use_packages(*_ONNX)
    model = subprocess.check_output([interpreter(*_ONNX), "-c", _DOWNLOAD], text=True).strip()
    bench.variables |= {"MODEL": model, "TOKENIZERS_PARALLELISM": "false"}
    (machine := Machine(bench.directory)).set(RTX_4090)
    bench.node_variables = machine.environment
    app = f"app = jobd.App('shop', deployed=True, environment={bench.variables})"
    code = for_jobd(workloads.EMBED, "app.job(resources={'gpu': 1}, reuse=True)", app)
    systems = {
        "JobD": bench.jobd(bench.module(f"{code}\napp.deploy()")),
        "Celery": bench.peer("celery", bench.module(workloads.EMBED)),
    }
    jobd, celery = bench.compare("16 sentences", systems).values()
    bench.ratio("16 sentences: JobD / Celery", jobd.cpu_s, celery.cpu_s, 1.2)


def modules(bench: Bench) -> None:
    """Calls from modules of three sizes. Each has a node, whose growth spans all rounds."""
    nodes, systems = {}, {}
    for name, size_kib in {"tiny": 0, "20 KiB": 20, "40 KiB": 40}.items():
        nodes[name] = bench.new_node()
        task = bench.module(for_jobd(padded(EMPTY, size_kib)))
        systems[name] = bench.jobd(task, node=nodes[name])
        systems[name].run(bench.asked.calls)
    before = {name: rss_mib(node.pid)[0] for name, node in nodes.items()}
    found = bench.compare("module", systems)
    grown = {name: rss_mib(node.pid)[0] - before[name] for name, node in nodes.items()}
    for name, node in nodes.items():
        count = node.call("GET", "/status")["jobs"]["succeeded"] - bench.asked.calls
        bench.report.add(f"node's memory: {name}", grown[name] * 1024 / count, "KiB", signed=True)
    for name in list(nodes)[1:]:
        bench.ratio(f"module: {name} / tiny", found[name].cpu_s, found["tiny"].cpu_s, 1.2)
        if min(grown[name], grown["tiny"]) > 0:  # in a short run, a node may shrink
            bench.ratio(f"node's memory: {name} / tiny", grown[name], grown["tiny"], 1.2)


def map_(bench: Bench) -> None:
    """An item of a map, beside a whole call."""
    systems = {
        "JobD": bench.jobd(bench.module(for_jobd(_MODULE, "jobd.job") + MAP), "whole"),
        "Dramatiq": bench.peer("dramatiq", bench.module(_MODULE)),
    }
    jobd, dramatiq = bench.compare("item", systems, {"JobD": bench.asked.items}).values()
    bench.ratio("item: JobD / Dramatiq", jobd.cpu_s, dramatiq.cpu_s, 0.1)


def fits(bench: Bench, *, reuse: bool = True) -> None:
    """A map of scikit-learn fits in two processes. Both systems keep them, or neither does."""
    bench.workers = 2
    bench.use_packages(*_LIBRARIES)
    decorator = f"jobd.job(reuse={reuse}, environment={bench.variables})"
    systems = {
        "JobD": bench.jobd(bench.module(for_jobd(FIT, decorator) + MAP), "whole"),
        "joblib": bench.program(bench.module(for_joblib(FIT, bench.workers, reuse=reuse))),
    }
    title = "fit" if reuse else "fit in new processes"
    jobd, joblib = bench.compare(title, systems, dict.fromkeys(systems, _FITS)).values()
    bench.ratio(f"{title}: JobD / joblib", jobd.cpu_s, joblib.cpu_s, 1.3)


def commands(bench: Bench) -> None:
    """A job that runs `true`."""
    systems = {
        "JobD": bench.full_jobd("/usr/bin/true", "jobd-command"),
        "Dramatiq": bench.peer("dramatiq", COMMAND_TASK),
    }
    jobd, dramatiq = bench.compare("command", systems).values()
    bench.ratio("command: JobD / Dramatiq", jobd.cpu_s, dramatiq.cpu_s, 1.5)
