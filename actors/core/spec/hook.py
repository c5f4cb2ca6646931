"""Parse a hook spec: the events to match, and the webhook, JavaScript, job or run to start."""

from __future__ import annotations

import re
from collections.abc import Iterator
from contextlib import suppress
from itertools import chain
from typing import Any, Final, NamedTuple

import msgspec

from actors.core.security.url_policy import parse_url
from actors.core.spec.document import read_document
from actors.core.spec.event_warnings import event_warnings
from actors.core.spec.form import AS_WRITTEN, COMMON, SecretName, secret_name
from actors.core.spec.ignored_codes import ignored_codes, refuse_certain, unknown_codes
from actors.core.spec.job import job_from_mapping, job_warnings, read_job
from actors.core.spec.kinds import (
    JSON,
    NAME,
    Field,
    Kind,
    choice,
    duration,
    either,
    integer,
    list_of,
    map_of,
    record,
    text,
)
from actors.core.spec.problems import (
    Path,
    Place,
    Problems,
    TooManyProblemsError,
    nowhere,
    placed_warnings,
    shown,
)
from actors.core.spec.sources import EVENT, FILTER, SECRETS, bounded_duration
from actors.core.spec.unfilled_templates import unfilled_in_job
from actors.core.webhook.body import holes_problem
from actors.errors import InvalidInput, TooLarge
from actors.limits import (
    ALERT_DESTINATIONS,
    ALERT_LOG_LINES,
    HOOK_BYTES,
    HOOK_TIMEOUT_MS,
    SPEC_BYTES,
)
from actors.model.hook import Alert, Sending
from actors.model.notice import Notice
from actors.model.spec import JobSpec
from actors.model.spec_kind import HOOK_ACTIONS, in_long_form
from actors.model.spec_warning import SpecWarning
from actors.model.trigger import EventSource

_HEADER: Final = text(r"[A-Za-z0-9!#$%&'*+.^_`|~-]{1,64}", "the name of a header")
_HEADER_VALUE: Final = text(r"[ -~]{0,1024}", "visible ASCII text")
_OWN_HEADERS: Final = re.compile(
    r"webhook-.*|host|content-(?!type$).*|connection|transfer-encoding|te|trailer|upgrade|expect|user-agent"
    r"|keep-alive|proxy-.*|traceparent",
    re.IGNORECASE,
)
_HEADERS_MOST: Final = 16
_TYPE: Final = {"content-type": "Content-Type"}  # it takes the place of the node's own
_CODE: Final = ("code", "modules")  # JavaScript has such texts of its own
_HOLE: Final = re.compile(r"\$\{\s*(?:event|inputs?)\.[^}]*\}")
_ONLY_BODY: Final = "`${…}` templates are filled in only in the body"


def _read_url(value: Any, path: Path, problems: Problems) -> str | None:
    try:
        if type(value) is not str:
            raise InvalidInput(f"expected a URL, got {shown(value)}")
        return parse_url(value).text
    except InvalidInput as error:
        problems.add(path, error.message)
        return None


