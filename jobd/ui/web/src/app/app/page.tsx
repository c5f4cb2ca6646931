"use client";

import { Action, Delete } from "@/components/action";
import { AppCalls, deployState, total, useAppStatus } from "@/components/app";
import { Empty } from "@/components/feedback";
import { JobState } from "@/components/job/state";
import { Link } from "@/components/link";
import { More } from "@/components/more";
import { ObjectPage, Page, Section } from "@/components/page";
import { DefinitionState } from "@/components/definition/state";
import { ServerState } from "@/components/server";
import {
  actionColumn,
  countColumn,
  linkColumn,
  ListTable,
  Table,
  timeColumn,
} from "@/components/table";
import { Id, prose, Value } from "@/components/text";
import { pageOf, useParams } from "@/lib/address";
import { url } from "@/lib/api";
import { count, displayName } from "@/lib/format";
import { rowsOf, useApi } from "@/lib/queries";
import type {
  AppStatus,
  AppView,
  CancelledCalls,
  FunctionStatus,
  JobView,
  RetriedCalls,
  RetriedFunction,
  VersionView,
} from "@/lib/schema";

function retriedText({ name, calls, repeated_children }: RetriedFunction) {
  const children = Object.entries(repeated_children).map(
    ([child, number]) => `${count(number, "call")} of ${child}`,
  );
  const repeats = children.length ? `, which will also repeat ${children.join(", ")}` : "";
  return `${name}: ${count(calls, "call")}${repeats}`;
}

function Retry({ name, only, failed }: { name: string; only?: string; failed: number }) {
  return (
    <Action<RetriedCalls>
      label={only ? "Retry" : "Retry failed calls"}
      main={!only}
      title={`Retry ${only ? "the failed calls" : count(failed, "failed call")} of ${only ?? name}`}
      note="They run again as new jobs, on the current version, and submit their own calls again."
      scopes={["run"]}
      command={() => ({
        method: "POST",
        path: url("/apps/{name}/retry", { name, function: only }),
        jobctl: ["app", "retry", only ? `${name}/${only}` : name],
      })}
      report={({ retries, problem, functions, failed_parents }) => (
        <>
          <p>
            Retried {count(retries.length, "call")}.{" "}
            {problem && prose(problem.detail ?? problem.title)}
          </p>
          {functions?.map((each) => (
            <p key={each.name}>{retriedText(each)}</p>
          ))}
          {failed_parents?.map((parent) => (
            <p key={parent}>
              If you also retry the failed job {parent}, its calls will run once more.
            </p>
          ))}
        </>
      )}
    />
  );
}

function CancelBacklog({ name, only }: { name: string; only: string }) {
  return (
    <Action<CancelledCalls>
      label="Cancel backlog"
      title={`Cancel the backlog of ${only}`}
      note="Calls that have started or aren't due yet continue."
      scopes={["run"]}
      command={() => ({
        method: "POST",
        path: url("/apps/{name}/cancel", { name, function: only }),
        jobctl: ["app", "cancel", `${name}/${only}`],
      })}
      report={({ cancelled }) => <p>Cancelled {count(cancelled, "call")}.</p>}
    />
  );
}

function Functions({ name, status }: { name: string; status: AppStatus }) {
  return (
    <Table<FunctionStatus>
      label="Functions"
      rows={status.functions}
      keyOf={(row) => row.name}
      columns={[
        linkColumn(
          "Function",
          (row) => row.name,
          (row) => pageOf("app", name, { function: row.name }),
        ),
        {
          title: "Last failure",
          under: "Function",
          cell: ({ last_failed: job }) =>
            job && <Link href={pageOf("job", job.id)}>{job.detail || job.sentence}</Link>,
        },
        countColumn("Waiting", (row) => row.waiting ?? 0),
        countColumn("Running", (row) => row.running ?? 0),
        countColumn("Failed", (row) => row.failed ?? 0),
        actionColumn(
          (row) => (
            <div className="stack">
              {!!row.waiting && <CancelBacklog name={name} only={row.name} />}
              {!!row.failed && <Retry name={name} only={row.name} failed={row.failed} />}
            </div>
          ),
          140,
        ),
      ]}
    />
  );
}

