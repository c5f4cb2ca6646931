"""Text that a template or a sweep inserts reaches its program unchanged, or is refused at once."""

from __future__ import annotations

import random
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from actors.core.dag.template import fill
from actors.core.pipeline_spec import pipeline_from_mapping
from actors.core.spec import job_from_mapping
from actors.core.spec.date_formats import date_problems
from actors.errors import InvalidSpec
from jobd.cli.base.failure import Failure
from jobd.cli.specs.sweep import expand

PYTHON = sys.executable
IMAGE = {"type": "container", "image": "a"}
PIECES = (*"'\"`$\\|&;<>()[]{}*?~#!%@=,:/-^\t", "  ", " ", "a", "5", "é", "$5", "$(id)", "it's")

# Each job prints the text at the place of TEXT. The ordinary ones must take any text.
ORDINARY = (
    {"cmd": "printf", "args": ["%s", "TEXT"]},
    {"cmd": "sh", "args": ["-c", 'printf %s "$1"', "sh", "TEXT"]},
    {"cmd": "sh", "args": ["-c", 'printf %s "$T"'], "environment": {"T": "TEXT"}},
    {"cmd": PYTHON, "args": ["-Sc", "import sys; print(sys.argv[1][8:], end='')", "--title=TEXT"]},
    {"cmd": PYTHON, "args": ["-Sc", "import sys; print(sys.argv[1][8:], end='')", "Sum of: TEXT"]},
)
CODE = (
    {"shell": "printf %s TEXT"},
    {"shell": 'printf %s "TEXT"'},
    {"shell": "printf %s 'TEXT'"},
    {"shell": 'printf %s "$(printf %s TEXT)"'},
    {"shell": "head -c -1 <<END\nTEXT\nEND"},
    {"shell": "head -c -1 <<'END'\nTEXT\nEND"},
    {"shell": f"#!{PYTHON} -S\nprint('TEXT', end='')"},
    {"cmd": "bash", "args": ["-ce", 'printf %s "TEXT"']},
    {"cmd": "bash", "args": ["-c", "-e", "printf %s TEXT"]},
    {"cmd": "env", "args": ["bash", "-o", "pipefail", "-c", "printf %s TEXT"]},
    {"cmd": "flock", "args": ["lock", "-c", "printf %s TEXT"]},
    {"cmd": PYTHON, "args": ["-Sc", 'print("TEXT", end="")']},
    {"cmd": PYTHON, "args": ["-S", "-c", "print(f'TEXT', end='')"]},
    {"cmd": "perl", "args": ["-e", 'print "TEXT"']},
    {"cmd": "awk", "args": ['BEGIN { printf "%s", "TEXT" }']},
    {"cmd": "ssh", "args": ["-p", "22", "pc", "printf", "%s", "TEXT"]},
)


def texts(count: int) -> list[str]:
    rng = random.Random(155)
    mixed = ("".join(rng.choices(PIECES, k=rng.randint(2, 4))) for _ in range(count))
    return ["plain", *PIECES, *mixed]


def placed(job: object, hole: str) -> object:
    if isinstance(job, dict):
        return {key: placed(value, hole) for key, value in job.items()}
    return [placed(each, hole) for each in job] if type(job) is list else job.replace("TEXT", hole)


def printed(job: dict, folder: Path) -> str:
    spec = job_from_mapping({"name": "a", **job}, now_ms=0)
    argv = list(spec.argv)
    if argv[0] == "ssh":  # which joins the words after the host for the other machine's shell
        argv = ["sh", "-c", " ".join(argv[4:])]
    variables = {"PATH": "/usr/bin:/bin", "JOBD_OUTPUT": f"{folder}/out", **spec.environment}
    done = subprocess.run(argv, cwd=folder, env=variables, capture_output=True, check=False)
    return done.stdout.decode()


