"use client";

import { useState } from "react";
import { CommandForm } from "@/components/action";
import { DraftStatus, Editor } from "@/components/editor";
import { Page, Section } from "@/components/page";
import { Table, type Column } from "@/components/table";
import { Value } from "@/components/text";
import { setParams, useParams } from "@/lib/address";
import { json } from "@/lib/api";
import { useDraft } from "@/lib/draft";
import { count, UNKNOWN } from "@/lib/format";
import { isNumber } from "@/lib/json";
import type { QueryResult } from "@/lib/schema";

const EXAMPLE = `select name, count(*) as jobs, count(*) filter (state = 'failed') as failed, median(run_ms) as median_ms
from jobs
group by name
order by failed desc, jobs desc`;

function show(value: unknown) {
  if (value === null) return UNKNOWN;
  return isNumber(value) ? (
    String(value)
  ) : (
    <Value text={typeof value === "string" ? value : JSON.stringify(value)} />
  );
}

function Rows({ columns, rows, truncated }: QueryResult) {
  const shown = columns.map((title, at): Column<number> => ({
    title,
    width: 168,
    right: rows.some((row) => isNumber(row[at])),
    cell: (index) => show(rows[index]?.[at]),
  }));
  return (
    <Section title={`${truncated ? "The first " : ""}${count(rows.length, "row")}`}>
      <Table label="Rows" rows={[...rows.keys()]} keyOf={(index) => index} columns={shown} />
    </Section>
  );
}

export default function Sql() {
  const draft = useDraft("a query", useParams().sql ?? EXAMPLE);
  const sql = draft.text;
  const [answer, setAnswer] = useState<{ sql: string; result: QueryResult }>();
  function done(result: QueryResult) {
    draft.sent();
    setAnswer({ sql, result });
    setParams({ sql });
  }
  return (
    <Page
      title="SQL"
      scope="admin"
      summary={
        <>
          Query the job history. Use <code>show tables</code> and <code>describe jobs</code> to see
          the tables and their columns.
        </>
      }
    >
      <CommandForm
        label="Run query"
        scopes={["admin"]}
        commands={[
          { method: "POST", path: "/query", ...json({ sql }), jobctl: ["sql", "--", sql] },
        ]}
        isRepeatable
        onDone={done}
        beside={
          <>
            <kbd className="mute">Ctrl Enter</kbd>
            <DraftStatus draft={draft} />
          </>
        }
      >
        <Editor label="Query" language="sql" draft={draft} />
      </CommandForm>
      {answer && <Rows key={answer.sql} {...answer.result} />}
    </Page>
  );
}
