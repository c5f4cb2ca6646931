"use client";

import { ButtonTo, Delete } from "@/components/action";
import { History } from "@/components/events";
import { Loaded } from "@/components/feedback";
import { ActorMark } from "@/components/job/actor-mark";
import { Follow } from "@/components/job/follow";
import { KeptMark } from "@/components/job/kept-mark";
import { Log } from "@/components/job/log";
import { WhyItWaits } from "@/components/job/reasons";
import { changesOf, hasCheckpoint, RunAgain, workspaceOf } from "@/components/job/run-again";
import { Link, Subject } from "@/components/link";
import { Notices } from "@/components/notices";
import { Facts, ObjectPage, Page, Tabs } from "@/components/page";
import { JobState } from "@/components/job/state";
import { Steering } from "@/components/job/steering";
import { Results } from "@/components/state";
import { Elapsed, Id, Snippet, Time, useNodeName, Value } from "@/components/text";
import { RecordsLink } from "@/components/topic/consumer";
import { JobTrend } from "@/components/trend";
import { hasPage, pageOf, pageOfComparison, pageOfGroup, useParams } from "@/lib/address";
import { bytes, displayName, duration, pairs, shortId, tally } from "@/lib/format";
import { mapOf } from "@/lib/maps";
import { useApi } from "@/lib/queries";
import type { JobDetail } from "@/lib/schema";
import { Attempts } from "./attempts";
import { Calls } from "./calls";
import { Checkpoint } from "./checkpoint";
import { Data } from "./data";
import { Files, hasFiles } from "./files";
import { deletedFacts, Keep, Retention } from "./kept";
import { LeftFiles } from "./left-files";
import { Training, useIsTraining, useUsage } from "./training";

function Actions({ job }: { job: JobDetail }) {
  const { id, name } = job;
  const change = !job.batch && (
    <ButtonTo href={`/jobs/new?from=${id}`} scopes={["run"]}>
      Run with changes
    </ButtonTo>
  );
  if (job.finished_at)
    return (
      <RunAgain job={job} main>
        {change}
        {hasCheckpoint(job) && (
          <ButtonTo href={`/jobs/new?from=${id}&resume=true`} scopes={["run"]}>
            Resume with changes
          </ButtonTo>
        )}
        <Keep job={job} />
        <Delete
          noun="job"
          name={name}
          id={id}
          title={job.is_kept ? `Delete kept job ${name}` : undefined}
          context={hasCheckpoint(job) && <p className="ask">This also deletes the checkpoint.</p>}
        />
      </RunAgain>
    );
  return (
    <Steering job={job} main={<Follow id={id} main={!job.held} />}>
      {change}
    </Steering>
  );
}

/** Only the name is shown, because the kind of a saved job would read "trigger". */
function Starter({ of }: { of: string }) {
  const [kind = "", name = ""] = of.split("/");
  return hasPage(kind) ? <Link href={pageOf(kind, name)}>{name}</Link> : name;
}

function Workspace({ id }: { id: string }) {
  const node = useApi("/workspaces/{id}", { id }).data?.node;
  const nodeName = useNodeName();
  return (
    <>
      <Link href={pageOf("workspace", id)} className="mono">
        {shortId(id)}
      </Link>
      {node && ` on ${nodeName(node)}`}
    </>
  );
}

/** Return the latest finished jobs of a job's name. A step and a plain job are other work. */
function useNamesakes(job: JobDetail) {
  const listed = useApi("/jobs", { name: job.name, since: "30d", limit: 24 }).data?.items ?? [];
  const results = listed.filter((each) => each.finished_at && !each.run === !job.run);
  const durations = results
    .filter((each) => each.state === "succeeded" && each.started_at)
    .map((each) => Date.parse(each.finished_at!) - Date.parse(each.started_at!))
    .sort((a, b) => a - b);
  return { results, typicalMs: durations[(durations.length - 1) >> 1] };
}

