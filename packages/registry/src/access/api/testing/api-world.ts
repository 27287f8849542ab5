// The management API over real HTTP, on a registry in memory, as Harbor's clients use it. For tests.

import assert from "node:assert/strict";
import { createServer, type Server } from "node:http";
import type { AddressInfo } from "node:net";
import test from "node:test";
import { type Env, errorCode } from "@sampan/env";
import type { BlobStore } from "../../../base/blobs/blobs.ts";
import { createMemoryBlobs } from "../../../base/blobs/memory.ts";
import { WriteAdmission } from "../../../base/http/write-admission.ts";
import { createJobWorker } from "../../../base/jobs/worker.ts";
import { runLoops } from "../../../base/meta/loop-runner.ts";
import { createManagement } from "../../../operation/api-server.ts";
import type { AuthWorld } from "../../auth/testing/auth-world.ts";
import { adminPassword, basic, withAuth } from "../../auth/testing/auth-world.ts";
import { findMisplacedSecrets } from "../../keys/testing/misplaced.ts";
import { answerFaults } from "./answer-faults.ts";
import { createTestFeatures, testOptions } from "./features.ts";

export const admin = basic("admin", adminPassword);

export interface Given {
  readonly authorization?: string | null;
  readonly body?: unknown;
  readonly headers?: Readonly<Record<string, string>>;
}

export interface Answer {
  readonly status: number;
  readonly headers: Headers;
  readonly text: string;
  /** Parsed, where it is JSON. */
  // biome-ignore lint/suspicious/noExplicitAny: tests look into bodies of any form
  readonly json: any;
}

export interface Api extends AuthWorld {
  readonly blobs: BlobStore;
  /** For tests that need a connection of their own. */
  readonly server: Server;
  readonly writes: WriteAdmission;
  /** `GET /path`, by the administrator unless `authorization` is given. */
  call(what: string, given?: Given): Promise<Answer>;
  /** Opens server-sent events. */
  open(path: string, authorization: string): Promise<EventStream>;
}

export interface EventStream {
  readonly status: number;
  /** The next one's data. */
  // biome-ignore lint/suspicious/noExplicitAny: tests look into data of any form
  event(): Promise<any>;
  close(): Promise<void>;
}

/** A test with an API of its own: project `library` is public, `team` private. */
export function check(
  sentence: string,
  body: (api: Api) => Promise<void>,
  createBlobs: (env: Env) => BlobStore = createMemoryBlobs,
): void {
  test(sentence, () =>
    withAuth(async (world) => {
      const { env, store, auth } = world;
      const blobs = createBlobs(env);
      const features = createTestFeatures(env, store, blobs);
      auth.external.register(features.flatMap((feature) => feature.loginProvider ?? []));
      const kinds = features.flatMap((feature) => feature.jobKinds ?? []);
      const routes = features.flatMap((feature) => feature.routes);
      const jobs = createJobWorker(env, { store, kinds }, { owner: "test" });
      const stop = new AbortController();
      // A test may close the store under it, which ends it.
      const working = runLoops(env, [jobs.loop], stop.signal).catch((error: unknown) => {
        if (errorCode(error) !== "closed") throw error;
      });
      const writes = new WriteAdmission();
      const management = createManagement(env, { store, auth, jobs, routes, writes }, testOptions);
      await management.ready();
      const server = createServer((request, response) => management.routing(request, response));
      await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
      const base = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
      try {
        const call: Api["call"] = (what, given) => send(base, what, given);
        const open: Api["open"] = (path, authorization) => openStream(base + path, authorization);
        await body({ ...world, blobs, server, writes, call, open });
        // A test may have closed or broken the store.
        const misplaced = await findMisplacedSecrets(store).catch(() => []);
        assert.deepEqual(misplaced, [], "a key rotation would miss these; see keys/resealing.ts");
      } finally {
        for (const feature of features) feature.endStreams?.();
        server.closeAllConnections();
        await new Promise((resolve) => server.close(resolve));
        await management.close();
        stop.abort();
        await working;
        await Promise.all(features.map((feature) => feature.close?.()));
      }
    }),
  );
}

async function send(base: string, what: string, given: Given = {}): Promise<Answer> {
  const [method = "GET", path = ""] = what.split(" ", 2);
  const { authorization = admin, body } = given;
  const isText = typeof body === "string";
  const response = await fetch(base + path, {
    method,
    headers: {
      ...(authorization === null ? {} : { Authorization: authorization }),
      ...(body === undefined || isText ? {} : { "Content-Type": "application/json" }),
      ...given.headers,
    },
    ...(body === undefined ? {} : { body: isText ? body : JSON.stringify(body) }),
  });
  const text = await response.text();
  const isJson = text !== "" && /\bjson/.test(response.headers.get("content-type") ?? "");
  const json = isJson ? JSON.parse(text) : null;
  const answer = { status: response.status, headers: response.headers, text, json };
  const faults = answerFaults({ method, url: path, ...answer });
  assert.deepEqual(faults, [], `${what} is not answered as described`);
  return answer;
}

/** `404 NOT_FOUND`. */
export const codeOf = ({ status, json }: Answer): string => `${status} ${json.errors[0].code}`;

async function openStream(url: string, authorization: string): Promise<EventStream> {
  const stop = new AbortController();
  const response = await fetch(url, {
    headers: { Authorization: authorization },
    signal: stop.signal,
  });
  const texts = response.body?.pipeThrough(new TextDecoderStream())[Symbol.asyncIterator]();
  let rest = "";
  const event = async (): Promise<unknown> => {
    for (;;) {
      const match = /^data: (.*)\n\n/m.exec(rest);
      if (match !== null) {
        rest = rest.slice(match.index + match[0].length);
        return JSON.parse(match[1] ?? "");
      }
      const next = await texts?.next();
      if (next === undefined || next.done === true) throw new Error("the stream has ended");
      rest += next.value;
    }
  };
  return { status: response.status, event, close: async () => stop.abort() };
}
