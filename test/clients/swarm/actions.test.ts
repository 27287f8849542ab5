// A registry acts on a swarm through supernodes that run apart. Every node is a real process.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { buildImage } from "@sampan/oci/testing";
import type { ApiBackupStatus, ApiP2pNode, ApiSwarmJob } from "@sampan/registry/schema";
import { filesLayer } from "@sampan/scanner/testing";
import { waitFor } from "../../harness/wait.ts";
import { createRegistryClient } from "../replication/registry-client.ts";
import { receivedBytes, sampan, startAgent, startNode, startSupernode } from "./cluster.ts";

const login = { username: "admin", password: "Actions-test-1" };
const preheatToken = "the-shared-preheat-token";
const basic = (secret: string) => `Basic ${btoa(`${login.username}:${secret}`)}`;

test("an administrator operates the swarm as far as its supernodes allow", async (context) => {
  const folder = await mkdtemp(join(tmpdir(), "sampan-actions-"));
  const running: { stop(): Promise<void> }[] = [];
  context.after(async () => {
    await Promise.all(running.map((each) => each.stop()));
    await rm(folder, { recursive: true, force: true });
  });
  const [host, a, b] = [await freeAddress(), await freeAddress(), await freeAddress()];
  const shared = { SAMPAN_PREHEAT_TOKEN: preheatToken };
  const strict = await startSupernode(join(folder, "a"), {
    ...shared,
    SAMPAN_PREHEAT_LISTEN: a,
    SAMPAN_PREHEAT_MANAGES_KEYS: "true",
  });
  running.push(strict.daemon);
  const environment = {
    ...shared,
    SAMPAN_DATA: join(folder, "registry"),
    SAMPAN_LISTEN: host,
    SAMPAN_ADVISORY_FEED: "off",
    SAMPAN_ADMIN_PASSWORD: login.password,
    SAMPAN_BACKUP_TO: join(folder, "backups"),
    SAMPAN_SUPERNODE_URLS: `http://${a},http://${b}`,
  };
  const options = { adminListen: await freeAddress(), environment, logFile: join(folder, "log") };
  running.push(await startNode(["serve", "registry"], options));
  const call = async (line: string, body?: object, secret = login.password) => {
    const [method = "", path] = line.split(" ");
    const response = await fetch(`http://${host}/api/v2.0${path}`, {
      method,
      headers: {
        authorization: basic(secret),
        ...(body && { "content-type": "application/json" }),
      },
      body: body ? JSON.stringify(body) : null,
    });
    const text = await response.text();
    return { status: response.status, text, json: JSON.parse(text || "null") };
  };
  const refuses = async (called: ReturnType<typeof call>, status: number, pattern: RegExp) => {
    const reply = await called;
    equal(reply.status, status, reply.text);
    match(reply.text, pattern);
  };
  const runJob = async (kind: string, body: object): Promise<ApiSwarmJob> => {
    const started = await call(`POST /system/p2p/${kind}`, body);
    equal(started.status, 201, started.text);
    return await waitFor("the job", async () => {
      const job: ApiSwarmJob = (await call(`GET /system/p2p/jobs/${started.json.id}`)).json;
      return job.state !== "pending" && job.state !== "running" && job;
    });
  };
  const layerBytes = 600_000;
  const image = buildImage([filesLayer({ data: randomBytes(layerBytes) })]);
  const app = { repository: "private/app", tag: "v1" };
  await call("POST /projects", { project_name: "private" });
  await createRegistryClient(`http://${host}`, login).push(app.repository, image, app.tag);
  const someNode = "0".repeat(32);

  // The preheat token gives no power over nodes, even if it manages the keys.
  for (const line of [`PUT evictions/${someNode}`, "POST join-tokens"]) {
    const [method = "", path] = line.split(" ");
    const headers = { authorization: `Bearer ${preheatToken}` };
    equal((await fetch(`http://${a}/nodes/${path}`, { method, headers, body: "{}" })).status, 403);
  }
  await refuses(
    call("POST /system/p2p/join-tokens", {}),
    412,
    /manages-nodes.*sampan supernode token/,
  );
  await refuses(call(`PUT /system/p2p/evictions/${someNode}`), 412, /sampan swarm evict 0{32}/);
  match((await runJob("preheats", app)).error ?? "", /no agent is connected/);
  await refuses(
    call("POST /system/p2p/preheats", { ...app, tag: "v2" }),
    404,
    /has no image \S+:v2/,
  );
  await refuses(
    call("POST /system/p2p/preheats", { ...app, repository: `${a}/x` }),
    400,
    /expected/,
  );
  await refuses(call("GET /system/p2p/jobs/own-1"), 404, /no supernode/);

  const open = await startSupernode(join(folder, "b"), {
    ...shared,
    SAMPAN_PREHEAT_LISTEN: b,
    SAMPAN_PREHEAT_MANAGES_NODES: "true",
    SAMPAN_CLUSTER_KEYS: join(folder, "a", "data", "cluster"),
    SAMPAN_SUPERNODES: strict.invitation.address,
  });
  running.push(open.daemon);
  await refuses(call("POST /system/p2p/join-tokens", { hours: 169 }), 400, /hours/);
  const { json: invitation } = await call("POST /system/p2p/join-tokens", { hours: 1 });
  const agent = await startAgent({
    folder: join(folder, "agent"),
    invitation,
    environment: { SAMPAN_DEFAULT_REGISTRY: host },
  });
  running.push(agent);
  const reaches = (count: number) =>
    waitFor(`${count} supernodes`, async () => {
      return (await agent.status()).supernodes.filter((each) => each.reachable).length === count;
    });
  await reaches(2);

  const downloads = async () => Math.floor(receivedBytes(await agent.status()) / layerBytes);
  equal((await runJob("preheats", app)).nodes.succeeded, 1);
  equal(await downloads(), 1);

  await call("PUT /configurations", { read_only: true });
  const [node]: ApiP2pNode[] = (await call("GET /system/p2p/nodes")).json;
  const confirmations = async (method: string) => {
    const { json } = await call(`${method} /system/p2p/evictions/${node?.id}`);
    const rows: { name: string; confirmed: boolean }[] = json.supernodes;
    return [a, b].map((port) => rows.find(({ name }) => name === `http://${port}`)?.confirmed);
  };
  deepEqual(await confirmations("PUT"), [true, true]);
  await reaches(0);
  deepEqual((await call("GET /system/p2p/evictions")).json, [{ id: node?.id, name: node?.name }]);
  await strict.daemon.stop();
  deepEqual(await confirmations("DELETE"), [false, true]);
  deepEqual((await call("GET /system/p2p/evictions")).json, []);

  const lastBackup = async () =>
    ((await call("GET /system/backups")).json as ApiBackupStatus).schedule?.last_success?.time;
  const first = await waitFor("the first scheduled backup", lastBackup);
  await sampan(["backup", "run", "--wait"], {
    SAMPAN_URL: `http://${host}`,
    SAMPAN_PASSWORD: login.password,
  });
  ok(((await lastBackup()) ?? "") > first);
  await call("PUT /configurations", { read_only: false });

  const made = await call("POST /users/current/tokens", { name: "brief", expires_in_days: 1 });
  await refuses(call("POST /system/p2p/join-tokens", {}, made.json.secret), 403, /would outlive/);

  const paths = ["preheats", "join-tokens", `evictions/${node?.id}`, "backups/runs"];
  const log = await waitFor("the audit entries", async () => {
    const { text } = await call("GET /auditlog-exts?page_size=100");
    return paths.every((path) => text.includes(path)) && text;
  });
  ok(!log.includes(invitation.token) && !log.includes("Bearer"));
});
