"""Simplify JSON Schemas to the subset that client generators understand.

The spec schemas use all of JSON Schema 2020-12, for editors and docs. Generators support only part
of it, so the OpenAPI document uses equivalent forms:

- A constant becomes an enum with one value, and an enum has a type.
- An array always has `items`. If all positions of a tuple have the same type, `items` is that type.
- Only components have titles, because generators treat every title as a type name.
- An object and its short forms are a `oneOf`. Some generators keep only the object of an `anyOf`.
- Alternatives that share properties become separate, complete components.
"""

from __future__ import annotations

from typing import Any, Final

_VALUES: Final = ("default", "example", "enum", "const")  # of the key, not schemas


def plain(schema: Any, *, is_component: bool = False) -> Any:
    """Return a schema that lets through the same."""
    if isinstance(schema, list):
        return [plain(item) for item in schema]
    if not isinstance(schema, dict):
        return schema
    made = _with_plain_parts(schema)
    made.pop("$schema", None)
    if not is_component:
        made.pop("title", None)
    if "const" in made:
        made["enum"] = [made.pop("const")]
    if "enum" in made and all(isinstance(word, str) for word in made["enum"]):
        made["type"] = "string"
    places = made.get("prefixItems")
    if places and all(place == places[0] for place in places):
        del made["prefixItems"]
        made["items"] = places[0]
    if made.get("type") == "array":
        made.setdefault("items", {})
    if isinstance(made.get("type"), list):
        made["anyOf"] = [{"type": type_} for type_ in made.pop("type")]
    if "anyOf" in made:
        made |= _alternatives(made.pop("anyOf"))
    return made


def _with_plain_parts(schema: dict[str, Any]) -> dict[str, Any]:
    made = {}
    for key, item in schema.items():
        if key == "properties":  # its keys are the names of fields, not keywords
            made[key] = {name: plain(value) for name, value in item.items()}
        elif key in _VALUES:
            made[key] = item
        else:
            made[key] = plain(item)
    return made


def _alternatives(given: list[dict[str, Any]]) -> dict[str, Any]:
    """Return those of an `anyOf` as a flat list, and as `oneOf` if an object has short forms."""
    options = [
        option
        for each in given
        for option in (each["anyOf"] if each.keys() == {"anyOf"} else [each])
    ]
    types = {"number" if each.get("type") == "integer" else each.get("type") for each in options}
    are_disjoint = len(types - {None, "null"}) == len(options)
    return {"oneOf" if are_disjoint and "object" in types else "anyOf": options}


def referring(schema: Any, part: dict[str, Any], name: str) -> Any:
    """Return a schema that names a component wherever it has this part.

    Generators name an inner type after its property, and fail where two spellings have one.
    """
    if schema == part:
        return {"$ref": f"#/components/schemas/{name}"}
    if isinstance(schema, list):
        return [referring(item, part, name) for item in schema]
    if isinstance(schema, dict):
        return {key: referring(item, part, name) for key, item in schema.items()}
    return schema


def whole_alternatives(schema: dict[str, Any], key: str) -> tuple[dict[str, Any], dict[str, Any]]:
    """Return a schema whose `oneOf` names components, and these by name.

    `key` is the property that tells them apart.
    """
    shared = {name: item for name, item in schema.items() if name not in ("oneOf", "title")}
    closed = shared.pop("unevaluatedProperties", True)
    components, mapping = {}, {}
    for option in schema["oneOf"]:
        name = "".join(word.capitalize() for word in option["title"].split())
        properties = {**shared["properties"], **option["properties"]}
        components[name] = {
            **shared,
            "title": name,
            "properties": properties,
            "required": [*shared.get("required", ()), *option.get("required", ())],
            "additionalProperties": closed,
        }
        mapping[properties[key]["const"]] = f"#/components/schemas/{name}"
    whole = {
        "title": schema["title"],
        "oneOf": [{"$ref": ref} for ref in mapping.values()],
        "discriminator": {"propertyName": key, "mapping": mapping},
    }
    return whole, components