function JobFacts({ job }: { job: JobDetail }) {
  const runsHere = job.state === "running" && !job.pool;
  const usage = useUsage(job);
  const image = usage?.image ?? job.image;
  const { results, typicalMs } = useNamesakes(job);
  const nodeName = useNodeName();
  const map = mapOf(job);
  const workspace = workspaceOf(job);
  const app = (job.spec.app_call as { app: string } | undefined)?.app;
  const timeoutMs = job.spec.timeout_ms as number | undefined;
  return (
    <Facts
      facts={{
        Id: <Id id={job.id} />,
        Command: <Value mono text={job.command} />,
        Pool: job.pool && <Link href="/pools">{job.pool}</Link>,
        [job.pool ? "Held by" : "Node"]: job.node && (
          <Link href={pageOf("node", job.node)}>{nodeName(job.node)}</Link>
        ),
        Submitted: <Time at={job.submitted_at} />,
        Priority: !job.finished_at && job.priority,
        Timeout: job.timeout ?? (timeoutMs ? duration(timeoutMs) : null),
        Duration: job.finished_at && <Elapsed from={job.started_at} to={job.finished_at} />,
        "Typical duration": results.length > 1 && typicalMs !== undefined && duration(typicalMs),
        CPU: runsHere && duration(usage?.cpu_ms),
        Memory: runsHere && bytes(usage?.memory_bytes),
        Tasks: job.tasks > 1 && tally(job.task_states),
        Addresses: job.addresses?.join(", "),
        Labels: pairs(job.labels),
        Sweep: job.labels.sweep && (
          <Link href={pageOfComparison({ label: `sweep=${job.labels.sweep}` })}>
            Compare its jobs
          </Link>
        ),
        Results: job.tasks > 1 && (
          <Link href={pageOfComparison({ job: [job.id] })}>Compare the tasks</Link>
        ),
        Image: image?.digest,
        "Image built": image?.created_at && <Time at={image.created_at} />,
        "Sent from": job.origin?.folder,
        Commit:
          job.origin?.commit &&
          `${job.origin.commit.slice(0, 7)}${job.origin.has_edits ? " with edits" : ""}`,
        Definition: job.definition && <Starter of={job.definition} />,
        "Changed for this run": changesOf(job),
        "Call of": app && <Subject of={`app/${app}`} />,
        "Step of": job.run && <Subject of={`run/${job.run}`} />,
        "Part of": map && <Subject of={`map/${map}`} />,
        Records: job.batch && (
          <RecordsLink {...job.batch} first={job.batch.offset} last={job.batch.end - 1} />
        ),
        Group: job.batch && (
          <Link href={pageOfGroup(job.batch.topic, job.batch.group)}>{job.batch.group}</Link>
        ),
        "Rerun of": job.retry_of && <Subject of={`job/${job.retry_of}`} />,
        "Retried by": job.retried_by && <Subject of={`job/${job.retried_by}`} />,
        Workspace: workspace && <Workspace id={workspace} />,
        "Checkpoint on":
          !workspace && job.checkpoints?.map(({ node }) => nodeName(node)).join(", "),
        ...deletedFacts(job),
        "Resumed by": job.resumed_by && <Subject of={`job/${job.resumed_by}`} />,
        "Latest results": results.length > 1 && <Results kind="job" results={results} />,
      }}
    />
  );
}

function Spec({ id }: { id: string }) {
  return (
    <Loaded source={useApi("/jobs/{id}/source", { id }, { live: false })} what="the spec">
      {({ source }) => <Snippet text={source} />}
    </Loaded>
  );
}

function Contents({ job }: { job: JobDetail }) {
  const isTraining = useIsTraining(job);
  return (
    <Page
      title={displayName(job)}
      description={job.spec.description}
      actions={<Actions job={job} />}
      summary={
        <>
          <KeptMark job={job} />
          <ActorMark job={job} />
          <JobState job={job} />
          {job.finished_at && (
            <>
              {" "}
              · <Time at={job.finished_at} />
            </>
          )}
        </>
      }
    >
      <Training job={job}>{!job.finished_at && <WhyItWaits job={job} />}</Training>
      {!isTraining && <JobFacts job={job} />}
      <Notices notices={job.notices} />
      <LeftFiles job={job} />
      <Tabs
        tabs={{
          Log: <Log job={job} fitsScreen={job.state === "running"} />,
          Calls: Boolean(job.spec.durable) && <Calls job={job} />,
          Attempts: <Attempts job={job} />,
          "Input and output": <Data job={job} />,
          Files: hasFiles(job) && <Files job={job} />,
          Checkpoint: hasCheckpoint(job) && <Checkpoint job={job} />,
          Spec: <Spec id={job.id} />,
          Trend: <JobTrend name={job.name} />,
          Retention: Boolean(job.kept?.length) && <Retention job={job} />,
          History: <History kind="job" id={job.id} />,
        }}
      />
      {isTraining && <JobFacts job={job} />}
    </Page>
  );
}

export default function Job() {
  return (
    <ObjectPage noun="Job" source={useApi("/jobs/{id}", { id: useParams().id })}>
      {(job) => <Contents job={job} />}
    </ObjectPage>
  );
}
