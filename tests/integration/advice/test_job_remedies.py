"""The remedies whose effect shows only in a running job, followed on a real node.

`test_notice_remedies.py` finds each case by its name.
"""

from __future__ import annotations

import re
import shutil

import pytest

from tests.integration.advice.notice_steps import adding, done, editing, follow, typing, writing
from tests.integration.advice.reader import command, flags, setting
from tests.integration.hooks.receiver import receiving
from tests.integration.node_process import running
from tests.support.jobctl import SCRIPT

__all__ = ["follow"]

RUN = "jobctl run -f job.yaml"
IN_WORKSPACE = "jobctl run --workspace ."


def read(reader, path):
    return (reader.folder / path).read_text()


# Commands


@pytest.mark.parametrize(
    ("script", "advice"), [("false\n  echo on", "set -e"), ("ls absent | gzip >list.gz", "#!")]
)
def test_hidden_failure(reader, follow, script, advice):
    def begin_with_advice(reader, screen):
        first = screen.advice(advice)
        reader.write({"job.yaml": read(reader, "job.yaml").replace("|\n", f"|\n  {first}\n")})
        return reader.type(f"{screen.line} 2>&1 | grep -i 'failed.*exit code'")

    start = "set -e\n  " if "|" in script else ""
    reader.write({"job.yaml": f"name: a\ntrigger: manual\nshell: |\n  {start}{script}\n"})
    line = "{ jobctl apply --adopt -f job.yaml && jobctl start a --wait; }"
    follow(line, begin_with_advice)


@pytest.mark.parametrize(
    ("words", "new"), [("`args`", "cmd: echo\nargs: [one]"), ("`shell`", "shell: echo one")]
)
def test_line_in_cmd(reader, follow, words, new):
    reader.write({"job.yaml": "name: line\ncmd: echo one"})
    assert "one\n" in follow(RUN, editing(words, "cmd: echo one", new)).text


@pytest.mark.parametrize(
    "old", ["environment: {A: $HOME}\nshell: echo $A", "cmd: echo\nargs: [$HOME]"]
)
def test_unexpanded_variable(reader, follow, old):
    reader.write({"job.yaml": f"name: home\n{old}"})
    step = editing("in a shell", old, "shell: export A=$HOME; echo $A")
    assert re.search("^/", follow(RUN, step).text, re.MULTILINE)


def test_no_alerts(reader, follow, tmp_path):
    line, local = "jobctl run --notify -- true", {"JOBD_CFG_HOOKS__ALLOWED_NETWORKS": "127.0.0.1"}
    with receiving() as phone, running(tmp_path / "data", environment=local) as own:
        reader.variables["JOBD_DATA"] = str(own.data)
        add = f"jobctl alert add phone {phone.url.replace('http', 'json')}"
        follow(line, typing("`jobctl alert add`", f"{add} && {line}"))


def test_invalid_json_line(reader, follow):
    done(reader, "jobctl stream create lines")
    line = "echo '{}' | jobctl stream produce lines"
    step = typing("correct the JSON", line.format('{"id": 1}'))
    follow(line.format('{"id": 1,}'), step)


def test_process_out_of_memory(reader, follow):
    line = "jobctl run --memory {} -- sh -c 'head -c 100M /dev/zero | tail -c 99M | wc -c; true'"
    if "[process_out_of_memory]" not in reader.type(line.format("30MiB")).text:
        pytest.skip("this machine doesn't limit the memory of jobs")
    follow(line.format("30MiB"), typing("raise `resources.memory`", line.format("300MiB")))


def test_files_not_sent(reader, follow):
    reader.write({"a.sh": "echo sent", "job.yaml": "name: unsent\ntrigger: manual\nshell: sh a.sh"})
    follow("jobctl apply -f job.yaml", setting("files"))
    assert "sent\n" in done(reader, "jobctl start unsent --follow")


def test_all_files_ignored(reader, follow):
    reader.write({"d/.gitignore": "*", "d/a": ""})
    follow("jobctl run --send d -- test -e d/a", setting("!*", "d/.jobdignore"))


def test_missing_output_folder(reader, follow):
    reader.write({".gitignore": "out", "out/a/old": "", "a.sh": "echo new >out/a/w"})
    follow("jobctl run --send . --get out -- sh a.sh", flags("--get"))
    assert read(reader, "out/a/w") == "new\n"


def test_credentials_in_env_file(reader, follow):
    def store(reader, screen):
        return reader.type(screen.advice("jobctl").replace("FILE", "e").replace("PROJECT", "shop"))

    def use(reader, screen):
        variables = re.search(r"^environment:\n(  .*\n)+", screen.text, re.MULTILINE)[0]
        reader.write({"job.yaml": f"name: login\nshell: {check}\n{variables}"})
        return reader.type(RUN)

    reader.write({"e": "API_TOKEN=swordfish"})
    check = """sh -c 'test "${#API_TOKEN}" = 9'"""
    follow(f"jobctl run --env-file e -- {check}", store, use)


