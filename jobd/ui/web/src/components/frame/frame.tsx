// What surrounds every screen: the menu, the keyboard, and the state of the node.

import { useMutation } from "@tanstack/react-query";
import { ChevronDown, ChevronUp, Search } from "lucide-react";
import { usePathname } from "next/navigation";
import { Fragment, use, useEffect, useState, type ReactNode } from "react";
import { AttentionContext, useAttention } from "@/lib/attention";
import { useClock } from "@/lib/clock";
import { mayDiscard } from "@/lib/draft";
import { duration } from "@/lib/format";
import { hasRoundedNumbers } from "@/lib/json";
import { silence, staleness, stayLive } from "@/lib/live";
import { useApi } from "@/lib/queries";
import { ROOT } from "@/lib/root";
import { logOut, SessionContext } from "@/lib/session";
import { store, useStored } from "@/lib/storage";
import { OpenAction } from "../action";
import { Failure } from "../feedback";
import { ScreenIcon } from "../icons";
import { Followed } from "../job/follow";
import { Link } from "../link";
import { Palette } from "./palette";
import { SCREENS, useMinorScreens } from "./screens";
import { hasUnsavedText, OtherDrafts } from "./unsaved";

const ROUNDING =
  "This browser rounds large numbers in JSON data. Update it before you copy or edit such data.";

/** Return whether this page reaches its node through a forwarded port of this machine. */
function useIsForwarded(node?: string) {
  const nodes = useApi("/nodes", {}, { live: false }).data?.items;
  const address = nodes?.find(({ id }) => id === node)?.addresses.http;
  return (
    location.origin.startsWith("http://127.0.0.1:") &&
    address !== undefined &&
    !address.endsWith(`:${location.port}`)
  );
}

function Trouble() {
  const {
    node,
    name = "The node",
    isolated_ms,
    read_only,
  } = useApi("/status", {}, { live: false, everyMs: 5000 }).data ?? {};
  const silent = useClock(() => (silence() ? duration(silence()) : ""));
  const cutOffMs = useClock(staleness) || isolated_ms;
  const rounding = useClock(() => (hasRoundedNumbers() ? ROUNDING : ""));
  const isForwarded = useIsForwarded(node);
  const text =
    (silent && `${name} has not responded for ${silent}. Trying again.`) ||
    (cutOffMs &&
      `${name} has been cut off from its cluster for ${duration(cutOffMs)}. This page may be out of date.`) ||
    (read_only && `${name} is read-only: ${read_only}`) ||
    rounding;
  return text ? (
    <div className="trouble notice ask" role="status">
      <p>{text}</p>
      {silent && isForwarded && (
        <p>
          The <code>jobctl ui</code> command that forwards this page may have ended. Run it again
          and open its link. This tab then continues, with its unsaved changes.
        </p>
      )}
    </div>
  ) : null;
}

function Theme() {
  const theme = useStored("theme") ?? "";
  useEffect(() => {
    document.documentElement.dataset.theme = theme;
  }, [theme]);
  return (
    <select
      aria-label="Theme"
      value={theme}
      onChange={(event) => store("theme", event.target.value)}
    >
      <option value="">System theme</option>
      <option value="light">Light theme</option>
      <option value="dark">Dark theme</option>
    </select>
  );
}

function TimeStyle() {
  const style = useStored("times") ?? "";
  useEffect(() => {
    document.documentElement.dataset.times = style;
  }, [style]);
  return (
    <select
      aria-label="Times"
      value={style}
      onChange={(event) => store("times", event.target.value)}
    >
      <option value="">Relative times</option>
      <option value="local">Local times</option>
      <option value="utc">UTC times</option>
    </select>
  );
}

function Account() {
  const session = use(SessionContext);
  const { mutate, error } = useMutation({ mutationFn: logOut });
  return (
    <div className="account stack">
      <Theme />
      <TimeStyle />
      <div className="row spread">
        <span title={`Scopes: ${session?.scopes.join(", ")}`}>{session?.name}</span>
        {session?.id && (
          <button
            className="plain mute"
            onClick={() => (!hasUnsavedText() || mayDiscard()) && mutate()}
          >
            Log out
          </button>
        )}
      </div>
      {error && <Failure error={error} />}
      <a className="mute" href={`${ROOT}/licenses.txt`}>
        Third-party licences
      </a>
    </div>
  );
}

function Menu({ onSearch }: { onSearch: () => void }) {
  const [open, setOpen] = useState(false);
  const count = use(AttentionContext).data?.total;
  const here = `/${usePathname().slice(ROOT.length).split("/")[1]}`.replace(/^\/map$/, "/job");
  const isHere = (href: string) => [here, `${here}s`].includes(href);
  const [showsMore, setShowsMore] = useState(false);
  const minor = useMinorScreens();
  const links = (group: Record<string, string>, isShown: (href: string) => boolean) =>
    Object.entries(group)
      .filter(([, href]) => isShown(href))
      .map(([label, href]) => (
        <Link
          key={href}
          href={href}
          aria-current={isHere(href) && "page"}
          onClick={() => setOpen(false)}
        >
          <ScreenIcon href={href} />
          {label}
          {href === "/" && count ? <span className="bad">{count}</span> : null}
        </Link>
      ));
  return (
    <aside className={open ? "menu open" : "menu"}>
      <div className="top">
        <strong>JobD</strong>
        <button className="search" onClick={onSearch}>
          <Search />
          Search <kbd className="mute">Ctrl K</kbd>
        </button>
        <button className="toggle" aria-expanded={open} onClick={() => setOpen(!open)}>
          Menu
        </button>
      </div>
      <nav aria-label="Screens">
        {SCREENS.map((group, index) => (
          <div key={index}>{links(group, (href) => !minor.includes(href))}</div>
        ))}
        <div>
          <button
            className="plain mute"
            aria-expanded={showsMore}
            onClick={() => setShowsMore(!showsMore)}
          >
            {showsMore ? <ChevronUp /> : <ChevronDown />}
            More
          </button>
          {SCREENS.flatMap((group) =>
            links(group, (href) => minor.includes(href) && (showsMore || isHere(href))),
          )}
        </div>
      </nav>
      <Account />
    </aside>
  );
}

const skipMenu = () => document.querySelector<HTMLElement>("main h1")?.focus();

export function Frame({ children }: { children: ReactNode }) {
  const attention = useAttention();
  const times = useStored("times");
  const [searching, setSearching] = useState(false);
  useEffect(stayLive, []);
  useEffect(() => {
    function press(event: KeyboardEvent) {
      const row = document.querySelector<HTMLElement>("main tr[tabindex]");
      const idle = document.activeElement?.matches("body, .heading, h1, nav *, [type=search]");
      if (event.key === "k" && (event.ctrlKey || event.metaKey)) setSearching(true);
      else if (event.key === "ArrowDown" && idle && row) row.focus();
      else return;
      event.preventDefault();
    }
    addEventListener("keydown", press);
    return () => removeEventListener("keydown", press);
  }, []);

  return (
    <AttentionContext
      value={{ data: attention.data, error: attention.error, refetch: attention.refetch }}
    >
      <div className="frame">
        <button className="skip" onClick={skipMenu}>
          Skip to the content
        </button>
        <Menu onSearch={() => setSearching(true)} />
        <main>
          <Trouble />
          <Followed />
          <OtherDrafts />
          <Fragment key={times}>{children}</Fragment>
          <OpenAction />
        </main>
      </div>
      {searching && <Palette onClose={() => setSearching(false)} />}
    </AttentionContext>
  );
}
