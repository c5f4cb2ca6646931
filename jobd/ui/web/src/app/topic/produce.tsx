import { Action } from "@/components/action";
import { json, url } from "@/lib/api";
import { parseExactly } from "@/lib/records";
import type { PlacedRecords } from "@/lib/schema";

const FORMS = { data: "JSON", text: "Text", base64: "Base64", tombstone: "None: a tombstone" };

function valueOf(form: string, text: string) {
  if (form === "tombstone") return true;
  return form === "data" ? parseExactly(text) : text;
}

function headersOf(lines: string) {
  const headers = new Map<string, string[]>();
  for (const line of lines.split("\n").filter((each) => each.trim())) {
    const [name, ...value] = line.split("=");
    if (!name || !value.length) throw new Error(`A header is name=value, not ${line}`);
    headers.set(name, [...(headers.get(name) ?? []), value.join("=")]);
  }
  return headers.size ? Object.fromEntries(headers) : undefined;
}

export function Produce({ topic }: { topic: string }) {
  return (
    <Action
      label="Produce"
      title={`Produce a record to ${topic}`}
      main
      scopes={["write"]}
      fields={{
        value: { label: "Value", type: "lines", initial: "{}" },
        form: { label: "The value is", options: FORMS },
        key: { label: "Key" },
        partition: { label: "Partition", type: "number", placeholder: "That of the key, or any" },
        headers: { label: "Headers", type: "lines", placeholder: "name=value, one a line" },
      }}
      command={({ value, form, key, partition, headers }) => {
        const record = {
          key: key || undefined,
          [form]: valueOf(form, value),
          headers: headersOf(headers),
          partition: partition ? Number(partition) : undefined,
        };
        return {
          method: "POST",
          path: url("/streams/{topic}/records", { topic }),
          ...json({ records: [record] }),
          jobctl: ["stream", "produce", topic, "--records", "-"],
          input: JSON.stringify(record),
        };
      }}
      report={({ items }: PlacedRecords) =>
        items.map(({ partition, offset }) => (
          <p key={offset}>
            It is at offset {offset} of partition {partition}.
          </p>
        ))
      }
    />
  );
}
