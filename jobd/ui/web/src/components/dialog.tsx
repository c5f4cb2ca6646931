import { useEffect, useRef, type ReactNode } from "react";
import { createPortal } from "react-dom";
import { isSecondClick } from "@/lib/double-click";

/** A modal dialog that is open for as long as it is rendered, so `onClose` may decline. */
export function Dialog({
  label,
  onClose,
  children,
}: {
  label: string;
  onClose: () => void;
  children: ReactNode;
}) {
  const dialog = useRef<HTMLDialogElement>(null);
  useEffect(() => {
    const opener = document.activeElement as HTMLElement | null;
    dialog.current?.showModal();
    return () => opener?.focus();
  }, []);
  // A page can't always prevent the browser from closing a dialog, but it can open it again.
  function closed() {
    dialog.current?.showModal();
    if (!isSecondClick()) onClose();
  }
  return createPortal(
    <dialog ref={dialog} aria-label={label} closedby="any" onClose={closed}>
      <div className="stack">{children}</div>
    </dialog>,
    document.body,
  );
}
