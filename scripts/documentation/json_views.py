"""Write the type stub with which mypy checks what jobctl reads from the API's responses."""

from __future__ import annotations

from keyword import iskeyword
from typing import Any, get_args, get_origin

from msgspec import Struct, inspect

from jobd.api.routing.route import JSON
from jobd.api.table import ROUTES
from jobd.api.views.page import Page
from jobd.client.endpoints import Ops

HEAD = '''\
# Generated from the views and the routes of jobd/api by scripts/docs: change it there.
"""The JSON of each view, for type checkers. Import these names only under TYPE_CHECKING.

A field with a default is not required, because the view may omit it or an older node may lack it.
"""
# fmt: off
# ruff: noqa: E501

from typing import Any, Generic, Literal, NotRequired, TypedDict, TypeVar

from jobd.client.endpoints import Endpoint

_T = TypeVar("_T")

class ItemsJson(TypedDict, Generic[_T]):
    items: list[_T]

class PageJson(ItemsJson[_T]):
    next_cursor: str | None
'''
# Without the suffix `View`, these views would have the names of others.
NAMES = {"MemberView": "GroupMemberJson", "SourceView": "EventSourceJson"}
SCALARS = {
    inspect.AnyType: "Any",
    inspect.BoolType: "bool",
    inspect.BytesType: "str",  # in base64
    inspect.FloatType: "float",
    inspect.IntType: "int",
    inspect.NoneType: "None",
    inspect.RawType: "Any",
    inspect.StrType: "str",
}


class Definitions:
    """Translates msgspec's types, and collects a `TypedDict` for each struct among them."""

    def __init__(self) -> None:
        self.texts: dict[str, str] = {}
        self._views: dict[str, type] = {}

    def annotation(self, info: inspect.Type) -> str:
        """Return the type that `json.loads` gives to an encoded value of this type."""
        match info:
            case inspect.Metadata():
                return self.annotation(info.type)
            case inspect.StructType():
                return self._define(info)
            case inspect.LiteralType():
                return _literal(*info.values)
            case inspect.UnionType():
                return self._union(info.types)
            case inspect.CollectionType():
                return f"list[{self.annotation(info.item_type)}]"
            case inspect.TupleType():
                return f"list[{self._union(info.item_types)}]"
            case inspect.DictType():
                return f"dict[str, {self.annotation(info.value_type)}]"
        return SCALARS[type(info)]

    def _union(self, members: tuple[inspect.Type, ...]) -> str:
        texts = dict.fromkeys(map(self.annotation, members))
        return " | ".join(sorted(texts, key=lambda text: text == "None"))

    def _define(self, view: inspect.StructType) -> str:
        """Return the name of a view's `TypedDict`. Raises ValueError if another view has it."""
        name = NAMES.get(view.cls.__name__) or view.cls.__name__.removesuffix("View") + "Json"
        if name in self._views:
            if self._views[name] is not view.cls:
                raise ValueError(f"{view.cls} and {self._views[name]} would both become {name}")
            return name
        self._views[name] = view.cls
        base, inherited = self._base(view.cls)
        fields = {str(view.tag_field): _literal(view.tag)} if view.tag else {}
        for field in view.fields:
            if field.name not in inherited:
                text = self.annotation(field.type)
                fields[field.encode_name] = text if field.required else f"NotRequired[{text}]"
        self.texts[name] = _typed_dict(name, base, fields)
        return name

    def _base(self, view: Any) -> tuple[str, tuple[str, ...]]:
        """Return the base class of a view's `TypedDict`, and the fields that it contributes."""
        base = vars(view).get("__orig_bases__", view.__bases__)[0]
        if get_origin(base) is Page:
            item = self.annotation(inspect.type_info(get_args(base)[0]))
            return f"PageJson[{item}]", Page.__struct_fields__
        if base is Struct or base.__name__.startswith("_"):
            return "TypedDict", ()
        return self.annotation(inspect.type_info(base)), base.__struct_fields__


def _literal(*values: object) -> str:
    return f"Literal{list(values)}".replace("'", '"')


def _typed_dict(name: str, base: str, fields: dict[str, str]) -> str:
    if any(map(iskeyword, fields)):
        entries = "".join(f'    "{key}": {text},\n' for key, text in fields.items())
        return f'{name} = {base}("{name}", {{\n{entries}}})\n'
    lines = "".join(f"    {key}: {text}\n" for key, text in fields.items())
    return f"class {name}({base}):\n{lines}" if lines else f"class {name}({base}): ...\n"


def json_views_stub() -> str:
    """Return the stub: the views in alphabetical order, and then the result of each operation."""
    definitions = Definitions()
    results = "class Results:\n"
    for route in sorted(ROUTES, key=lambda each: each.operation):
        if not hasattr(Ops, route.operation):
            continue
        returns = route.returns if route.produces == JSON else Any  # bytes, or mixed events
        result = definitions.annotation(inspect.type_info(returns))
        results += f"    {route.operation}: Endpoint[{result}]\n"
    return "\n".join([HEAD, *(text for _, text in sorted(definitions.texts.items())), results])
