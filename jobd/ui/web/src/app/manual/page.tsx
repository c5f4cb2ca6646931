"use client";

import { createElement, useEffect, useMemo } from "react";
import { Loaded } from "@/components/feedback";
import { Link } from "@/components/link";
import { renderMarkdown, type Surroundings } from "@/components/markdown";
import { Page } from "@/components/page";
import { useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { anchorOf, CONTENTS, headingsOf, targetOf, useManualPage } from "@/lib/manual";

/** A page with more characters than this takes several screens. */
const LONG_PAGE = 5000;
/** With more headings than this, a table of contents lists only the main ones. */
const MANY_HEADINGS = 60;

const surroundingsOf = (page: string): Surroundings => ({
  heading: ({ depth, text }, content) =>
    createElement(`h${Math.min(depth + 1, 6)}`, { id: anchorOf(text) }, content),
  image: ({ href, text }) => <img src={targetOf(page, href)?.file} alt={text} />,
  localLink(href, content) {
    const target = targetOf(page, href);
    if (!target) return content;
    if (!target.page) return <a href={`${target.file}.txt`}>{content}</a>;
    return <Link href={url("/manual", { page: target.page }) + target.hash}>{content}</Link>;
  },
});

/** Return the row of a table that explains a name, such as the code of a warning. */
const rowOf = (name: string) =>
  [...document.querySelectorAll(".manual tr")].find((row) => row.firstChild?.textContent === name);

function Sections({ page, text }: { page: string; text: string }) {
  const headings = headingsOf(text).filter(({ depth }) => depth === 2 || depth === 3);
  const isCrowded = headings.length > MANY_HEADINGS;
  const listed = isCrowded ? headings.filter(({ depth }) => depth === 2) : headings;
  if (page === CONTENTS || text.length < LONG_PAGE || listed.length < 3) return null;
  return (
    <nav aria-label="On this page">
      {listed.map(({ depth, label, hash }, index) => (
        <Link key={index} href={url("/manual", { page }) + hash} data-depth={depth}>
          {label}
        </Link>
      ))}
    </nav>
  );
}

function Article({ page, text }: { page: string; text: string }) {
  const [title, body] = useMemo(() => {
    const end = text.indexOf("\n");
    const parts = [text.slice(0, end), text.slice(end)];
    return parts.map((part) => renderMarkdown(part, surroundingsOf(page)));
  }, [page, text]);
  // The browser has looked for the anchor before the text arrived.
  useEffect(() => {
    const anchor = location.hash.slice(1);
    if (!anchor) return;
    const heading = document.getElementById(anchor);
    if (heading) return heading.scrollIntoView();
    const row = rowOf(anchor);
    row?.setAttribute("aria-current", "true");
    row?.scrollIntoView({ block: "center" });
  }, [page]);
  return (
    <article className="manual">
      {title}
      <Sections page={page} text={text} />
      {body}
    </article>
  );
}

function LoadedArticle({ page }: { page: string }) {
  return (
    <Loaded source={useManualPage(page)} what="the page">
      {(text) => <Article page={page} text={text} />}
    </Loaded>
  );
}

export default function Manual() {
  const { page = CONTENTS } = useParams();
  return (
    <Page title="Manual" summary={page !== CONTENTS && <Link href="/manual">Contents</Link>}>
      <LoadedArticle page={page} />
    </Page>
  );
}