_URL: Final = Kind({"type": "string", "format": "uri"}, _read_url)
_HEADERS: Final = map_of(
    _HEADER, either("text or {secret: NAME}", {str: _HEADER_VALUE, dict: secret_name()})
)
_WEBHOOK_FIELDS: Final = {
    "url": Field(
        "url",
        either("a URL or {secret: NAME}", {str: _URL, dict: secret_name()}),
        "the target URL; use {secret: NAME} if the URL itself is secret, as Slack's is",
    ),
    "format": Field(
        "format",
        choice("cloudevents", "slack", "template"),
        "format of the body",
        "template with a body, else cloudevents",
    ),
    "body": Field(
        "body", JSON, "any JSON; templates such as `${event.data.x}` in its strings are filled in"
    ),
    "secret": Field(
        "secrets", SECRETS, "a whsec_ secret to sign with, or two secrets to sign with both"
    ),
    "headers": Field("headers", _HEADERS, "additional headers: text, or {secret: NAME}", "{}"),
    "timeout": Field(
        "timeout_ms", bounded_duration(HOOK_TIMEOUT_MS), "time limit of a delivery attempt", "10s"
    ),
}
_ALERT_FIELDS: Final = {
    "to": Field(
        "to",
        either(
            "{secret: NAME} or a list of them",
            {dict: secret_name(), list: list_of(secret_name(), 1, ALERT_DESTINATIONS)},
        ),
        "the secrets that hold Apprise URLs",
    ),
    "after": Field(
        "after", integer(1, 1000), "failed, missed or skipped runs in a row before a message", "1"
    ),
    "remind": Field(
        "remind_ms",
        duration(60_000),
        "how often to repeat a message while its problem lasts",
        "never",
    ),
    "log_lines": Field(
        "log_lines",
        integer(0, ALERT_LOG_LINES),
        "log lines in a message, which need the scope `read`",
        "20",
    ),
}
_JOB: Final = map_of(text(), JSON)
_FIELDS: Final = {
    "name": Field("name", NAME, "the hook's name, which must match the name in the request path"),
    "on": Field("on", EVENT, "the events to match: a glob, a list of globs, or {type, filter}"),
    "filter": Field("where", FILTER, "values that the event's data must contain, by path", "{}"),
    "webhook": Field("webhook", record(_WEBHOOK_FIELDS, dict, ("url",)), "a webhook to send"),
    "js": Field(
        "js",
        either("a module's name or a mapping", {str: text(), dict: _JOB}),
        "a module to call: its name, or the keys of a `js` job",
    ),
    "job": Field("job", _JOB, "a job to start: its spec, without a trigger"),
    "pipeline": Field("pipeline", NAME, "the name of a pipeline to start"),
    "alert": Field(
        "alert", record(_ALERT_FIELDS, dict, ("to",)), "messages about broken work, instead of `on`"
    ),
    "ignore": COMMON["ignore"],
}


class HookSpec(NamedTuple):
    """A hook as it was asked for. `written` is what its reader is shown."""

    name: str
    events: EventSource
    sends: Sending | None
    job: JobSpec | None
    pipeline: str
    written: dict[str, Any]
    warnings: tuple[SpecWarning, ...] = ()
    alert: Alert | None = None


def hook_schema() -> dict[str, Any]:
    """Return the JSON Schema of a hook."""
    kind = record(_FIELDS, dict, ("name", "on"))
    return {
        "$schema": "https://json-schema.org/draft/2020-12/schema",
        "title": "JobD hook",
        **kind.schema,
        "required": [],  # the name is in the path, and an alert has no `on`
    }


def parse_hook(source: bytes, *, now_ms: int, name: str = "") -> HookSpec:
    """Read a hook from YAML or JSON text; `name` is what it must be called, if given.

    Raises InvalidSpec with all problems, each with line and column, and TooLarge.
    """
    document = read_document(source, "", AS_WRITTEN)
    document = document._replace(value=in_long_form(document.value))
    if type(document.value) is dict and "js" in document.value:  # it may bring its code
        if len(source) > SPEC_BYTES:
            raise TooLarge(
                f"a hook and its code can be at most {SPEC_BYTES} bytes (SPEC_BYTES)",
                remedy="Store the module: `jobctl module put FILE`.",
            )
    elif len(source) > HOOK_BYTES:
        raise TooLarge(
            f"a hook can be at most {HOOK_BYTES} bytes (HOOK_BYTES)",
            remedy="Shorten its body, or put large data in files that its job reads.",
        )
    problems, place = document.reading.problems, document.reading.place
    hook = None
    try:
        if type(document.value) is dict:
            hook = _normal({"name": name, **document.value}, problems, place, now_ms)
            if hook is not None and name and hook.name != name:
                problems.add(("name",), f"the name must match the name in the request, {name}")
        else:
            problems.add((), f"expected a mapping with on, got {shown(document.value)}")
    except TooManyProblemsError:
        hook = None
    problems.raise_if_any(place, "hook")
    assert hook is not None, "without a problem there is a hook"
    warnings = hook_warnings(document.value, place)
    refuse_certain(warnings)
    return hook._replace(written=document.value, warnings=tuple(warnings))


def hook_warnings(written: dict[str, Any], place: Place = nowhere) -> list[SpecWarning]:
    """Return the settings of a valid hook that are probably mistakes."""
    return placed_warnings(_mistakes(written), place, ignored_by_hook(written))


def ignored_by_hook(written: dict[str, Any]) -> list[str]:
    """Return the codes in the `ignore` of a hook, and in that of its job."""
    parts = written, written.get("job"), written.get("js")
    return [code for part in parts for code in ignored_codes(part)]


