import { useSyncExternalStore } from "react";

function subscribe(notify: () => void) {
  addEventListener("resize", notify);
  return () => removeEventListener("resize", notify);
}

const useMedia = (query: string) =>
  useSyncExternalStore(subscribe, () => matchMedia(query).matches);

// The style sheets use the same widths.
export const useIsNarrow = () => useMedia("(width < 720px)");
export const useIsWide = () => useMedia("(width >= 1100px)");
