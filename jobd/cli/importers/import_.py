"""`jobctl import`: convert other schedulers' files to JobD specs."""

from __future__ import annotations

import time
from collections.abc import Callable, Sequence
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

import click

from actors.core.text.amounts import count
from actors.errors import InvalidSpec
from jobd.cli.base.failure import INVALID_SPEC, USAGE, Failure
from jobd.cli.base.given_input import read_argument
from jobd.cli.base.output import note, note_problems

if TYPE_CHECKING:
    from actors.model.spec_warning import SpecWarning
    from jobd.cli.importers.imported import Draft, Imported


FORMATS: Final = ("crontab", "systemd", "k8s-cronjob", "cloud-run", "nomad", "github-actions")
_IN_LOCAL_TIME: Final = ("crontab", "systemd", "k8s-cronjob")


@click.command("import")
@click.argument("format_", metavar="FORMAT", type=click.Choice(FORMATS))
@click.argument("file", metavar="FILE|-")
@click.option(
    "--system",
    is_flag=True,
    help="Read a system crontab, which has a user name before each command.",
)
@click.option(
    "--timezone",
    metavar="ZONE",
    help="The time zone of the old scheduler's machine, for schedules that name no zone.",
)
@click.option("--saved", is_flag=True, help="Convert a Cloud Run job to a saved job.")
def import_(format_: str, file: str, system: bool, timezone: str | None, saved: bool) -> None:
    """Convert another scheduler's configuration to JobD specs.

    FORMAT is crontab, systemd (a timer with its service), k8s-cronjob, cloud-run, nomad (in JSON
    form) or github-actions. The specs are printed to stdout, and no node is contacted.

    Anything that behaves differently in JobD is listed on stderr. Read those notes before you apply
    the specs. Anything that JobD can't run in the same way is left out, and the exit code is then
    78. An incomplete spec is printed as a draft, which is commented out.
    """
    from actors.core.spec.yaml_writer import as_yaml

    if system and format_ != "crontab":
        raise Failure("--system applies only to crontab", exit_code=USAGE)
    if saved and format_ != "cloud-run":
        raise Failure("--saved applies only to cloud-run", exit_code=USAGE)
    if timezone is not None:
        _check_timezone(format_, timezone)
    made = _reader(format_, system, file, timezone, saved=saved)(read_argument(f"@{file}"))
    checked = [_checked(file, spec) for spec in made.specs]
    good = [spec for spec, problems in checked if not problems]
    click.echo(as_yaml(good), nl=False)
    for spec, problems in [*made.drafts, *checked]:
        if problems:
            heading = _commented("\n".join(["DRAFT: solve these problems first.", *problems]))
            click.echo("\n" + _commented(f"---\n{heading}{as_yaml([spec])}"), nl=False)
    for line in made.notes:
        note(line)
    for line in made.left_out:
        note(f"left out: {line}")
    left_out = made.left_out_count + len(made.specs) - len(good)
    note(f"{count(len(good), 'spec')}, {count(len(made.notes), 'note')}, {left_out} left out")
    if left_out or not good:
        said = "not everything was imported" if left_out else "found nothing to import"
        raise Failure(said, exit_code=INVALID_SPEC)


def _commented(text: str) -> str:
    return "".join(f"# {line}\n" for line in text.splitlines())


def _check_timezone(format_: str, timezone: str) -> None:
    from actors.core.recurrence.zone import UnknownZoneError, check_zone

    try:
        check_zone(timezone)
    except UnknownZoneError as e:
        raise Failure(f"--timezone: {e}", exit_code=USAGE) from None
    if format_ not in _IN_LOCAL_TIME:
        note(f"--timezone has no effect, because {format_} doesn't use a machine's local time")


def _reader(
    format_: str, system: bool, file: str = "-", timezone: str | None = None, *, saved: bool = False
) -> Callable[[bytes], Imported]:
    path = Path(file) if file != "-" else None
    match format_:  # each loads its own
        case "crontab":
            from jobd.cli.importers.crontab import read_crontab

            return partial(read_crontab, system=system, file=path, timezone=timezone)
        case "systemd":
            from jobd.cli.importers.systemd import read_timer

            return partial(read_timer, file=path, timezone=timezone)
        case "k8s-cronjob":
            from jobd.cli.importers.k8s_cronjob import read_cronjobs

            return partial(read_cronjobs, timezone=timezone)
        case "cloud-run":
            from jobd.cli.importers.cloud_run import read_cloud_run

            return partial(read_cloud_run, saved=saved)
        case "nomad":
            from jobd.cli.importers.nomad import read_nomad

            return read_nomad
    from jobd.cli.importers.github_actions import read_workflow

    return partial(read_workflow, file=path)


def _without_local_files(spec: dict[str, Any]) -> dict[str, Any]:
    """Return a spec without the local paths that `apply` resolves, which may not exist yet."""
    kept = {key: value for key, value in spec.items() if key != "env_file"}
    if "jobs" in spec:
        kept["jobs"] = {name: _without_local_files(step) for name, step in spec["jobs"].items()}
    if "files" in spec:
        kept["files"] = [entry for entry in spec["files"] if "source" not in entry]
    return kept


def _checked(file: str, spec: dict[str, Any]) -> Draft:
    """Validate a spec, and print its problems."""
    from jobd.cli.importers.imported import Draft

    try:
        spec = _with_ignored_mistakes(spec)
        _warnings(spec)
    except InvalidSpec as e:
        note_problems(f"{file}: {spec['name']}", [problem._asdict() for problem in e.problems])
        return Draft(spec, [f"{problem.path}: {problem.message}" for problem in e.problems])
    return Draft(spec, [])


def _with_ignored_mistakes(spec: dict[str, Any]) -> dict[str, Any]:
    """Let a spec keep the certain mistakes of its source, and name them. Raises InvalidSpec."""
    from actors.core.notice_codes.specs import REFUSALS
    from actors.model.notice import Refusal

    codes = dict.fromkeys(spec.get("ignore", ()))
    for warning in _warnings(spec | {"ignore": [*codes, *REFUSALS]}):
        if isinstance(warning.notice, Refusal):
            note(f"{spec['name']}: {warning.path}: {warning.notice.line}")
            codes[warning.notice.code] = None
    return spec | {"ignore": list(codes)} if codes else spec


def _warnings(spec: dict[str, Any]) -> Sequence[SpecWarning]:
    """Return the warnings of a spec. Raises InvalidSpec."""
    from actors.core.pipeline_spec import pipeline_from_mapping
    from actors.core.spec import job_from_mapping
    from actors.core.spec.job import job_mistakes
    from actors.core.spec.problems import placed_warnings

    now_ms, spec = time.time_ns() // 1_000_000, _without_local_files(spec)
    if "jobs" in spec:
        return pipeline_from_mapping(spec, now_ms=now_ms).warnings
    job_from_mapping(spec, now_ms=now_ms)
    return placed_warnings(job_mistakes(spec))
