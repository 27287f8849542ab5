// Moves one installation from the embedded store and files to PostgreSQL and S3, then to a TiKV
// cluster, with the commands that an operator runs, and looks for everything at each stop.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdir, mkdtemp, readdir, readFile, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { startPostgres } from "@sampan/kv/postgres/testing";
import { contentsOf, randomImage, seededRandom, type TestImage } from "@sampan/oci/testing";
import { type Server, startProgram } from "../crash/registry/server.ts";
import { expectRefusal, run } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { waitFor } from "../harness/wait.ts";
import { findWeed, startSeaweedFs } from "../s3/seaweedfs.ts";

type Settings = Readonly<Record<string, string>>;

const launcher = join(root, "packages/cli/bin/sampan.cjs");
const adminPassword = "Move-test-password-1";
const alicePassword = "Alice-password-1";
const basic = (login: string): string => `Basic ${Buffer.from(login).toString("base64")}`;
const admin = basic(`admin:${adminPassword}`);
const remoteLogin = "mirror:Remote-secret-1";
const isSoak = process.env["SAMPAN_SOAK"] === "1" && process.env["SAMPAN_TEST_POSTGRES"] === "1";
const skip = !isSoak && "needs npm run soak -- postgres";

/** What the installation must still have after each move. */
interface Holdings {
  /** The Authorization headers of the user, the robot and the access token. */
  readonly logins: readonly string[];
  readonly images: Map<string, TestImage>;
  /** The Authorization headers that the remote registry has received. */
  readonly remoteSaw: string[];
  audit: readonly unknown[];
}

test("an installation moves to PostgreSQL and S3, then to a TiKV cluster", { skip }, async (t) => {
  const weed = await findWeed();
  if (weed === null) return t.skip("neither weed nor micromamba is installed");
  const folder = await mkdtemp(join(tmpdir(), "sampan-move-"));
  const stops: (() => Promise<unknown>)[] = [() => rm(folder, { recursive: true })];
  t.after(async () => {
    for (const stop of stops.reverse()) await stop();
  });
  const start = async (args: readonly string[], settings: Settings, origin: string) => {
    const logFile = join(folder, `${stops.length}.log`);
    const server = startProgram({ args, environment: settings, logFile, origin });
    stops.push(() => server.kill());
    await server.ready();
    return server;
  };
  const up = async (settings: Settings) => {
    const listen = await freeAddress();
    const ports = { SAMPAN_LISTEN: listen, SAMPAN_SUPERNODE_LISTEN: await freeAddress() };
    const quiet = { SAMPAN_ADMIN_LISTEN: "off", SAMPAN_ADVISORY_FEED: "off" };
    return await start(["up"], { ...settings, ...ports, ...quiet }, `http://${listen}`);
  };
  const sampan = (args: readonly string[], settings: Settings) =>
    run(process.execPath, [launcher, ...args], { environment: { HOME: folder, ...settings } });

  await mkdir(join(folder, "s3"));
  const s3 = await startSeaweedFs(weed, join(folder, "s3"));
  stops.push(() => s3.stop());
  const postgres = await startPostgres();
  stops.push(() => postgres.close());
  const pd = await freeAddress();
  const status = await freeAddress();
  const kvPorts = ["--pd-listen", pd, "--store-listen", await freeAddress()];
  const kvStatus = ["--status-listen", status, "--pd-status-listen", "off"];
  const kv = ["kv", "up", "--data", join(folder, "kv"), ...kvPorts, ...kvStatus];
  await start(kv, {}, `http://${status}`);

  const { bucket, credentials, endpoint } = s3.place;
  const inS3 = (name: string, store: string): Settings => ({
    SAMPAN_DATA: join(folder, name),
    SAMPAN_STORE: store,
    SAMPAN_BLOBS: `s3://${bucket}/${name}`,
    SAMPAN_S3_ENDPOINT: endpoint ?? "",
    SAMPAN_S3_ACCESS_KEY: credentials?.accessKeyId ?? "",
    SAMPAN_S3_SECRET_KEY: credentials?.secretAccessKey ?? "",
  });
  const first = join(folder, "embedded");
  const backups = join(folder, "backups");
  const passphrase = { SAMPAN_BACKUP_PASSPHRASE: "a passphrase for the move" };
  const restore = ["backup", "restore", backups];

  let server = await up({ SAMPAN_DATA: first, SAMPAN_ADMIN_PASSWORD: adminPassword });
  const ask = (...args: string[]) =>
    sampan(args, { SAMPAN_URL: server.origin, SAMPAN_PASSWORD: adminPassword, ...passphrase });
  const holdings = await populate(t, server, sampan);
  await ask("backup", "create", backups);

  const onPostgres = inS3("postgres", await postgres.createDatabase());
  for (const target of [onPostgres, inS3("tikv", `tikv://${pd}`)]) {
    await push(server, holdings);
    await ask("config", "set", "read_only", "true");
    holdings.audit = await auditLog(server);
    await ask("backup", "create", backups);
    assert.equal(await server.stop(), 0);

    if (target !== onPostgres) {
      // A restore never claims the prefix of the installation that it copies.
      const intruder = inS3("intruder", await postgres.createDatabase());
      await expectRefusal(process.execPath, [launcher, ...restore], {
        environment: { ...intruder, SAMPAN_BLOBS: `s3://${bucket}/postgres`, ...passphrase },
        says: /s3:\/\/\w+\/postgres.* (already contains blobs|holds the blobs of another)/,
      });
    }
    assert.match(await sampan(restore, { ...target, ...passphrase }), /is in read-only mode/);
    server = await up(target);
    await findEverything(server, holdings);
    assert.deepEqual(await keysOf(target["SAMPAN_DATA"] ?? ""), await keysOf(first));
    await ask("config", "set", "read_only", "false");
    holdings.remoteSaw.length = 0;
    await ask("registry", "ping", "remote");
    assert.ok(holdings.remoteSaw.includes(basic(remoteLogin)), "the remote's password is usable");
    await ask("audit", "verify");
    await ask("store", "check");
  }
  await push(server, holdings);
  await findEverything(server, holdings);
});

