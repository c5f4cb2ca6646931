import { Empty } from "@/components/feedback";
import { State } from "@/components/state";
import { linkColumn, ListTable, timeColumn } from "@/components/table";
import { pageOf } from "@/lib/address";
import { useList } from "@/lib/queries";
import type { CallView, JobView } from "@/lib/schema";

const name = (call: CallView) => `${call.number}. ${call.name}`;

/** The children and sleeps of a durable function. */
export function Calls({ job }: { job: JobView }) {
  const list = useList("/jobs/{id}/calls", { id: job.id });
  return (
    <ListTable<CallView>
      label="Calls"
      list={list}
      keyOf={name}
      empty={<Empty>No calls are recorded.</Empty>}
      columns={[
        linkColumn("Call", name, (row) => pageOf("job", row.job ?? job.id)),
        { title: "State", width: 120, cell: (row) => row.state && <State state={row.state} /> },
        timeColumn("Wakes", (row) => row.wake_at),
      ]}
    />
  );
}
