// Rotates every key under load on two registries, then inspects a dump and restores an earlier backup.

import { deepEqual, equal, match, ok } from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { once } from "node:events";
import { readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { findPostgres, startPostgres } from "@sampan/kv/postgres/testing";
import { randomImage, seededRandom, type TestImage } from "@sampan/oci/testing";
import type { ApiKey, ApiP2pNode } from "@sampan/registry/schema";
import { cheapHashes } from "../harness/cheap-hashes.ts";
import { type Child, launch, run } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { waitFor } from "../harness/wait.ts";
import { adminPassword, newFolder, spawnRegistry, type Variables } from "./registry-process.ts";

const isSoak = process.env["SAMPAN_SOAK"] === "1" && process.env["SAMPAN_TEST_POSTGRES"] === "1";
const skip = !isSoak && "needs npm run soak -- postgres";
const program = join(root, "packages/cli/bin/sampan.cjs");
const admin = `Basic ${btoa(`admin:${adminPassword}`)}`;
const patiently = { timeoutMs: 400_000, pollMs: 1_000 };
const secrets = {
  path: "Secret-path",
  header: "Secret-header",
  ldap: "Secret-ldap",
  remote: "Secret-remote",
};
const random = seededRandom(1);

test("all keys rotate under load, and a dump reveals none", { skip }, async (t) => {
  const postgres = await startPostgres();
  t.after(() => postgres.close());
  const [folder, dataA, dataB, blobs] = [newFolder(), newFolder(), newFolder(), newFolder()];
  for (const data of [dataA, dataB]) symlinkSync(blobs, join(data, "blobs"));
  const [oldKey, newKey] = [randomBytes(32).toString("base64"), randomBytes(32).toString("hex")];
  const keyFile = join(folder, "master-key");
  writeFileSync(keyFile, oldKey);
  const common = {
    SAMPAN_MASTER_KEY_FILE: keyFile,
    SAMPAN_WEBHOOK_ALLOW: "127.0.0.1/32",
    SAMPAN_LOG_LEVEL: "info",
  };
  const shared = { ...common, SAMPAN_STORE: await postgres.createDatabase() };
  const [a, supernode] = [await freeAddress(), await freeAddress()];
  const up = await start(
    t,
    ["up", `--data=${dataA}`, `--listen=${a}`, `--supernode-listen=${supernode}`],
    shared,
  );
  const sampan = (...args: string[]) =>
    run(process.execPath, [program, ...args], {
      environment: { HOME: folder, SAMPAN_URL: `http://${a}`, SAMPAN_PASSWORD: adminPassword },
    });
  const joinToken = /join_[\w-]+/.exec(await sampan("supernode", "token", `--data=${dataA}`))?.[0];
  const [online, offline] = [await freeAddress(), await freeAddress()];
  const startAgent = (name: string, listen: string) => {
    const flags = [
      `--data=${join(folder, name)}`,
      `--listen=${listen}`,
      "--pieces-listen=127.0.0.1:0",
    ];
    return start(t, ["agent", "join", supernode, `--token=${joinToken}`, ...flags]);
  };
  const second = await spawnRegistry(t, dataB, shared);
  const b = second.listen;
  const [sleeper] = await Promise.all([
    startAgent("off", offline),
    startAgent("on", online),
    second.ready(),
  ]);
  await sleeper.stop();
  const deliveries = await storeSecrets(t, a);
  const firstToken = await tokenFrom(a);
  await sampan("backup", "create", join(folder, "backups"));

  const listKeys = async () => (await (await api(a, "GET /system/keys")).json()) as ApiKey[];
  const before = await listKeys();
  let isDone = false;
  let rounds = 0;
  async function round(): Promise<boolean> {
    const [issuer, other] = rounds++ % 2 === 0 ? [a, b] : [b, a];
    const image = await push(other, await tokenFrom(issuer));
    await pull(online, a, image, await tokenFrom(other));
    await send(`${issuer}/v2/team/app/tags/list`, firstToken);
    return isDone;
  }
  async function rotateAll(): Promise<void> {
    await api(a, "POST /system/keys/swarm-ca/rotate", {});
    await sampan("keys", "rotate", "token", "--yes");
    await api(b, "POST /system/keys/sealing/rotate", {});
    writeFileSync(keyFile, `${newKey}\n${oldKey}\n`);
    await api(b, "POST /system/keys/master/rotate", {});
    // This shortens the wait for the deletion of the old sealing keys to a minute.
    await api(a, "POST /system/keys/sealing/rotate", { revoke: true });
    const until = (keys: ApiKey[]) =>
      keys.every(({ kind, state }) => state === "active" || kind === "token");
    const after = await waitFor("the end of the rotations", listKeys, { ...patiently, until });
    const fresh = after.filter(
      ({ id, state }) => state === "active" && before.every((key) => key.id !== id),
    );
    deepEqual(fresh.map(({ kind }) => kind).sort(), ["master", "sealing", "swarm-ca", "token"]);
    isDone = true;
  }
  await Promise.all([waitFor("the load to end", round, patiently), rotateAll()]);
  t.diagnostic(`${rounds} pushes and pulls`);

  await startAgent("off", offline);
  await pull(offline, a, await push(b, firstToken), firstToken);
  await waitFor("every webhook", () => deliveries() > rounds, patiently);
  await waitFor("both agents in the swarm", () => countAgents(a), {
    ...patiently,
    until: (count) => count === 2,
  });

  await Promise.all([up.stop(), second.stop()]);
  const dump = await dumpValues(shared.SAMPAN_STORE);
  match(dump, /\$sealed\$/);
  const plainKeys = ["privateKey", '"masterId":null', "PRIVATE KEY", "$aes-256-gcm$"];
  for (const secret of [...Object.values(secrets), ...plainKeys, adminPassword, oldKey, newKey])
    ok(!dump.includes(secret), secret);

  writeFileSync(keyFile, oldKey);
  match(await (await spawnRegistry(t, dataB, shared)).refusal(), /encrypted with the master key/);
  ok((await dumpValues(shared.SAMPAN_STORE)) === dump, "a wrong master key changes nothing");

  writeFileSync(keyFile, `${newKey}\n${oldKey}\n`);
  await sampan("backup", "restore", join(folder, "backups"), `--data=${join(folder, "restored")}`);
  const restored = await spawnRegistry(t, join(folder, "restored"), common);
  await restored.ready();
  const hooks = await api(restored.listen, "GET /projects/team/webhook/policies");
  ok((await hooks.text()).includes(secrets.path));
  const revived = await fetch(`http://${restored.listen}/v2/`, {
    headers: { authorization: firstToken },
  });
  equal(revived.status, 401, "a restore does not bring back an old token key");
  await push(restored.listen, await tokenFrom(restored.listen));
});

async function start(
  t: TestContext,
  args: readonly string[],
  variables: Variables = {},
): Promise<Child> {
  const registry = { SAMPAN_ADMIN_PASSWORD: adminPassword, SAMPAN_ADVISORY_FEED: "off" };
  const environment = { ...(args[0] === "up" && registry), ...variables };
  const child = launch(process.execPath, [cheapHashes, program, ...args, "--admin-listen=off"], {
    environment,
  });
  t.after(() => child.stop());
  await child.ready(() => child.output().includes('"msg":"ready"'), patiently);
  return child;
}

/** Never retries, so one failed request fails the test. */
async function send(url: string, authorization: string, init: RequestInit = {}): Promise<Response> {
  const headers = { authorization, connection: "close", ...init.headers };
  const response = await fetch(`http://${url}`, { ...init, headers });
  if (!response.ok) throw new Error(`${url}: ${response.status} ${await response.text()}`);
  return response;
}

function api(host: string, what: string, body?: object): Promise<Response> {
  const [method = "", path] = what.split(" ");
  const json = { headers: { "content-type": "application/json" }, body: JSON.stringify(body) };
  return send(`${host}/api/v2.0${path}`, admin, { method, ...(body && json) });
}

async function tokenFrom(host: string): Promise<string> {
  const query = "service=harbor-registry&scope=repository:team/app:pull,push";
  const response = await send(`${host}/service/token?${query}`, admin);
  return `Bearer ${((await response.json()) as { token: string }).token}`;
}

async function push(host: string, token: string): Promise<TestImage> {
  // A smaller layer would bypass the swarm.
  const image = randomImage(random, { layers: 1, layerBytes: 600_000 });
  for (const { digest, bytes } of [...image.layers, image.config])
    await send(`${host}/v2/team/app/blobs/uploads/?digest=${digest}`, token, {
      method: "POST",
      body: Buffer.from(bytes),
    });
  const { mediaType, bytes } = image.manifest;
  const init = { method: "PUT", headers: { "content-type": mediaType }, body: Buffer.from(bytes) };
  await send(`${host}/v2/team/app/manifests/latest`, token, init);
  return image;
}

async function pull(
  agent: string,
  registry: string,
  { layers }: TestImage,
  token: string,
): Promise<void> {
  for (const { digest, bytes } of layers) {
    const response = await send(`${agent}/v2/team/app/blobs/${digest}?ns=${registry}`, token);
    ok(Buffer.from(await response.arrayBuffer()).equals(bytes));
  }
}

/** Counts the connected agents that have received bytes through the swarm. */
async function countAgents(host: string): Promise<number> {
  const nodes = (await (await api(host, "GET /system/p2p/nodes")).json()) as ApiP2pNode[];
  return nodes.filter((node) => node.connected && node.received_bytes.from_supernode > 0).length;
}

/** Returns a function that counts the webhook requests which had the right secrets. */
async function storeSecrets(t: TestContext, host: string): Promise<() => number> {
  let count = 0;
  const receiver = createServer(({ url, headers }, response) => {
    if (url === `/${secrets.path}` && headers.authorization === secrets.header) count += 1;
    response.writeHead(200, { "docker-distribution-api-version": "registry/2.0" }).end("{}");
  });
  await once(receiver.listen(0, "127.0.0.1"), "listening");
  t.after(() => receiver.close().closeAllConnections());
  const url = `http://127.0.0.1:${(receiver.address() as AddressInfo).port}`;
  await api(host, "POST /projects", { project_name: "team" });
  const targets = [
    { type: "http", address: `${url}/${secrets.path}`, auth_header: secrets.header },
  ];
  const policy = { name: "ci", enabled: true, event_types: ["PUSH_ARTIFACT"], targets };
  await api(host, "POST /projects/team/webhook/policies", policy);
  await api(host, "PUT /configurations", {
    ldap_url: url.replace("http", "ldap"),
    ldap_search_password: secrets.ldap,
  });
  const credential = { type: "basic", access_key: "mirror", access_secret: secrets.remote };
  await api(host, "POST /registries", { name: "remote", type: "docker-registry", url, credential });
  return () => count;
}

/** Returns all binary columns of a `pg_dump` as text, including the old versions of records. */
async function dumpValues(url: string): Promise<string> {
  const file = join(newFolder(), "dump.sql");
  await run(join(findPostgres() ?? "", "pg_dump"), [`--file=${file}`, url]);
  const columns = [...readFileSync(file, "latin1").matchAll(/\\x([0-9a-f]+)/g)];
  return columns
    .map(([, hex = ""]) => Buffer.from(hex, "hex").toString("latin1"))
    .sort()
    .join("\n");
}
