"""What `jobctl import` makes of files as they are met, and what it says it could not.

`JOBD_GOLDEN=rewrite` writes what is expected again.
"""

from __future__ import annotations

import json
import os
import re
import subprocess
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest
import yaml

from jobd.cli.__main__ import main
from jobd.cli.importers.import_ import FORMATS, _reader

CASES = Path(__file__).with_name("cases")


def ran(capsys: pytest.CaptureFixture[str], *args: str) -> tuple[int, str, str]:
    with pytest.raises(SystemExit) as ended:
        main(["import", *args])
    out, err = capsys.readouterr()
    return int(ended.value.code or 0), out, err


@pytest.mark.parametrize("name", FORMATS)
def test_a_file_of_another_scheduler(
    name: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(CASES)
    code, out, err = ran(capsys, name, name)
    found = f"exit {code}\n--- stdout\n{out}--- stderr\n{err}"
    golden = CASES / f"{name}.txt"
    if os.environ.get("JOBD_GOLDEN") == "rewrite":
        golden.write_text(found)
    assert golden.read_text() == found


@pytest.mark.parametrize("name", ["crontab", "github-actions", "nomad", "systemd"])
def test_only_under_cron_would_background_work_have_gone_on(
    name: str, capsys: pytest.CaptureFixture[str], monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.chdir(CASES)
    specs = list(yaml.safe_load_all(ran(capsys, name, name)[1]))
    steps = [job for spec in specs for job in spec.get("jobs", {"": spec}).values()]
    jobs = [step for step in steps if "type" in step]
    lenient = {
        (job["type"], "unfinished_work" in job.get("ignore", ())) for job in jobs if "type" in job
    }
    assert lenient - {("container", False)} == {("command", name != "crontab")}


def test_a_system_crontab_names_users(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    file = tmp_path / "crontab"
    file.write_text("CRON_TZ=UTC\nHOME=/\n25 6 * * * root test -x /usr/sbin/anacron || true\n")
    code, out, _ = ran(capsys, "crontab", "--system", str(file))
    assert (code, "user: root" in out, "#!/bin/sh\n  test -x" in out) == (0, True, True)
    assert ran(capsys, "nomad", "--system", str(file))[0] == 64


def test_days_that_cron_reads_otherwise_are_left_out(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "crontab"
    file.write_text("0 2 1-7 * */7 first-sunday\n0 2 1 * 7 either\n0 2 */2 * * odd\n@daily day\n")
    _, out, err = ran(capsys, "crontab", str(file))
    assert re.findall(r"^name: (\w+)-", out, re.MULTILINE) == ["either", "odd", "day"]
    assert (
        "left out: line 1: 0 2 1-7 * */7: cron requires both day fields to match, but in JobD "
        "either is enough"
    ) in err


def test_the_zone_of_a_crontabs_commands_is_not_that_of_its_times(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "crontab"
    file.write_text("TZ=Europe/Berlin\n0 9 * * * date\n")
    _, out, err = ran(capsys, "crontab", str(file))
    assert ("TZ: Europe/Berlin" in out, "timezone" in out, "pass --timezone" in err) == (
        True,
        False,
        True,
    )


def names(capsys: pytest.CaptureFixture[str], file: Path, text: str) -> list[str]:
    file.write_text(text)
    _, out, _ = ran(capsys, "crontab", str(file))
    return re.findall(r"^name: (.+)", out, re.MULTILINE)


def test_a_line_keeps_its_name_wherever_it_stands(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "crontab"
    first = names(capsys, file, "0 2 * * * backup /a\n0 2 * * * backup /b\n")
    second = names(capsys, file, "0 1 * * * backup /c\n0 2 * * * backup /a\n0 2 * * * backup /b\n")
    assert second[1:] == first
    assert len(set(second)) == 3
    other = names(capsys, file, "0 4 * * * backup /a\n")
    assert not {*second} & {*other}, "the job of another file would replace it"


@pytest.mark.parametrize(
    ("command", "name"),
    [
        (
            "if [ -x /usr/share/md/check ] && [ $(id -u) = 0 ]; then /usr/share/md/check; fi",
            "check",
        ),
        ("command -v sa1 > /dev/null && sa1 1 1", "sa1"),
        ("cd /srv/app && nice -n 10 php cron.php", "php"),
        ("set -a; . /srv/.env; set +a; /srv/sync.sh", "sync"),
        ("/usr/bin/flock -n /run/a.lock report", "report"),
        ("A=1 /srv/backup.sh a", "backup"),
    ],
)
def test_a_line_is_called_by_what_it_runs(
    command: str, name: str, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    assert names(capsys, tmp_path / "crontab", f"0 3 * * * {command}\n")[0][:-7] == name


def test_a_setting_holds_for_the_lines_below_it(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "crontab"
    file.write_bytes(b"\xef\xbb\xbf0 1 * * * a\r\nCRON_TZ=Asia/Tokyo\r\n0 2 * * * b\r\n")
    code, out, err = ran(capsys, "crontab", str(file))
    first, second = yaml.safe_load_all(out)
    start = "#!/bin/sh\ncd ~ || exit;"
    assert (code, first["shell"], second["shell"]) == (0, f"{start} a", f"{start} b")
    assert ("timezone" in first["trigger"], second["trigger"]["timezone"]) == (False, "Asia/Tokyo")
    assert "line 1: cron uses the machine's local time" in err


def test_a_file_of_etc_is_known_by_its_users(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "crontab"
    file.write_text("0 */12 * * * root perl -e 'sleep 9' && certbot -q renew\n")
    _, out, err = ran(capsys, "crontab", str(file))
    assert ("user: root" in out, "read as with --system" in err) == (True, True)
    file.write_text("31 3 * * * acmesh-x /usr/bin/acme\n")
    assert (
        "if acmesh-x is a user and not a program, add --system"
        in ran(capsys, "crontab", str(file))[2]
    )
    file.write_text("*/5 * * * * munin-x if [ -x /usr/bin/munin-cron ]; then munin-cron; fi\n")
    assert "if munin-x is a user" in ran(capsys, "crontab", str(file))[2]
    (tmp_path / "cron.d").mkdir()
    _, out, err = ran(capsys, "crontab", str(file.rename(tmp_path / "cron.d" / "munin")))
    assert ("user: munin-x" in out, "read as with --system" in err) == (True, True)


def test_names_in_other_letters_stay_apart(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    found = []
    for name in ("Сборка", "Тесты", "Übersicht"):
        (tmp_path / "w.yml").write_text(
            f"name: {name}\non: push\njobs: {{a: {{steps: [{{run: x}}]}}}}\n"
        )
        _, out, _ = ran(capsys, "github-actions", str(tmp_path / "w.yml"))
        found.append(out.splitlines()[0])
    assert len(set(found)) == 3
    assert found[2] == "name: ubersicht"


def test_the_workflows_of_two_repositories_stay_apart(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    found = []
    for repository in ("shop", "site"):
        file = tmp_path / repository / ".github" / "workflows" / "ci.yml"
        file.parent.mkdir(parents=True)
        file.write_text("on: push\njobs: {a: {steps: [{run: x}]}}\n")
        found.append(ran(capsys, "github-actions", str(file))[1].splitlines()[0])
    assert found == ["name: shop-ci", "name: site-ci"]


def test_what_was_left_out_is_counted(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    file = tmp_path / "crontab"
    file.write_text("CRON_TZ=UTC\nHOME=/\n@reboot a\n0 3 * * * b\n0 99 * * * c\n")
    code, _, err = ran(capsys, "crontab", str(file))
    assert (code, "1 spec, 0 notes, 2 left out" in err) == (78, True)


def test_a_chart_is_to_be_rendered_first(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "cron.yaml"
    file.write_text('kind: CronJob\nspec: {schedule: "{{ .Values.schedule }}"}\n')
    assert "`helm template`" in ran(capsys, "k8s-cronjob", str(file))[2]


@pytest.mark.parametrize("name", FORMATS)
@pytest.mark.parametrize(
    "text",
    [b"", b"\xff\xfe", b"a: [b"],
)
def test_nonsense_is_refused_in_a_sentence(
    name: str, text: bytes, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "file"
    file.write_bytes(text)
    code, _, err = ran(capsys, name, str(file))
    assert (code, "Traceback" in err) == (78, False)


def places(value: Any) -> Iterator[tuple[Any, Any]]:
    """Yield what holds each value of a document, and where in it."""
    if isinstance(value, dict | list):
        for key in value if isinstance(value, dict) else range(len(value)):
            yield value, key
            yield from places(value[key])


@pytest.mark.slow
@pytest.mark.parametrize("name", [name for name in FORMATS if name not in ("crontab", "systemd")])
def test_no_wrong_form_anywhere_ends_in_a_traceback(name: str) -> None:
    read = _reader(name, system=False)
    for document in yaml.safe_load_all((CASES / name).read_text()):
        for holder, key in list(places(document)):
            right = holder[key]
            for wrong in (5, [[5]]):
                holder[key] = wrong
                read(json.dumps(document).replace('"true": ', '"on": ').encode())
            holder[key] = right


@pytest.mark.parametrize(
    ("says", "environments"),
    [
        ("echo $NOMAD_JOB_NAME $HOME", [{"NOMAD_JOB_NAME": "nightly"}]),
        ("work --part $NOMAD_ALLOC_INDEX", []),
    ],
)
def test_a_shell_gets_the_variables_that_nomad_sets(
    says: str, environments: list[dict[str, str]]
) -> None:
    task = {"Name": "t", "Driver": "raw_exec", "Config": {"command": "sh", "args": ["-c", says]}}
    job = {"Name": "nightly", "Type": "batch", "TaskGroups": [{"Name": "g", "Tasks": [task]}]}
    made = _reader("nomad", False)(json.dumps({"Job": job}).encode())
    assert [spec["environment"] for spec in made.specs] == environments
    assert made.left_out_count == 1 - len(environments)


def test_an_anacrontab_is_no_crontab(capsys: pytest.CaptureFixture[str], tmp_path: Path) -> None:
    file = tmp_path / "tab"
    file.write_text("START_HOURS_RANGE=3-22\n@monthly 45 cron.monthly nice run-parts /etc/m\n")
    code, out, err = ran(capsys, "crontab", str(file))
    assert (code, out, "this is an anacrontab" in err) == (78, "", True)


def test_the_times_of_one_command_become_one_schedule(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    file = tmp_path / "crontab"
    file.write_text("0 1 * * * a\n30 2 * * * a\nCRON_TZ=UTC\n0 3 * * * a\n")
    code, out, _ = ran(capsys, "crontab", str(file), "--timezone", "Asia/Tokyo")
    found = [
        (each["trigger"]["cron"], each["trigger"]["timezone"]) for each in yaml.safe_load_all(out)
    ]
    assert (code, found) == (
        0,
        [(["0 1 * * *", "30 2 * * *"], "Asia/Tokyo"), ("0 3 * * *", "UTC")],
    )
    assert ran(capsys, "crontab", str(file), "--timezone", "Asia/Nowhere")[0] == 64


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("crontab", "@reboot work"),
        ("crontab", "0 99 * * * work"),
        ("systemd", "[Service]\nExecStart=work"),
        ("k8s-cronjob", "kind: Job\nspec: {template: {spec: {containers: [{image: work}, {}]}}}"),
        ("github-actions", "jobs: {a: {services: {db: postgres}, steps: [{run: work}]}}"),
    ],
)
def test_a_draft_is_a_spec_only_without_its_comment_signs(
    name: str, text: str, capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    (tmp_path / "file").write_text(text)
    code, out, _ = ran(capsys, name, str(tmp_path / "file"))
    assert (code, yaml.safe_load(out)) == (78, None)
    assert "work" in str(yaml.safe_load(re.sub("(?m)^# ", "", out)))


MANIFESTS = """
{kind: ConfigMap, metadata: {name: app}, data: {DB: shop}}
---
{kind: ConfigMap, metadata: {name: app, namespace: other}, data: {DB: wrong}}
---
{kind: Secret, metadata: {name: login}, stringData: {KEY: hunter2}}
---
kind: Job
metadata: {name: app}
spec:
  template:
    spec:
      volumes:
        - {name: a, persistentVolumeClaim: {claimName: data, readOnly: true}}
        - {name: b, secret: {secretName: login}}
        - {name: c, configMap: {name: scripts}}
      containers:
        - image: a:1
          envFrom: [{secretRef: {name: login}, prefix: S_}]
          env:
            - {name: NAME, valueFrom: {configMapKeyRef: {name: app, key: DB}}}
            - {name: HOST, valueFrom: {configMapKeyRef: {name: absent, key: host}}}
          volumeMounts:
            - {name: a, mountPath: /data}
            - {name: b, mountPath: /keys}
            - {name: c, mountPath: /run.sh, subPath: a.sh}
"""


def test_a_pod_keeps_its_configuration_and_volumes(
    capsys: pytest.CaptureFixture[str], tmp_path: Path
) -> None:
    (tmp_path / "file").write_text(MANIFESTS)
    code, out, err = ran(capsys, "k8s-cronjob", str(tmp_path / "file"))
    spec = yaml.safe_load(out)
    assert (code, "hunter2" in out + err, spec["env_file"]) == (0, False, ["app.env"])
    assert spec["environment"] == {"S_KEY": {"secret": "login-key"}, "NAME": "shop"}
    assert spec["volumes"] == [{"source": "data", "target": "/data", "read_only": True}]
    assert spec["files"] == [
        {"secret": "login-key", "target": "/keys/KEY"},
        {"source": "scripts/a.sh", "target": "/run.sh"},
    ]


@pytest.mark.parametrize(
    ("name", "text"),
    [
        ("crontab", "0 3 * * * pwd"),
        ("crontab", "0 3 * * * pwd%input"),
        ("crontab", "0 3 * * * root pwd"),
        ("crontab", "SHELL=/bin/bash\n0 3 * * * pwd"),
        ("systemd", "[Timer]\nOnCalendar=daily\n[Service]\nWorkingDirectory=~\nExecStart=pwd"),
    ],
)
def test_the_home_directory_is_found_where_the_job_runs(
    name: str, text: str, tmp_path: Path
) -> None:
    made = _reader(name, system=False)(text.encode())
    (spec,) = made.specs
    assert "cwd" not in spec, "a path of this machine is of no use on a laptop without a node"
    argv = ["sh", "-c", spec["shell"]] if "shell" in spec else [spec["cmd"], *spec["args"]]
    assert subprocess.check_output(argv, env={"HOME": str(tmp_path)}, text=True) == f"{tmp_path}\n"
    assert any("home directory" in note for note in made.notes)
