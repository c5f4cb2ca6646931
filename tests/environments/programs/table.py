"""The programs. To add one, add a row, and put any files that it needs into projects/NAME."""

from __future__ import annotations

from collections.abc import Callable, Mapping
from dataclasses import dataclass, field
from functools import partial

from tests.bench.environments import interpreter
from tests.environments.recipes.training import TORCH, training_python

HALFWAY = "reached the halfway point"  # printed by projects/halfway


@dataclass(frozen=True, kw_only=True)
class Program:
    """A program, and how its user starts it. All commands run in a copy of its project."""

    name: str
    debian: tuple[str, ...] = ()  # Debian's packages, each with a program of the same name
    python: Callable[[], str] | None = None  # installs packages, and returns their interpreter
    prepare: str = ""  # a shell command that generates the inputs
    start: str  # a command without shell syntax
    interrupt_at: str = HALFWAY  # a regular expression for its output
    resume: str = ""  # the command after an interruption, if `start` won't do
    change: str  # a shell command that changes the data before a second new run
    proof: str = ""  # a regular expression that matches only if it has stopped and continued well
    only_once: str = ""  # a text that only the first of its runs in one folder prints
    load: str = ""  # a shell command that prints the results whose bytes differ from run to run
    varying: tuple[str, ...] = ()  # patterns of files whose names, number or contents are random
    # The codes of the warnings that its jobs may get, each with the reason why its user must act.
    warnings: Mapping[str, str] = field(default_factory=dict)
    known_failure: str = ""  # why its jobs don't end with the shell's files
    known_second_failure: str = ""  # likewise, but only for a second run in a fresh folder


_SCIENCE = partial(
    interpreter,
    "science",
    ("spacy", "xgboost-cpu", "scikit-learn", "papermill", "ipykernel", "snakemake"),
)
# The newest dbt downloads its parser from GitHub while it is installed.
_DBT = partial(interpreter, "dbt", ("dbt-core<1.11", "dbt-duckdb"))
_MLFLOW = partial(interpreter, "mlflow", ("mlflow",))
_ULTRALYTICS = partial(interpreter, "ultralytics", (TORCH, "ultralytics"))
_LAST_EPOCH = """python -c 'import torch; print(torch.load("checkpoints/last.ckpt")["epoch"])'"""
_ENCODE = "-re -i input.avi -c:v libx264 -threads 1 output.mp4"

