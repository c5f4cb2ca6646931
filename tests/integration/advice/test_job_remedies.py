"""The remedies whose effect shows only in a running job, followed on a real node.

`test_notice_remedies.py` finds each case by its name.
"""

from __future__ import annotations

import re
import shutil
from contextlib import contextmanager
from pathlib import Path

import pytest

from actors.errors import Unavailable
from actors.folders.uv_program import find_uv
from jobd.client.troubles import Troubles
from tests.integration.advice.notice_steps import adding, done, editing, follow, typing, writing
from tests.integration.advice.reader import Screen, command, edit, flags, setting
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import NodeProcess, running, until
from tests.integration.python.conftest import write_wheel
from tests.integration.python.project_kinds import dynamic_package, package
from tests.support.jobctl import SCRIPT

__all__ = ["follow"]

RUN = "jobctl run -f job.yaml"
IN_WORKSPACE = "jobctl run --workspace ."


def read(reader, path):
    return (reader.folder / path).read_text()


@contextmanager
def own_node(reader, **limits):
    """Give the reader another node, which has lower limits."""
    node = NodeProcess(reader.folder.parent / "data", "--name=own").lower(**limits)
    try:
        reader.variables["JOBD_DATA"] = str(node.start().data)
        yield node
    finally:
        node.end()


def warned(reader, line, code):
    """Type a line whose warning has a remedy that explains or avoids it, but can't end it."""
    screen = reader.type(line)
    assert screen.warnings == {code}, screen
    return screen


# Commands


@pytest.mark.sampled
@pytest.mark.parametrize(
    ("words", "new"), [("`args`", "cmd: echo\nargs: [one]"), ("`shell`", "shell: echo one")]
)
def test_line_in_cmd(reader, follow, words, new):
    reader.write({"job.yaml": "name: line\ncmd: echo one"})
    assert "one\n" in follow(RUN, editing(words, "cmd: echo one", new)).text


@pytest.mark.thorough
@pytest.mark.parametrize(
    "old", ["environment: {A: $HOME}\nshell: echo $A", "cmd: echo\nargs: [$HOME]"]
)
def test_unexpanded_variable(reader, follow, old):
    reader.write({"job.yaml": f"name: home\n{old}"})
    step = editing("in a shell", old, "shell: export A=$HOME; echo $A")
    assert re.search("^/", follow(RUN, step).text, re.MULTILINE)