def test_discarded_files(reader, follow):
    reader.write({"a.sh": "echo 1 >model"})
    follow("jobctl run --send . -- sh a.sh", adding("--get", "--get model"))
    assert read(reader, "model") == "1\n"


def test_mixed_downloads(reader, follow):
    reader.write({"a.sh": "mkdir -p run; echo $1 >run/best; touch run/epoch-$1"})
    done(reader, "jobctl run --send a.sh --get run -- sh a.sh 1")
    line = "jobctl run --send a.sh --get run -- sh a.sh 2"
    follow(line, typing("use --workspace", f"{IN_WORKSPACE} --get run -- sh a.sh 3"))


def test_truncated_output(reader, follow):
    if not shutil.which("jq"):
        pytest.skip("jq isn't installed")
    line = "jobctl run --name listing -- sh -c 'seq 2 {}>$JOBD_OUTPUT'"
    follow(line.format(""), typing("`jq -s`", line.format("| jq -s . ")))
    assert re.sub(r"\s", "", done(reader, "jobctl job output listing 2>/dev/null")) == "[1,2]"


def test_make_may_skip_edits(reader, follow):
    reader.write({"Makefile": "m: f.py\n\tcp f.py m", "f.py": "1"})
    job = done(reader, "jobctl run -d --send . --get m -- cp f.py m 2>/dev/null").strip()
    done(reader, f"jobctl wait {job}")
    reader.write({"f.py": "2"})

    def touch(reader, screen):
        line = re.search(r"run: (touch .*) \[", screen.text)[1]
        return reader.type(f"{line} && test f.py -nt m")

    follow(f"jobctl job download {job}", touch)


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


def test_unreadable_git_index(reader, follow):
    reader.write({".git": "gitdir: ../gone", "a": ""})
    line = "jobctl run --send . -- test -e a"
    follow(line, typing("`git status`", f"rm .git && git init -q && git status && {line}"))


def test_restore_without_hold(reader, follow):
    backup = done(reader, "jobctl backup create ../backups 2>/dev/null").strip()
    line = f"rm -rf ../new && jobctl --data ../new backup restore {backup} | cat"
    follow(line, typing("--hold", line.replace(" | cat", " --hold")))


# Pipelines

PIPELINE = "jobctl apply --adopt -f job.yaml && jobctl start flow --wait"


def test_empty_output(reader, follow):
    steps = "a: {shell: 'true'}, b: {cmd: test, args: ['n${steps.a.output}', '=', n1]}"
    reader.write({"job.yaml": f"name: flow\njobs: {{{steps}}}"})
    follow(PIPELINE, editing("$JOBD_OUTPUT", "true", "echo 1 >$JOBD_OUTPUT"))


def test_missing_value(reader, follow):
    step = "a: {cmd: 'true', if: inputs.n == 1}"
    inputs = "inputs: {properties: {n: {}}}"
    reader.write({"job.yaml": f"name: flow\n{inputs}\njobs: {{{step}}}"})
    follow(PIPELINE, editing("compare it with `null`", "if:", "if: inputs.n != null &&"))


def test_malformed_date(reader, follow):
    day = "{format: date, default: '1.2.'}"
    inputs = f"inputs: {{properties: {{day: {day}}}}}"
    reader.write({"job.yaml": f"name: flow\n{inputs}\njobs: {{a: {{cmd: 'true'}}}}"})
    follow(PIPELINE, editing("remove its schema's `format`", "format: date, ", " "))


# Workspaces


def test_overruled_checkpoint(reader, follow):
    reader.write({"requirements.txt": ""})
    step = typing("--project", "jobctl run --project . --checkpoint -- true")
    follow(f"{IN_WORKSPACE} --checkpoint -- true", step)


def test_workspace_files_replaced(reader, follow):
    def get(reader, screen):
        return reader.type(f"{IN_WORKSPACE} {screen.advice('--get')} -- true")

    reader.write({"config": "mine"})
    done(reader, f"{IN_WORKSPACE} -- sh -c 'echo job >config'")
    reader.write({"config": "edited"})
    follow(f"{IN_WORKSPACE} -- true", get)
    assert done(reader, "cat .jobd-replaced/*/config") == "job\n"


def test_workspace_files_missing(reader, follow):
    reader.write({"config": "mine"})
    done(reader, f"{IN_WORKSPACE} -- rm config")
    line = f"{IN_WORKSPACE} -- cat config"
    follow(line, typing("`touch`", f"touch config && {line}"))


def test_workspace_keeps_download(reader, follow):
    done(reader, f"{IN_WORKSPACE} --get model -- touch model && rm model")
    line = f"{IN_WORKSPACE} -- test ! -e model"
    follow(line, command(then=line))


def test_workspace_lacks_files(reader, follow):
    reader.write({".jobdignore": "data", "data/a": "old"})
    done(reader, f"{IN_WORKSPACE} --send data -- true")
    reader.write({"data/a": "newer"})
    follow(f"{IN_WORKSPACE} -- grep newer data/a", command())


