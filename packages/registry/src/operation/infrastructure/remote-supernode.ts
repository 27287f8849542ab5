// Requests to the preheat port of a supernode. They follow no redirect.

import { Readable } from "node:stream";
import { type Env, err, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { tryParseJson } from "@sampan/env/parse";
import { createHttpClient } from "@sampan/oci/remote";
import {
  type ApiSupernodeReport,
  controlTokenHeader,
  supernodeReportSchema,
} from "../../base/index.ts";
import type { Reading } from "./p2p-network.core.ts";

const stallMs = 4_000;
const requestMsMax = 30_000;
const reportBytesMax = 32 * 1024 * 1024;

/** `body` is null if the supernode does not have the object. */
export type Answer<Body> =
  | { readonly state: "up"; readonly body: Body | null }
  | { readonly state: "refused"; readonly error: string };

interface Question {
  readonly token: string;
  readonly schema: Shape;
}

/** Throws an IoError if the supernode is down. */
export async function askSupernode<Body>(
  env: Env,
  url: URL,
  { token, schema }: Question,
): Promise<Answer<Body>> {
  const { status, text } = await send(env, url, token);
  if (status === 401)
    return { state: "refused", error: "its preheat token differs from the registry's" };
  if (status === 404) return { state: "up", body: null };
  const body = tryParseJson(text);
  if (status === 200 && fits(schema, body)) return { state: "up", body: body as Body };
  throw notASupernode(status);
}

/** Throws an IoError if the supernode is down. */
export async function readSupernode(env: Env, url: string, token: string): Promise<Reading> {
  const question = { token, schema: supernodeReportSchema };
  const answer = await askSupernode<ApiSupernodeReport>(env, new URL("/status", url), question);
  if (answer.state !== "up") return answer;
  if (answer.body === null) throw notASupernode(404);
  return { state: "up", report: answer.body };
}

function notASupernode(status: number): IoError {
  return new IoError(
    "protocol",
    `the response (HTTP ${status}) is not a supernode's status; is this its preheat port?`,
  );
}

/** The error is one line for the operator. */
export async function rotateRemoteCa(
  env: Env,
  url: string,
  token: string,
  revoke: boolean,
): Promise<Result<null, string>> {
  try {
    const { status, text } = await send(env, new URL("/ca/rotate", url), token, {
      method: "POST",
      body: { revoke },
    });
    const body = tryParseJson(text) as { stage?: unknown; message?: unknown } | undefined;
    if (status === 200 && body?.stage !== undefined) return ok(null);
    return err(String(body?.message ?? `unexpected response from ${url} (HTTP ${status})`));
  } catch (error) {
    return err(
      `${url} did not confirm the rotation: ${errorMessage(error)}; see \`sampan keys list\``,
    );
  }
}

interface Call {
  readonly method?: "GET" | "POST" | "PUT" | "DELETE";
  readonly body?: object | undefined;
  readonly controlToken?: string | undefined;
  readonly timeoutMs?: number;
}

/** A request other than GET may wait for the disk or for other supernodes. Throws an IoError. */
export async function send(env: Env, url: URL, token: string, call: Call = {}) {
  const { method = "GET", body, controlToken, timeoutMs = requestMsMax } = call;
  const isRead = method === "GET";
  const http = createHttpClient(env, { stallMs: isRead ? stallMs : timeoutMs, connectionsMax: 1 });
  const late = new AbortController();
  const timer = env.clock.timer(timeoutMs, () =>
    late.abort(new IoError("timeout", `no response within ${timeoutMs / 1000} s`)),
  );
  try {
    const response = await http.send({
      method,
      url,
      headers: {
        authorization: `Bearer ${token}`,
        ...(controlToken && { [controlTokenHeader]: controlToken }),
      },
      ...(body && { body: jsonBody(body) }),
      repeatable: isRead,
      signal: late.signal,
    });
    return {
      status: response.status,
      text: new TextDecoder().decode(await response.bytes(reportBytesMax)),
    };
  } finally {
    timer.cancel();
    http.close();
  }
}

function jsonBody(value: object) {
  const content = Buffer.from(JSON.stringify(value));
  return { bytes: content.length, open: () => Readable.from([content]) };
}

export interface Shape {
  readonly type: string;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Shape>>;
  readonly items?: Shape;
}

/** One malformed report must not fail the response that also holds the others. */
export function fits({ type, required = [], properties, items }: Shape, value: unknown): boolean {
  if (items) return Array.isArray(value) && value.every((item) => fits(items, item));
  if (value === null || typeof value !== (type === "integer" ? "number" : type)) return false;
  return Object.entries(properties ?? {}).every(([name, shape]) => {
    const field = (value as Record<string, unknown>)[name];
    return field === undefined ? !required.includes(name) : fits(shape, field);
  });
}