function Calls({ name }: { name: string }) {
  const only = useParams().function;
  const status = useAppStatus(name, only);
  return (
    <Section
      title={`Unfinished and failed calls${only ? ` of ${only}` : ""}`}
      aside={only && <Link href={pageOf("app", name)}>Show all functions</Link>}
    >
      <ListTable<JobView>
        label="Calls"
        list={rowsOf(status, (data) => data.calls)}
        keyOf={(job) => job.id}
        empty={<Empty>No calls are waiting, running or in need of a retry.</Empty>}
        columns={[
          linkColumn<JobView>("Name", displayName, (job) => pageOf("job", job.id)),
          { title: "State", under: "Name", cell: (job) => <JobState job={job} /> },
          { title: "Id", minor: true, width: 72, cell: (job) => <Id id={job.id} /> },
          timeColumn("Submitted", (job) => job.submitted_at),
        ]}
      />
    </Section>
  );
}

function Definitions({ classes, schedules }: AppStatus) {
  const rows = [
    ...classes.map((each) => ({
      name: each.name,
      kind: "trigger" as const,
      state: <ServerState {...each} />,
    })),
    ...schedules.map((each) => ({
      name: each.name,
      kind: "schedule" as const,
      state: <DefinitionState schedule={each} health={each.health} />,
    })),
  ];
  return (
    rows.length > 0 && (
      <Section title="Classes and schedules">
        <Table<(typeof rows)[number]>
          label="Classes and schedules"
          rows={rows}
          keyOf={(row) => row.name}
          columns={[
            linkColumn(
              "Name",
              (row) => row.name,
              (row) => pageOf(row.kind, row.name),
            ),
            { title: "State", cell: (row) => row.state },
          ]}
        />
      </Section>
    )
  );
}

function Versions({ app, deployers }: { app: AppView; deployers?: Record<string, string> }) {
  const describe = ({ version, restores, checked, rolled_back }: VersionView) =>
    [
      version,
      version === app.version && "current",
      restores && `copy of ${restores}`,
      !checked && "unchecked",
      rolled_back && "rolled back",
    ]
      .filter(Boolean)
      .join(", ");
  return (
    <Section title="Versions">
      <Table<VersionView>
        label="Versions"
        rows={app.versions ?? []}
        keyOf={(row) => row.version}
        columns={[
          { title: "Version", cell: describe },
          {
            title: "Commit",
            minor: true,
            cell: ({ commit, has_edits }) => (
              <Value mono text={commit && commit.slice(0, 12) + (has_edits ? " with edits" : "")} />
            ),
          },
          { title: "By", minor: true, cell: (row) => deployers?.[row.principal] ?? row.principal },
          timeColumn("Deployed", (row) => row.deployed_at),
        ]}
      />
    </Section>
  );
}

export default function App() {
  const { name = "" } = useParams();
  const status = useAppStatus(name).data;
  const failed = total(status, "failed");
  return (
    <ObjectPage noun="App" source={useApi("/apps/{name}", { name })}>
      {(app) => (
        <Page
          title={name}
          summary={
            <>
              <AppCalls {...app} /> · version {app.version}
            </>
          }
          actions={
            <>
              {failed > 0 && <Retry name={name} failed={failed} />}
              <More>
                <Delete noun="app" name={name} />
              </More>
            </>
          }
        >
          {app.warning && <p className="notice bad">{prose(app.warning)}</p>}
          {(deployState(app) || app.deploy?.problem) && (
            <div className="notice">
              <p>{deployState(app)}</p>
              {app.deploy?.problem && <p>{prose(app.deploy.problem)}</p>}
              {app.deploy?.job && <Link href={pageOf("job", app.deploy.job)}>Show the check</Link>}
            </div>
          )}
          {app.runs_on && <p className="mute">{prose(app.runs_on.message)}</p>}
          {status && <Functions name={name} status={status} />}
          <Calls name={name} />
          {status && <Definitions {...status} />}
          <Versions app={app} deployers={status?.deployers} />
        </Page>
      )}
    </ObjectPage>
  );
}
