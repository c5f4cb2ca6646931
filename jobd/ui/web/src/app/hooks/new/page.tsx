"use client";

import { Definition } from "@/components/definition/editor";
import { Page } from "@/components/page";

const EXAMPLE = `name: tell-slack
on: jobd:job:failed
webhook:
  url: {secret: slack-url}  # the name of a secret, or the URL itself
  format: slack
`;

export default function NewHook() {
  return (
    <Page
      title="New hook"
      summary="A hook sends a webhook, or starts a job or a pipeline, for each matching event."
    >
      <Definition kind="hook" source={EXAMPLE} />
    </Page>
  );
}
