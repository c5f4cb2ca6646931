"""Write the modules that the systems run. In each, `work(value)` returns `value + 1`."""

from __future__ import annotations

import builtins
import random
import sqlite3
from contextlib import closing
from pathlib import Path
from typing import Final

EMPTY: Final = """
def work(value: int) -> int:
    return value + 1
"""
TORCH: Final = """
import torch

model = torch.nn.Sequential(torch.nn.Linear(256, 256), torch.nn.ReLU(), torch.nn.Linear(256, 1))

def work(value: int) -> int:
    with torch.no_grad():
        return value + model(torch.ones(32, 256)).shape[1]
"""
EMBED: Final = """
from functools import cache

TEXTS = [f"Order {n} has left our warehouse, and should arrive on Tuesday." for n in range(16)]

@cache
def model():
    import onnxruntime, os, tokenizers

    options = onnxruntime.SessionOptions()
    options.intra_op_num_threads = 1
    tokenizer = tokenizers.Tokenizer.from_file(os.environ["MODEL"] + "/tokenizer.json")
    tokenizer.enable_padding()
    file = os.environ["MODEL"] + "/onnx/model.onnx"
    return tokenizer, onnxruntime.InferenceSession(file, options)

def work(value: int) -> int:
    import numpy

    tokenizer, session = model()
    ids = numpy.array([each.ids for each in tokenizer.encode_batch(TEXTS)])
    inputs = {"input_ids": ids, "attention_mask": numpy.sign(ids), "token_type_ids": ids * 0}
    return value + (session.run(None, inputs)[0].mean(axis=1).shape == (16, 384))
"""
FIT: Final = """
from sklearn.datasets import make_classification
from sklearn.ensemble import RandomForestClassifier

def work(value: int) -> int:
    data = make_classification(300, random_state=value)
    return value + RandomForestClassifier(40, random_state=0).fit(*data).n_outputs_
"""
DJANGO: Final = """
from django.core.mail import send_mail
from django.db import close_old_connections
from shop.models import Order

def work(value: int) -> int:
    order = Order.objects.get(pk=value % 100)
    close_old_connections()
    return value + send_mail(f"Order {order.pk}", "Thank you.", "shop@example.com", [order.email])
"""
MAP: Final = """
def run_all(count):
    return work.map(range(count))
"""
WARM_CLASS: Final = """
from functools import cache

import jobd

@jobd.server
class Worker(jobd.Server):
    @jobd.method
    def work(self, value: int) -> int:
        return value + 1

@cache
def worker():
    return Worker.deploy()

def run_all(count):
    return [worker().work(value) for value in range(count)]
"""
ACTOR: Final = """
from functools import cache

import actors

@actors.remote(num_cpus=1)  # which makes it a job
class Worker:
    def work(self, value: int) -> int:
        return value + 1

@cache
def worker():
    return Worker.remote()

def run_all(count):
    return [actors.get(worker().work.remote(value)) for value in range(count)]
"""
_JOBLIB: Final = """
from joblib import Parallel, delayed
from joblib.externals.loky import get_reusable_executor

def run_all(count):
    results = Parallel({workers})(delayed(work)(value) for value in range(count))
    if not {reuse}:
        get_reusable_executor(reuse=True).shutdown()
    return results
"""
CHAIN: Final = """
@jobd.job(durable=True, reuse=True)
def chain(first: int, last: int) -> list[int]:
    values = [first]
    while values[-1] < last:
        values.append({link})
    return values[1:]

def run_all(count):
    for first in range(0, count, 40):
        yield from chain.submit(first, min(first + 40, count)).result()
"""
_MODELS: Final = """
from django.db import models

class Order(models.Model):
    email = models.EmailField()
"""
_SHOP_FILES: Final = 200


def for_jobd(code: str, decorator: str = "jobd.job(reuse=True)", header: str = "") -> str:
    """Return a module with a decorator on its function."""
    return f"import jobd\n{header}" + code.replace("def work(", f"@{decorator}\ndef work(")


def for_joblib(code: str, workers: int, *, reuse: bool) -> str:
    """Return a module that maps its function with joblib."""
    return code + _JOBLIB.format(workers=workers, reuse=reuse)


def padded(code: str, size_kib: int) -> str:
    """Add functions to a module, which compress about as well as real code."""
    draw, words = random.Random(code), [name.lower().strip("_") for name in dir(builtins)]
    while len(code) < size_kib * 1024:
        name, a, b, c = ("_".join(draw.sample(words, 2)) for _ in range(4))
        code += f"\ndef {name}({a}):\n    return {a}.{b}({c!r}, {draw.randrange(1000)})\n"
    return code


def write_shop(project: Path, database: Path) -> None:
    """Write a Django project of 200 files and 2.5 MB, and its database."""
    settings = {
        "INSTALLED_APPS": ["shop"],
        "DATABASES": {"default": {"ENGINE": "django.db.backends.sqlite3", "NAME": str(database)}},
        "DEFAULT_AUTO_FIELD": "django.db.models.AutoField",
        "EMAIL_BACKEND": "django.core.mail.backends.locmem.EmailBackend",
    }
    modules = {"__init__": "", "models": _MODELS}
    modules["settings"] = "".join(f"{name} = {value!r}\n" for name, value in settings.items())
    modules |= {f"views_{i}": padded(f"# {i}\n", 12) for i in range(len(modules), _SHOP_FILES)}
    (project / "shop").mkdir()
    (project / "requirements.txt").touch()
    for name, code in modules.items():
        (project / "shop" / f"{name}.py").write_text(code)
    with closing(sqlite3.connect(database)) as connection, connection:
        connection.execute("CREATE TABLE shop_order (id INTEGER PRIMARY KEY, email TEXT)")
        rows = [(i, f"{i}@example.com") for i in range(100)]
        connection.executemany("INSERT INTO shop_order VALUES (?, ?)", rows)
