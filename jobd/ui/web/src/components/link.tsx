import NextLink from "next/link";
import { useRouter } from "next/navigation";
import { Fragment, type ComponentProps } from "react";
import { hasPage, pageOf, type Kind } from "@/lib/address";
import { ID, shortId } from "@/lib/format";
import { silence } from "@/lib/live";
import { cache } from "@/lib/queries";
import { ROOT } from "@/lib/root";
import { withCode } from "./text";

/**
 * While the node is away, another screen would end on the browser's error page.
 * A silent stream alone doesn't prove that: a proxy may be holding it back.
 */
export const mayNavigate = () => !(silence() && cache.getQueryState(["/status", {}])?.error);

/** Return a function that opens another screen. */
export function useGo() {
  const router = useRouter();
  return (href: string) => router.push(ROOT + href);
}

export function Link({ href, ...props }: ComponentProps<typeof NextLink> & { href: string }) {
  return (
    <NextLink
      href={ROOT + href}
      prefetch={false}
      onNavigate={(event) => mayNavigate() || event.preventDefault()}
      {...props}
    />
  );
}

/** A sentence of the node, with links for the ids of jobs or runs in it. */
export function Linked({ text, kind }: { text: string; kind: Kind }) {
  return text.split(ID).map((part, index) =>
    index % 2 ? (
      <Link key={index} className="mono" href={pageOf(kind, part)} title={part}>
        {shortId(part)}
      </Link>
    ) : (
      <Fragment key={index}>{withCode(part)}</Fragment>
    ),
  );
}

/** A reference such as `job/ID` or `pipeline/NAME`, as a link if it has a page. */
export function Subject({ of }: { of: string }) {
  const [kind = "", ...rest] = of.split("/");
  const key = rest.join("/");
  const text = `${kind} ${ID.test(key) ? shortId(key) : key}`;
  if (!hasPage(kind) || !key) return <span title={of}>{ID.test(key) ? text : of}</span>;
  const href =
    kind === "job" && !ID.test(key) ? `/jobs?q=${encodeURIComponent(key)}` : pageOf(kind, key);
  return (
    <Link href={href} title={of}>
      {text}
    </Link>
  );
}
