// Unsaved text of editors. The tab keeps it until it is saved or discarded, so that it survives
// navigation, a reload and the end of a session.

import { useEffect, useState } from "react";
import { withParams } from "./address";
import { parseJson } from "./json";
import { observable } from "./observable";
import { storageKey } from "./root";

const STORAGE_KEY = storageKey("drafts");

interface Content {
  text: string;
  /** The name of a new object, if the text doesn't contain it. */
  name: string;
}

interface Kept extends Content {
  /** The address of the editor. */
  href: string;
  /** The version on the node that the text is based on. */
  base: { revision: number; stored: string };
}

/** Drafts by their subject, such as "a new job" or "schedule nightly". */
export const drafts = observable<Record<string, Kept>>(
  typeof window === "undefined" ? {} : parseJson(sessionStorage.getItem(STORAGE_KEY) ?? "{}"),
);

/** The subject of the editor on the screen. */
export const openSubject = observable<string | undefined>(undefined);

drafts.subscribe(() => {
  try {
    sessionStorage.setItem(STORAGE_KEY, JSON.stringify(drafts.get()));
  } catch {
    // The storage is full. The drafts stay in memory, and the browser warns before a reload.
    sessionStorage.removeItem(STORAGE_KEY);
  }
});

export function dropDraft(subject: string) {
  const { [subject]: dropped, ...others } = drafts.get();
  if (dropped) drafts.set(others);
}

export const mayDiscard = () => confirm("Discard your unsaved changes?");

/**
 * A text that is being edited, given the text that the node has now. It remembers the revision that
 * it is based on, so that saving it can't overwrite what somebody else has saved in the meantime.
 */
export function useDraft(subject: string, stored: string, revision = 0, initialName = "") {
  const original = { text: stored, name: initialName };
  const [kept] = useState(() => drafts.get()[subject]);
  const [{ text, name }, setContent] = useState<Content>(kept ?? original);
  const [clean, setClean] = useState({ ...original, isSaved: false });
  const [base, setBase] = useState(kept?.base ?? { revision, stored });
  const [discards, setDiscards] = useState(0);
  const [rewrites, setRewrites] = useState(0);
  // After a save, the node may format the text differently.
  if (revision === base.revision && stored !== base.stored) setBase({ revision, stored });
  const isUnsaved = text !== clean.text || name !== clean.name;
  function discard() {
    setContent(original);
    setClean({ ...original, isSaved: false });
    setBase({ revision, stored });
    setDiscards(discards + 1);
  }
  // An untouched editor follows the node.
  if (!isUnsaved && revision > base.revision && stored !== base.stored) discard();

  useEffect(() => {
    if (!isUnsaved) return dropDraft(subject);
    const href = withParams({});
    drafts.set({ ...drafts.get(), [subject]: { text, name, base, href } });
  }, [subject, isUnsaved, text, name, base]);
  useEffect(() => {
    openSubject.set(subject);
    return () => openSubject.set(undefined);
  }, [subject]);

  return {
    text,
    name,
    isUnsaved,
    isSaved: clean.isSaved && !isUnsaved,
    /** Changes whenever the editor has to start over. */
    discards,
    /** Changes whenever a form has changed the text, which the editor then has to show. */
    rewrites,
    // A schedule or a hook also gets a new revision whenever it runs.
    revision: stored === base.stored ? revision : base.revision,
    setText: (text: string) => setContent((content) => ({ ...content, text })),
    rewrite(text: string) {
      setContent((content) => ({ ...content, text }));
      setRewrites((count) => count + 1);
    },
    setName: (name: string) => setContent((content) => ({ ...content, name })),
    /** Note that the text was sent as a job or a query. */
    sent: () => setClean({ text, name, isSaved: false }),
    saved({ revision }: { revision: number }) {
      setClean({ text, name, isSaved: true });
      setBase({ revision, stored: text });
    },
    discard,
  };
}

export type Draft = ReturnType<typeof useDraft>;
