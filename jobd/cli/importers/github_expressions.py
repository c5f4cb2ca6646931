"""Convert a GitHub workflow's `${{ ... }}` expressions to templates, or in scripts to variables.

An expression can be a name or, in an `if`, a comparison of names. Other expressions, with functions
or operators, have no equivalent, so the parts of the workflow that need them are left out.
"""

from __future__ import annotations

import re
import shlex
from collections.abc import Callable, Iterable, Mapping
from typing import Any, Final, NamedTuple

from actors.core.dag.expression import Expression, ExpressionError, parse_expression
from actors.core.text.shell_text import quotes_at
from jobd.cli.importers.source import literal, text_of

_EXPRESSION: Final = re.compile(r"\$\{\{\s*(.*?)\s*\}\}", re.DOTALL)
_NAME: Final = re.compile(r"[A-Za-z_][\w-]*(\.[\w-]+)*")
_USUAL: Final = re.compile(r"([\w.-]+)\s*\|\|\s*'([\w./:@ -]*)'")
_DEFAULTS: Final = re.compile(r"\b(?:GITHUB|RUNNER)_(?!TOKEN\b)[A-Z_]+[A-Z]\b")
_STATUS: Final = re.compile(r"(!?\s*\w+)\(\)(?:\s*&&\s*(.+))?", re.DOTALL)
_ENDED: Final = re.compile(r"success\(\)\s*\|\|\s*failure\(\)|failure\(\)\s*\|\|\s*success\(\)")
_UNHARMED: Final = re.compile(
    r"!\s*failure\(\)\s*&&\s*!\s*cancelled\(\)|!\s*cancelled\(\)\s*&&\s*!\s*failure\(\)"
)
_GROUP: Final = re.compile(r"\(.*\)", re.DOTALL)
_CODE: Final = {"none": re.compile(r"[\"'\\$`&|;<>()#]"), "double": re.compile(r"[\"\\$`]")}
_RESULT: Final = re.compile(r"needs\.([\w-]+)\.result")
_STATES: Final = {  # of a step, for the results of a job
    "success": ("succeeded",),
    "failure": ("failed",),
    "cancelled": ("cancelled",),
    "skipped": ("skipped", "omitted"),
}
_TEXTS: Final = ("env.", "needs.", "secrets.", "steps.", "vars.")  # true unless they are empty
_OF_MANUAL_RUN: Final = {"github.event_name": "workflow_dispatch", "github.event.schedule": ""}
_OF_SCRIPT: Final = frozenset({"env", "output", "path", "step_summary", "workspace", "temp"})


class NoEquivalentError(Exception):
    """Something of a workflow that can't be said here; the message names it."""


class Data(NamedTuple):
    """What a name stands for: `value` in a spec, None where only its script has it; a variable."""

    value: Any
    variable: str


class Workflow:
    """What all expressions of a workflow share.

    `inputs` has the schema of each input. A fact about GitHub's event, such as `github.ref`,
    becomes an input too. A schedule can supply only some of those facts.
    """

    def __init__(
        self,
        inputs: dict[str, Any],
        *,
        constants: Mapping[str, str],
        steps: Mapping[str, str],
        scheduled: Mapping[str, str],
    ) -> None:
        """`constants` are the same for all runs, `steps` the names of its jobs by their keys.

        `scheduled` has the values that are known in scheduled runs, if there are such runs.
        """
        self.inputs = inputs
        self.constants = constants
        self.steps = steps
        self.scheduled = scheduled
        self.schedule_inputs: dict[str, str] = {}
        self.outputs: dict[str, frozenset[str]] = {}  # of the jobs that were read

    def ask(self, name: str) -> str:
        """Return the input for a name that only GitHub knows."""
        wanted = re.sub(r"\W", "_", name)
        schema = {"type": "string", "description": f"{name} of GitHub"}
        if name in self.scheduled:
            schema["default"] = _OF_MANUAL_RUN.get(name, self.scheduled[name])
            self.schedule_inputs[wanted] = self.scheduled[name]
        elif self.scheduled:
            raise NoEquivalentError(f"only GitHub knows {name} in a scheduled run")
        self.inputs.setdefault(wanted, schema)
        return wanted


