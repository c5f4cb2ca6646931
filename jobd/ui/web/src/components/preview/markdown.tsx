// Markdown becomes React elements and never HTML, so any HTML in a file appears as text.

import { lexer, type MarkedToken, type Token, type Tokens } from "marked";
import { createElement, Fragment, useMemo, type ReactNode } from "react";
import { readPreview, type RouteOf } from "@/lib/preview";
import { useRead } from "@/lib/queries";

const MAX_IMAGES = 16;
const FRONT_MATTER = /^---(\r?\n[^]*?\n)---$/m;

type File = { path: string; routeOf: RouteOf };

const withoutEntities = (text: string) =>
  text.replace(
    /&#?\w+;/g,
    (entity) => new DOMParser().parseFromString(entity, "text/html").body.textContent,
  );

const Missing = ({ href }: { href: string }) => (
  <span className="mute">[Image not shown: {href}]</span>
);

/** An image among the job's own files. */
function Figure({ href, alt, path, routeOf }: File & { href: string; alt: string }) {
  async function read() {
    const base = `file:///${path.split("/").map(encodeURIComponent).join("/")}`;
    return readPreview(routeOf, decodeURIComponent(new URL(href, base).pathname.slice(1)));
  }
  const { data, isPending } = useRead(["figure", routeOf(path), href], read, { live: false });
  if (isPending) return null;
  return data?.kind === "image" ? <img src={data.address} alt={alt} /> : <Missing href={href} />;
}

function render(text: string, file: File) {
  let images = 0;
  const all = (tokens: Token[]) =>
    tokens.map((token, index) => <Fragment key={index}>{one(token as MarkedToken)}</Fragment>);
  const row = (cells: Tokens.TableCell[], index: number) => (
    <tr key={index}>
      {cells.map(({ header, align, tokens }, key) =>
        createElement(
          header ? "th" : "td",
          { key, style: { textAlign: align ?? "left" } },
          all(tokens),
        ),
      )}
    </tr>
  );
  function image({ href, text }: Tokens.Image) {
    if (href.startsWith("data:image/")) return <img src={href} alt={text} />;
    if (/^(\w+:|\/)/.test(href) || ++images > MAX_IMAGES) return <Missing href={href} />;
    return <Figure href={href} alt={text} {...file} />;
  }
  function one(token: MarkedToken): ReactNode {
    switch (token.type) {
      case "heading":
        return createElement(`h${Math.min(token.depth + 2, 6)}`, {}, all(token.tokens));
      case "paragraph":
        return <p>{all(token.tokens)}</p>;
      case "blockquote":
      case "strong":
      case "em":
      case "del":
        return createElement(token.type, {}, all(token.tokens));
      case "br":
      case "hr":
        return createElement(token.type);
      case "list":
        return token.ordered ? (
          <ol start={Number(token.start)}>{all(token.items)}</ol>
        ) : (
          <ul>{all(token.items)}</ul>
        );
      case "list_item":
        return <li>{all(token.tokens)}</li>;
      case "table":
        return (
          <table>
            <tbody>{[token.header, ...token.rows].map(row)}</tbody>
          </table>
        );
      case "code":
        return <pre>{token.text}</pre>;
      case "codespan":
        return <code>{token.text}</code>;
      case "image":
        return image(token);
      case "link":
        if (!/^https?:\/\//i.test(token.href)) return all(token.tokens);
        return (
          <a href={token.href} target="_blank" rel="noreferrer">
            {all(token.tokens)}
          </a>
        );
      case "text":
        return token.tokens ? all(token.tokens) : withoutEntities(token.text);
      case "escape":
        return token.text;
      case "def":
        return null;
      default:
        return token.raw.replace(/^<!--[^]*?-->/, "");
    }
  }
  return all(lexer(text.startsWith("---") ? text.replace(FRONT_MATTER, "```$1```") : text));
}

export default function Markdown({ text, path, routeOf }: File & { text: string }) {
  const content = useMemo(() => render(text, { path, routeOf }), [text, path, routeOf]);
  return <article tabIndex={0}>{content}</article>;
}
