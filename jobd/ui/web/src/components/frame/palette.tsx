// Ctrl-K: go to any screen, or to an object by its name.

import { useState, type KeyboardEvent, type ReactNode } from "react";
import { hasPage, pageOf } from "@/lib/address";
import { get, url } from "@/lib/api";
import { useDebounced } from "@/lib/debounce";
import { nounOf } from "@/lib/definitions";
import { displayName, shortId } from "@/lib/format";
import { useManualSearch } from "@/lib/manual-search";
import { useApi, useRead, useWholeList } from "@/lib/queries";
import { useMissingScope } from "@/lib/session";
import { Dialog } from "../dialog";
import { mayNavigate, useGo } from "../link";
import { JobState } from "../job/state";
import { Cut, Time } from "../text";
import { SCREENS, SHORTCUTS } from "./screens";

const SHOWN = 12;
/** Each namespace takes a request. */
const SEARCHED_NAMESPACES = 20;
const STILL = { live: false };

/** Return all objects of a list. An object without a page of its own leads to the list's screen. */
function useNames(
  path: `/${"app" | "stream" | "trigger" | "hook" | "module" | "dataset" | "secret"}s`,
  kind: string,
  enabled = true,
) {
  const items: { name: string }[] = useWholeList(path, {}, { ...STILL, enabled }).data ?? [];
  return items.map(({ name }) => ({
    label: name,
    href: hasPage(kind) ? pageOf(kind, name) : path,
    hint: kind,
  }));
}

/** Return the entries that contain a text. The shortest come first, so an exact name always shows. */
const closest = <Entry extends { label: string }>(entries: Entry[], text: string) =>
  entries
    .filter(({ label }) => label.toLowerCase().includes(text.toLowerCase()))
    .toSorted((a, b) => (text ? a.label.length - b.label.length : 0));

/** Return the runs whose id begins with a text, or whose short id is that text. */
function useRuns(q: string) {
  const filter = q === shortId(q) ? { short_id: q } : { id_prefix: q };
  const enabled = /^[0-9a-z]{6,26}$/.test(q);
  const runs = useApi("/runs", { ...filter, limit: SHOWN }, { ...STILL, enabled }).data?.items;
  return (runs ?? []).map(({ id, pipeline }) => ({
    label: id,
    href: pageOf("run", id),
    hint: `run of ${pipeline}`,
  }));
}

/** Return the keys that begin with a text. `NAMESPACE/KEY` reaches any namespace. */
function useKeys(q: string, namespaces: { name: string }[]) {
  const searches = namespaces.flatMap(({ name: namespace }, at) => {
    if (q.startsWith(`${namespace}/`)) return { namespace, prefix: q.slice(namespace.length + 1) };
    return q && at < SEARCHED_NAMESPACES ? { namespace, prefix: q } : [];
  });
  async function search({ namespace, prefix }: (typeof searches)[number]) {
    const { items } = await get("/kv/{namespace}", { namespace, prefix, limit: SHOWN });
    return items.map(({ key }) => ({
      label: `${namespace}/${key}`,
      href: url("/kv", { namespace, key }),
      hint: "key",
    }));
  }
  const found = useRead(["keys", searches], () => Promise.all(searches.map(search)), STILL);
  return found.data?.flat() ?? [];
}

