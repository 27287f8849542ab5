import assert from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { cp, readdir, readFile, rm, stat, writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createBackup, openDestination } from "@sampan/backup";
import { createMemorySource, type MemoryContents } from "@sampan/backup/testing";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest, digestHex } from "@sampan/oci/model";
import { createDirectory, password, run, up } from "../testing/running-server.ts";

const ports = { SAMPAN_SUPERNODE_LISTEN: "127.0.0.1:0" };
const layer = Buffer.from("the content of a layer");
const digest = computeDigest(layer);
const authorization = `Basic ${Buffer.from(`admin:${password}`).toString("base64")}`;

const restore = (from: string, data: string, ...flags: string[]) =>
  run(["backup", "restore", from, "--data", data, ...flags], {});

async function ask(url: string, ...argv: string[]): Promise<string> {
  const result = await run(argv, { environment: { SAMPAN_URL: url, SAMPAN_PASSWORD: password } });
  assert.equal(result.code, 0, result.err);
  return result.out.trim();
}

function assertRefused(result: Awaited<ReturnType<typeof run>>, says: RegExp): void {
  assert.notEqual(result.code, 0);
  assert.match(result.err + result.log, says);
}

test("a backup of a real registry", async (t) => {
  const root = await createDirectory(t);
  const at = (name: string): string => join(root, name);
  const backups = at("backups");
  const original = await up(t, at("original"), { ...ports, SAMPAN_ADMIN_PASSWORD: password });
  const { url } = original;
  const pushed = await fetch(`${url}/v2/library/app/blobs/uploads/?digest=${digest}`, {
    method: "POST",
    headers: { authorization },
    body: layer,
  });
  assert.equal(pushed.status, 201);
  const sink = createServer((socket) => socket.on("error", () => {}).resume());
  await once(sink.listen(0, "127.0.0.1"), "listening");
  t.after(() => void sink.close());
  const syslog = `127.0.0.1:${(sink.address() as AddressInfo).port}`;
  const older = await ask(url, "backup", "create", backups, "-q");
  await ask(url, "registry", "create", "east", url, "--type", "harbor");
  await ask(url, "replication", "create", "to-east", "--to", "east", "--trigger", "0 0 0 1 1 *");
  await ask(url, "preheat-policy", "create", "library", "warm", "--trigger", "event");
  await ask(url, "config", "set", "audit_log_forward_endpoint", syslog);
  const newest = await ask(url, "backup", "create", backups, "-q");
  await original.stop();
  const blobFile = join("blobs", "sha256", digestHex(digest).slice(0, 2), digestHex(digest));

  await t.test("is restored with its keys, a warning and the next steps", async () => {
    const result = await restore(backups, at("a b"));
    assert.equal(result.code, 0, result.err);
    assert.ok(result.out.includes(`Restored the backup ${newest}`));
    assert.ok(result.out.includes(`sampan up --data '${at("a b")}'\n`));
    assert.match(result.out, /is not read-only/);
    assert.match(result.out, /--revoke.*rotate sealing.*rotate master.*rotate swarm-ca/s);
    assert.match(result.err, /replication policies are enabled.*to-east/);
    assert.match(result.err, /preheat policies are enabled.*library\/warm/);
    const names = await readdir(at("original/cluster"));
    assert.ok(names.length > 0);
    assert.equal((await stat(at("a b/cluster"))).mode & 0o777, 0o700);
    for (const name of names) {
      const file = at(`a b/cluster/${name}`);
      assert.deepEqual(await readFile(file), await readFile(at(`original/cluster/${name}`)));
      assert.equal((await stat(file)).mode & 0o777, 0o600);
    }
    assertRefused(await restore(backups, at("a b")), /was already restored there/);
  });

  await t.test("keeps audit log forwarding with --keep-logins", async (t) => {
    const alone = await restore(backups, at("kept"), "--keep-logins");
    assert.match(alone.err, /--keep-logins has no effect without --disable-policies/);
    const result = await restore(backups, at("kept"), "--disable-policies", "--keep-logins");
    assert.match(result.out, /Disabled these replication policies: to-east/);
    assert.match(result.err, /audit log will be forwarded/);
    const { url } = await up(t, at("kept"), ports);
    assert.ok((await ask(url, "config", "get", "audit_log_forward_endpoint")).includes(syslog));
  });

  await t.test("is not restored over a registry", async () => {
    assertRefused(await restore(backups, at("original")), /not empty.*choose a new directory/);
  });

  await t.test("with a missing or truncated blob is refused before any write", async () => {
    await cp(backups, at("lost"), { recursive: true });
    await writeFile(join(at("lost"), blobFile), layer.subarray(1));
    assertRefused(await restore(at("lost"), at("never")), /missing or truncated/);
    await rm(join(at("lost"), blobFile));
    assertRefused(await restore(at("lost"), at("never")), /missing or truncated/);
    assert.equal(existsSync(at("never")), false);
  });

  await t.test("is restored without a lost or altered blob on request", async (t) => {
    const flags = ["--allow-missing-blobs", "--disable-policies"];
    await cp(backups, at("rotten"), { recursive: true });
    await writeFile(join(at("rotten"), blobFile), Buffer.alloc(layer.length));
    assertRefused(await restore(at("rotten"), at("resumed")), /add --allow-missing-blobs/);
    const resumed = JSON.parse(
      (await restore(at("rotten"), at("resumed"), ...flags, "--json")).out,
    );
    assert.deepEqual([resumed.skippedBlobs, resumed.blobs, resumed.blobBytes], [[digest], 0, 0]);

    await rm(join(at("rotten"), blobFile));
    const result = await restore(at("rotten"), at("partial"), ...flags);
    assert.match(result.err, new RegExp(`were not restored: ${digest}`));
    assert.match(result.out, /Disabled audit log forwarding.*\n.*add --keep-logins/);
    const { url } = await up(t, at("partial"), ports);
    const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
    const check = () => run(["store", "check"], { environment });
    assert.match((await check()).out, new RegExp(digest));
    await fetch(`${url}/v2/library/app/blobs/uploads/?digest=${digest}`, {
      method: "POST",
      headers: { authorization },
      body: layer,
    });
    assert.equal((await check()).code, 0);
  });

  await t.test("with an altered blob blocks the target until the restore is resumed", async (t) => {
    await cp(backups, at("altered"), { recursive: true });
    await writeFile(join(at("altered"), blobFile), Buffer.alloc(layer.length));
    const data = at("drill");
    assertRefused(await restore(at("altered"), data), /incomplete.*does not match its digest/);
    await assert.rejects(up(t, data, ports), /is not completely restored/);
    const reset = await run(["user", "reset-password", "admin", "--data", data], {});
    assertRefused(reset, /is not completely restored/);
    assertRefused(
      await restore(backups, data, "--backup", older),
      new RegExp(`--backup ${newest}`),
    );

    const resumed = await restore(backups, data, "--disable-policies", "--json");
    assert.equal(resumed.code, 0, resumed.err);
    assert.equal(JSON.parse(resumed.out).wasResumed, true);
    const drill = await up(t, data, ports);
    const served = await fetch(`${drill.url}/v2/library/app/blobs/${digest}`, {
      headers: { authorization },
    });
    assert.deepEqual(Buffer.from(await served.arrayBuffer()), layer);
    for (const list of ["replication list", "preheat-policy list library"]) {
      const policies = JSON.parse(await ask(drill.url, ...list.split(" "), "--json"));
      assert.deepEqual(
        policies.map(({ enabled }: { enabled: boolean }) => enabled),
        [false],
      );
    }
    await ask(drill.url, "audit", "verify");
  });
});

