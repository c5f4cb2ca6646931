"use client";

import { Action, IRREVERSIBLE } from "@/components/action";
import { Download } from "@/components/download";
import { Empty, Loaded } from "@/components/feedback";
import { NoMatch, Search } from "@/components/filters";
import { Link } from "@/components/link";
import { sizeOf } from "@/components/list-page";
import { Page, Section } from "@/components/page";
import { linkColumn, ListTable, numberColumn } from "@/components/table";
import { Snippet } from "@/components/text";
import { useParams, withParams } from "@/lib/address";
import { octets, request, revisionIn, url } from "@/lib/api";
import { conditional } from "@/lib/command";
import { bytes } from "@/lib/format";
import { useList, useRead } from "@/lib/queries";
import type { KvItem, Namespace } from "@/lib/schema";

type Place = { namespace: string; key: string };

const CARRIAGE_RETURNS =
  "This value contains carriage returns. If you edit it here, they become ordinary line breaks.";

const pathOf = (place: Place) => url("/kv/{namespace}/{key}", place);
const nameOf = ({ namespace, key }: Place) => `${namespace}/${key}`;
const put = (place: Place, value: string, revision?: number) =>
  conditional(
    {
      method: "PUT",
      path: pathOf(place),
      ...octets(value),
      jobctl: ["kv", "put", nameOf(place), /^[@-]/.test(value) ? "@-" : value],
    },
    revision,
  );

async function read(place: Place) {
  const response = await request({ path: pathOf(place) });
  // Unlike `response.text()`, this keeps a byte order mark.
  const text = new TextDecoder("utf-8", { ignoreBOM: true }).decode(await response.arrayBuffer());
  return { text, revision: revisionIn(response), binary: /[\0\ufffd]/.test(text) };
}

function NewValue({ namespace }: { namespace?: string }) {
  return (
    <Action
      label="New value"
      title="Create value"
      main
      scopes={["write"]}
      command={({ value, ...place }) => put(place, value)}
      fields={{
        namespace: { label: "Namespace", initial: namespace, required: true },
        key: { label: "Key", required: true },
        value: { label: "Value", type: "lines" },
      }}
    />
  );
}

function Entry({ place }: { place: Place }) {
  const name = nameOf(place);
  return (
    <Loaded source={useRead([pathOf(place)], () => read(place))} what="the value">
      {({ text, revision, binary }) => (
        <Section
          title={place.key}
          aside={
            <>
              <Action
                label="Delete"
                destructive
                title={`Delete ${name}`}
                note={IRREVERSIBLE}
                scopes={["write"]}
                command={() => ({
                  method: "DELETE",
                  path: pathOf(place),
                  jobctl: ["kv", "delete", name],
                })}
                goTo={() => withParams({ key: null })}
              />
              <Download path={pathOf(place)} name={place.key} />
              {!binary && (
                <Action
                  label="Edit"
                  title={`Save ${name}`}
                  note={text.includes("\r") ? CARRIAGE_RETURNS : undefined}
                  scopes={["write"]}
                  fields={{ value: { label: "Value", type: "lines", initial: text } }}
                  command={({ value }) => put(place, value, revision)}
                />
              )}
            </>
          }
        >
          {binary ? (
            <p className="mute">This value is binary. Download it to see its content.</p>
          ) : (
            <Snippet text={text} />
          )}
        </Section>
      )}
    </Loaded>
  );
}

function Keys({ namespace }: { namespace: string }) {
  const { prefix, key } = useParams();
  const list = useList("/kv/{namespace}", { namespace, prefix });
  return (
    <Page
      title={namespace}
      summary={
        <p>
          {sizeOf(list, "key")} · <Link href="/kv">All namespaces</Link>
        </p>
      }
      actions={<NewValue namespace={namespace} />}
    >
      <div className="row">
        <Search name="prefix" label="Key prefix" />
      </div>
      <div className="halves">
        <ListTable<KvItem>
          label="Keys"
          list={list}
          keyOf={(row) => row.key}
          empty={
            <NoMatch noun="key" filters={{ prefix }}>
              <Empty>This namespace is empty.</Empty>
            </NoMatch>
          }
          columns={[
            linkColumn(
              "Key",
              (row) => row.key,
              (row) => url("/kv", { namespace, prefix, key: row.key }),
            ),
            numberColumn("Size", (row) => bytes(row.size_bytes)),
            numberColumn("Revision", (row) => row.revision),
          ]}
        />
        {key && (
          <div className="stack">
            <Entry place={{ namespace, key }} />
          </div>
        )}
      </div>
    </Page>
  );
}

function Namespaces() {
  const list = useList("/kv");
  return (
    <Page title="Key-value" summary={sizeOf(list, "namespace")} actions={<NewValue />}>
      <ListTable<Namespace>
        label="Namespaces"
        list={list}
        keyOf={(row) => row.name}
        empty={<Empty command="jobctl kv put settings/colour blue">There are no values yet.</Empty>}
        columns={[
          linkColumn(
            "Namespace",
            (row) => row.name,
            (row) => url("/kv", { namespace: row.name }),
          ),
          numberColumn("Keys", (row) => row.keys),
        ]}
      />
    </Page>
  );
}

export default function KeyValue() {
  const { namespace } = useParams();
  return namespace ? <Keys namespace={namespace} /> : <Namespaces />;
}
