// The manual. The node serves its Markdown files beside the UI, so it matches the node's version.

import { useRead } from "./queries";
import { ROOT } from "./root";

export const CONTENTS = "README";

async function readPage(page: string) {
  if (!/^[\w/-]+$/.test(page)) throw new Error(`The manual has no page ${page}.`);
  const response = await fetch(`${ROOT}/docs/${page}.md`);
  if (response.ok) return response.text();
  throw new Error(
    `This node doesn't have the page ${page}. See the folder docs of JobD's sources.`,
  );
}

export const useManualPage = (page: string) =>
  useRead(["manual", page], () => readPage(page), { live: false });

/** Return the headings of a page. */
export const headingsOf = (markdown: string) =>
  [...markdown.replace(/^```[^]*?^```/gm, "").matchAll(/^(#+) (.+)$/gm)].map(
    ([, marks = "", text = ""]) => ({
      depth: marks.length,
      label: text.replaceAll("`", ""),
      hash: `#${anchorOf(text)}`,
    }),
  );

/** Return the target of a link on a page, or nothing if the target is no file of the manual. */
export function targetOf(page: string, href: string) {
  const { pathname, hash } = new URL(href, `file:///docs/${page}.md`);
  if (!pathname.startsWith("/docs/") || pathname.endsWith("/")) return undefined;
  return { file: ROOT + pathname, page: pathname.match(/^\/docs\/(.+)\.md$/)?.[1], hash };
}

/** Return the anchor of a heading, as GitHub makes it. */
export const anchorOf = (heading: string) =>
  heading
    .toLowerCase()
    .replace(/[^\w -]/g, "")
    .replaceAll(" ", "-");
