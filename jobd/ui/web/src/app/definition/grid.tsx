// Steps by runs: since when has which step been failing?

import { Loaded } from "@/components/feedback";
import { Section } from "@/components/page";
import { Mark, runState, stepState } from "@/components/state";
import { Time } from "@/components/text";
import { pageOf } from "@/lib/address";
import { get } from "@/lib/api";
import { cache, useRead } from "@/lib/queries";
import type { RunDetail } from "@/lib/schema";

const RUNS = 32;
const keyOf = (pipeline: string) => ["grid", pipeline];

/** Return the latest runs with their steps, oldest first. One that has ended is read only once. */
async function readRuns(pipeline: string) {
  const known = cache.getQueryData<RunDetail[]>(keyOf(pipeline));
  const { items } = await get("/runs", { pipeline, limit: RUNS });
  return Promise.all(
    items
      .toReversed()
      .map(
        ({ id }) =>
          known?.find((run) => run.id === id && run.finished_at) ?? get("/runs/{id}", { id }),
      ),
  );
}

function Cells({ runs }: { runs: RunDetail[] }) {
  const names = new Set(runs.toReversed().flatMap((run) => run.graph.map((step) => step.name)));
  function cell(run: RunDetail, name: string) {
    const step = run.graph.find((each) => each.name === name);
    return (
      step && (
        <Mark
          state={stepState(step)}
          at={run.created_at}
          href={pageOf("run", run.id, { step: name })}
        />
      )
    );
  }
  return (
    <div className="grid" tabIndex={0}>
      <table>
        <tbody>
          <tr>
            <th scope="row">
              <strong>Run</strong>
            </th>
            {runs.map((run) => (
              <td key={run.id}>
                <Mark state={runState(run)} at={run.created_at} href={pageOf("run", run.id)} />
              </td>
            ))}
          </tr>
          {[...names].map((name) => (
            <tr key={name}>
              <th scope="row">{name}</th>
              {runs.map((run) => (
                <td key={run.id}>{cell(run, name)}</td>
              ))}
            </tr>
          ))}
        </tbody>
      </table>
    </div>
  );
}

export function Grid({ pipeline }: { pipeline: string }) {
  const source = useRead(keyOf(pipeline), () => readRuns(pipeline));
  return (
    <Loaded source={source} what="the steps">
      {(runs) =>
        runs[0] && (
          <Section title="Steps over time">
            <p className="mute">
              Each column is a run, with the newest on the right. The oldest started{" "}
              <Time at={runs[0].created_at} />.
            </p>
            <Cells runs={runs} />
          </Section>
        )
      }
    </Loaded>
  );
}
