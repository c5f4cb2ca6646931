"use client";

import { ButtonTo } from "@/components/action";
import { DefinitionState, LatestResults } from "@/components/definition/state";
import { Empty } from "@/components/feedback";
import { Choice, NoMatch, Search } from "@/components/filters";
import { sizeOf } from "@/components/list-page";
import { Page } from "@/components/page";
import { useSorted } from "@/components/sorting";
import { linkColumn, ListTable, numberColumn, timeColumn, type Column } from "@/components/table";
import { Value } from "@/components/text";
import { pageOf, useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { nounOf } from "@/lib/definitions";
import { useWholeList } from "@/lib/queries";
import type { DefinitionView } from "@/lib/schema";
import { Calendar } from "./calendar";

const KINDS = {
  saved: "Saved jobs",
  schedule: "Schedules",
  pipeline: "Pipelines",
  trigger: "Triggers",
};

const COLUMNS: Column<DefinitionView>[] = [
  linkColumn(
    "Name",
    (row) => row.name,
    (row) => pageOf(row.kind, row.name),
  ),
  { title: "Kind", minor: true, width: 88, sortBy: nounOf, cell: nounOf },
  { title: "State", width: 192, cell: (row) => <DefinitionState {...row} /> },
  { title: "Runs", minor: true, cell: (row) => <Value mono text={row.runs} /> },
  { title: "Started by", under: "Name", cell: (row) => <Value text={row.started_by} /> },
  numberColumn("Latest results", (row) => <LatestResults {...row} />, 144),
  { ...timeColumn<DefinitionView>("Next run", (row) => row.next_at), under: "State" },
];

/** A pipeline with its own schedule or trigger is also found among those. */
function isOfKind({ kind, schedule, trigger }: DefinitionView, wanted?: string) {
  if (wanted === "saved") return trigger?.manual;
  if (wanted === "schedule") return schedule;
  if (wanted === "trigger") return trigger && !trigger.manual;
  return !wanted || wanted === kind;
}

function contains(row: DefinitionView, text = "") {
  const texts = [row.name, nounOf(row), row.description, row.runs, row.started_by];
  return texts.join("\n").toLowerCase().includes(text.toLowerCase());
}

export default function Definitions() {
  const { kind, q } = useParams();
  const all = useWholeList("/definitions");
  const list = { ...all, data: all.data?.filter((row) => isOfKind(row, kind) && contains(row, q)) };
  return (
    <Page
      title="Definitions"
      summary={sizeOf(list, "definition")}
      actions={
        <ButtonTo href={url("/definitions/new", { tab: kind })} scopes={["write"]} className="main">
          New definition
        </ButtonTo>
      }
    >
      <div className="row">
        <Search name="q" label="Search definitions" />
        <Choice name="kind" label="Kind" unset="All kinds" options={KINDS} />
      </div>
      <ListTable
        label="Definitions"
        keyOf={(row) => `${row.kind}/${row.name}`}
        empty={
          <NoMatch noun="definition" filters={{ kind, q }}>
            <Empty command="jobctl job create nightly --cron '0 2 * * *' -- echo hello">
              There are no definitions yet. Your saved jobs, schedules, triggers and pipelines will
              appear here.
            </Empty>
          </NoMatch>
        }
        {...useSorted(list, COLUMNS)}
      />
      {list.data?.some((row) => row.schedule) && <Calendar />}
    </Page>
  );
}
