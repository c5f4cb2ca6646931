// Markdown becomes React elements and never HTML, so any HTML in a file appears as text.

import { lexer, type MarkedToken, type Token, type Tokens } from "marked";
import { createElement, Fragment, type ReactNode } from "react";

/** The elements that depend on the place where the text is shown. */
export interface Surroundings {
  heading: (token: Tokens.Heading, content: ReactNode) => ReactNode;
  image: (token: Tokens.Image) => ReactNode;
  localLink: (href: string, content: ReactNode) => ReactNode;
}

const withoutEntities = (text: string) =>
  text.replace(
    /&#?\w+;/g,
    (entity) => new DOMParser().parseFromString(entity, "text/html").body.textContent,
  );

export function renderMarkdown(text: string, { heading, image, localLink }: Surroundings) {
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
  function one(token: MarkedToken): ReactNode {
    switch (token.type) {
      case "heading":
        return heading(token, all(token.tokens));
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
        if (!/^https?:\/\//i.test(token.href)) return localLink(token.href, all(token.tokens));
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
  return all(lexer(text));
}
