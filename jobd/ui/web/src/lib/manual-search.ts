// Search the manual's pages for a phrase.

import { useMemo } from "react";
import { url } from "./api";
import { parseJson } from "./json";
import { CONTENTS, headingsOf, targetOf } from "./manual";
import { useRead } from "./queries";
import { ROOT } from "./root";

/** A line of an index, such as `- [Logs](guides/logs.md): also progress`. */
const ENTRY = /^- \[(.+?)\]\(([\w/-]+\.md)\)(.*)$/gm;
const INVISIBLE = /<!--[^]*?-->|(?<=\])\([^)\s]*\)/g;
/** The points for a match in each place. The text gets one for each match, up to this number. */
const POINTS = { contents: 20, heading: 5, text: 10, guide: 10 };

async function readTexts(): Promise<Record<string, string>> {
  const response = await fetch(`${ROOT}/docs/texts.json`);
  return response.ok ? parseJson(await response.text()) : {};
}

/** A phrase begins a word, and its spaces don't count, so that "timezone" finds "time zone". */
function patternOf(phrase: string) {
  const letters = [...phrase.replace(/\s/g, "")].map((letter) =>
    letter.replace(/[$()*+.?[\\\]^{|}]/, "\\$&"),
  );
  return new RegExp(`(?<![a-z0-9])${letters.join("\\s?")}`, "gi");
}

/** Return the pages that the indexes list. */
const entriesOf = (texts: Record<string, string>) =>
  Object.entries(texts)
    .filter(([name]) => name.endsWith(CONTENTS))
    .flatMap(([index, text]) =>
      [...text.matchAll(ENTRY)].map(([, title = "", href = "", topics = ""]) => ({
        title,
        page: targetOf(index, href)?.page ?? "",
        topics,
      })),
    );

function search(phrase: string, texts: Record<string, string>) {
  const pattern = patternOf(phrase);
  const count = (text: string) => text.match(pattern)?.length ?? 0;
  return entriesOf(texts)
    .map(({ title, page, topics }) => {
      const text = (texts[page] ?? "").replace(INVISIBLE, "");
      const section = count(title) ? undefined : headingsOf(text).find(({ label }) => count(label));
      let points = Math.min(count(text), POINTS.text);
      if (count(title + topics)) points += POINTS.contents;
      if (section) points += POINTS.heading;
      // The reference has the most matches, but the other pages explain a subject.
      if (points && !page.startsWith("reference/")) points += POINTS.guide;
      return {
        label: section ? `${title}: ${section.label}` : title,
        href: url("/manual", { page }) + (section?.hash ?? ""),
        hint: "manual",
        points,
      };
    })
    .filter(({ points }) => points > 0)
    .toSorted((a, b) => b.points - a.points);
}

/** Return the pages that contain a phrase, the best first. A link leads to a matching heading. */
export function useManualSearch(phrase: string) {
  const texts = useRead(["manual texts"], readTexts, { live: false, enabled: phrase !== "" }).data;
  return useMemo(() => (phrase && texts ? search(phrase, texts) : []), [phrase, texts]);
}