class Expressions:
    """Those of one job. `variables` are what its script needs, `secrets` the ones to put."""

    def __init__(
        self, workflow: Workflow, job: str, items: Iterable[Mapping[str, Any]] = ()
    ) -> None:
        """`items` are those of the job's matrix."""
        self._workflow = workflow
        self._job = job
        self.items = tuple(items)
        self.variables: dict[str, Any] = {}
        self.from_file: set[str] = set()  # variables that an `env_file` must set
        self.secrets: dict[str, str] = {}
        self.outputs: frozenset[str] = frozenset()  # of the job, as far as its script has them
        self.steps: set[str] = set()  # with their ids, as far as the script has them
        self.minds_case = False  # a condition of the job, which takes no notice of it on GitHub

    def variables_of(self, environment: Mapping[str, Any]) -> dict[str, str]:
        """Return the variables of a step, as words of a script."""
        for name in environment:
            if re.fullmatch(r"[A-Za-z_]\w*", name, re.ASCII) is None:
                raise NoEquivalentError(f"env {name}: not a valid name for a shell variable")
        return {name: self.quoted(value) for name, value in environment.items()}

    def value(self, value: Any) -> Any:
        """Return a value of the environment; None where only the script can make it."""
        text = text_of(value)
        found = list(_EXPRESSION.finditer(text))
        data = [None if _USUAL.fullmatch(each[1]) else self._data(each[1]).value for each in found]
        if len(found) == 1 and found[0][0] == text.strip():
            return data[0]
        if not all(isinstance(each, str) for each in data):
            return None
        pieces, position = [], 0
        for each, filled in zip(found, data, strict=True):
            pieces += [literal(text[position : each.start()]), str(filled)]
            position = each.end()
        return "".join([*pieces, literal(text[position:])])

    def template(self, value: Any) -> str:
        """Return text that a run fills in."""
        made = self.value(value)
        if not isinstance(made, str):
            raise NoEquivalentError(f"{text_of(value)} is only available inside the script")
        return made

    def script(self, text: str, own: Iterable[str] = ()) -> str:
        """Return commands that have variables in place of expressions.

        GitHub sets some variables by itself: those that are not their `own`, they get here, too.
        """
        for name in dict.fromkeys(_DEFAULTS.findall(text)):
            root, _, what = name.lower().partition("_")
            if name not in own and what not in _OF_SCRIPT:
                self._variable(f"{root}.{what}")
        return _EXPRESSION.sub(self._in_script, text)

    def quoted(self, value: Any) -> str:
        """Return text as one word of a script."""
        words, position, text = [], 0, text_of(value)
        for found in _EXPRESSION.finditer(text):
            words += [text[position : found.start()], f'"${{{self._variable(found[1])}}}"']
            position = found.end()
        words.append(text[position:])
        words[::2] = [shlex.quote(word) if word else "" for word in words[::2]]
        return "".join(words) or "''"

    def condition(self, text: str) -> str:
        """Return an `if` of a job as one of a step."""
        return self._condition(_parsed(text))

    def test(self, text: str) -> str:
        """Return an `if` of a step as a command of a script."""
        return _tested(_parsed(text), self._variable)

    def _in_script(self, found: re.Match[str]) -> str:
        """Return the variable that means what GitHub would write into the script.

        That is text there, which a shell reads, and data here: where a matrix has more than data,
        such as quotes, there is none.
        """
        variable = self._variable(found[1])
        quotes = quotes_at(found.string, found.start())
        if quotes == "literal":
            raise NoEquivalentError(f"{found[0]} appears where the shell does not expand variables")
        if quotes == "single":
            return f"""'"${{{variable}}}"'"""
        root, _, key = found[1].partition(".")
        values = [text_of(item.get(key)) for item in self.items if root == "matrix"]
        if any(map(_CODE[quotes].search, values)):
            raise NoEquivalentError(
                f"{found[0]} is code that comes from the matrix: write it into the command"
            )
        return f"${{{variable}}}"

    def _variable(self, expression: str) -> str:
        """Return the text inside the braces: `NAME`, or `NAME:-text` for `name || 'text'`."""
        usual = _USUAL.fullmatch(expression)
        data = self._data(usual[1] if usual else expression)
        if data.value is not None:
            self.variables[data.variable] = data.value
        return f"{data.variable}:-{usual[2]}" if usual else data.variable

    def _condition(self, node: Expression) -> str:
        """Return a condition in the language of pipelines."""
        match node.op:
            case "name":
                name, kind = self._name(node)
                if kind != "string":
                    return name
                is_text = str(node.value).startswith(_TEXTS)
                return f"{name} != ''" if is_text else f"({name} != '' && {name} != 'false')"
            case "literal":
                return _literal(node.value, "")
            case "not":
                return f"!({self._condition(node.parts[0])})"
            case "or" | "and":
                sign = " || " if node.op == "or" else " && "
                return f"({sign.join(map(self._condition, node.parts))})"
        if any(_RESULT.fullmatch(str(part.value)) for part in node.parts if part.op == "name"):
            return self._result(node)
        _check_comparison(node)
        kinds = [self._name(part)[1] for part in node.parts if part.op == "name"]
        self.minds_case |= kinds[:1] == ["string"] and _has_case(node)
        sides = [
            self._name(part)[0] if part.op == "name" else _literal(part.value, *kinds[:1])
            for part in node.parts
            if not part.parts
        ]
        if len(sides) != len(node.parts):
            raise NoEquivalentError("a comparison of comparisons has no equivalent")
        return f"{sides[0]} {node.op} {sides[1]}"

    def _result(self, node: Expression) -> str:
        """Return a comparison of the result of a job with a word of GitHub's."""
        names = [_RESULT.fullmatch(str(part.value)) for part in node.parts if part.op == "name"]
        words = [_STATES.get(str(part.value), ()) for part in node.parts if part.op == "literal"]
        step = self._workflow.steps.get(names[0][1]) if names[0] else None
        if step is None or len(words) != 1 or not words[0] or node.op not in ("==", "!="):
            raise NoEquivalentError(
                "a result can only be compared with success, failure, skipped or cancelled"
            )
        states = " || ".join(f"steps.{step}.state == '{state}'" for state in words[0])
        return f"({states})" if node.op == "==" else f"!({states})"

    def _name(self, node: Expression) -> tuple[str, str]:
        """Return a name as pipelines write it, and the type of its value."""
        value = self._data(str(node.value)).value
        if not isinstance(value, str):
            raise NoEquivalentError(f"{node.value} is not known before a job begins")
        if not value.startswith("${"):
            return f"'{value}'", "string"
        schema = self._workflow.inputs.get(value[9:-1], {})  # of ${inputs.NAME}
        return value[2:-1], str(schema.get("type", "string"))

    def _data(self, name: str) -> Data:
        """Resolve a name. Raises NoEquivalentError."""
        if _NAME.fullmatch(name) is None:
            raise NoEquivalentError(f"${{{{ {name} }}}} has no equivalent")
        match name.split("."):
            case ["secrets", secret] | ["github", "token" as secret]:
                return self._secret(secret)
            case ["vars", _] if self._workflow.scheduled:
                self.from_file.add(_variable_of(name))
                return Data(None, _variable_of(name))
            case ["env", variable]:
                return Data(None, variable)
            case ["matrix", _, *_]:
                return Data(f"${{item.{name.partition('.')[2]}}}", _variable_of(name))
            case ["inputs", given] | ["github", "event", "inputs", given] if (
                given in self._workflow.inputs
            ):
                return Data(f"${{inputs.{given}}}", _variable_of(f"input.{given}"))
            case ["needs", job, "outputs", output] if output in self._workflow.outputs.get(job, ()):
                return Data(
                    f"${{steps.{self._workflow.steps[job]}.output.{output}}}", _variable_of(name)
                )
            case ["steps", step, *_] if step not in self.steps:
                raise NoEquivalentError(f"the step {step} of ${{{{ {name} }}}} is left out")
            case ["steps", step, "outputs", output]:
                return Data(None, "STEP_" + re.sub(r"\W", "_", f"{step}_{output}"))
            case ["steps", step, "outcome" | "conclusion" as end]:
                return Data(None, re.sub(r"\W", "_", f"{end.upper()}_{step}") + ":-skipped")
            case ["github" | "runner", key] if key in _OF_SCRIPT:
                return Data(None, _variable_of(name))
        return Data(self._known(name), _variable_of(name))

    def _known(self, name: str) -> str:
        """Return a constant, or the input that says it. Raises NoEquivalentError."""
        constants = {**self._workflow.constants, "github.job": self._job}
        if name in constants:
            return constants[name]
        if re.fullmatch(r"(github|vars)(\.\w+)+", name) is None or name == "github.event_path":
            raise NoEquivalentError(f"${{{{ {name} }}}} has no equivalent")
        return f"${{inputs.{self._workflow.ask(name)}}}"

    def _secret(self, name: str) -> Data:
        secret = name.lower().replace("_", "-")
        self.secrets[name] = secret
        return Data({"secret": secret}, _variable_of(f"secret.{name}"))


