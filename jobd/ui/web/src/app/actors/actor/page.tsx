"use client";

import { Link } from "@/components/link";
import { Facts, ObjectPage, Page, Section } from "@/components/page";
import { State } from "@/components/state";
import { pageOf, useParams } from "@/lib/address";
import { sentence } from "@/lib/format";
import { useApi } from "@/lib/queries";
import type { ActorView } from "@/lib/schema";

function Content({ actor }: { actor: ActorView }) {
  const details = Object.entries(actor.details ?? {});
  const said = sentence(actor.summary ?? "");
  return (
    <Page title={actor.address} summary={actor.stuck ? <State state="failed">{said}</State> : said}>
      <Facts
        facts={{
          Node: actor.node && <Link href={pageOf("node", actor.node)}>{actor.node_name}</Link>,
          State: <State state={actor.state} />,
          Class: actor.class,
          Mailbox: actor.mailbox,
          Handled: actor.handled.toLocaleString("en"),
          "Per second": actor.rate.toFixed(1),
          Restarts: actor.restarts,
          "Last error": actor.last_error,
        }}
      />
      {details.map(([label, lines]) => (
        <Section key={label} title={label}>
          <div>
            {lines.map((line, index) => (
              <p key={index}>{line}</p>
            ))}
          </div>
        </Section>
      ))}
    </Page>
  );
}

export default function Actor() {
  const { name = "", node } = useParams();
  const asked = { address: name.replace(/^\//, ""), node };
  const source = useApi("/actors/{address}", asked, { live: false, everyMs: 1000 });
  return (
    <ObjectPage noun="Actor" source={source}>
      {(actor) => <Content actor={actor} />}
    </ObjectPage>
  );
}
