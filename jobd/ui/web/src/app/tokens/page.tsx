"use client";

import { use } from "react";
import { Action, IRREVERSIBLE } from "@/components/action";
import { Empty } from "@/components/feedback";
import { Page } from "@/components/page";
import { actionColumn, ListTable, numberColumn } from "@/components/table";
import { Id, Snippet, Time, Value } from "@/components/text";
import { json } from "@/lib/api";
import { option, remove } from "@/lib/command";
import { rowsOf, useApi } from "@/lib/queries";
import type { Minted, TokenView } from "@/lib/schema";
import { SessionContext } from "@/lib/session";

const SCOPES = {
  read: "read: view everything except secrets",
  "read run": "read, run: also start isolated jobs, and cancel jobs",
  "read run write": "read, run, write: also change isolated definitions",
  "read run host": "read, run, host: start any job, as the node's user",
  "read run write host": "read, run, write, host: also save such work",
  admin: "admin: everything",
};

function NewToken() {
  return (
    <Action
      label="New token"
      title="Create token"
      main
      scopes={["admin"]}
      fields={{
        name: { label: "Name", required: true },
        allowed: { label: "Scopes", options: SCOPES },
        ttl: { label: "Expires after", placeholder: "A duration such as 30d. Default: never" },
      }}
      command={({ name, allowed, ttl }) => {
        const scopes = allowed.split(" ");
        return {
          method: "POST",
          path: "/tokens",
          ...json({ name, scopes, ttl: ttl || null }),
          jobctl: [
            "token",
            "create",
            name,
            ...scopes.flatMap((scope) => option("scope", scope)),
            ...option("ttl", ttl),
          ],
        };
      }}
      report={({ token }: Minted) =>
        token ? (
          <>
            <p>Copy the token now. You won't be able to see it again.</p>
            <Snippet text={token} />
          </>
        ) : (
          <p>
            The token was created, but the response that contained it was lost. Revoke the token and
            create a new one.
          </p>
        )
      }
    />
  );
}

function allowedBy({ scopes, only }: TokenView) {
  return only?.length ? `only ${only.join(", ")}` : scopes.join(", ");
}

function TokenTable() {
  const own = use(SessionContext)?.token_id;
  const tokens = useApi("/tokens");
  const nameOf = (id = "") => tokens.data?.items.find((token) => token.id === id)?.name ?? id;
  return (
    <ListTable<TokenView>
      label="Tokens"
      list={rowsOf(tokens, (page) => page.items)}
      keyOf={(row) => row.id}
      empty={
        <Empty command="jobctl token create ci --scope read --scope run">
          There are no tokens yet.
        </Empty>
      }
      columns={[
        { title: "Name", cell: (row) => <Value text={row.name} /> },
        { title: "Scopes", under: "Name", cell: (row) => <Value text={allowedBy(row)} /> },
        { title: "Id", width: 72, minor: true, cell: (row) => <Id id={row.id} /> },
        {
          title: "Created by",
          minor: true,
          cell: (row) => <Value text={nameOf(row.created_by?.at(-1))} />,
        },
        numberColumn("Expires", (row) => (row.expires_at ? <Time at={row.expires_at} /> : "never")),
        numberColumn("Created", (row) => <Time at={row.created_at} />),
        actionColumn(({ id, name }) => (
          <Action
            label="Revoke"
            destructive
            title={`Revoke token ${name}`}
            note={`${id === own ? "You are logged in with this token. " : ""}${IRREVERSIBLE}`}
            scopes={["admin"]}
            command={() => remove("token", id, "revoke")}
          />
        )),
      ]}
    />
  );
}

export default function Tokens() {
  return (
    <Page
      title="Tokens"
      scope="admin"
      summary="Tokens give people and programs access to the API. Revoking a token also ends its browser sessions and withdraws its unused invites."
      actions={<NewToken />}
    >
      <TokenTable />
    </Page>
  );
}
