// Phones can't embed a PDF, so PDF.js draws its pages. It runs none of a document's scripts.

import { useEffect, useState } from "react";
import { getDocument } from "unpdf/pdfjs";
import { Stepper } from "./stepper";
import { Zoom } from "./zoom";

/** Sharp enough for zooming, and below the largest canvas of phones. */
const LONGER_SIDE_PIXELS = 3072;

type PdfDocument = Awaited<ReturnType<typeof getDocument>["promise"]>;

async function draw(pdf: PdfDocument, index: number) {
  const page = await pdf.getPage(index + 1);
  const { width, height } = page.getViewport({ scale: 1 });
  const viewport = page.getViewport({ scale: LONGER_SIDE_PIXELS / Math.max(width, height) });
  const canvas = document.createElement("canvas");
  canvas.width = viewport.width;
  canvas.height = viewport.height;
  await page.render({ canvas, viewport }).promise;
  page.cleanup();
  // Browsers shrink an image more smoothly than a canvas.
  return { address: canvas.toDataURL(), ratio: width / height, label: `Page ${index + 1}` };
}

export default function Pdf({ data }: { data: Uint8Array }) {
  const [pdf, setPdf] = useState<PdfDocument>();
  const [index, setIndex] = useState(0);
  const [sheet, setSheet] = useState<Awaited<ReturnType<typeof draw>>>();
  const [error, setError] = useState<Error>();
  useEffect(() => {
    // PDF.js takes over the buffer, and the page's security policy forbids WebAssembly.
    const task = getDocument({ data: data.slice(), useWasm: false, useSystemFonts: true });
    task.promise.then(setPdf, setError);
    return () => void task.destroy();
  }, [data]);
  useEffect(() => {
    if (!pdf) return;
    let isWanted = true;
    setError(undefined);
    draw(pdf, index).then(
      (drawn) => isWanted && setSheet(drawn),
      (cause) => isWanted && setError(cause),
    );
    return () => void (isWanted = false);
  }, [pdf, index]);
  if (error) return <p className="mute">This PDF cannot be displayed: {error.message}</p>;
  const pages = (
    <Stepper noun="page" index={index} total={pdf?.numPages ?? 0} onChange={setIndex} />
  );
  return (
    <Zoom ratio={sheet?.ratio ?? 1} controls={pages}>
      {sheet && <img src={sheet.address} alt={sheet.label} />}
    </Zoom>
  );
}
