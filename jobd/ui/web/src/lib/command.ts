// An action as data: the call that the page makes, and the same for a shell.

import { API, octets, url, yaml, type Call } from "./api";

export interface Command extends Call {
  /** The arguments of jobctl. With `-` or `@-` among them it reads the body from standard input. */
  jobctl: string[];
  /** A file that stands in for a body that must not be shown. */
  file?: string;
  /** What jobctl reads instead of the body. */
  input?: string;
  /** Whether the commands after it are sent only if it succeeds. */
  isNeeded?: boolean;
}

const quote = (word: string) =>
  /^[\w@%+=:,./-]+$/.test(word) ? word : `'${word.replaceAll("'", `'\\''`)}'`;

export function asJobctl({ jobctl, body, input = body }: Command) {
  const line = ["jobctl", ...jobctl].map(quote).join(" ");
  if (input === undefined || !jobctl.some((word) => /^@?-$/.test(word))) return line;
  let end = "END";
  while (input.includes(end)) end += "_";
  return `${line} <<'${end}'\n${input.replace(/\n$/, "")}\n${end}`;
}

export function asCurl({ method = "GET", path, headers = {}, body, file }: Command) {
  const parts = [
    `curl -X ${method} ${quote(location.origin + API + path)}`,
    `-H "Authorization: Bearer $JOBD_TOKEN"`,
    ...Object.entries(headers).map(([name, value]) => `-H ${quote(`${name}: ${value}`)}`),
  ];
  if (file) parts.push(`--data-binary @${file}`);
  else if (body !== undefined) parts.push(`--data-raw ${quote(body)}`);
  return parts.join(" \\\n  ");
}

/** Return an option of jobctl, or nothing for an empty value. */
export const option = (name: string, value?: string) => (value ? [`--${name}`, value] : []);

/** `jobctl run` starts a job, so the commands for runs have another name. */
const groupOf = (noun: string) => (noun === "run" ? "runs" : noun);

/** Return `POST /NOUNs/KEY/VERB`, which is `jobctl NOUN VERB KEY`. */
export const verb = (noun: string, action: string, key: string, ...options: string[]): Command => ({
  method: "POST",
  path: url(`/${noun}s/{key}/${action}`, { key }),
  jobctl: [groupOf(noun), action, key, ...options],
});

export const remove = (noun: string, key: string, action = "delete"): Command => ({
  method: "DELETE",
  path: url(`/${noun}s/{key}`, { key }),
  jobctl: [groupOf(noun), action, key],
});

export const submitJob = (spec: string, format = yaml): Command => ({
  method: "POST",
  path: "/jobs",
  ...format(spec),
  jobctl: ["job", "create", "-f", "-"],
});

/** Run a finished job again, with the flags that are set. */
export function retryJob(id: string, flags: { resume?: boolean; latest?: boolean }): Command {
  const set = Object.entries(flags).filter(([, isSet]) => isSet);
  const retry = verb("job", "retry", id, ...set.map(([name]) => `--${name}`));
  return { ...retry, path: url(retry.path, Object.fromEntries(set)) };
}

/** Continue from a finished job's checkpoint, with its own spec or with another. */
export function resumeJob(id: string, spec?: string): Command {
  const retry = retryJob(id, { resume: true });
  if (spec === undefined) return retry;
  return {
    ...submitJob(spec),
    path: url("/jobs", { resume: id }),
    jobctl: [...retry.jobctl, "-f", "-"],
  };
}

/** Submit a corrected spec as a retry of a job, so that its success deals with that failure. */
export function correctJob(id: string, spec: string, resumes?: string): Command {
  const path = url("/jobs", { retry_of: id, resume: resumes });
  return { ...submitJob(spec), path, jobctl: ["api", "POST", path, "--data", "@-"] };
}

// `jobctl apply` would also need a name in the spec, and can't check a revision.
const putYaml = (path: string, spec: string): Command => ({
  method: "PUT",
  path,
  ...yaml(spec),
  jobctl: ["api", "PUT", path, "--data", "@-"],
});

export const putSpec = (noun: string, name: string, spec: string) =>
  putYaml(url(`/${noun}s/{name}`, { name }), spec);

/** Replace a definition by a spec of the same or of another kind. */
export function replaceDefinition(old: { kind: string; name: string }, kind: string, spec: string) {
  if (kind === old.kind) return putSpec(kind, old.name, spec);
  const replace = `${old.kind}/${old.name}`;
  return putYaml(url("/definitions/{name}", { name: old.name, replace }), spec);
}

export const SECRET_FILE = "secret.txt";

export const putSecret = (name: string, value: string): Command => ({
  method: "PUT",
  path: url("/secrets/{name}", { name }),
  ...octets(value),
  file: SECRET_FILE,
  jobctl: ["secret", "put", name, "--from-file", SECRET_FILE],
});

/** Make a put fail unless its object is still at this revision or, without one, is new. */
export function conditional(command: Command, revision?: number): Command {
  const [name, value] = revision ? ["If-Match", `"${revision}"`] : ["If-None-Match", "*"];
  const options = revision ? ["--if-match", String(revision)] : ["--create"];
  const [first, second] = command.jobctl;
  const added = first === "api" ? ["-H", `${name}: ${value}`] : second === "put" ? options : [];
  return {
    ...command,
    headers: { ...command.headers, [name]: value },
    jobctl: [...command.jobctl, ...added],
  };
}
