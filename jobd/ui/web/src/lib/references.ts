// Resolve the references of a JSON Schema, such as those that Pydantic writes for enums and models.

import { isMapping } from "./json";

type Schema = Record<string, unknown>;

function target(root: unknown, reference: unknown) {
  if (typeof reference !== "string" || !reference.startsWith("#/")) return undefined;
  try {
    return decodeURIComponent(reference)
      .split("/")
      .slice(1)
      .map((key) => key.replaceAll("~1", "/").replaceAll("~0", "~"))
      .reduce((at, key) => (at as Schema)[key], root);
  } catch {
    return undefined;
  }
}

const listOf = (value: unknown): unknown[] => (Array.isArray(value) ? value : []);
const mappingOf = (value: unknown) => (isMapping(value) ? value : {});

function merged(base: Schema, own: Schema): Schema {
  const both = { ...base, ...own };
  if (base.properties)
    both.properties = { ...mappingOf(base.properties), ...mappingOf(own.properties) };
  if (base.required) both.required = [...listOf(base.required), ...listOf(own.required)];
  return both;
}

/**
 * Return a schema with the keywords of its `$ref` and its `allOf`, and those of its only alternative
 * to null. Its own keywords take precedence. The result describes a field; the node validates it.
 */
export function resolved(
  schema: unknown,
  root: unknown = schema,
  seen = new Set<unknown>(),
): Schema {
  if (!isMapping(schema) || seen.has(schema)) return {};
  seen.add(schema);
  const alternatives = listOf(schema.anyOf ?? schema.oneOf).filter(
    (each) => mappingOf(each).type !== "null",
  );
  const parts = [
    target(root, schema.$ref),
    ...listOf(schema.allOf),
    ...(alternatives.length === 1 ? alternatives : []),
  ];
  return [...parts.map((part) => resolved(part, root, seen)), schema].reduce(merged);
}
