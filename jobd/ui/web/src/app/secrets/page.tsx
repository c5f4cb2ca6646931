"use client";

import { Action, IRREVERSIBLE } from "@/components/action";
import { Empty } from "@/components/feedback";
import type { Field } from "@/components/fields";
import { Page } from "@/components/page";
import { Referrers } from "@/components/referrers";
import { actionColumn, ListTable, timeColumn } from "@/components/table";
import { Value } from "@/components/text";
import { conditional, putSecret, remove, SECRET_FILE } from "@/lib/command";
import { useList } from "@/lib/queries";
import type { SecretView } from "@/lib/schema";

const VALUE: Field = { label: "Value", type: "lines", required: true };

const put = (name: string, value: string, revision?: number) =>
  conditional(putSecret(name, value), revision);

function SecretTable() {
  return (
    <ListTable<SecretView>
      label="Secrets"
      list={useList("/secrets")}
      keyOf={(row) => row.name}
      empty={
        <Empty command={`jobctl secret put api-key --from-file ${SECRET_FILE}`}>
          There are no secrets yet.
        </Empty>
      }
      columns={[
        { title: "Name", cell: (row) => <Value text={row.name} /> },
        timeColumn("Updated", (row) => row.updated_at),
        actionColumn(
          ({ name, revision }) => (
            <>
              <Action
                label="Replace"
                title={`Replace secret ${name}`}
                scopes={["admin"]}
                fields={{ value: VALUE }}
                command={({ value }) => put(name, value, revision)}
              />
              <Action
                label="Delete"
                destructive
                title={`Delete secret ${name}`}
                note={IRREVERSIBLE}
                context={<Referrers to={`secret/${name}`} />}
                scopes={["admin"]}
                command={() => remove("secret", name)}
              />
            </>
          ),
          160,
        ),
      ]}
    />
  );
}

export default function Secrets() {
  return (
    <Page
      title="Secrets"
      scope="admin"
      summary="Jobs and hooks refer to secrets by name. You can't view a secret's value after you save it."
      actions={
        <Action
          label="New secret"
          title="Create secret"
          main
          scopes={["admin"]}
          fields={{ name: { label: "Name", required: true }, value: VALUE }}
          command={({ name, value }) => put(name, value)}
        />
      }
    >
      <SecretTable />
    </Page>
  );
}