async function backupOf(context: TestContext, contents: MemoryContents, passphrase?: string) {
  const root = await createDirectory(context);
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
  const directory = join(root, "backups");
  const deps = {
    source: createMemorySource(contents),
    destination: await openDestination(env, { directory }),
  };
  await createBackup(env, deps, { passphrase }, new AbortController().signal);
  return { directory, data: join(root, "data") };
}

const records = { Sv: Uint8Array.of(3) };
const unsuitable: readonly [string, MemoryContents, RegExp, string?][] = [
  ["a newer record format", { records, origin: { recordFormat: 99 } }, /record format 99/],
  ["another kind", { records, origin: { kind: "kv" } }, /is not of a registry/],
  ["no format record", { records: { Sx: "" } }, /holds no registry/],
  ["a file other than a key", { records, files: { FORMAT: "" } }, /unexpected file: "FORMAT"/],
  ["an invalid blob location", { records, blobs: ["x"] }, /invalid blob location/],
  ["a passphrase that is not given", { records }, /is encrypted/, "a long passphrase"],
];
for (const [name, contents, says, passphrase] of unsuitable) {
  test(`a backup with ${name} is refused before the target is created`, async (t) => {
    const { directory, data } = await backupOf(t, contents, passphrase);
    assertRefused(await restore(directory, data), says);
    assert.equal(existsSync(data), false);
  });
}

test("a backup from the future is restored", async (t) => {
  const timestamp = String(BigInt(Date.now() + 86_400_000) << 18n);
  const future = await backupOf(t, { records, origin: { timestamp } });
  assert.equal((await restore(future.directory, future.data)).code, 0);
});

test("the records of an older release are migrated at the first start", async (t) => {
  const { directory, data } = await backupOf(t, { records: { Sv: Uint8Array.of(2) } });
  assert.match((await restore(directory, data)).out, /the first start migrates/);
  const server = await up(t, data, { SAMPAN_SUPERNODE_LISTEN: "off" });
  assert.match(server.terminal.logs(), /migration finished/);
});
