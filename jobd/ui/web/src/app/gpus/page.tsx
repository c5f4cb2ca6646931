"use client";

import { useState } from "react";
import { ShellLines } from "@/components/action";
import { Chart, Meter, Range, useSeries } from "@/components/chart";
import { Empty, Loaded } from "@/components/feedback";
import { Fields, initialValues } from "@/components/fields";
import { PausedState, PauseOrResume } from "@/components/gpu-pause";
import { QueueList } from "@/components/job/queue";
import { Forecast } from "@/components/job/reasons";
import { Link } from "@/components/link";
import { Facts, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { Table } from "@/components/table";
import { Cut } from "@/components/text";
import { pageOf } from "@/lib/address";
import { send, yaml } from "@/lib/api";
import { option } from "@/lib/command";
import { useDebounced } from "@/lib/debounce";
import { bytes, celsius, count, displayName, gib, percent, sentence, UNKNOWN } from "@/lib/format";
import { useApi, useRead } from "@/lib/queries";
import type { GpuView, Plan } from "@/lib/schema";
import { AGEING, readGpuQueue } from "@/lib/waiting";

const QUESTION = {
  gpus: { label: "GPUs", initial: "1" },
  memory: { label: "Memory per GPU", initial: "8GiB", placeholder: "The whole GPU" },
  model: { label: "Model", placeholder: "Any" },
};

function GpuQueue() {
  return (
    <Section title="GPU jobs in starting order" aside={<Link href="/queue">Whole queue</Link>}>
      <QueueList
        source={useRead(["GPU queue"], readGpuQueue, AGEING)}
        empty={<p className="mute">No job is waiting for a GPU.</p>}
      />
    </Section>
  );
}

function WouldItFit() {
  const [values, setValues] = useState(() => initialValues(QUESTION));
  const { gpus, memory, model } = values;
  const gpu = { count: Number(gpus), memory: memory || undefined, model: model || undefined };
  const spec = useDebounced(
    JSON.stringify({ name: "probe", type: "command", cmd: "true", resources: { gpu } }),
  );
  const call = { method: "POST", path: "/jobs/plan", ...yaml(spec) } as const;
  const plan = useRead(["fit", spec], () => send<Plan>(call), { everyMs: 5000 });
  return (
    <Section title="Check whether a job would fit">
      <div className="row">
        <Fields fields={QUESTION} values={values} onChange={setValues} />
      </div>
      <Loaded source={plan} what="the result">
        {(data) => <Forecast plan={data} />}
      </Loaded>
      <ShellLines
        commands={[
          {
            ...call,
            jobctl: [
              "gpu",
              "simulate",
              "--gpu",
              gpus,
              ...option("gpu-memory", memory),
              ...option("model", model),
            ],
          },
        ]}
      />
    </Section>
  );
}

function Holders({ jobs, foreign }: GpuView) {
  const rows = [
    ...jobs.map(({ job, task, exclusive, memory_bytes, use, ...names }) => ({
      key: `${job}/${task}`,
      who: (
        <Link href={pageOf("job", job)}>
          <Cut text={displayName(names)} />
        </Link>
      ),
      how: exclusive ? "exclusive" : "shared",
      reserved: gib(memory_bytes),
      used: use?.whole_card_memory ? null : use?.used_bytes,
    })),
    ...foreign.map(({ pid, name, memory_bytes }) => ({
      key: pid,
      who: <Cut text={`${name} (pid ${pid})`} />,
      how: "outside JobD",
      reserved: UNKNOWN,
      used: memory_bytes,
    })),
  ];
  if (!rows.length) return <p className="mute">No job or process is using this GPU.</p>;
  return (
    <Table
      label="GPU users"
      rows={rows}
      keyOf={(row) => row.key}
      columns={[
        { title: "Used by", cell: (row) => row.who },
        { title: "Access", width: 112, under: "Used by", cell: (row) => row.how },
        { title: "Reserved", width: 88, right: true, cell: (row) => row.reserved },
        { title: "In use", width: 88, right: true, cell: (row) => bytes(row.used) },
      ]}
    />
  );
}

/** The state of a GPU, and the measurements that the node based it on. */
function Decision(gpu: GpuView) {
  const { state, reason, verdict, paused } = gpu;
  return (
    <div>
      <p>
        {paused && state === "yielding" ? (
          <PausedState {...gpu} />
        ) : (
          <>
            <State state={state} />
            {reason && `: ${reason}`}
          </>
        )}
      </p>
      {verdict && <p className="mute">{sentence(verdict)}.</p>}
    </div>
  );
}

function Gpu({ gpu }: { gpu: GpuView }) {
  const series = useSeries().data;
  const own = series?.gpus.find(({ uuid, node }) => uuid === gpu.uuid && node === gpu.node);
  const taken =
    own?.reserved_bytes.map((size, at) =>
      size === null ? null : size + (own.foreign_bytes[at] ?? 0),
    ) ?? [];
  return (
    <Section
      title={`${gpu.node_name}, GPU ${gpu.index}: ${gpu.name} ${gpu.mig}`}
      aside={
        <>
          <span>
            Claimed:{" "}
            <Meter used={gpu.memory_bytes - gpu.free_bytes} total={gpu.memory_bytes} format={gib} />
          </span>
          <PauseOrResume {...gpu} />
        </>
      }
    >
      <Decision {...gpu} />
      <Facts
        facts={{
          Load: percent(gpu.load_percent),
          "Memory in use": bytes(gpu.used_bytes),
          Reserved: gib(gpu.reserved_bytes),
          Temperature: celsius(gpu.temperature_c),
        }}
      />
      <div className="halves">
        <Chart
          title="Memory reserved or used by other programs"
          times={own && series ? series.times : []}
          values={taken}
          capacity={gpu.memory_bytes}
          format={gib}
        />
        <Holders {...gpu} />
      </div>
    </Section>
  );
}

function summary(gpus: GpuView[]) {
  const usable = gpus.filter((gpu) => gpu.state === "ok");
  const free = gib(usable.reduce((sum, gpu) => sum + gpu.free_bytes, 0));
  const closed = gpus.length - usable.length;
  return `${count(gpus.length, "GPU")}, ${closed ? `${closed} unavailable, ` : ""}${free} free`;
}

export default function Gpus() {
  const source = useApi("/gpus", {}, { everyMs: 2000 });
  const gpus = source.data?.items;
  return (
    <Page title="GPUs" actions={gpus?.[0] && <Range />} summary={gpus && summary(gpus)}>
      <Loaded source={source} what="the GPUs">
        {({ items }) =>
          items.length ? (
            <>
              {items.map((gpu) => (
                <Gpu key={gpu.node + gpu.uuid} gpu={gpu} />
              ))}
              <GpuQueue />
              <WouldItFit />
            </>
          ) : (
            <Empty command="nvidia-smi">
              No node has found a GPU. If a machine has one, check its NVIDIA driver with this
              command:
            </Empty>
          )
        }
      </Loaded>
    </Page>
  );
}
