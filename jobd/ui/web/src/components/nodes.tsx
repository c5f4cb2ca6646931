import { pageOf } from "@/lib/address";
import { gib, UNKNOWN } from "@/lib/format";
import { rowsOf, useApi } from "@/lib/queries";
import type { Member, NodeView } from "@/lib/schema";
import { Meter } from "./chart";
import { State } from "./state";
import { linkColumn, ListTable, numberColumn, type Column } from "./table";
import { withCode } from "./text";

/** Without a majority, a dead node is never recorded as lost. */
export const isSilent = ({ state, alive }: Member) => state === "up" && !alive;

function stateOf({ state, drain, cordoned }: NodeView) {
  if (state !== "up") return state;
  if (drain) return drain.running ? "draining" : "drained";
  return cordoned ? "cordoned" : state;
}

export function NodeState({ node }: { node: NodeView }) {
  const members = useApi("/cluster", {}, { everyMs: 2000 }).data?.members;
  const member = members?.find(({ id }) => id === node.id);
  return <State state={member && isSilent(member) ? "silent" : stateOf(node)} />;
}

/** The nodes and how full they are, with further columns. */
export function NodeTable({ columns }: { columns: Column<NodeView>[] }) {
  const nodes = useApi("/nodes", {}, { everyMs: 2000 });
  return (
    <>
      <ListTable<NodeView>
        label="Nodes"
        list={rowsOf(nodes, (page) => page.items.toSorted((a, b) => a.name.localeCompare(b.name)))}
        empty={null}
        keyOf={(node) => node.id}
        columns={[
          linkColumn(
            "Name",
            (node) => node.name,
            (node) => pageOf("node", node.id),
          ),
          {
            title: "State",
            width: 104,
            cell: (node) => <NodeState node={node} />,
          },
          numberColumn(
            "Slots",
            (node) =>
              node.state !== "up" ? (
                UNKNOWN
              ) : (
                <Meter used={node.slots_total - node.slots_free} total={node.slots_total} />
              ),
            152,
          ),
          numberColumn(
            "Memory reserved",
            (node) =>
              node.state !== "up" ? (
                UNKNOWN
              ) : (
                <Meter
                  used={node.memory_bytes_total - node.memory_bytes_free}
                  total={node.memory_bytes_total}
                  format={gib}
                />
              ),
            216,
          ),
          ...columns,
        ]}
      />
      {nodes.data?.items.flatMap(({ id, name, conditions }) =>
        conditions.map(({ type, message }) => (
          <p key={id + type} className="notice ask">
            {name}: {withCode(message)}
          </p>
        )),
      )}
    </>
  );
}
