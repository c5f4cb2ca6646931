// Alerts are hooks that send a message when work breaks.

import { pageOf } from "@/lib/address";
import { send } from "@/lib/api";
import { conditional, putSecret, putSpec, verb } from "@/lib/command";
import { toYaml } from "@/lib/yaml";
import { Action } from "./action";

/** As for `jobctl alert add`, an alert's URL is in the secret with this prefix. */
const OWN_SECRET = "alert-";

const alertOf = (secret: { name: string }) => secret.name.slice(OWN_SECRET.length);

/** `taken` has the names of all hooks. */
export function NewAlert({ taken }: { taken: string[] }) {
  function commands({ name, url }: { name: string; url: string }) {
    if (taken.includes(name)) throw new Error(`There already is a hook ${name}.`);
    if (url && !url.includes("://")) throw new Error("The URL has no scheme, such as ntfys://.");
    const secret = OWN_SECRET + name;
    const hook = putSpec("hook", name, toYaml({ alert: { to: { secret } } }));
    return [putSecret(secret, url.trim()), conditional(hook)];
  }
  return (
    <Action
      label="New alert"
      title="Add alert"
      note="You get a test message now, and later a message whenever work breaks or recovers."
      scopes={["admin", "write"]}
      fields={{
        name: { label: "Name", placeholder: "phone", required: true },
        url: {
          label: "URL",
          help: "An Apprise URL, which is stored as a secret. For Telegram, use tgram://BOT_TOKEN/CHAT_ID.",
          placeholder: "ntfys://ntfy.example.org/jobs",
          required: true,
        },
      }}
      command={commands}
      goTo={(secret: { name: string }) => pageOf("hook", alertOf(secret))}
      onDone={(secret) => void send(verb("hook", "test", alertOf(secret)))}
    />
  );
}

export const SendTest = ({ name }: { name: string }) => (
  <Action
    label="Send test"
    title={`Send a test message to ${name}`}
    note="The result appears among the deliveries."
    scopes={["write"]}
    command={() => verb("hook", "test", name)}
  />
);
