// A file, drawn according to its format. Each library is loaded when its format is first shown.

import dynamic from "next/dynamic";
import { useRef, useState } from "react";
import { bytes } from "@/lib/format";
import { TEXT_BYTES, WHOLE_BYTES, type Preview, type RouteOf } from "@/lib/preview";
import { ROOT } from "@/lib/root";
import { Snippet } from "../text";
import { Zoom } from "./zoom";

const Csv = dynamic(() => import("./csv"));
const Markdown = dynamic(() => import("./markdown"));
const Pdf = dynamic(() => import("./pdf"));

const NO_PREVIEW = {
  empty: "This file is empty.",
  binary: "There is no preview, because this file is not text, an image, a PDF or audio.",
  large: `There is no preview, because this file is larger than ${bytes(WHOLE_BYTES)}.`,
};

function Media({ kind, address }: Extract<Preview, { address: string }>) {
  const [ratio, setRatio] = useState(1);
  const [damaged, setDamaged] = useState<string>();
  const source = { src: address, onError: () => setDamaged(address) };
  if (damaged === address)
    return <p className="mute">Your browser cannot read this {kind} file. It may be incomplete.</p>;
  if (kind === "audio") return <audio controls {...source} />;
  return (
    <Zoom ratio={ratio}>
      <img
        {...source}
        alt="Preview"
        onLoad={({ currentTarget: img }) => setRatio(img.naturalWidth / img.naturalHeight || 1)}
      />
    </Zoom>
  );
}

/** The node's `/sandbox` page has no origin, and replaces itself with the HTML that it is sent. */
function Html({ text }: { text: string }) {
  const isSent = useRef(false);
  return (
    <>
      <iframe
        title="Preview"
        sandbox="allow-scripts"
        src={`${ROOT}/sandbox`}
        onLoad={({ currentTarget }) => {
          if (!isSent.current) currentTarget.contentWindow?.postMessage(text, "*");
          isSent.current = true;
        }}
      />
      <p className="mute">
        The job wrote this page. If it needs other files or the internet, download it.
      </p>
    </>
  );
}

interface Props {
  preview: Preview;
  path: string;
  routeOf: RouteOf;
}

export function Content({ preview, ...file }: Props) {
  if ("address" in preview) return <Media {...preview} />;
  if ("data" in preview) return <Pdf data={preview.data} />;
  if (!("text" in preview)) return <p className="mute">{NO_PREVIEW[preview.kind]}</p>;
  const { kind, text, isCut } = preview;
  return (
    <>
      {isCut && <p className="mute">Only the first {bytes(TEXT_BYTES)} are shown.</p>}
      {kind === "text" && <Snippet text={text} />}
      {kind === "table" && <Csv text={text} isCut={isCut} />}
      {kind === "markdown" && <Markdown text={text} {...file} />}
      {kind === "html" && <Html key={text} text={text} />}
    </>
  );
}
