import { useRef, useState, type ReactNode } from "react";
import { flushSync } from "react-dom";

const MAX_ZOOM = 16;

interface Props {
  /** The picture's width divided by its height. */
  ratio: number;
  controls?: ReactNode;
  children: ReactNode;
}

/** A picture that fits the available space, until you zoom into the middle of the view. */
export function Zoom({ ratio, controls, children }: Props) {
  const [zoom, setZoom] = useState(1);
  const view = useRef<HTMLDivElement>(null);
  function zoomBy(factor: number) {
    const box = view.current;
    if (!box) return;
    const x = (box.scrollLeft + box.clientWidth / 2) / box.scrollWidth;
    const y = (box.scrollTop + box.clientHeight / 2) / box.scrollHeight;
    flushSync(() => setZoom(zoom * factor));
    box.scrollLeft = x * box.scrollWidth - box.clientWidth / 2;
    box.scrollTop = y * box.scrollHeight - box.clientHeight / 2;
  }
  return (
    <>
      <div className="zoom" ref={view} tabIndex={zoom > 1 ? 0 : undefined}>
        <div style={{ width: `calc(${zoom} * min(100cqw, ${ratio} * 100cqh))` }}>{children}</div>
      </div>
      <div className="row spread">
        <div className="row">
          <button disabled={zoom === 1} onClick={() => zoomBy(1 / 2)}>
            Zoom out
          </button>
          <button disabled={zoom === MAX_ZOOM} onClick={() => zoomBy(2)}>
            Zoom in
          </button>
          {zoom > 1 && <span className="mute">{zoom}×</span>}
        </div>
        {controls}
      </div>
    </>
  );
}
