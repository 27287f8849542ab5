// A registry with two worker processes on a real PostgreSQL server. `npm run postgres` runs this.

import { deepEqual, equal, match, notEqual } from "node:assert/strict";
import { createHash } from "node:crypto";
import { once } from "node:events";
import { readFileSync, writeFileSync } from "node:fs";
import type { IncomingMessage } from "node:http";
import { Agent, request } from "node:https";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { test } from "node:test";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { makeKeyPair } from "@sampan/server/http/testing/certificate";
import { waitFor } from "../harness/wait.ts";
import { newFolder, sampan, spawnRegistry } from "./registry-process.ts";

const skip = process.env["SAMPAN_TEST_POSTGRES"] !== "1" && "needs npm run postgres";

test("more than one worker is refused on the embedded store", { skip }, async () => {
  const args = ["up", "--data", newFolder(), "--workers", "2", "--listen", "127.0.0.1:0"];
  const { code, stderr } = await sampan(args, { SAMPAN_ADVISORY_FEED: "off" });
  equal(code, 2);
  match(stderr, /--workers: 2 processes cannot share the embedded store; use one worker/);
});

test("two workers act as one registry, until a stop or a crash", { skip }, async (t) => {
  const database = await startPostgres();
  t.after(() => database.close());
  const tls = newFolder();
  const first = makeKeyPair({ name: "first" });
  const second = makeKeyPair({ name: "second" });
  const install = ({ certificate, key }: typeof first): void => {
    writeFileSync(join(tls, "crt"), certificate);
    writeFileSync(join(tls, "key"), key);
  };
  install(first);
  const data = newFolder();
  const variables = {
    SAMPAN_STORE: await database.createDatabase(),
    SAMPAN_WORKERS: "2",
    SAMPAN_TLS_CERTIFICATE: join(tls, "crt"),
    SAMPAN_TLS_KEY: join(tls, "key"),
    SAMPAN_STALL_TIMEOUT: "10m",
    SAMPAN_DRAIN_TIMEOUT: "10m",
  };
  const registry = await spawnRegistry(t, data, variables);
  await registry.ready();
  const origin = `https://${registry.listen}`;

  function begin(agent: Agent, line: string, authorization = "") {
    const [method, path = ""] = line.split(" ");
    const headers = authorization === "" ? {} : { authorization };
    const sent = request(new URL(path, origin), { agent, method, headers });
    const answer = once(sent, "response").then(async ([response]: IncomingMessage[]) => ({
      status: response?.statusCode,
      location: response?.headers.location ?? "",
      body: response === undefined ? "" : await text(response),
    }));
    return { sent, answer };
  }
  function call(agent: Agent, line: string, authorization = "", body = "") {
    const { sent, answer } = begin(agent, line, authorization);
    sent.end(body);
    return answer;
  }
  /** Opens one connection while a process is paused, so that the other one accepts it. */
  async function connectWithout(pid: number, ca: string): Promise<Agent> {
    const agent = new Agent({ keepAlive: true, maxSockets: 1, ca });
    t.after(() => agent.destroy());
    process.kill(pid, "SIGSTOP");
    try {
      await waitFor("the pause", () => stateOf(pid) === "T");
      equal((await call(agent, "GET /v2/")).status, 401);
    } finally {
      process.kill(pid, "SIGCONT");
    }
    return agent;
  }

  const worker = workerOf(registry.log());
  const toWorker = await connectWithout(registry.pid, first.certificate);
  const toMain = await connectWithout(worker, first.certificate);
  const password = `Basic ${btoa("admin:correct-horse")}`;
  const login = "/service/token?service=harbor-registry&scope=repository:library/a:pull,push";
  const token = `Bearer ${JSON.parse((await call(toWorker, `GET ${login}`, password)).body).token}`;

  // The chunks of an upload reach both processes.
  const uploads = "/v2/library/a/blobs/uploads/";
  const digest = `sha256:${createHash("sha256").update("abc").digest("hex")}`;
  const { location } = await call(toWorker, `POST ${uploads}`, token);
  equal(new URL(location).origin, origin);
  equal((await call(toWorker, `PATCH ${location}`, token, "a")).status, 202);
  equal((await call(toMain, `PATCH ${location}`, token, "b")).status, 202);
  equal((await call(toWorker, `PUT ${location}?digest=${digest}`, token, "c")).status, 201);
  const blob = `/v2/library/a/blobs/${digest}`;
  equal((await call(toWorker, `GET ${blob}`, token)).body, "abc");
  equal((await call(toWorker, "GET /v2/", `Basic ${btoa("admin:wrong")}`)).status, 401);
  let metrics = "";
  await waitFor("the metrics of both processes", async () => {
    metrics = (await registry.probe("/metrics")).text;
    return metrics.includes('process_start_time_seconds{worker="2"}');
  });
  match(metrics, /^sampan_registry_requests_total\{worker="2",.*status="200".* 1$/m);
  deepEqual(metrics.match(/^sampan_auth_login_failures_total.*/gm), [
    'sampan_auth_login_failures_total{worker="1",reason="wrong"} 1',
  ]);

  install(second);
  process.kill(registry.pid, "SIGHUP");
  await waitFor("the reload", () => /"worker":2.*reloaded the TLS/.test(registry.log()));
  await connectWithout(registry.pid, second.certificate);

  process.kill(worker, "SIGKILL");
  await waitFor("a new worker", () => workerOf(registry.log()) !== worker);
  match(registry.log(), /"reason":"killed by SIGKILL".*a worker ended; replacing it/);
  const replacement = workerOf(registry.log());
  const toReplacement = await connectWithout(registry.pid, second.certificate);
  equal((await call(toReplacement, `GET ${blob}`, token)).body, "abc");

  // A stop waits for a request that is in flight through the worker.
  const push = begin(toReplacement, `POST ${uploads}?digest=${digest}`, token);
  push.sent.setHeader("expect", "100-continue").flushHeaders();
  await once(push.sent, "continue");
  process.kill(registry.pid, "SIGTERM");
  await waitFor("the stop", () => registry.log().includes('"msg":"stopping"'));
  push.sent.end("abc");
  equal((await push.answer).status, 201);
  await waitFor("the exit", () => registry.log().includes('"msg":"stopped"'));
  equal(stateOf(replacement), null);

  const restarted = await spawnRegistry(t, data, variables);
  await restarted.ready();
  const orphan = workerOf(restarted.log());
  notEqual(stateOf(orphan), null);
  process.kill(restarted.pid, "SIGKILL");
  await waitFor("the worker's exit", () => [null, "Z"].includes(stateOf(orphan)));
});

/** Returns the process ID of the worker that started last. */
function workerOf(log: string): number {
  const pid = [...log.matchAll(/"pid":(\d+),"msg":"worker started"/g)].at(-1)?.[1];
  if (pid === undefined) throw new Error(`no worker has started:\n${log}`);
  return Number(pid);
}

/** Returns the state letter of proc(5), or null if the process is gone. */
function stateOf(pid: number): string | null {
  try {
    return /^State:\s+(\S)/m.exec(readFileSync(`/proc/${pid}/status`, "utf8"))?.[1] ?? null;
  } catch {
    return null;
  }
}
