// Read and change single values of a YAML spec. A change replaces only the characters of that value,
// so comments, layout and the spelling of numbers stay as the user wrote them.

import { isMap, isScalar, isSeq, Lexer, parseDocument, type ParsedNode, type YAMLMap } from "yaml";
import { isMapping, parseUserData } from "./json";

/** As on the node, every other unquoted value is a text, even `no` and `077`. */
const LITERAL = /^(null|true|false|-?(0|[1-9]\d*)(\.\d+)?([eE][+-]?\d+)?)$/;

function parse(text: string) {
  const { contents, errors } = parseDocument(text, { schema: "failsafe" });
  // With an alias or a merge, one change could alter other values too.
  const isShared = [...new Lexer().lex(text)].some((token) => /^(\*\S+|<<)$/.test(token));
  return !errors.length && !isShared && isMap(contents) ? (contents as YAMLMap.Parsed) : undefined;
}

function valueOf(node: ParsedNode | null): unknown {
  if (isSeq(node)) return node.items.map((item) => valueOf(item as ParsedNode));
  if (isMap(node))
    return Object.fromEntries(node.items.map(({ key, value }) => [String(key), valueOf(value)]));
  if (!isScalar(node)) return null;
  const text = String(node.value ?? "");
  if (node.type !== "PLAIN") return text;
  if (text === "" || text === "~") return null;
  return LITERAL.test(text) ? parseUserData(text) : text;
}

/** Return the values of a spec, or nothing if the text is not a YAML mapping. */
export function readSpec(text: string) {
  const root = parse(text);
  return root && (valueOf(root) as Record<string, unknown>);
}

export const valueAt = (spec: unknown, path: string[]) =>
  path.reduce((at, key) => (isMapping(at) && Object.hasOwn(at, key) ? at[key] : undefined), spec);

/** Return JSON as YAML: without its quotes, if it is a text that needs none. */
function spelled(json: string, inFlow: boolean) {
  const safe = inFlow ? /^"(\w[\w ./*-]*)"$/ : /^"(\w[\w ./*$=,()|&>;'-]*)"$/;
  const bare = json.match(safe)?.[1];
  return bare && !bare.endsWith(" ") && !LITERAL.test(bare) ? bare : json;
}

const keyOf = (key: string) => spelled(JSON.stringify(key), true);

const nested = (path: string[], json: string, inFlow: boolean): string =>
  path.length
    ? `{${keyOf(path[0] ?? "")}: ${nested(path.slice(1), json, true)}}`
    : spelled(json, inFlow);

const splice = (text: string, from: number, to: number, insert = "") =>
  text.slice(0, from) + insert + text.slice(to);

const lineStart = (text: string, at: number) => text.slice(0, at).lastIndexOf("\n") + 1;

const indentOf = (text: string, { range: [start] }: YAMLMap.Parsed) =>
  " ".repeat(start - lineStart(text, start));

/** Return where a value ends, without the line break that ends a block. */
const endOf = (text: string, { range: [from, to] }: ParsedNode) =>
  from + text.slice(from, to).trimEnd().length;

function replaced(text: string, node: ParsedNode, yaml: string) {
  const [from, to] = [node.range[0], endOf(text, node)];
  const comment = text.slice(from, to).match(/^[|>]\S*( +#.*)/)?.[1] ?? "";
  const before = text[from - 1] === ":" ? " " : "";
  const commented = yaml.replace(/$/m, () => comment);
  return splice(text, from, to, before + commented + (text[to] === "#" ? " " : ""));
}

function added(text: string, map: YAMLMap.Parsed, [key = "", ...rest]: string[], json: string) {
  const entry = `${keyOf(key)}: ${nested(rest, json, Boolean(map.flow))}`;
  const last = map.items.at(-1);
  if (!last) return splice(text, map.range[0] + 1, map.range[0] + 1, entry);
  const end = endOf(text, last.value ?? last.key);
  if (map.flow) return splice(text, end, end, `, ${entry}`);
  const lineEnd = `${text}\n`.indexOf("\n", end);
  return splice(text, lineEnd, lineEnd, `\n${indentOf(text, map)}${entry}`);
}

function removed(text: string, map: YAMLMap.Parsed, { key, value }: YAMLMap.Parsed["items"][0]) {
  const [from, to] = [key.range[0], endOf(text, value ?? key)];
  if (!map.flow && map.items.length === 1) return splice(text, from, to, "{}");
  const [before, after] = [text.slice(0, from), text.slice(to)];
  if (map.flow)
    return /^\s*,/.test(after)
      ? before + after.replace(/^\s*, */, "")
      : before.replace(/, *$/, "") + after;
  return /^ *(\n|$)/.test(after)
    ? text.slice(0, lineStart(text, from)) + after.replace(/^ *\n?/, "")
    : before + after.trimStart();
}

/** Return a text of several lines as a block below a key of this mapping. */
function asBlock(text: string, map: YAMLMap.Parsed, json: string) {
  const value = parseUserData(json);
  if (map.flow || typeof value !== "string" || !value.includes("\n")) return json;
  const lines = value.replace(/\n$/, "").replace(/^(?=.)/gm, `${indentOf(text, map)}  `);
  return `${value.endsWith("\n") ? "|" : "|-"}\n${lines}`;
}

function changed(
  text: string,
  map: YAMLMap.Parsed,
  path: string[],
  json: string | undefined,
  mayUseBlock: boolean,
): string {
  const [key, ...rest] = path;
  const pair = map.items.find((item) => String(item.key) === key);
  if (!pair) return json === undefined ? text : added(text, map, path, json);
  if (rest.length && isMap(pair.value)) return changed(text, pair.value, rest, json, mayUseBlock);
  if (!pair.value || (rest.length && valueOf(pair.value) !== null)) return text;
  if (json === undefined) return removed(text, map, pair);
  // The dashes of a list may be level with its key, where no other value could start.
  if (isSeq(pair.value) && !pair.value.flow)
    return splice(text, pair.key.range[1], endOf(text, pair.value), `: ${json}`);
  const yaml = mayUseBlock && !rest.length ? asBlock(text, map, json) : json;
  return replaced(text, pair.value, nested(rest, yaml, Boolean(map.flow)));
}

const commentsOf = (text: string) =>
  [...new Lexer().lex(text)].filter((token) => token.startsWith("#")).join("\n");

/** Return the text of every value but one, to compare two versions of a spec. */
function others(spec: unknown, [key, ...rest]: string[]): string {
  if (key === undefined || !isMapping(spec)) return "";
  const siblings = Object.entries(spec).filter(([name]) => name !== key);
  return siblings.map((entry) => JSON.stringify(entry)).join() + others(spec[key], rest);
}

/**
 * Return the text with this JSON at a path, or without that key if there is no JSON. Return nothing
 * if the text is laid out in a way that doesn't allow exactly this change.
 */
export function withValue(text: string, path: string[], json?: string) {
  const root = parse(text);
  if (!root) return;
  const wanted = json && JSON.stringify(parseUserData(json));
  return [true, false]
    .map((mayUseBlock) => changed(text, root, path, json, mayUseBlock))
    .find((result) => {
      const spec = readSpec(result);
      return (
        spec &&
        JSON.stringify(valueAt(spec, path)) === wanted &&
        others(spec, path) === others(valueOf(root), path) &&
        commentsOf(result) === commentsOf(text)
      );
    });
}