def test_workspace_left_behind(reader, follow):
    done(reader, f"{IN_WORKSPACE} -- touch model && rm -r .jobd-workspace")
    line = f"{IN_WORKSPACE} -- test ! -e model"
    follow(f"{line} 2>&1 | cat", command("jobctl workspace delete 0", then=line))


# JavaScript


def javascript(reader, code):
    reader.write({"a.js": code, "job.yaml": "name: script\ntype: js\nmodule: a.js\ninput: Oslo\n"})


CALLED = "function main() { console.log('called') }"


def test_entry_guessed(reader, follow):
    javascript(reader, f"{CALLED} new Set().add(main)")
    assert "called\n" in follow(RUN, setting("function")).text


def test_entry_not_called(reader, follow):
    javascript(reader, f"{CALLED} try {{ JSON.parse('?'); main() }} catch {{}}")
    assert "called\n" in follow(RUN, setting("function")).text


def test_entry_skipped(reader, follow):
    javascript(reader, f"{CALLED} if (false) main()")
    assert "called\n" in follow(RUN, setting("function")).text


def test_entry_runs_twice(reader, follow):
    javascript(reader, "export function main(ctx) { console.log('called') } setTimeout(main, 10)")
    waiting = "await new Promise((wake) => setTimeout(wake, 10)); main()"
    screen = follow(RUN, editing("`await` at the top", "setTimeout(main, 10)", waiting, "a.js"))
    assert screen.text.count("called\n") == 1


def test_missing_entry(reader, follow):
    javascript(reader, "const unused = 1")
    step = writing("must export that function", {"a.js": f"export {CALLED}"})
    assert "called\n" in follow(RUN, step).text


def test_missing_function(reader, follow):
    javascript(reader, "export function start() { console.log('called') }")
    step = editing("name it in `function`", "input", "function: start\ninput")
    reader.write({"job.yaml": read(reader, "job.yaml") + "trigger: manual"})
    follow("jobctl apply -f job.yaml", step)
    assert "called\n" in done(reader, "jobctl start script --follow && jobctl delete script")


def test_extra_parameters(reader, follow):
    javascript(reader, "export function main(city, days) { console.log(city) }")
    step = writing("`ctx.input`", {"a.js": "export function main(ctx) { console.log(ctx.input) }"})
    assert "Oslo\n" in follow(RUN, step).text


# Python


def test_only_src_sent(reader, follow):
    def run_as_command(reader, screen):
        return reader.type(screen.advice("jobctl").replace("SCRIPT", "src/a.py"))

    spec = "name: src\ntype: python\nmodule: src/a.py\nproject: ."
    reader.write({"requirements.txt": "", "src/a.py": "open('data')", "data": "", "job.yaml": spec})
    follow(RUN, run_as_command)


def test_discarded_changes(reader, follow):
    spec = "name: change\ntype: python\nmodule: a.py\nfunction: run\nfiles: [sent]\n#"
    reader.write(
        {"a.py": "def run(): open('sent', 'w').write('new')", "sent": "", "job.yaml": spec}
    )
    follow(RUN, editing("`artifacts`", "#", "artifacts: [sent]"))
    assert done(reader, "jobctl job download change --to got 2>/dev/null && cat got/sent") == "new"


def test_missing_program(reader, follow):
    reader.write({"job.yaml": "name: absent\ncmd: ./tool\ntrigger: manual"})
    follow("jobctl apply -f job.yaml", writing("add the file", {"tool": "#!/bin/sh\necho found"}))
    assert "found\n" in done(reader, "jobctl start absent --follow")


def test_uv_settings_ignored(reader, follow):
    reader.write({"requirements.txt": "", "uv.toml": "index-strategy = 'unsafe-best-match'"})
    step = typing("unset that variable", "jobctl run --project . -- true")
    follow("jobctl run --project . -e UV_NO_CONFIG=1 -- true", step)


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


def test_repeated_call(reader, follow):
    functions(reader, "return child() + child.submit().result()", "durable=True")
    step = editing("submit(...).result()", "child() +", "child.submit().result() +", "tasks.py")
    assert "14\n" in follow(CALL, step).text


@pytest.mark.parametrize(("method", "seconds"), [("result()", 0), ("cancel()", 600)])
def test_abandoned_children(reader, follow, method, seconds):
    functions(reader, "child.submit(600)", "durable=True")
    follow(CALL, editing(method, "(600)", f"({seconds}).{method}", "tasks.py"))


def test_module_not_sent(reader, follow):
    functions(reader, "return helper.N", "files=['.']")
    tasks = "import helper\n" + read(reader, "tasks.py")
    reader.write({"tasks.py": tasks, "helper.py": "N = 5", ".gitignore": "helper.py"})
    step = writing("`!NAME` to a .jobdignore", {".jobdignore": "!helper.py"})
    assert "5\n" in follow(CALL, step).text
