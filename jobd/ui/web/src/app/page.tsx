"use client";

import { use } from "react";
import { ButtonTo } from "@/components/action";
import { Chart, Meter, Range, useSeries } from "@/components/chart";
import { Loaded } from "@/components/feedback";
import { NoJobs, useJobColumns } from "@/components/job/columns";
import { JobTally } from "@/components/job/tally";
import { Link } from "@/components/link";
import { NodeTable } from "@/components/nodes";
import { Page, Section } from "@/components/page";
import { ListTable, numberColumn } from "@/components/table";
import { AttentionContext } from "@/lib/attention";
import { gib, percent } from "@/lib/format";
import { mapOf } from "@/lib/maps";
import { rowsOf, useApi } from "@/lib/queries";
import type { NodeView } from "@/lib/schema";
import { Attention } from "./attention";
import { Now } from "./now";

function Nodes() {
  const series = useSeries();
  const gpus = useApi("/gpus", {}, { everyMs: 5000 }).data?.items ?? [];
  function gpuLoad(node: NodeView) {
    const loads = gpus.flatMap((gpu) => (gpu.node === node.id ? (gpu.load_percent ?? []) : []));
    return percent(loads.length ? loads.reduce((a, b) => a + b) / loads.length : null);
  }
  function gpuMemory(node: NodeView) {
    const sum = (field: "memory_bytes" | "free_bytes") =>
      gpus.reduce((total, gpu) => total + (gpu.node === node.id ? gpu[field] : 0), 0);
    return (
      <Meter
        used={sum("memory_bytes") - sum("free_bytes")}
        total={sum("memory_bytes")}
        format={gib}
      />
    );
  }
  return (
    <>
      <Section title="Nodes">
        <NodeTable
          columns={
            gpus.length
              ? [
                  numberColumn("GPU load", gpuLoad, 80),
                  numberColumn("GPU memory claimed", gpuMemory, 216),
                ]
              : []
          }
        />
      </Section>
      <Section title="Load" aside={<Range />}>
        <Loaded source={series} what="the load">
          {({ times, slots_used, slots_total, queued }) => (
            <div className="halves">
              <Chart
                title="Slots in use"
                times={times}
                values={slots_used}
                capacity={Math.max(1, ...slots_total)}
              />
              <Chart
                title="Jobs in the queue"
                times={times}
                values={queued}
                capacity={Math.max(1, ...slots_total)}
              />
            </div>
          )}
        </Loaded>
      </Section>
    </>
  );
}

export default function Overview() {
  const attention = use(AttentionContext);
  const day = useApi("/jobs/summary", { since: "24h", by: "state" }).data;
  const latest = rowsOf(useApi("/jobs", { limit: 6, fold_maps: true }), (page) => page.items);
  return (
    <Page
      title="Overview"
      summary={day && <JobTally summary={day} period=" in the last 24 hours" />}
      actions={
        <ButtonTo href="/jobs/new" scopes={["run"]} className="main">
          New job
        </ButtonTo>
      }
    >
      <Now />
      <Section title="Needs attention">
        <Loaded source={attention} what="the failures">
          {(data) => <Attention {...data} />}
        </Loaded>
      </Section>
      <Section title="Latest jobs" aside={<Link href="/jobs">All jobs</Link>}>
        <ListTable
          label="Jobs"
          list={latest}
          columns={useJobColumns(mapOf)}
          keyOf={(job) => job.id}
          empty={<NoJobs />}
        />
      </Section>
      <Nodes />
    </Page>
  );
}
