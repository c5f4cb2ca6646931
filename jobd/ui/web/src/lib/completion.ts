// Completion of a spec's keys and values, from the schema in the node's OpenAPI document.

import type { CompletionContext, CompletionResult } from "@codemirror/autocomplete";
import { syntaxTree } from "@codemirror/language";
import type { EditorState } from "@codemirror/state";
import { send } from "./api";
import { isMapping } from "./json";
import { valueAt } from "./spec-text";

interface Schema {
  description?: string;
  properties?: Record<string, Schema>;
  additionalProperties?: Schema | boolean;
  items?: Schema;
  anyOf?: Schema[];
  oneOf?: Schema[];
  allOf?: Schema[];
  $ref?: string;
  enum?: unknown[];
  const?: unknown;
}

let openApi: Promise<unknown> | undefined;

const valuesOf = (schema: Schema) => [schema.enum ?? schema.const ?? []].flat().map(String);

/** Return a schema with all its alternatives. A list stands for its items. */
function alternatives(api: unknown, schema: unknown): Schema[] {
  if (!isMapping(schema)) return [];
  const { $ref, anyOf = [], oneOf = [], allOf = [], items } = schema as Schema;
  const target = $ref && valueAt(api, $ref.split("/").slice(1));
  const parts = [target, ...anyOf, ...oneOf, ...allOf, items];
  return [schema, ...parts.flatMap((part) => alternatives(api, part))];
}

/** Return the schemas for a path in the YAML that a route takes. */
async function schemasAt(route: string, path: string[], type?: string) {
  // The document is large, so it is read once.
  const api = await (openApi ??= send({ path: "/openapi.json" }).catch(
    () => (openApi = undefined),
  ));
  const body = ["requestBody", "content", "application/yaml", "schema"];
  const roots = ["put", "post"].map((method) =>
    valueAt(api, ["paths", `/api/v1${route}`, method, ...body]),
  );
  const fitsType = ({ properties }: Schema) => {
    const types = valuesOf(properties?.type ?? {});
    return !type || !types.length || types.includes(type) || path[0] === "type";
  };
  return path.reduce(
    (schemas, key) =>
      schemas.flatMap((each) =>
        alternatives(api, each.properties?.[key] ?? each.additionalProperties),
      ),
    roots.flatMap((root) => alternatives(api, root)).filter(fitsType),
  );
}

/** Return the keys that enclose a line. Indentation is enough, and works for unfinished YAML. */
function enclosingKeys(linesAbove: string[], indent: number) {
  const path: string[] = [];
  for (const line of linesAbove.toReversed()) {
    const [, margin = "", key] = line.match(/^([ -]*)(\w[\w.-]*):/) ?? [];
    if (key === undefined || margin.length >= indent) continue;
    path.unshift(key);
    indent = margin.length;
  }
  return path;
}

/** The word before the cursor, and the keys that lead to it. */
interface Spot {
  path: string[];
  word: string;
  isValue: boolean;
}

function spotInBlock(before: string): Spot | undefined {
  const lines = before.split("\n");
  const [match, margin = "", key, word = ""] =
    lines.pop()?.match(/^([ -]*)(?:([\w.-]+): +)?(\w*)$/) ?? [];
  if (match === undefined) return undefined;
  const path = enclosingKeys(lines, margin.length);
  return { path: key ? [...path, key] : path, word, isValue: Boolean(key) };
}

/** Return the spot within `{…}` or `[…]`, where indentation says nothing. */
function spotInBrackets(state: EditorState, before: string): Spot | undefined {
  const match = before.match(/([{[,])\s*(?:([\w.-]+): +)?(\w*)$/);
  if (!match) return undefined;
  const [, sign, key, word = ""] = match;
  const token = syntaxTree(state).resolveInner(match.index ?? 0, 1);
  // Otherwise the sign is part of a text or a comment.
  if (token.name !== sign) return undefined;
  const path = key ? [key] : [];
  for (let node = token.parent; node; node = node.parent) {
    const name = node.getChild("Key");
    if (name) path.unshift(state.sliceDoc(name.from, name.to).replace(/^["']|["']$/g, ""));
  }
  return { path, word, isValue: Boolean(key) || token.parent?.name === "FlowSequence" };
}

export async function complete(
  route: string,
  { state, pos, explicit }: CompletionContext,
): Promise<CompletionResult | null> {
  const before = state.sliceDoc(0, pos);
  const spot = spotInBrackets(state, before) ?? spotInBlock(before);
  if (!spot || !(spot.word || explicit)) return null;
  const type = state.doc.toString().match(/^type: *(\w+)/m)?.[1];
  const schemas = await schemasAt(route, spot.path, type);
  const options = spot.isValue
    ? schemas.flatMap(valuesOf).map((label) => ({ label }))
    : schemas
        .flatMap((each) => Object.entries(each.properties ?? {}))
        .map(([label, { description }]) => ({ label, apply: `${label}: `, info: description }));
  const unique = new Map(options.toReversed().map((option) => [option.label, option]));
  return { from: pos - spot.word.length, options: [...unique.values()], validFor: /^\w*$/ };
}
