"use client";

import { Definition } from "@/components/definition/editor";
import { WithExamples } from "@/components/examples";
import { JobForm } from "@/components/job/job-form";
import { Page, Tabs } from "@/components/page";
import { PIPELINE_CHECK } from "@/components/pipeline/check";

const SAVED_JOB = `name: report
type: command
shell: echo hello
trigger: manual  # or {event: order:made}
`;

const schedule = () => `name: nightly
type: command
shell: echo hello
trigger:
  cron: 0 2 * * *
  timezone: ${Intl.DateTimeFormat().resolvedOptions().timeZone}
`;

const PIPELINE = `name: release
jobs:
  build:
    type: command
    shell: echo building
  approval:
    gate: {timeout: 1h}
    needs: [build]
  publish:
    type: command
    shell: echo publishing
    needs: [approval]
`;

const TRIGGER = `name: orders
webhook:
  path: orders
  auth: {scheme: bearer, secret: orders-key}  # the name of a secret
emit: order:made  # or start a run, with pipeline: NAME
`;

export default function NewDefinition() {
  return (
    <Page title="New definition" summary={<WithExamples summary="Choose a kind to start from." />}>
      <Tabs
        tabs={{
          "Saved job": <JobForm subject="a new saved job" initial={SAVED_JOB} />,
          Schedule: <JobForm subject="a new schedule" initial={schedule()} />,
          Pipeline: <Definition kind="pipeline" source={PIPELINE} check={PIPELINE_CHECK} />,
          Trigger: <Definition kind="trigger" source={TRIGGER} />,
        }}
      />
    </Page>
  );
}
