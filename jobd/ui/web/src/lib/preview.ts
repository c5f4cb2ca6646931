// Previews of the files of jobs. A file's name and content are never trusted.

import { request } from "./api";

export const TEXT_BYTES = 256 * 1024;
/** The limit for formats that can only be drawn as a whole. */
export const WHOLE_BYTES = 16 * 1024 * 1024;

const SIGNATURES = {
  "image/png": /^\x89PNG\r\n/,
  "image/jpeg": /^\xff\xd8\xff/,
  "image/gif": /^GIF8[79]a/,
  "image/webp": /^RIFF[^]{4}WEBP/,
  "image/avif": /^[^]{4}ftypavi[fs]/,
  "image/bmp": /^BM[^]{4}\0{4}/,
  "application/pdf": /^%PDF-/,
  "audio/wav": /^RIFF[^]{4}WAVE/,
  "audio/flac": /^fLaC/,
  "audio/ogg": /^OggS/,
};
const ENDINGS = {
  "image/svg+xml": /\.svg$/i,
  "audio/mpeg": /\.mp3$/i,
  "audio/mp4": /\.m4a$/i,
  "text/html": /\.html?$/i,
};
const TEXT_ENDINGS = { table: /\.[ct]sv$/i, markdown: /\.(md|markdown)$/i };

export type Preview =
  | { kind: "text" | "table" | "markdown" | "html"; text: string; isCut: boolean }
  | { kind: "image" | "audio"; address: string }
  | { kind: "pdf"; data: Uint8Array }
  | { kind: "large" | "binary" | "empty" };

/** Returns the route of a file. With `limit`, only that many bytes will be read. */
export type RouteOf = (path: string, limit?: number) => string;

const firstMatch = <Key extends string>(patterns: Record<Key, RegExp>, text: string) =>
  (Object.keys(patterns) as Key[]).find((key) => patterns[key].test(text));

/** Return the first bytes of a file, and stop the transfer of the rest. */
async function readStart(routeOf: RouteOf, path: string, limit: number) {
  const response = await request({ path: routeOf(path, limit + 1) }, AbortSignal.timeout(120_000));
  const reader = response.body?.getReader();
  const pieces = [];
  let size = 0;
  while (reader && size <= limit) {
    const { value } = await reader.read();
    if (!value) break;
    pieces.push(value);
    size += value.length;
  }
  await reader?.cancel();
  const data = new Uint8Array(await new Blob(pieces).slice(0, limit).arrayBuffer());
  return { data, isCut: size > limit };
}

/** Spreadsheets also save text as UTF-16 and as Windows-1252. */
function decode(data: Uint8Array, isCut: boolean) {
  const mark = String.fromCharCode(...data.subarray(0, 2));
  const encoding = firstMatch({ "utf-16le": /\xff\xfe/, "utf-16be": /\xfe\xff/ }, mark);
  // As a stream, the decoder drops a character that the cut has split.
  const text = new TextDecoder(encoding).decode(data, { stream: isCut });
  const isUnicode = encoding || !text.includes("\ufffd") || /[^\0-\x7f\ufffd]/.test(text);
  return isUnicode ? text : new TextDecoder("windows-1252").decode(data);
}

/** Unlike a blob's URL, a data URL lacks the UI's origin even if you open it in a new tab. */
const dataUrl = (blob: Blob) =>
  new Promise<string>((resolve, reject) => {
    const reader = new FileReader();
    reader.onload = () => resolve(reader.result as string);
    reader.onerror = () => reject(reader.error);
    reader.readAsDataURL(blob);
  });

/** The listed size only saves a useless transfer, because a running job's file may have grown. */
export async function readPreview(routeOf: RouteOf, path: string, size = 0): Promise<Preview> {
  const start = await readStart(routeOf, path, TEXT_BYTES);
  if (!start.data.length) return { kind: "empty" };
  const signature = String.fromCharCode(...start.data.subarray(0, 12));
  const type = firstMatch(SIGNATURES, signature) ?? firstMatch(ENDINGS, path);
  if (!type) {
    const text = decode(start.data, start.isCut);
    if (text.includes("\0")) return { kind: "binary" };
    return { kind: firstMatch(TEXT_ENDINGS, path) ?? "text", text, isCut: start.isCut };
  }
  if (size > WHOLE_BYTES) return { kind: "large" };
  const { data, isCut } = start.isCut ? await readStart(routeOf, path, WHOLE_BYTES) : start;
  if (isCut) return { kind: "large" };
  if (type === "application/pdf") return { kind: "pdf", data };
  if (type === "text/html") return { kind: "html", text: decode(data, isCut), isCut };
  const address = await dataUrl(new Blob([data], { type }));
  return { kind: type.startsWith("image/") ? "image" : "audio", address };
}