def problems_of(step: dict, schema: dict | None = None, **keys: object) -> list[str]:
    inputs = {"properties": {"t": schema or {"type": "string"}}, "required": ["t"]}
    try:
        pipeline_from_mapping({"name": "p", "inputs": inputs, "jobs": {"a": step}} | keys, now_ms=0)
    except InvalidSpec as error:
        return [each.message for each in error.problems]
    return []


def swept(job: dict, text: str) -> dict | None:
    try:
        (spec,) = expand(placed(job, "{t}"), {"t": [text]}, "key")
    except Failure:
        return None
    return {key: value for key, value in spec.items() if key != "labels"}


@pytest.mark.parametrize("job", ORDINARY + CODE)
@pytest.mark.parametrize("count", [0, pytest.param(30, marks=pytest.mark.slow)])
def test_text_arrives_unchanged_or_is_refused(job: dict, count: int, tmp_path: Path) -> None:
    if not shutil.which(job.get("cmd", "sh").replace("ssh", "sh")):
        pytest.skip(f"{job['cmd']} isn't installed")
    (tmp_path / "a").touch()  # for a pattern to match
    step = placed(job, "${inputs.t}")
    assert bool(problems_of(step)) == (job in CODE)
    assert swept(job, "plain") is not None
    for text in texts(count) if count else ('costs $5, it\'s "`id`"', "a  b", "*", "\\"):
        if job in ORDINARY:
            assert printed(fill(step, lambda _, text=text: text), tmp_path) == text
        spec = swept(job, text)
        assert spec is not None or job in CODE
        assert spec is None or printed(spec, tmp_path) == text


@pytest.mark.parametrize(
    "words",
    [
        "python3.14 -u -W ignore -c TEXT",
        "uv run python -c TEXT",
        "node -e TEXT",
        "node --eval=TEXT",
        "node --input-type module -e TEXT",
        "psql -wc TEXT",
        "mysql -eTEXT",
        "mongosh --eval TEXT",
        "uv run ssh pc TEXT",
        "xargs ssh pc TEXT",
        "flock -n lock -c TEXT",
        "sqlite3 -csv shop.db TEXT",
        "ssh -f pc TEXT",
        "perl -lne TEXT",
        "Rscript -e 1 -e TEXT",
        "psql shop -h db -c TEXT",
        "docker exec db psql --command=TEXT",
        "mysql shop -e TEXT",
        "sqlite3 shop.db TEXT",
        "sed -i TEXT notes",
        "sed -e TEXT notes",
        "jq -r TEXT a.json",
        "ssh pc TEXT",
        "sudo -u web /usr/bin/ssh -i key pc ls TEXT",
        "su web -c TEXT",
        "curl -d {title:TEXT} localhost",
        "curl localhost/?a=TEXT&b=1",
        "mytool 'TEXT'",
    ],
)
def test_free_text_is_refused_in_code_unless_you_mean_it(words: str) -> None:
    command = placed(words.split(), "${inputs.t}")
    for step in ({"cmd": command[0], "args": command[1:]}, {**IMAGE, "command": command}):
        (problem,) = problems_of(step)
        assert "${inputs.t}" in problem and "environment" in problem and "text_as_code" in problem
        assert not problems_of(step, {"type": "integer"})
        assert not problems_of(step, {"type": "string", "format": "date"})
        assert problems_of(step, {"type": "string", "format": "date"}, ignore=["malformed_date"])
        assert not problems_of(step | {"ignore": ["text_as_code"]})
        assert not problems_of(step, ignore=["text_as_code"])


