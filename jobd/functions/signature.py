"""Turn a function's arguments into a job's input, and its annotations into JSON Schemas."""

from __future__ import annotations

import inspect
from collections.abc import Callable, Collection, Iterator
from contextlib import contextmanager, suppress
from typing import Any, Final

import msgspec

from actors.core.python.conversion import UNCHANGED, Annotations
from actors.core.python.tags import FROM_ANNOTATION
from actors.core.python.unset_fields import Form
from actors.errors import InvalidSpec, Problem
from jobd.functions.arguments import Arguments

_REFUSED_KINDS: Final = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.POSITIONAL_ONLY)


@contextmanager
def naming_arguments() -> Iterator[None]:
    """Add the argument's name to a node's complaint about a job's input."""

    def named(problem: Problem) -> Problem:
        _, is_argument, name = problem.path.partition("$.input.")
        message = f"the argument {name}: {problem.message}"
        return problem._replace(message=message) if is_argument else problem

    try:
        yield
    except InvalidSpec as error:
        problems = list(map(named, error.problems))
        is_about_keys = any(each in error.problems for each in problems)
        raise InvalidSpec(problems, remedy=error.remedy if is_about_keys else "") from None


class Signature:
    """The parameters and the result of a function. Raises TypeError if they can't be JSON."""

    def __init__(self, function: Callable[..., Any]) -> None:
        self._name = function.__name__
        if inspect.isgeneratorfunction(function) or inspect.isasyncgenfunction(function):
            raise TypeError(
                f"{self._name} can't be a job, because it yields; return a list. To stream a "
                "response, run your own HTTP server with a `serve` trigger"
            )
        self._annotated = Annotations(function)
        self._signature = self._annotated.signature
        for name, parameter in self._signature.parameters.items():
            if parameter.kind in _REFUSED_KINDS:
                raise TypeError(
                    f"{self._name} can't be a job, because a job passes its arguments by name, "
                    f"and {name} is positional"
                )
        parameters = self._annotated.parameters
        self._types = {name: each.schema_type for name, each in parameters.items()}
        self.is_plain = self._annotated.is_plain
        self.positional = [
            name
            for name, each in self._signature.parameters.items()
            if each.kind is each.POSITIONAL_OR_KEYWORD
        ]
        self.result = self._annotated.result
        self.item_name, self.item = next(iter(parameters.items()), ("", UNCHANGED))

    def accepts(self, *args: Any) -> bool:
        """Return whether the function can be called with these arguments, whatever their types."""
        with suppress(TypeError):
            self._signature.bind(*args)
            return True
        return False

    def input_of(self, args: tuple[Any, ...], kwargs: dict[str, Any], form: Form) -> Arguments:
        """Return the arguments of a call by name. Raises TypeError."""
        try:
            self._signature.bind(*args, **kwargs)
        except TypeError as error:
            raise TypeError(f"{self._name}(): {error}") from None
        return self._encoded(dict(zip(self._types, args, strict=False)) | kwargs, form)

    def defaults(self, names: Collection[str]) -> dict[str, Any]:
        """Return the defaults that these parameters have, as arguments. Raises TypeError."""
        wanted = (each for each in self._signature.parameters.values() if each.name in names)
        named = {each.name: each.default for each in wanted if each.default is not each.empty}
        return self._encoded(named, "marked")

    def _encoded(self, named: dict[str, Any], form: Form) -> Arguments:
        arguments = Arguments()
        for name, each in named.items():
            arguments.add(name, each, f"the argument {name}", self._annotated.argument(name), form)
        return arguments

    def in_order(self, named: dict[str, Any]) -> dict[str, Any]:
        """Sort arguments as the parameters are. A function sees the order of its `**kwargs`."""
        return {name: named[name] for name in self._types if name in named} | named

    def input_schema(self, *, accepts_whole: bool) -> dict[str, Any] | None:
        """Return the schema of the named arguments, or None if no parameter has a type.

        With `accepts_whole`, the schema also allows the value of a function's only parameter.
        """
        if all(each is Any for each in self._types.values()):
            return None
        return self.arguments_schema(accepts_whole=accepts_whole)

    def arguments_schema(self, *, accepts_whole: bool = False) -> dict[str, Any]:
        """Like `input_schema`, but also for parameters without types."""
        schemas, definitions = msgspec.json.schema_components(self._types.values())
        schema: dict[str, Any] = {"type": "object", "properties": {}, "required": []}
        schema["additionalProperties"] = False
        for parameter, own in zip(self._signature.parameters.values(), schemas, strict=True):
            if parameter.kind is parameter.VAR_KEYWORD:
                schema["additionalProperties"] = own
                continue
            schema["properties"][parameter.name] = own
            if parameter.default is parameter.empty:
                schema["required"].append(parameter.name)
        if accepts_whole and len(schemas) == 1 and schema["required"]:
            schema = {"anyOf": [schema, schemas[0]]}
        return schema | ({"$defs": definitions} if definitions else {})

    def output_schema(self) -> dict[str, Any] | None:
        """Return the schema of the result, or None if it has no type."""
        schema = msgspec.json.schema(self.result.schema_type)
        return schema | FROM_ANNOTATION if schema else None
