import { deepEqual, fail } from "node:assert/strict";
import { EventEmitter, once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { assert } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { Closers } from "../closers.ts";
import { readFlags, resolveConfig } from "../config/config.ts";
import { readLocalAccess } from "../preheat/local-access.ts";
import { createJoinToken } from "../roles/join-token.ts";
import { runSupernode } from "../roles/supernode.ts";
import { startTemporaryPeer } from "./temporary-peer.ts";

test("a temporary peer gets no preheat tasks", async (context) => {
  const events = new EventEmitter();
  const ready = once(events, "ready");
  const write = (line: string): void => {
    const logged = JSON.parse(line);
    if (logged.msg === "ready" && "supernode" in logged) events.emit("ready", logged.supernode);
  };
  const log = { level: "info", format: "json", stream: { write } } as const;
  const env = createNodeEnv({ service: "test", log });
  const closers = new Closers(env.log);
  context.after(() => closers.close());
  const directory = await mkdtemp(join(tmpdir(), "sampan-peer-"));
  closers.add("directory", () => rm(directory, { recursive: true }));

  const flags = readFlags({ supernodeListen: "127.0.0.1:0", adminListen: "off" });
  const resolved = resolveConfig([flags]);
  assert(resolved.ok, "the settings are valid");
  const { config } = resolved.value;
  const version = "1.2.3";
  const data = { path: join(directory, "data"), create: "directory" } as const;
  const stop = new AbortController();
  const running = runSupernode(env, { config, data, version }, stop.signal);
  closers.add("supernode", async () => {
    stop.abort();
    await running;
  });
  const supernodes = await Promise.race([
    ready,
    running.then((ended) => fail(JSON.stringify(ended))),
  ]);
  const issued = await createJoinToken(env, { dataDirectory: data.path, config, lifeMs: 600_000 });
  const access = await readLocalAccess(data.path);
  assert(issued.ok && access.ok, "the supernode is running");
  const options = { supernodes, token: issued.value.token, version, rate: null };
  const peer = await startTemporaryPeer(env, options, stop.signal);
  closers.add("peer", () => peer.close());

  const { url, token } = access.value;
  const headers = { authorization: `Bearer ${token}` };
  const call = async (path: string, request: RequestInit = {}) => {
    const response = await fetch(`${url}/oapi/v1/jobs${path}`, { headers, ...request });
    return JSON.parse(await response.text()).preheat;
  };
  const body = JSON.stringify({ type: "preheat", args: { type: "file", url, scope: "all_peers" } });
  // The peer connects in the background, and a job that starts earlier has no nodes.
  let states: string[] = [];
  while (states.length === 0) {
    const { id } = await call("", { method: "POST", body });
    states = (await call(`/${id}`)).nodes.map(({ state }: { state: string }) => state);
  }
  deepEqual(states, ["skipped"]);
});
