"""The types of the decorators' options follow the keys of a spec."""

from __future__ import annotations

from typing import Literal, get_args, get_origin, get_type_hints

from actors.core.spec.job import COMMON
from actors.core.spec.job_types.python import PYTHON
from jobd.functions import definition, deployment
from jobd.functions.options import JobOptions, ServerOptions

_FIELDS = COMMON | PYTHON.form
_CLOSED = (*definition._FIXED, "workspace")  # a Python job has that key only to refuse it
_SCHEMAS = {key: each.kind.schema for key, each in _FIELDS.items() if key not in _CLOSED}
_TYPES = {"string": str, "integer": int, "boolean": bool}


def _check(options, schemas):
    hints = get_type_hints(options)
    where = f"{options.__name__} in jobd/functions/options.py"
    missing, stale = sorted(schemas.keys() - hints.keys()), sorted(hints.keys() - schemas.keys())
    assert not missing, f"Add {missing} to {where}."
    assert not stale, f"Remove {stale} from {where}."
    for key, schema in schemas.items():
        allowed = get_args(hints[key]) or (hints[key],)
        choices = [x for each in allowed if get_origin(each) is Literal for x in get_args(each)]
        wrong = f"Give {key} the type of its spec key in {where}."
        for each in schema.get("anyOf", [schema]):
            if "enum" in each:
                assert str in allowed or choices == each["enum"], wrong
            elif each["type"] in _TYPES:
                assert _TYPES[each["type"]] in allowed, wrong


def _without(*keys):
    return {key: each for key, each in _SCHEMAS.items() if key not in keys}


def test_a_function_takes_the_keys_that_the_library_leaves_open():
    _check(JobOptions, _without("methods", "deployed") | {"detached": {"type": "boolean"}})


def test_a_server_also_takes_the_keys_of_its_trigger_and_its_methods():
    (trigger,) = [each for each in _SCHEMAS["trigger"]["anyOf"] if "properties" in each]
    serve = trigger["properties"]["serve"]["properties"]
    own = {key: each for key, each in serve.items() if key.startswith(deployment._OF_SERVE)}
    own |= _SCHEMAS["methods"]["properties"]
    _check(ServerOptions, _without(*deployment._FIXED, "deployed") | own)
