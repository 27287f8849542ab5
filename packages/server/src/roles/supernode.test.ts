// A supernode alone: its start, its end, and what stands in its way.

import { equal, match, ok } from "node:assert/strict";
import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { readFlags, resolveConfig, type SettingName } from "../config/config.ts";
import { createJoinToken } from "./join-token.ts";
import { runSupernode } from "./supernode.ts";

async function prepare(context: TestContext, flags: Partial<Record<SettingName, string>>) {
  const directory = await mkdtemp(join(tmpdir(), "sampan-supernode-"));
  context.after(() => rm(directory, { recursive: true }));
  const resolved = resolveConfig([readFlags(flags)]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const lines: string[] = [];
  const stream = { write: (line: string) => void lines.push(line) };
  const env = createNodeEnv({ service: "test", log: { level: "info", format: "json", stream } });
  const data = { path: join(directory, "data"), create: "directory" } as const;
  return { env, lines, role: { config: resolved.value.config, data, version: "1.2.3" } };
}

test("it answers on its admin port, lets nodes join, and ends in order", async (context) => {
  const flags = { supernodeListen: "127.0.0.1:0", adminListen: "127.0.0.1:0" };
  const { env, lines, role } = await prepare(context, flags);
  const stopping = new AbortController();
  const running = runSupernode(env, role, stopping.signal);
  while (!lines.some((line) => line.includes('"msg":"ready"'))) await env.clock.sleep(10);
  const [, admin = ""] = /"admin":"([^"]+)"/.exec(lines.join("")) ?? [];
  equal((await fetch(`${admin}/readyz`)).status, 200);
  match(await (await fetch(`${admin}/swarms`)).text(), /"links":0/);
  match(await (await fetch(`${admin}/debug`)).text(), /sampan supernode/);
  equal(await (await fetch(`${admin}/findings`)).text(), '{"status":"ok","findings":[]}\n');
  const wish = { config: role.config, dataDirectory: role.data.path, lifeMs: 60_000 };
  const invited = await createJoinToken(env, wish);
  ok(invited.ok && invited.value.token.startsWith("join_"));
  ok(!lines.join("").includes("join_"), "a token is in the log");
  stopping.abort();
  equal((await running).ok, true);
});

test("a port that is taken, and a token without a cluster, are told in one line", async (context) => {
  const other = createServer().listen(0, "127.0.0.1");
  await once(other, "listening");
  context.after(() => other.close());
  const { port } = other.address() as AddressInfo;
  const flags = { supernodeListen: `127.0.0.1:${port}`, adminListen: "off" };
  const { env, role } = await prepare(context, flags);
  const wish = { config: role.config, dataDirectory: role.data.path, lifeMs: 60_000 };
  const early = await createJoinToken(env, wish);
  ok(!early.ok);
  match(early.error, /has no cluster yet: start its supernode first/);
  await mkdir(join(role.data.path, "cluster"), { recursive: true });
  const format = { format: "sampan-agent", version: 1, createdBy: "1.2.3" };
  await writeFile(join(role.data.path, "FORMAT"), JSON.stringify(format));
  const agents = await createJoinToken(env, wish);
  ok(!agents.ok);
  match(agents.error, /is the data directory of an agent, not of a server/);
  await rm(role.data.path, { recursive: true });
  const ended = await runSupernode(env, role, new AbortController().signal);
  ok(!ended.ok);
  match(
    ended.error,
    new RegExp(`127\\.0\\.0\\.1:${port} is in use by another program; choose another with`),
  );
});
