// Requests and checks that the tests of released registry data share.

import assert from "node:assert/strict";
import { errorMessage } from "@sampan/env";
import { computeDigest, mediaTypes } from "@sampan/oci/model";
import { waitFor } from "../harness/wait.ts";
import { assertContains } from "./contains.ts";

export type Send = ReturnType<typeof createClient>;

export const adminPassword = "Admin-pass-12345";

type Download = readonly [path: string, digest: string];
export type RecordedContent = readonly [Download, ...Download[]];

export interface RecordedLogin {
  readonly name: string;
  /** `user:password`, or null for no login. */
  readonly who: string | null;
  /** The default is team/app. */
  readonly repository?: string;
  /** The actions that were granted on the repository, or null if the login failed. */
  readonly actions: string | null;
}

interface RequestOptions {
  /** `user:password`, or null for no login. The default is the administrator. */
  readonly login?: string | null;
  readonly body?: object;
  readonly type?: string;
  readonly headers?: Readonly<Record<string, string>>;
}

export function createClient(
  origin: string,
  administrator: string | null = `admin:${adminPassword}`,
) {
  return async (method: string, path: string, options: RequestOptions = {}) => {
    const { login = administrator, body, type = "application/json" } = options;
    const headers = new Headers(options.headers);
    if (body !== undefined) headers.set("content-type", type);
    if (login !== null) headers.set("authorization", `Basic ${btoa(login)}`);
    const response = await fetch(new URL(path, `${origin}/api/v2.0/`), {
      method,
      headers,
      body: body === undefined || Buffer.isBuffer(body) ? (body ?? null) : JSON.stringify(body),
    });
    const bytes = Buffer.from(await response.arrayBuffer());
    const json = () => JSON.parse(bytes.toString());
    return { status: response.status, headers: response.headers, bytes, json };
  };
}

export function uploadBlob(send: Send, repository: string, body: Buffer): ReturnType<Send> {
  const path = `/v2/${repository}/blobs/uploads/?digest=${computeDigest(body)}`;
  return send("POST", path, { body, type: "application/octet-stream" });
}

export async function pushImage(send: Send, repository: string, tag: string): Promise<void> {
  const blob = Buffer.from('{"architecture":"arm","os":"linux"}');
  assert.equal((await uploadBlob(send, repository, blob)).status, 201);
  const type = mediaTypes.ociManifest;
  const config = {
    mediaType: mediaTypes.ociConfig,
    digest: computeDigest(blob),
    size: blob.length,
  };
  const body = { schemaVersion: 2, mediaType: type, config, layers: [] };
  const pushed = await send("PUT", `/v2/${repository}/manifests/${tag}`, { body, type });
  assert.equal(pushed.status, 201);
}

export async function assertLogins(send: Send, logins: readonly RecordedLogin[]): Promise<void> {
  for (const { name, who, actions, repository = "team/app" } of logins) {
    const path = `/service/token?scope=repository:${repository}:pull,push,delete`;
    const response = await send("GET", path, { login: who });
    assert.equal(response.status, actions === null ? 401 : 200, name);
    if (actions === null) continue;
    const [, claims] = response.json().token.split(".");
    const { access } = JSON.parse(Buffer.from(claims, "base64url").toString());
    assert.equal(access[0].actions.join(), actions, name);
  }
}

/** A restored recycle bin counts its period from the restore, so entries may expire later, never earlier. */
function withLaterExpiries(view: unknown, actual: readonly Record<string, string>[]): unknown {
  if (!Array.isArray(view)) return view;
  return view.map((entry, at) => {
    if (!entry?.deletion_time) return entry;
    const later = ["expiry_time", "guaranteed_time"]
      .map((field) => [field, actual[at]?.[field] ?? ""] as const)
      .filter(([field, time]) => time > entry[field]);
    return { ...entry, ...Object.fromEntries(later) };
  });
}

/** `views` has the recorded responses by path. */
export async function assertViews(
  send: Send,
  views: Readonly<Record<string, unknown>>,
): Promise<void> {
  const differences: string[] = [];
  for (const [path, view] of Object.entries(views)) {
    try {
      // A list verifies signatures only until a deadline, and the next request continues.
      const warmUps = path.includes("with_signature=true") ? 3 : 0;
      for (let count = 0; count < warmUps; count += 1) await send("GET", path);
      const actual = (await send("GET", path)).json();
      assertContains(actual, withLaterExpiries(view, actual), path);
    } catch (error) {
      differences.push(errorMessage(error).split("\n")[0] ?? path);
    }
  }
  assert.deepEqual(differences, []);
}

/** `audit` has the oldest entries, in order. */
export async function assertAudit(send: Send, audit: readonly unknown[]): Promise<void> {
  const entries: unknown[] = [];
  for (const page of [1, 2]) {
    entries.push(...(await send("GET", `auditlog-exts?page_size=100&page=${page}`)).json());
  }
  assertContains(entries.reverse().slice(0, audit.length), audit, "audit");
}

export async function assertContent(send: Send, content: RecordedContent): Promise<void> {
  for (const [path, digest] of content) {
    const { status, bytes } = await send("GET", path);
    if (status !== 200) assert.fail(`GET ${path} returned ${status}: ${bytes}`);
    assert.equal(computeDigest(bytes), digest, path);
  }
}

/** `statuses` has the recorded status of a GET request, by path. */
export async function assertStatuses(
  send: Send,
  statuses: Readonly<Record<string, number>>,
): Promise<void> {
  for (const [path, status] of Object.entries(statuses))
    assert.equal((await send("GET", path)).status, status, path);
}

export async function collectGarbage(send: Send): Promise<void> {
  const started = await send("POST", "system/gc/schedule", {
    body: { schedule: { type: "Manual" } },
  });
  const job = `system/gc/${started.headers.get("location")?.split("/").at(-1)}`;
  await waitFor(
    "garbage collection to succeed",
    async () => (await send("GET", job)).json().job_status === "Success",
  );
}

/** Runs the store check and verifies the audit log's hash chain. */
export async function assertUndamaged(send: Send, auditEntries: number): Promise<void> {
  // A page ends after five seconds, so a busy machine needs several.
  for (let query = ""; ;) {
    const check = (await send("POST", `system/store/check${query}`)).json();
    assertContains(check, { findings: [] }, "store check");
    if (check.next === null) break;
    query = `?after=${encodeURIComponent(check.next)}`;
  }
  const chain = (await send("GET", "audit/verify")).json();
  assertContains(chain, { done: true, broken: null }, "audit chain");
  assert.ok(chain.checked >= auditEntries);
}
