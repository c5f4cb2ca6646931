// Requests to the node's HTTP API, typed by its OpenAPI document.

import { parseJson, parseUserData } from "./json";
import { ROOT } from "./root";
import type { paths, Place, ProblemDetails } from "./schema";
import { endSession, stored } from "./storage";

const VERSION = "/api/v1";
export const API = ROOT + VERSION;
const TIMEOUT_MS = 30_000;
const CHECK_NODE = "Check that the node behind the proxy is running.";
const PROXY_REMEDIES: Record<number, string> = {
  413: "Raise the proxy's limit for request bodies (nginx: client_max_body_size).",
  502: CHECK_NODE,
  503: CHECK_NODE,
  504: `${CHECK_NODE} If it is, raise the proxy's timeout (nginx: proxy_read_timeout).`,
};

type Readable<Body> = { get: { responses: { 200: { content: { "application/json": Body } } } } };
type Replies = {
  [
    P in keyof paths as P extends `${typeof VERSION}${infer Rest}` ? Rest : never
  ]: paths[P] extends Readable<infer Body> ? Body : never;
};
export type Path = keyof Replies;
export type Reply<P extends Path> = Replies[P];
export type Params = Record<string, string | number | boolean | string[] | null | undefined>;

export interface Call {
  method?: "GET" | "POST" | "PUT" | "DELETE";
  path: string;
  body?: string;
  headers?: Record<string, string>;
}

/** An error as the API reports it. Status 0 means that there was no answer. */
export class Problem extends Error {
  readonly status: number;
  readonly remedy?: string;
  readonly places: Place[];
  /** The choices, if the node can't tell where saved work belongs. */
  readonly nodes: string[];

  constructor(details: Omit<ProblemDetails, "type">) {
    super(details.detail ?? details.title);
    this.status = details.status;
    this.remedy = details.remedy;
    this.places = details.errors ?? [];
    this.nodes = details.nodes ?? [];
  }
}

export const isNotFound = (error: unknown) => error instanceof Problem && error.status === 404;

/** Fill the `{placeholders}` of a path. The other parameters become its query, unless empty. */
export function url(path: string, params: Params = {}) {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(params)) {
    if (path.includes(`{${name}}`))
      path = path.replace(`{${name}}`, encodeURIComponent(String(value ?? "")));
    else
      for (const each of [value].flat())
        if (each != null && each !== "") query.append(name, String(each));
  }
  return query.size ? `${path}?${query}` : path;
}

export const jsonText = (body: string) => ({
  body,
  headers: { "Content-Type": "application/json" },
});
export const json = (value: unknown) => jsonText(JSON.stringify(value));
export const yaml = (body: string) => ({ body, headers: { "Content-Type": "application/yaml" } });
export const octets = (body: string) => ({
  body,
  headers: { "Content-Type": "application/octet-stream" },
});

/** Return the revision of the object in a response. */
export const revisionIn = (response: Response) =>
  Number(response.headers.get("ETag")?.match(/\d+/));

/** Return the response to a call, or throw a Problem. */
export async function request(
  { path, method, body, headers }: Call,
  signal = AbortSignal.timeout(TIMEOUT_MS),
) {
  const token = stored("token");
  const response = await fetch(API + path, {
    method,
    body,
    signal,
    cache: "no-store",
    headers: { ...(token && { Authorization: `Bearer ${token}` }), ...headers },
  }).catch(() => {
    throw new Problem({
      status: 0,
      title: "The node did not respond.",
      remedy: `Check that the node is running and that you can reach ${location.host}.`,
    });
  });
  if (response.ok) return response;
  const { status, statusText } = response;
  // A refused login code says nothing about the session that is already there.
  const isLogin = path === "/sessions" || path === "/sso/token";
  if (status === 401 && !isLogin && token && token === stored("token")) endSession("expired");
  // A proxy's error page is not JSON.
  const details = await response
    .text()
    .then(parseJson<object>)
    .catch(() => ({ remedy: PROXY_REMEDIES[status] }));
  throw new Problem({
    status,
    title: `${status} ${statusText}`,
    ...details,
  });
}

export async function send<Body>(call: Call, parse = parseJson<Body>): Promise<Body> {
  return parse((await (await request(call)).text()) || "null");
}

export const get = <P extends Path>(path: P, params?: Params) =>
  send<Reply<P>>(
    { path: url(path, params) },
    path === "/jobs/{id}/output" ? parseUserData : parseJson,
  );
