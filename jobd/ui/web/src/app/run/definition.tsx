import { Loaded } from "@/components/feedback";
import { Subject } from "@/components/link";
import { Section } from "@/components/page";
import { ChangesSince, Difference, useDefinition } from "@/components/pipeline/changes";
import { Snippet } from "@/components/text";
import { useApi } from "@/lib/queries";
import type { RunDetail } from "@/lib/schema";
import { toYaml } from "@/lib/yaml";

/** A run's definition, and how it differs from the current one and from the last that worked. */
export default function Definition({ run }: { run: RunDetail }) {
  const own = useDefinition(run.id);
  const successes = useApi(
    "/runs",
    { pipeline: run.pipeline, state: ["succeeded", "succeeded_with_warnings"] },
    { live: false, enabled: run.state === "failed" },
  );
  const good = successes.data?.items.find((each) => each.id < run.id)?.id;
  const earlier = useDefinition(good).data;
  return (
    <Loaded source={own} what="the definition">
      {({ spec }) => (
        <>
          {earlier && (
            <Section title="Changes since the last success" aside={<Subject of={`run/${good}`} />}>
              <Difference before={earlier.spec} after={spec} />
            </Section>
          )}
          {run.outdated && (
            <Section title="Changes since this run">
              <ChangesSince run={run} />
            </Section>
          )}
          <Section title="Definition of this run">
            <Snippet text={toYaml(spec)} />
          </Section>
        </>
      )}
    </Loaded>
  );
}