@pytest.mark.thorough
def test_no_alerts(reader, follow, tmp_path):
    line, local = "jobctl run --notify -- true", {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1"}
    with receiving() as phone, running(tmp_path / "data", environment=local) as own:
        reader.variables["JOBD_DATA"] = str(own.data)
        add = f"jobctl alert add phone {phone.url.replace('http', 'json')}"
        follow(line, typing("`jobctl alert add`", f"{add} && {line}"))


def test_files_not_sent(reader, follow):
    reader.write({"a.sh": "echo sent", "job.yaml": "name: unsent\ntrigger: manual\nshell: sh a.sh"})
    follow("jobctl apply --adopt -f job.yaml", setting("files"))
    assert "sent\n" in done(reader, "jobctl start unsent --follow")


def test_missing_output_folder(reader, follow):
    reader.write({".gitignore": "out", "out/a/old": "", "a.sh": "echo new >out/a/w"})
    follow("jobctl run --send . --get out -- sh a.sh", flags("--get"))
    assert read(reader, "out/a/w") == "new\n"


@pytest.mark.thorough
def test_truncated_output(reader):
    if not shutil.which("jq"):
        pytest.skip("jq isn't installed")
    line = "jobctl run --name listing -- sh -c 'seq 2 {}>$JOBD_OUTPUT'"
    reader.follow(line.format(""), typing("`jq -s`", line.format("| jq -s . ")))
    assert re.sub(r"\s", "", done(reader, "jobctl job output listing 2>/dev/null")) == "[1,2]"


@pytest.mark.thorough
def test_make_may_skip_edits(reader, follow):
    reader.write({"Makefile": "m: f.py\n\tcp f.py m", "f.py": "1"})
    job = done(reader, "jobctl run -d --send . --get m -- cp f.py m 2>/dev/null").strip()
    done(reader, f"jobctl wait {job}")
    reader.write({"f.py": "2"})

    def touch(reader, screen):
        line = re.search(r"run: (touch .*) \[", screen.text)[1]
        return reader.type(f"{line} && test f.py -nt m")

    follow(f"jobctl job download {job}", touch)


@pytest.mark.thorough
def test_started_over(reader, node, follow):
    def script(first):
        epochs = f"for n in $(seq {first} 15); do echo epoch $n/15 loss=0.5; echo $n >saved; done"
        return f"{epochs}\ntest $JOBD_ATTEMPT = 2 || exit 1\n"

    def resume(reader, screen):
        reader.write({"a.sh": script("$(cat saved || echo 1)")})
        return flags("--resumable")(reader, screen)

    # Only a running job gets this warning.
    look = f"{SCRIPT[0]} --data {node.data} job get $JOBD_JOB_ID 2>&1 | grep -q 'started over'"
    reader.write({"a.sh": f"{script(1)}until {look}; do sleep 0.1; done"})
    retry = "--set 'retry={max_attempts: 2, delay: 1ms}'"
    follow(f"jobctl run --send . --get saved --timeout 30s {retry} -- sh a.sh", resume)


@pytest.mark.thorough
def test_unreadable_git_index(reader, follow):
    reader.write({".git": "gitdir: ../gone", "a": ""})
    line = "jobctl run --send . -- test -e a"
    follow(line, typing("`git status`", f"rm .git && git init -q && git status && {line}"))


@pytest.mark.thorough
def test_file_times_lost(reader):
    reader.write({"Makefile": "m: source\n\tcp source m", "m": "old"})
    reader.write({"source": "new"})
    with own_node(reader, FILE_TIMES=0):
        screen = warned(reader, "jobctl run --send . -- true", "file_times_lost")
        ignore = f"--set '{screen.advice('ignore')}=[file_times_lost]'"
        line = f"jobctl run --send . --get m {ignore} -- {screen.advice('make -')}"
        assert not reader.type(line).warnings
    assert read(reader, "m") == "new"


@pytest.mark.thorough
def test_stranded_artifacts(reader, follow):
    def download_and_resume(reader, screen):
        assert command(then="test -e out/1")(reader, screen).status == 0
        done(reader, "rm -r out")
        return adding("--resumable")(reader, screen)

    reader.write({"a.sh": "mkdir -p out; touch out/$JOBD_ATTEMPT; test -e out/2"})
    retry = "--set 'retry={max_attempts: 2, delay: 1ms}'"
    follow(f"jobctl run --checkpoint --send a.sh --get out {retry} -- sh a.sh", download_and_resume)
    done(reader, "test -e out/1 && test -e out/2")


@pytest.mark.thorough
def test_unsaved_interruptions(reader):
    def shown_after_interruptions(grace):
        line = f"jobctl run -d --send a.sh --resumable --set kill_grace={grace} -- sh a.sh"
        job = done(reader, f"{line} 2>/dev/null | cat").strip()
        for attempt in (1, 2, 3):
            until(lambda n=attempt: f"ready {n}" in str(node.logs(job)))
            node.call("POST", "/nodes/own/drain", {"mode": "requeue"})
            until(lambda: node.job(job)["state"] != "running")
            node.call("POST", "/nodes/own/uncordon")
        return done(reader, f"jobctl get {job} && jobctl cancel {job}")

    save = "trap 'sleep 1; echo $JOBD_ATTEMPT >model.pt; exit' TERM"
    reader.write({"a.sh": f"{save}; echo ready $JOBD_ATTEMPT; while :; do sleep 0.1; done"})
    with own_node(reader) as node:
        assert "`kill_grace` [unsaved_interruptions]" in shown_after_interruptions("10ms")
        assert "\n! " not in shown_after_interruptions("30s")


@pytest.mark.thorough
def test_cluster_unavailable(reader, caplog):
    with own_node(reader) as node:
        node.kill()
        Troubles().outlasting(Unavailable("no node responds"), 60, ())
        said = command()(reader, Screen("", 0, caplog.text)).text
    assert "(connection refused)" in said and "`jobd start`" in said, said


# Pipelines

PIPELINE = "jobctl apply --adopt -f job.yaml && jobctl start flow --wait"


def test_empty_output(reader):
    steps = "a: {shell: 'true'}, b: {cmd: test, args: ['n${steps.a.output}', '=', n1]}"
    reader.write({"job.yaml": f"name: flow\njobs: {{{steps}}}"})
    reader.follow(PIPELINE, editing("$JOBD_OUTPUT", "true", "echo 1 >$JOBD_OUTPUT"))


@pytest.mark.thorough
def test_missing_value(reader, follow):
    step = "a: {cmd: 'true', if: inputs.n == 1}"
    inputs = "inputs: {properties: {n: {}}}"
    reader.write({"job.yaml": f"name: flow\n{inputs}\njobs: {{{step}}}"})
    follow(PIPELINE, editing("compare it with `null`", "if:", "if: inputs.n != null &&"))


@pytest.mark.thorough
def test_malformed_date(reader):
    day = "{format: date, default: '1.2.'}"
    inputs = f"inputs: {{properties: {{day: {day}}}}}"
    reader.write({"job.yaml": f"name: flow\n{inputs}\njobs: {{a: {{cmd: 'true'}}}}"})
    reader.follow(PIPELINE, editing("remove its schema's `format`", "format: date, ", " "))


# Workspaces


def test_workspace_files_replaced(reader, follow):
    def get(reader, screen):
        return reader.type(f"{IN_WORKSPACE} {screen.advice('--get')} -- true")

    reader.write({"config": "mine"})
    done(reader, f"{IN_WORKSPACE} -- sh -c 'echo job >config'")
    reader.write({"config": "edited"})
    follow(f"{IN_WORKSPACE} -- true", get)
    assert done(reader, "cat .jobd-replaced/*/config") == "job\n"


@pytest.mark.thorough
def test_workspace_files_missing(reader, follow):
    reader.write({"config": "mine"})
    done(reader, f"{IN_WORKSPACE} -- rm config")
    line = f"{IN_WORKSPACE} -- cat config"
    follow(line, typing("`touch`", f"touch config && {line}"))


# JavaScript


def javascript(reader, code):
    reader.write({"a.js": code, "job.yaml": "name: script\ntype: js\nmodule: a.js\ninput: Oslo\n"})


CALLED = "function main() { console.log('called') }"


def test_entry_not_called(reader, follow):
    javascript(reader, f"{CALLED} try {{ JSON.parse('?'); main() }} catch {{}}")
    assert "called\n" in follow(RUN, setting("function")).text


@pytest.mark.thorough
def test_entry_skipped(reader, follow):
    javascript(reader, f"{CALLED} if (false) main()")
    assert "called\n" in follow(RUN, setting("function")).text


@pytest.mark.thorough
def test_entry_runs_twice(reader, follow):
    javascript(reader, "export function main(ctx) { console.log('called') } setTimeout(main, 10)")
    reader.write({"job.yaml": "name: script\ntype: js\nmodule: a.js\nignore: [unclear_entry]\n"})
    waiting = "await new Promise((wake) => setTimeout(wake, 10)); main()"
    screen = follow(RUN, editing("`await` at the top", "setTimeout(main, 10)", waiting, "a.js"))
    assert screen.text.count("called\n") == 1


@pytest.mark.thorough
def test_missing_entry(reader, follow):
    javascript(reader, "const unused = 1")
    step = writing("must export that function", {"a.js": f"export {CALLED}"})
    assert "called\n" in follow(RUN, step).text


@pytest.mark.thorough
def test_missing_function(reader, follow):
    javascript(reader, "export function start() { console.log('called') }")
    step = editing("name it in `function`", "input", "function: start\ninput")
    reader.write({"job.yaml": read(reader, "job.yaml") + "trigger: manual"})
    follow("jobctl apply --adopt -f job.yaml", step)
    assert "called\n" in done(reader, "jobctl start script --follow && jobctl delete script")


@pytest.mark.thorough
def test_extra_parameters(reader, follow):
    javascript(reader, "export function main(city, days) { console.log(city) }")
    step = writing("`ctx.input`", {"a.js": "export function main(ctx) { console.log(ctx.input) }"})
    assert "Oslo\n" in follow(RUN, step).text


# Python


@pytest.mark.thorough
def test_only_src_sent(reader, follow):
    def run_as_command(reader, screen):
        return reader.type(screen.advice("jobctl").replace("SCRIPT", "src/a.py"))

    spec = "name: src\ntype: python\nmodule: src/a.py\nproject: ."
    reader.write({"requirements.txt": "", "src/a.py": "open('data')", "data": "", "job.yaml": spec})
    follow(RUN, run_as_command)


def test_discarded_changes(reader):
    spec = "name: change\ntype: python\nmodule: a.py\nfunction: run\nfiles: [sent]\n#"
    reader.write(
        {"a.py": "def run(): open('sent', 'w').write('new')", "sent": "", "job.yaml": spec}
    )
    reader.follow(RUN, editing("`artifacts`", "#", "artifacts: [sent]"))
    assert done(reader, "jobctl job download change --to got 2>/dev/null && cat got/sent") == "new"


def test_missing_program(reader, follow):
    reader.write({"job.yaml": "name: absent\ncmd: ./tool\ntrigger: manual"})
    follow(
        "jobctl apply --adopt -f job.yaml",
        writing("add the file", {"tool": "#!/bin/sh\necho found"}),
    )
    assert "found\n" in done(reader, "jobctl start absent --follow")


@pytest.mark.thorough
def test_uv_settings_ignored(reader, follow):
    reader.write({"requirements.txt": "", "uv.toml": "index-strategy = 'unsafe-best-match'"})
    step = typing("unset that variable", "jobctl run --project . -- true")
    follow("jobctl run --project . -e UV_NO_CONFIG=1 -- true", step)


def with_uv(reader, line):
    """Run a line with uv, on a machine that has only the node's packages, and no environment."""
    assert line.startswith("uv ")
    top = Path(reader.variables["JOBD_DATA"]).parent
    variables = f"UV_OFFLINE=1 UV_PYTHON_DOWNLOADS=never UV_FIND_LINKS={top}"
    return reader.type(f"unset VIRTUAL_ENV; PATH=/usr/bin:/bin {variables} {find_uv()}{line[2:]}")


IN_PROJECT = "jobctl run --project . -- true"


@pytest.mark.thorough
def test_requirements_conflict(reader, node):
    for version in ("1.0", "2.0"):
        write_wheel(node.data.parent, "cv", code="", version=version)
    reader.write(package("app", ["cv<2"]) | {"requirements.txt": "cv==2.0"})
    advice = warned(reader, IN_PROJECT, "requirements_conflict").advice("uv")
    said = with_uv(reader, f"{advice} pyproject.toml requirements.txt").text
    assert "cv<2" in said and "cv==2.0" in said, said


@pytest.mark.thorough
def test_dependencies_skipped(reader):
    reader.write(dynamic_package("app", ["absent"]) | {"requirements.txt": "greeting"})
    advice = warned(reader, IN_PROJECT, "dependencies_skipped").advice("uv")
    assert "absent was not found" in with_uv(reader, advice).text


@pytest.mark.thorough
def test_project_not_built(reader):
    broken = {"./backend.py": "raise SystemExit('no compiler')", "requirements.txt": ""}
    reader.write(package("app", []) | broken)
    advice = warned(reader, IN_PROJECT, "project_not_built").advice("uv")
    assert "no compiler" in with_uv(reader, advice).text


@pytest.mark.thorough
def test_other_python_version(reader):
    local = {".venv/.gitignore": "*", ".venv/pyvenv.cfg": "version_info = 3.99.0"}
    reader.write(local | {"requirements.txt": ""})
    screen = warned(reader, IN_PROJECT, "other_python_version")
    refused = adding("set the job's `python` to 3.99", "--set python=3.99")(reader, screen)
    assert refused.status and not refused.warnings and "3.99" in refused.text, refused


@pytest.mark.thorough
@pytest.mark.parametrize("step", ["delete it at the start", "use --project"])
def test_moved_environment(reader, follow, step):
    create = "python3 -m venv --without-pip"
    script = f"test -e env && exit; {create} old; mv old env; exit 1"
    reader.write({"requirements.txt": "", "a.sh": script})
    assert reader.type("jobctl run --name moved --resumable --send . -- sh a.sh").status
    resume = "jobctl run --resume moved"
    if "delete" in step:  # the node looks at the folder before the job starts
        line = f"echo 'rm -r env; {create} env' >a.sh && {resume} --send a.sh"
        follow(resume, typing(step, line), typing(step, resume))
    else:
        follow(resume, typing(step, "jobctl run --name moved --resumable --project . -- true"))


DEPLOY = "jobctl app deploy tasks.py"


def deployed(reader, name, body="pass"):
    code = f"import jobd\napp = jobd.App('{name}')\n@app.job()\ndef work():\n    {body}\n"
    reader.write({"tasks.py": code, "requirements.txt": ""})


@pytest.mark.thorough
def test_missing_import(reader, follow):
    deployed(reader, "importer", "if time.time() < 0: import greeting")
    follow(DEPLOY, editing("`dependencies`", "job()", "job(dependencies=['greeting'])", "tasks.py"))


@pytest.mark.thorough
def test_other_app_name(reader, follow):
    deployed(reader, "staging")
    by_variable = read(reader, "tasks.py").replace("'staging'", "os.getenv('STAGE', 'live')")
    reader.write({"tasks.py": f"import os\n{by_variable}"})
    given = "'live'), environment={'STAGE': 'staging'}"
    follow(f"STAGE=staging {DEPLOY}", editing("`environment`", "'live')", given, "tasks.py"))


@pytest.mark.thorough
def test_expiring_token(reader, node, follow):
    deployed(reader, "expiring")
    token = "jobctl token create deployer --scope admin --ttl 1d 2>/dev/null"
    line = f"jobctl --url {node.url} --token $({token}) app deploy tasks.py"
    follow(line, edit("a token that has no --ttl", " --ttl 1d", ""))


APP = """
import logging, jobd
from tasks import work
logging.basicConfig(format="warning: %(message)s")
print(work.submit().result())
"""
CALL = "python app.py"


def functions(reader, body, options=""):
    child = "@jobd.job\ndef child(seconds=0): return time.sleep(seconds) or 7\n"
    work = f"@jobd.job({options})\ndef work():\n    {body}\n"
    reader.write(
        {"app.py": APP, "tasks.py": f"import time, jobd\n{child}{work}", "requirements.txt": ""}
    )


@pytest.mark.thorough
def test_repeated_call(reader, follow):
    functions(reader, "return child() + child.submit().result()", "durable=True")
    step = editing("submit(...).result()", "child() +", "child.submit().result() +", "tasks.py")
    assert "14\n" in follow(CALL, step).text


@pytest.mark.thorough
def test_module_not_sent(reader, follow):
    functions(reader, "return helper.N", "files=['.']")
    tasks = "import helper\n" + read(reader, "tasks.py")
    reader.write({"tasks.py": tasks, "helper.py": "N = 5", ".gitignore": "helper.py"})
    step = writing("`!NAME` to a .jobdignore", {".jobdignore": "!helper.py"})
    assert "5\n" in follow(CALL, step).text