async function populate(
  context: TestContext,
  server: Server,
  sampan: (args: readonly string[], settings: Settings) => Promise<string>,
): Promise<Holdings> {
  const remoteSaw: string[] = [];
  const remote = createServer(({ headers: { authorization = "" } }, response) => {
    remoteSaw.push(authorization);
    const status = authorization === basic(remoteLogin) ? 200 : 401;
    response.writeHead(status, { "www-authenticate": 'Basic realm="remote"' }).end("{}");
  }).listen(0, "127.0.0.1");
  context.after(() => remote.close());
  await once(remote, "listening");

  const post = (path: string, body: object) =>
    request(server, `/api/v2.0/${path}`, { method: "POST", body: JSON.stringify(body) });
  await post("projects", { project_name: "team" });
  const alice = { username: "alice", email: "alice@example.com", realname: "Alice" };
  await post("users", { ...alice, password: alicePassword });
  await post("projects/team/members", { role_id: 2, member_user: { username: "alice" } });
  const [access_key, access_secret] = remoteLogin.split(":");
  await post("registries", {
    name: "remote",
    type: "docker-registry",
    url: `http://127.0.0.1:${(remote.address() as AddressInfo).port}`,
    credential: { type: "basic", access_key, access_secret },
  });
  const create = async (user: string, password: string, args: readonly string[]) => {
    const login = { SAMPAN_URL: server.origin, SAMPAN_USER: user, SAMPAN_PASSWORD: password };
    return JSON.parse(await sampan([...args, "--json"], login));
  };
  const robot = await create("admin", adminPassword, ["robot", "create", "ci", "--project=team"]);
  const token = await create("alice", alicePassword, ["token", "create", "laptop"]);
  const logins = [
    `alice:${alicePassword}`,
    `${robot.name}:${robot.secret}`,
    `alice:${token.secret}`,
  ];
  const holdings = { logins: logins.map(basic), images: new Map(), remoteSaw, audit: [] };
  // This layer needs a multipart upload in S3.
  await push(server, holdings, 6 * 1024 * 1024);
  return holdings;
}

async function push(server: Server, { images }: Holdings, layerBytes = 10_000): Promise<void> {
  const tag = `v${images.size}`;
  const image = randomImage(seededRandom(images.size + 1), { layers: 1, layerBytes });
  for (const { digest, bytes } of [...image.layers, image.config]) {
    const upload = { method: "POST", body: bytes, type: "application/octet-stream" };
    await request(server, `/v2/team/app/blobs/uploads/?digest=${digest}`, upload);
  }
  const { bytes, mediaType } = image.manifest;
  const manifest = { method: "PUT", body: bytes, type: mediaType };
  await request(server, `/v2/team/app/manifests/${tag}`, manifest);
  images.set(tag, image);
}

async function findEverything(server: Server, holdings: Holdings): Promise<void> {
  const anonymous = await fetch(`${server.origin}/v2/team/app/tags/list`);
  assert.equal(anonymous.status, 401, await anonymous.text());
  for (const login of holdings.logins) {
    const list = await request(server, "/v2/team/app/tags/list", { login });
    assert.deepEqual(JSON.parse(String(list)).tags, [...holdings.images.keys()]);
  }
  for (const [tag, image] of holdings.images) {
    for (const content of contentsOf(image)) {
      const path = content === image.manifest ? `manifests/${tag}` : `blobs/${content.digest}`;
      const served = await request(server, `/v2/team/app/${path}`, {});
      assert.ok(served.equals(content.bytes), `${tag}: ${path}`);
    }
  }
  assert.deepEqual((await readAudit(server)).slice(0, holdings.audit.length), holdings.audit);
}

/** Waits until the log ends with the last change, which was to the configuration. */
async function auditLog(server: Server): Promise<unknown[]> {
  return await waitFor("the audit log", () => readAudit(server), {
    until: (entries) => entries.at(-1)?.resource_type === "configuration",
  });
}

/** Oldest first. */
async function readAudit(server: Server): Promise<{ readonly resource_type: string }[]> {
  return JSON.parse(
    String(await request(server, "/api/v2.0/audit-logs?page_size=100", {})),
  ).reverse();
}

/** The keys and certificates of the P2P cluster, which agents have pinned. */
async function keysOf(data: string): Promise<string[]> {
  const names = (await readdir(join(data, "cluster"))).sort();
  assert.ok(names.length > 0);
  return await Promise.all(names.map((name) => readFile(join(data, "cluster", name), "utf8")));
}

interface Call {
  readonly method?: string;
  readonly body?: string | Uint8Array;
  readonly type?: string;
  readonly login?: string;
}

async function request(server: Server, path: string, call: Call): Promise<Buffer> {
  const { method = "GET", body = null, type = "application/json", login = admin } = call;
  const headers = { authorization: login, "content-type": type };
  const response = await fetch(server.origin + path, { method, body, headers });
  const content = Buffer.from(await response.arrayBuffer());
  if (!response.ok) assert.fail(`${method} ${path}: ${response.status} ${content}`);
  return content;
}
