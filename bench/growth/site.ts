// A registry inside this process, which counts its HTTP requests and what they read from the store.

import { AsyncLocalStorage } from "node:async_hooks";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { setTimeout as sleep } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { createHttpServer, createRegistry, type HttpHandler, initialise } from "@sampan/registry";
import { countingStore, noCounts, type StoreCounts } from "@sampan/registry/api/testing";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { openLocalStore } from "@sampan/server/local-store";
import { waitFor } from "#harness/wait";
import { adminPassword } from "../contenders/sampan.ts";
import { type Client, callApi, createClient } from "../registry/requests.ts";

export interface Counts extends StoreCounts {
  requests: number;
}

export interface Site extends AsyncDisposable {
  readonly url: string;
  readonly directory: string;
  /** Logged in as the administrator, unless a request has its own `Authorization`. */
  readonly client: Client;
  /** Counts requests and their reads. With `"jobs"`, it also counts the background work that follows. */
  count(work: () => Promise<unknown>, scope: "requests" | "jobs"): Promise<Counts>;
  /** Resolves when the background work has ended. */
  untilIdle(): Promise<void>;
}

const connections = 8;
const cacheBytes = 64 * 2 ** 20;
const hourMs = 3_600_000;
/** A consumer of events may start a job this long after the last commit. */
const quietMs = 300;
/** Marks the requests of `untilIdle`, which are not counted. */
const pollHeader = "x-bench-poll";

export function passwordOf(user: string): string {
  return user === "admin" ? adminPassword : "Secret-word-1";
}

export function basic(user: string): string {
  return `Basic ${btoa(`${user}:${passwordOf(user)}`)}`;
}

export async function startSite(directory: string, advisoryFeed: string | null): Promise<Site> {
  await using closers = new AsyncDisposableStack();
  const env = createNodeEnv({ service: "bench", log: { level: "error", format: "json" } });
  const data = { path: join(directory, "data"), create: "parents", version: "bench" } as const;
  const local = await openLocalStore(env, { data, cacheBytes });
  if (!local.ok) throw new Error(local.error);
  closers.defer(() => local.value.close());

  const caller = new AsyncLocalStorage<"request" | "poll">();
  let counts: Counts = { ...noCounts(), requests: 0 };
  let countsJobs = true;
  const store = countingStore(local.value.store, () => {
    const from = caller.getStore();
    return from === "request" || (from === undefined && countsJobs) ? counts : undefined;
  });
  const installed = await initialise(env, store, { adminPassword, trash: { retentionMs: null } });
  if (!installed.ok) throw new Error(`cannot initialise the registry: ${installed.error.code}`);
  const registry = createRegistry(
    env,
    { store, blobs: createMemoryBlobs(env) },
    {
      version: "bench",
      externalUrl: null,
      auth: "password",
      uploadExpiryMs: hourMs,
      graceMs: hourMs,
      instance: "bench",
      hashWorkers: 0,
      advisoryFeed,
      advisoryMaxAgeMs: Number.MAX_SAFE_INTEGER,
      spoolDirectory: join(directory, "tmp"),
      webhookAllow: [{ address: "127.0.0.1", bits: 32, family: "ipv4" }],
    },
  );
  closers.defer(() => registry.close());
  await registry.ready();
  const stop = new AbortController();
  const running = registry.run(stop.signal);
  closers.defer(() => {
    stop.abort();
    return running;
  });

  const handler: HttpHandler = {
    isWorking: (request) => registry.isWorking(request),
    handle(request, response, expectsContinue) {
      // A server's port answers this itself, and `sampan status` asks for it.
      if (request.url === "/readyz") return void response.end();
      const from = pollHeader in request.headers ? "poll" : "request";
      if (from === "request") counts.requests += 1;
      caller.run(from, () => registry.handle(request, response, expectsContinue));
    },
  };
  const server = createHttpServer(env, handler, { stallMs: hourMs });
  await once(server.listen(0, "127.0.0.1"), "listening");
  closers.defer(() => server.close().closeAllConnections());
  const url = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const plain = createClient(url, connections);
  closers.defer(plain.close);
  const clientWith = (headers: Record<string, string>): Client => ({
    send: (method, path, sent) =>
      plain.send(method, path, {
        ...sent,
        headers: { Authorization: basic("admin"), ...headers, ...sent?.headers },
      }),
    close: plain.close,
  });
  const poller = clientWith({ [pollHeader]: "1" });

  async function isIdle(): Promise<boolean> {
    const { commits } = counts;
    await sleep(quietMs);
    if (counts.commits !== commits) return false;
    const jobs = ["Pending", "Running"].map((status) =>
      callApi(poller, "GET", `jobservice/jobs?status=${status}&page_size=1`),
    );
    return (await Promise.all(jobs)).flat().length === 0;
  }
  const untilIdle = async () => void (await waitFor("the end of all jobs", isIdle));

  const open = closers.move();
  return {
    url,
    directory,
    client: clientWith({}),
    untilIdle,
    async count(work, scope) {
      counts = { ...noCounts(), requests: 0 };
      countsJobs = scope === "jobs";
      try {
        await work();
        if (countsJobs) await untilIdle();
        return { ...counts };
      } finally {
        countsJobs = true;
      }
    },
    [Symbol.asyncDispose]: () => open.disposeAsync(),
  };
}