function useMatches(text: string): { label: string; href: string; hint: ReactNode }[] {
  const q = useDebounced(text);
  const definitions = useWholeList("/definitions", {}, STILL).data ?? [];
  // The webhooks of steps have pages, but aren't listed as definitions.
  const stepWebhooks = useNames("/triggers", "trigger").filter(
    ({ label }) => !definitions.some(({ name }) => name === label),
  );
  const nodes = useApi("/nodes", {}, STILL).data?.items ?? [];
  const pools = useApi("/pools", {}, STILL).data?.items ?? [];
  const isAdmin = !useMissingScope(["admin"]);
  const tokens = useApi("/tokens", {}, { ...STILL, enabled: isAdmin }).data?.items ?? [];
  const gpus = useApi("/gpus", {}, STILL).data?.items ?? [];
  const namespaces = useWholeList("/kv", {}, STILL).data ?? [];
  const broadcasts = useApi("/broadcast", { limit: 500 }, STILL).data?.items ?? [];
  const jobSearch = useApi("/jobs", { q, limit: SHOWN }, { ...STILL, enabled: q !== "" });
  const jobs = jobSearch.data?.items ?? [];
  // Most words are in the manual. If its pages came first, a quick Enter would miss a job.
  const pages = useManualSearch(q === text && !jobSearch.isLoading ? q : "");
  const named = [
    ...[...SCREENS, SHORTCUTS]
      .flatMap((group) => Object.entries(group))
      .map(([label, href]) => ({ label, href, hint: "" })),
    ...definitions.map((found) => ({
      label: found.name,
      href: pageOf(found.kind, found.name),
      hint: nounOf(found),
    })),
    ...stepWebhooks,
    ...useNames("/streams", "topic"),
    ...useNames("/hooks", "hook"),
    ...useNames("/modules", "module"),
    ...useNames("/datasets", "dataset"),
    ...useNames("/apps", "app"),
    ...nodes.map(({ id, name }) => ({ label: name, href: pageOf("node", id), hint: "node" })),
    ...pools.map(({ name }) => ({ label: name, href: "/pools", hint: "pool" })),
    ...useNames("/secrets", "secret", isAdmin),
    ...tokens.map(({ name }) => ({ label: name, href: "/tokens", hint: "token" })),
    ...gpus.map(({ name }) => ({ label: name, href: "/gpus", hint: "GPU" })),
    ...namespaces.map(({ name }) => ({
      label: name,
      href: url("/kv", { namespace: name }),
      hint: "namespace",
    })),
    ...useKeys(q, namespaces),
    ...useRuns(q),
    ...broadcasts.map(({ group_id, name }) => ({
      label: name,
      href: pageOf("broadcast", group_id),
      hint: "broadcast",
    })),
  ];
  return [
    ...closest(named, text).slice(0, SHOWN - Math.min(jobs.length, SHOWN / 2)),
    ...(q === text ? jobs : []).map((job) => ({
      label: displayName(job),
      href: pageOf("job", job.id),
      hint: (
        <>
          <JobState job={job} /> · <Time at={job.submitted_at} />
        </>
      ),
    })),
    ...pages,
  ].slice(0, SHOWN);
}

export function Palette({ onClose }: { onClose: () => void }) {
  const open = useGo();
  const [text, setText] = useState("");
  const [chosen, setChosen] = useState(0);
  const matches = useMatches(text.trim());
  const match = matches[chosen];

  function go(href: string) {
    if (mayNavigate()) open(href);
    onClose();
  }
  function press(event: KeyboardEvent) {
    if (event.key === "ArrowDown" && chosen < matches.length - 1) setChosen(chosen + 1);
    else if (event.key === "ArrowUp" && chosen > 0) setChosen(chosen - 1);
    else if (event.key === "Enter" && match) go(match.href);
    else return;
    event.preventDefault();
  }
  return (
    <Dialog label="Search" onClose={onClose}>
      <input
        role="combobox"
        aria-label="Search"
        aria-expanded
        aria-controls="matches"
        aria-activedescendant={match && `match-${chosen}`}
        placeholder="Search for a page, a name or an id"
        value={text}
        onKeyDown={press}
        onChange={(event) => {
          setText(event.target.value);
          setChosen(0);
        }}
      />
      <div id="matches" role="listbox" aria-label="Matches">
        {matches.map(({ label, href, hint }, index) => (
          <div
            key={index}
            id={`match-${index}`}
            role="option"
            aria-selected={index === chosen}
            onClick={() => go(href)}
            onPointerMove={() => setChosen(index)}
          >
            <Cut text={label} />
            <span className="mute">{hint}</span>
          </div>
        ))}
      </div>
      {!matches.length && <p className="mute">No results.</p>}
    </Dialog>
  );
}