@pytest.mark.parametrize(
    "words",
    [
        "python train.py -c TEXT",
        "python -m train -c TEXT",
        "python -c print(1) TEXT",
        "node app.js -e TEXT",
        "bash deploy.sh -c TEXT",
        "node --inspect app.js -e TEXT",
        "timeout 1h rsync -e ssh public/ TEXT",
        "flock lock python train.py -c TEXT",
        "flock lock tar -c TEXT",
        "docker run --name node -e A=TEXT image",
        "psql -v name=TEXT -f report.sql TEXT",
        "sqlite3 TEXT .dump",
        "sed -e s/a/b/ TEXT",
        "awk -v name=TEXT {print} TEXT",
        "jq --arg name TEXT . TEXT",
        "ssh -i TEXT TEXT uptime",
        "rsync -e ssh public/ TEXT",
        "curl https://example.org/items/TEXT?full=1",
    ],
)
def test_free_text_may_be_an_argument(words: str) -> None:
    cmd, *args = placed(words.split(), "${inputs.t}")
    assert not problems_of({"cmd": cmd, "args": args})


def test_a_container_s_script_takes_no_free_text() -> None:
    assert problems_of({**IMAGE, "command": "echo ${inputs.t}"})
    assert problems_of({**IMAGE, "command": "${inputs.t}"})
    assert not problems_of({**IMAGE, "command": "${inputs.t}"}, {"type": "array"})
    assert not problems_of({**IMAGE, "command": "echo ${run.date} ${HOME}"})


@pytest.mark.parametrize(("schema", "is_free"), [("integer", False), ("string", True)])
def test_an_output_is_free_text_unless_its_schema_says_otherwise(schema: str, is_free) -> None:
    count = {"cmd": "wc", "output_schema": {"properties": {"n": {"type": schema}}}}
    use = {"cmd": "psql", "args": ["-c", "select f(${steps.a.output.n})"]}
    assert bool(problems_of({}, jobs={"a": count, "b": use})) == is_free


@pytest.mark.parametrize(
    ("over", "used", "is_free"),
    [
        (["a", "${inputs.n}"], "item", False),
        (["${inputs.n}", "${inputs.t}"], "item", True),
        (["a"], "inputs.t", True),
    ],
)
def test_an_item_is_free_text_if_any_item_of_its_list_is(over, used, is_free) -> None:
    step = {"cmd": "psql", "args": ["-c", f"select ${{{used}}}"], "map": {"over": over}}
    inputs = {"properties": {"t": {}, "n": {"type": "integer"}}, "required": ["t", "n"]}
    assert bool(problems_of(step, inputs=inputs)) == is_free


def test_only_a_date_that_is_always_checked_may_enter_code() -> None:
    date = {"type": "string", "format": "date"}
    step = {"cmd": "psql", "args": ["-c", "select '${inputs.t}'"]}
    assert problems_of(step, {"anyOf": [date]}) and problems_of(step, {"format": "date"})
    use = step | {"args": ["-c", "select '${steps.a.output}'"]}
    assert problems_of({}, jobs={"a": {"cmd": "date", "output_schema": date}, "b": use})
    padded = {f"unknown{n}": n for n in range(2000)} | {"t": "'; drop table a"}
    assert list(date_problems({"properties": {"t": date}}, padded))


def test_a_sweep_names_the_value_and_the_remedy() -> None:
    job = {"cmd": "sh", "args": ["-c", 'echo "{p}"']}
    with pytest.raises(Failure, match=r"would change the value 'costs \$5' of p") as caught:
        expand(job, {"p": ["b", "costs $5"]}, "key")
    assert "--env 'P={p}'" in caught.value.remedy
    assert len(expand(job | {"ignore": ["text_as_code"]}, {"p": ["b", "costs $5"]}, "key")) == 2


@pytest.mark.parametrize(
    ("job", "value"),
    [
        ({"shell": "python train.py --lr {v} > runs/{v}.log"}, "1e-5"),
        ({"shell": "python train.py --model={v}"}, "org/modèle:v1.5"),
        ({"shell": 'python draw.py "{v}"'}, "a cat's hat (red)"),
        ({"shell": "{v}"}, "make a && make b"),
        ({"cmd": "train", "args": ['{"layers": {v}}']}, "[1, 2]"),
    ],
)
def test_a_sweep_takes_the_values_that_its_script_leaves_alone(job: dict, value: str) -> None:
    assert expand(job, {"v": [value]}, "key")