def _variable_of(name: str) -> str:
    """Return the variable that a script has for a name: GITHUB_REF for github.ref."""
    return re.sub(r"\W", "_", name).upper()


def status_of(condition: str) -> tuple[str, str]:
    """Return the state that an `if` asks for, `success` without one, and what it asks of data."""
    text = condition.strip().removeprefix("${{").removesuffix("}}").strip()
    text = _UNHARMED.sub("!failure()", _ENDED.sub("!cancelled()", text))
    status = _STATUS.fullmatch(text)
    if status is None or "||" in _GROUP.sub("", status[2] or ""):  # `always() && a || b`
        return "success", text
    return status[1].replace(" ", ""), status[2] or ""


# -- conditions


def _parsed(text: str) -> Expression:
    try:
        return parse_expression(text)
    except ExpressionError:
        raise NoEquivalentError(f"`if: {text}` has no equivalent") from None


def _literal(value: Any, kind: str = "") -> str:
    """Return a literal as pipelines write it, of the type of what it is compared with."""
    text = text_of(value)
    if kind == "string" or (isinstance(value, str) and (kind, text) != ("boolean", text.lower())):
        return f"'{text}'"
    return text


def _check_comparison(node: Expression) -> None:
    """Raise NoEquivalentError for text beside a number or a boolean: GitHub makes numbers of both.

    So `'true' == true` is false there, and an empty text is 0.
    """
    names = [str(part.value) for part in node.parts if part.op == "name"]
    for part in node.parts:
        if part.op == "literal" and not isinstance(part.value, str):
            other = text_of(part.value)
            if names and names[0].startswith(_TEXTS):
                raise NoEquivalentError(f"{names[0]} is text: compare it with '{other}'")


