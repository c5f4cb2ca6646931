// Alerts are hooks that send a message when work breaks.

import { pageOf } from "@/lib/address";
import { url } from "@/lib/api";
import { conditional, putSecret, putSpec, verb, type Command } from "@/lib/command";
import { useWholeList } from "@/lib/queries";
import type { HookDetail } from "@/lib/schema";
import { useMissingScope } from "@/lib/session";
import { toYaml } from "@/lib/yaml";
import { Action } from "./action";

/** As for `jobctl alert add`, an alert's URL is in the secret with this prefix. */
const OWN_SECRET = "alert-";
const NAME = /^[a-z0-9][a-z0-9._-]{0,56}$/;

const URL_FIELD = {
  label: "URL",
  help: "An Apprise URL, which is stored as a secret. For Telegram, use tgram://BOT_TOKEN/CHAT_ID.",
  placeholder: "ntfys://ntfy.example.org/jobs",
  required: true,
};

/** The node refuses a URL that can never work. */
function putUrl(name: string, value: string) {
  const put = putSecret(OWN_SECRET + name, value.trim());
  return { ...put, path: url(put.path, { alert_url: true }), isNeeded: true };
}

/** One command of jobctl makes all of these requests. */
const asAlertAdd = (name: string, commands: Command[]) =>
  commands.map((command) => ({ ...command, jobctl: ["alert", "add", name, "URL"] }));

/** `taken` has the names of all hooks. */
export function NewAlert({ taken }: { taken: string[] }) {
  const secrets = useWholeList("/secrets", {}, { enabled: !useMissingScope(["admin"]) }).data;
  function commands({ name, url }: { name: string; url: string }) {
    const secret = OWN_SECRET + name;
    if (name && !NAME.test(name))
      throw new Error(
        "The name of an alert has up to 57 lowercase letters, digits, dots, dashes and underscores, as in my-phone.",
      );
    if (taken.includes(name)) throw new Error(`There already is a hook ${name}.`);
    if (secrets?.some((each) => each.name === secret))
      throw new Error(`This alert would replace the secret ${secret}. Choose another name.`);
    const hook = conditional(putSpec("hook", name, toYaml({ alert: { to: { secret } } })));
    const put = conditional(putUrl(name, url));
    return asAlertAdd(name, [put, { ...hook, isNeeded: true }, verb("hook", "test", name)]);
  }
  return (
    <Action
      label="New alert"
      title="Add alert"
      note="You get a test message now, and later a message whenever work breaks or recovers."
      scopes={["admin", "write"]}
      fields={{ name: { label: "Name", placeholder: "phone", required: true }, url: URL_FIELD }}
      command={commands}
      goTo={(secret: { name: string }) => pageOf("hook", secret.name.slice(OWN_SECRET.length))}
    />
  );
}

const hasOwnSecret = ({ name, spec }: HookDetail) =>
  (spec as { alert?: { to?: { secret?: string } } }).alert?.to?.secret === OWN_SECRET + name;

export const SecretGoesToo = (hook: HookDetail) =>
  hasOwnSecret(hook) && (
    <p className="ask">
      This also deletes the secret {OWN_SECRET + hook.name}, unless something else needs it.
    </p>
  );

export function ChangeUrl(hook: HookDetail) {
  const { name } = hook;
  return (
    hasOwnSecret(hook) && (
      <Action
        label="Change URL"
        title={`Change the URL of ${name}`}
        note={`This replaces the secret ${OWN_SECRET + name}, and sends a test message.`}
        scopes={["admin", "write"]}
        fields={{ url: URL_FIELD }}
        command={({ url }) => asAlertAdd(name, [putUrl(name, url), verb("hook", "test", name)])}
      />
    )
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