# These rows also run with the tests of containers, and the first of them in CI.
QUICK = (
    Program(
        name="make",
        debian=("make",),
        prepare="seq 1000 > numbers.txt",
        start="make",
        change="seq 2000 > numbers.txt",
        proof="Deleting file 'out/both.txt'",
    ),
    Program(
        name="sqlite3",
        debian=("sqlite3",),
        start="sqlite3 -bail squares.db '.read load.sql'",
        change="sqlite3 squares.db 'DELETE FROM squares WHERE n > 500'",
        proof="found 1000 rows",
        load="sqlite3 squares.db 'PRAGMA integrity_check; SELECT sum(square) FROM squares'",
    ),
)
PROGRAMS = (
    *QUICK,
    Program(
        name="outdated-target",
        debian=("make",),
        prepare="echo 'output: input; ./halfway; cp input output' > Makefile; "
        "echo new > input; echo old > output; touch -d yesterday output",
        start="make",
        load="cat output",
        change="echo newer > input",
        proof="Terminated|No child processes",  # make may reap its child just before the signal
    ),
    Program(
        name="ffmpeg",
        debian=("ffmpeg",),
        prepare="ffmpeg -f lavfi -i testsrc=duration=5:size=160x120 input.avi",
        start=f"ffmpeg {_ENCODE}",
        interrupt_at="Output #0",
        resume=f"ffmpeg -y {_ENCODE}",
        change="rm output.mp4; ffmpeg -y -f lavfi -i testsrc=duration=2:size=160x120 input.avi",
        proof="Exiting normally, received signal 15",
    ),
    Program(
        name="restic",
        debian=("restic",),
        prepare="echo secret > phrase; head -c 600k /dev/urandom > photo; "
        "restic -r repo -p phrase init",
        start="restic -r repo -p phrase backup --verbose --limit-upload 100 photo",
        interrupt_at="start backup on",
        change="seq 10000 > photo",
        proof="(?s)start backup on.*start backup on",
        load="restic -r repo -p phrase --no-lock dump latest photo | cmp - photo",
        varying=("repo/data/*", "repo/index/*", "repo/snapshots/*", "repo/locks/*"),
    ),
    Program(
        name="snakemake",
        python=_SCIENCE,
        prepare="seq 1000 > numbers.txt",
        start="snakemake --cores 1 --rerun-incomplete",
        change="seq 2000 > numbers.txt; rm -f results/reversed.txt",
        proof=r"1 of 1 steps \(100%\) done",
        varying=(".snakemake/log/*",),
    ),
    Program(
        name="papermill",
        python=_SCIENCE,
        prepare="python prepare.py",
        start="papermill input.ipynb output.ipynb -p count 3 --log-output",
        change="sed -i 's/seq {count}/seq 0 {count}/' input.ipynb",
        proof="start number 2",
        load="""python -c 'import nbformat
print("".join(each.text for each in nbformat.read("output.ipynb", 4).cells[-1].outputs))'""",
    ),
    Program(
        name="xgboost",
        python=_SCIENCE,
        start="python train.py",
        change="sed -i 's/rng(1)/rng(2)/' train.py",
        proof="found 11 rounds",
    ),
    Program(
        name="spacy",
        python=_SCIENCE,
        prepare="python prepare.py; python -m spacy init config config.cfg --pipeline textcat",
        start="python -m spacy train config.cfg --output output --paths.train train.spacy "
        "--paths.dev train.spacy --training.max_steps 400 --training.eval_frequency 40",
        interrupt_at=r"\d +40 +\d",
        change="sed -i 's/range(40)/range(60)/' prepare.py; python prepare.py",
        proof="(?s)Initialized pipeline.*Initialized pipeline",
        load="""python -c 'import spacy; print(spacy.load("output/model-best")("failed").cats)'""",
    ),
    Program(
        name="dbt",
        python=_DBT,
        start="dbt build",
        change="echo 3,8 >> seeds/orders.csv",
        proof="(?s)OK loaded seed.*OK loaded seed",
        load="""python -c 'import duckdb
print(duckdb.connect("shop.duckdb").sql("FROM totals ORDER BY ALL"))'""",
    ),
    Program(
        name="torchrun",
        python=training_python,
        start="torchrun --nproc-per-node 2 train.py",
        interrupt_at="finished step 2",
        change="sed -i 's/rand(40/rand(20/' train.py",
        proof="resuming from the snapshot",
        varying=("snapshot.pt",),
    ),
    Program(
        name="lightning",
        debian=("make",),
        python=training_python,
        start="make train",
        interrupt_at="starting epoch 2",
        change="sed -i 's/batches: 4/batches: 6/; s/epochs: 10/epochs: 12/' config.yaml",
        known_second_failure="A checkpoint names its absolute folder, so a run at another path "
        "writes last-v1.ckpt, and keeps the older checkpoints.",
        proof="(?s)Received SIGTERM.*Restored all states",
        load=_LAST_EPOCH,
    ),
    Program(
        name="keras",
        python=training_python,
        start="python train.py",
        change="sed -i 's/rng(1)/rng(2)/' train.py",
        proof=r"starting to fit\s+Epoch 4/6",
        load="""python -c 'import glob, keras
for file in sorted(glob.glob("model/*")): print(keras.saving.load_model(file).get_weights())'""",
    ),
    Program(
        name="trl",
        python=training_python,
        prepare="python prepare.py",
        start="trl sft --config sft.yaml",
        interrupt_at=r"'epoch': '?11\b",
        resume="trl sft --config sft.yaml --resume_from_checkpoint model/checkpoint-100",
        change="sed -i 's/=/==/' texts/train.txt",
        proof=r"(?s)'epoch': '?11\b(?!.*'epoch': '?5\b).*'epoch': '?11\b",
    ),
)
# These programs store the path of their folder, so they need a workspace.
REMEMBERING = (
    Program(
        name="mlflow",
        python=_MLFLOW,
        prepare="echo 1 > slope.txt",
        start="python track.py",
        change="sed -i 's/$/1/' slope.txt",
        load="python show.py",
        varying=("mlruns/*",),
    ),
    Program(
        name="datasets",
        python=training_python,
        prepare="mkdir texts; seq 100 > texts/a.txt; seq 101 200 > texts/b.txt",
        start="python train.py",
        change="sed -i 's/^BATCH = .*/& + 1/' train.py",
        only_once="tokenizing",
    ),
    Program(
        name="lightning",
        debian=("make",),
        python=training_python,
        start="make train",
        change="awk '/max_epochs/ {$0 = \"  max_epochs: \" $2 + 2} 1' config.yaml > new; "
        "mv new config.yaml",
        load=_LAST_EPOCH,
    ),
    Program(
        name="ultralytics",
        python=_ULTRALYTICS,
        prepare="python prepare.py 4",
        start="python train.py",
        change="python prepare.py 2",
        load="cut -d, -f1,3-5 runs/detect/*/results.csv",  # the losses, without the time
    ),
)
