// Requests to the preheat port of a supernode. They follow no redirect.

import { Readable } from "node:stream";
import { type Env, err, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { tryParseJson } from "@sampan/env/parse";
import { createHttpClient } from "@sampan/oci/remote";
import { type ApiSupernodeReport, supernodeReportSchema } from "../../schema/index.ts";
import type { Reading } from "./p2p-network.core.ts";

const stallMs = 4_000;
const requestMsMax = 30_000;
const reportBytesMax = 32 * 1024 * 1024;

/** Throws an IoError if the supernode is down. */
export async function readSupernode(env: Env, url: string, token: string): Promise<Reading> {
  const { status, text } = await send(env, new URL("/status", url), token);
  if (status === 401)
    return { state: "refused", error: "its preheat token differs from the registry's" };
  // The job API of 0.2.0 names its own path in this error.
  if (status === 404 && text.includes("/oapi/v1/jobs")) {
    return {
      state: "unsupported",
      error: "it runs, but reports its status only from version 0.3.0",
    };
  }
  const report = tryParseJson(text);
  if (status === 200 && fits(supernodeReportSchema, report))
    return { state: "up", report: report as ApiSupernodeReport };
  throw new IoError(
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
    const { status, text } = await send(env, new URL("/ca/rotate", url), token, { revoke });
    const body = tryParseJson(text) as { stage?: unknown; message?: unknown } | undefined;
    if (status === 200 && body?.stage !== undefined) return ok(null);
    return err(String(body?.message ?? `unexpected response from ${url} (HTTP ${status})`));
  } catch (error) {
    return err(
      `${url} did not confirm the rotation: ${errorMessage(error)}; see \`sampan keys list\``,
    );
  }
}

/** With a body, the request is a POST, which may wait for other supernodes. */
async function send(env: Env, url: URL, token: string, body?: object) {
  const http = createHttpClient(env, { stallMs: body ? requestMsMax : stallMs, connectionsMax: 1 });
  const late = new AbortController();
  const timer = env.clock.timer(requestMsMax, () => late.abort());
  try {
    const response = await http.send({
      method: body ? "POST" : "GET",
      url,
      headers: { authorization: `Bearer ${token}` },
      ...(body && { body: jsonBody(body) }),
      repeatable: !body,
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

interface Shape {
  readonly type: string;
  readonly required?: readonly string[];
  readonly properties?: Readonly<Record<string, Shape>>;
  readonly items?: Shape;
}

/** One malformed report must not fail the response that also holds the others. */
function fits({ type, required = [], properties, items }: Shape, value: unknown): boolean {
  if (items) return Array.isArray(value) && value.every((item) => fits(items, item));
  if (value === null || typeof value !== (type === "integer" ? "number" : type)) return false;
  return Object.entries(properties ?? {}).every(([name, shape]) => {
    const field = (value as Record<string, unknown>)[name];
    return field === undefined ? !required.includes(name) : fits(shape, field);
  });
}