def _mistakes(written: dict[str, Any]) -> Iterator[tuple[Path, Notice]]:
    yield from unknown_codes(written)
    if written.get("on") is not None:
        yield from event_warnings(written, "on")
    for action in ("job", "js"):
        if isinstance(job := written.get(action), dict):
            job = job | {"type": "js"} if action == "js" else job
            for path, notice in chain(job_warnings(job), unfilled_in_job(job)):
                yield (action, *path), notice


def _normal(
    value: dict[str, Any], problems: Problems, place: Place, now_ms: int
) -> HookSpec | None:
    is_alert = value.get("alert") is not None
    found = record(_FIELDS, dict, ("name",) if is_alert else ("name", "on")).read(
        value, (), problems
    )
    for key in ("on", "filter"):
        if is_alert and value.get(key) is not None:
            problems.add((key,), f"an alert follows the health of all work, so remove `{key}`")
    given = [key for key in HOOK_ACTIONS if value.get(key) is not None]
    if len(given) != 1:
        problems.add((given[1] if given else "webhook",), f"give one of {', '.join(HOOK_ACTIONS)}")
    if found is None or problems:
        return None
    if is_alert:
        return HookSpec(
            found["name"], EventSource(()), None, None, "", {}, (), _alert(**found["alert"])
        )
    events: EventSource = found["on"]
    if "where" in found:
        events = msgspec.structs.replace(events, where=(*events.where, *found["where"]))
    sends = _sending(found["webhook"], problems) if "webhook" in found else None
    job = _job("job", found["job"], problems, now_ms) if "job" in found else None
    if (script := found.get("js")) is not None:
        keys = {"module": script} if type(script) is str else script
        job = _job("js", {"name": found["name"], **keys, "type": "js"}, problems, now_ms)
    if problems:
        return None
    if job is not None and found.get("ignore"):
        job = msgspec.structs.replace(job, ignore=tuple(ignored_by_hook(value)))
    return HookSpec(found["name"], events, sends, job, found.get("pipeline", ""), {})


def _alert(to: SecretName | tuple[SecretName, ...], **settings: int) -> Alert:
    secrets = [to] if isinstance(to, SecretName) else to
    return Alert(to=tuple(dict.fromkeys(each.name for each in secrets)), **settings)


def _sending(webhook: dict[str, Any], problems: Problems) -> Sending | None:
    path: Path = ("webhook",)
    has_body = "body" in webhook
    form = webhook.get("format", "template" if has_body else "cloudevents")
    if has_body != (form == "template"):
        problems.add(
            (*path, "body"), "the format template needs a body, and other formats can't have one"
        )
    wrong = holes_problem(webhook.get("body"))
    if wrong:
        problems.add((*path, "body"), wrong)
    url, headers = webhook.pop("url"), webhook.pop("headers", {})
    if "${" in str(url):
        problems.add((*path, "url"), _ONLY_BODY)
    for name, value in headers.items():
        if _OWN_HEADERS.fullmatch(name):
            problems.add((*path, "headers", name), f"{name} is set by the node itself")
        if "${" in str(value):
            problems.add((*path, "headers", name), _ONLY_BODY)
    if len(headers) > _HEADERS_MOST:
        problems.add((*path, "headers"), f"more than {_HEADERS_MOST} headers")
    where = {"url": "", "url_secret": url.name} if type(url) is SecretName else {"url": url}
    return Sending(
        **{**webhook, **where, "format": form},
        headers={_TYPE.get(k.lower(), k): v for k, v in headers.items() if type(v) is str},
        secret_headers={k: v.name for k, v in headers.items() if type(v) is SecretName},
    )


def _job(action: str, mapping: dict[str, Any], problems: Problems, now_ms: int) -> JobSpec | None:
    """Read the spec of the job that a hook starts."""
    if mapping.get("trigger") is not None:
        problems.add((action, "trigger"), "the hook starts this job, so it can't have a trigger")
        return None
    for key, value in mapping.items():
        if key not in _CODE and (hole := _HOLE.search(str(value))):
            problems.add(
                (action, key),
                f"{hole[0]} is not filled in here; the job can read the event from $JOBD_INPUT",
            )
    own = Problems()
    with suppress(TooManyProblemsError):  # those that were found are enough
        read_job(mapping, own, now_ms)
    problems.take(own, (action,))
    return None if own else job_from_mapping(mapping, now_ms=now_ms)