def _has_case(node: Expression) -> bool:
    """Return whether a comparison is one of letters, which GitHub takes without their case."""
    texts = [part.value for part in node.parts if part.op == "literal"]
    return all(isinstance(each, str) and each.lower() != each.upper() for each in texts)


def _tested(node: Expression, variable: Callable[[str], str]) -> str:
    """Return a condition as a command; all data is text there."""
    match node.op:
        case "not":
            return f"! {_tested(node.parts[0], variable)}"
        case "or" | "and":
            sign = " || " if node.op == "or" else " && "
            return "{ " + sign.join(_tested(part, variable) for part in node.parts) + "; }"
        case "==" | "!=":
            _check_comparison(node)
            left, right = node.parts
            if left.op == "name" and right.value is False:  # as is a missing value on GitHub
                return ("! " if node.op == "==" else "") + _tested(left, variable)
            words = [
                f'"${{{variable(str(part.value))}}}"'
                if part.op == "name"
                else shlex.quote(text_of(part.value))
                for part in node.parts
                if not part.parts
            ]
            if len(words) == len(node.parts) and _has_case(node):
                return f"{'' if node.op == '==' else '! '}same {words[0]} {words[1]}"
            if len(words) == len(node.parts):
                return f"[ {words[0]} {'=' if node.op == '==' else '!='} {words[1]} ]"
        case "literal" if isinstance(node.value, bool):
            return text_of(node.value)
        case "name":
            name = str(node.value)
            value = f'"${{{variable(name)}}}"'
            if name.startswith(_TEXTS):
                return f"[ -n {value} ]"
            return f"case {value} in '' | 0 | false) false ;; esac"
    raise NoEquivalentError(f"a condition with {node.op} has no equivalent")
