// The parts that screens are laid out with.

import { Fragment, use, type ReactNode } from "react";
import { setParams, useParams } from "@/lib/address";
import { AttentionContext } from "@/lib/attention";
import type { Source } from "@/lib/queries";
import { useMissingScope, type Scope } from "@/lib/session";
import { Empty, Loaded } from "./feedback";

interface Props {
  title: string;
  summary?: ReactNode;
  /** The `description` of a spec. */
  description?: unknown;
  actions?: ReactNode;
  /** The scope that it takes to see the content. */
  scope?: Scope;
  children?: ReactNode;
}

export function Page({ title, summary, description, actions, scope = "read", children }: Props) {
  const count = use(AttentionContext).data?.total;
  const missing = useMissingScope([scope]);
  return (
    <>
      <title>{`${count ? `(${count}) ` : ""}${title} · JobD`}</title>
      <header className="heading">
        <div>
          <h1 tabIndex={-1}>{title}</h1>
          <div className="summary">{summary}</div>
          {typeof description === "string" && <p>{description}</p>}
        </div>
        <div className="row">{actions}</div>
      </header>
      {missing ? (
        <Empty>This page needs the {missing} scope. Log in with a token that has that scope.</Empty>
      ) : (
        children
      )}
    </>
  );
}

/** The page of one object. Nothing of its state carries over to the next object. */
export function ObjectPage<Data>({
  noun,
  source,
  children,
}: {
  noun: string;
  source: Source<Data>;
  children: (data: Data) => ReactNode;
}) {
  const { id, name } = useParams();
  const content = (
    <Loaded key={id ?? name} source={source} what={`the ${noun.toLowerCase()}`}>
      {children}
    </Loaded>
  );
  return source.data === undefined ? <Page title={noun}>{content}</Page> : content;
}

export function Section({
  title,
  aside,
  children,
}: {
  title: string;
  aside?: ReactNode;
  children: ReactNode;
}) {
  return (
    <section className="stack" aria-label={title}>
      <div className="row spread">
        <h2>{title}</h2>
        {aside && <div className="row">{aside}</div>}
      </div>
      {children}
    </section>
  );
}

/** Views of one object, by their labels. The first is the default. */
export function Tabs({ tabs }: { tabs: Record<string, ReactNode> }) {
  const { tab } = useParams();
  const labels = Object.keys(tabs).filter((label) => tabs[label]);
  const slug = (label: string) => label.toLowerCase().split(" ")[0];
  const chosen = labels.find((label) => slug(label) === tab) ?? labels[0] ?? "";
  return (
    <>
      <nav className="tabs" aria-label="Views">
        {labels.map((label) => (
          <button
            key={label}
            aria-current={label === chosen}
            onClick={() => setParams({ tab: slug(label) })}
          >
            {label}
          </button>
        ))}
      </nav>
      <Fragment key={chosen}>{tabs[chosen]}</Fragment>
    </>
  );
}

/** Labelled values. Those that don't apply are left out. */
export function Facts({ facts }: { facts: Record<string, ReactNode> }) {
  const shown = Object.entries(facts).filter(([, value]) => value || value === 0);
  return (
    <dl className="facts">
      {shown.map(([label, value]) => (
        <div key={label}>
          <dt>{label}</dt>
          <dd>{value}</dd>
        </div>
      ))}
    </dl>
  );
}
