import Papa from "papaparse";
import { useMemo } from "react";

const MAX_CELLS = 20_000;
const MAX_COLUMNS = 200;
const NUMBER = /^([-+]?[\d.,]+(e[-+]?\d+)?%?|nan|-?inf|)$/i;

function parse(text: string) {
  const [hint = "", declared] = /^sep=(.)\r?\n/.exec(text) ?? []; // Excel's convention
  // Only the header is a reliable guide, because the numbers below it may have decimal commas.
  const [header = ""] = text.replace(/"[^"]*"/g, "").split(/[\r\n]/, 1);
  const fields = (delimiter: string) => header.split(delimiter).length;
  const [likeliest] = ["\t", ";", ",", "|"].toSorted((a, b) => fields(b) - fields(a));
  const delimiter = declared ?? (likeliest && fields(likeliest) > 1 ? likeliest : "");
  return Papa.parse<string[]>(text.slice(hint.length), { delimiter, skipEmptyLines: true }).data;
}

/** A CSV or TSV file as a table. Values appear exactly as they were written. */
export default function Csv({ text, isCut }: { text: string; isCut: boolean }) {
  const parsed = useMemo(() => parse(text), [text]);
  const width = parsed.reduce((widest, row) => Math.max(widest, row.length), 1);
  const length = Math.min(width, MAX_COLUMNS);
  const complete = parsed.slice(1, isCut ? -1 : undefined);
  const rows = complete.slice(0, MAX_CELLS / length);
  const aligns = Array.from({ length }, (_, column) =>
    rows.every((row) => NUMBER.test(row[column]?.trim() ?? "")) ? "right" : "left",
  );
  const cells = (Cell: "th" | "td", row: string[] = []) =>
    aligns.map((textAlign, column) => (
      <Cell key={column} style={{ textAlign }}>
        {row[column]}
      </Cell>
    ));
  return (
    <>
      {(rows.length < complete.length || length < width) && (
        <p className="mute">
          The table ends after row {rows.length} and column {length}.
        </p>
      )}
      <div className="csv" tabIndex={0}>
        <table>
          <thead>
            <tr>{cells("th", parsed[0])}</tr>
          </thead>
          <tbody>
            {rows.map((row, index) => (
              <tr key={index}>{cells("td", row)}</tr>
            ))}
          </tbody>
        </table>
      </div>
    </>
  );
}
