// A Markdown file of a job, with the images among the job's other files.

import type { Tokens } from "marked";
import { createElement, useMemo } from "react";
import { readPreview, type RouteOf } from "@/lib/preview";
import { useRead } from "@/lib/queries";
import { renderMarkdown } from "../markdown";

const MAX_IMAGES = 16;
const FRONT_MATTER = /^---(\r?\n[^]*?\n)---$/m;

type File = { path: string; routeOf: RouteOf };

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
  function image({ href, text }: Tokens.Image) {
    if (href.startsWith("data:image/")) return <img src={href} alt={text} />;
    if (/^(\w+:|\/)/.test(href) || ++images > MAX_IMAGES) return <Missing href={href} />;
    return <Figure href={href} alt={text} {...file} />;
  }
  return renderMarkdown(text.startsWith("---") ? text.replace(FRONT_MATTER, "```$1```") : text, {
    heading: ({ depth }, content) => createElement(`h${Math.min(depth + 2, 6)}`, {}, content),
    image,
    localLink: (_, content) => content,
  });
}

export default function Markdown({ text, path, routeOf }: File & { text: string }) {
  const content = useMemo(() => render(text, { path, routeOf }), [text, path, routeOf]);
  return <article tabIndex={0}>{content}</article>;
}
