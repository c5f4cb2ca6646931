// Start the saved job `report` with a generated client, as in docs/guides/http-api.md.
import { createClient } from "./jobd/client/index.js";
import { fireTrigger, getOutcome } from "./jobd/index.js";

const client = createClient({ baseUrl: process.env.JOBD_URL, auth: process.env.JOBD_TOKEN });
const options = { client, throwOnError: true } as const;

async function start(customer: string) {
  const body = { input: { customer } };
  const { data } = await fireTrigger({ ...options, path: { name: "report" }, body });
  return data.id;
}

async function resultOf(id: string) {
  for (;;) {
    const { data, response } = await getOutcome({ ...options, path: { id }, query: { wait: "30s" } });
    if (data.error && data.retried_by) id = data.retried_by; // you have retried the failed job
    else if (data.error) throw new Error(`job ${id}: ${data.error}`);
    else if (response.status === 200) return data.result;
  }
}

const id = process.argv[2] ?? (await start("acme"));
console.log(JSON.stringify(await resultOf(id)));
