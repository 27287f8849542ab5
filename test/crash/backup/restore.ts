// Restores a backup with the real command, and checks the registry that starts on the result.

import { rmSync } from "node:fs";
import { join } from "node:path";
import { errorMessage } from "@sampan/env";
import { createSimulatedRandom } from "@sampan/env/simulated";
import type { Child } from "../../harness/command.ts";
import { type Client, createClient } from "../registry/client.ts";
import type { Ledger } from "../registry/ledger.ts";
import { startServer } from "../registry/server.ts";
import { verify } from "../registry/verify.ts";
import { filesIn, password, startCommand, timeoutMs } from "./command.ts";

export interface Backup {
  readonly destination: string;
  readonly id: string;
  /** What the registry may have held at the backup's point in time. */
  readonly expected: Ledger;
}

/** A kill that comes after the last blob proves nothing, so it is repeated. */
const killsMax = 10;
const pageSize = 100;

export function startRestore({ destination, id }: Backup, data: string): Child {
  return startCommand("backup", "restore", destination, "--backup", id, "--data", data);
}

/**
 * Kills a restore while it writes blobs, and checks that no registry starts on what is left.
 * Returns the number of blobs that were written.
 */
export async function interruptRestore(backup: Backup, data: string): Promise<number> {
  const manifests = [...backup.expected.manifests.values()];
  const required = manifests.filter(({ present }) => present.certain === true);
  const requiredBlobs = new Set(required.flatMap(({ blobs }) => blobs)).size;
  const written = () => filesIn(join(data, "blobs")).length;
  for (let kills = 0; kills < killsMax; kills += 1) {
    rmSync(data, { recursive: true, force: true });
    const restore = startRestore(backup, data);
    await restore
      .waitFor("a restored blob", () => written() > 0, { timeoutMs, pollMs: 5 })
      .finally(restore.kill);
    if (written() >= requiredBlobs) continue;
    await expectRefusal(data);
    return written();
  }
  throw new Error(`none of ${killsMax} kills interrupted the restore`);
}

async function expectRefusal(data: string): Promise<void> {
  const server = await startOn(data);
  const outcome = await server.ready().then(() => "it became ready", errorMessage);
  await server.kill();
  if (outcome.includes("is not completely restored")) return;
  throw new Error(`a registry did not refuse the half-restored directory: ${outcome}`);
}

/** Returns the number of images that the restored registry serves. Throws if anything is wrong. */
export async function checkRestored({ id, expected }: Backup, data: string): Promise<number> {
  const server = await startOn(data);
  const client = createClient(server.origin, password);
  try {
    await server.ready();
    const random = createSimulatedRandom(0, "verify");
    const context = { client, ledger: expected, random, powerLoss: false, everything: true };
    const findings = [...(await verify(context)).findings];
    // `verify` has read these manifests and their blobs, and compared them with their digests.
    const served = [...expected.manifests].flatMap(([name, { present }]) => {
      return present.certain === true ? [name] : [];
    });
    const listed = await listImages(client);
    for (const name of new Set([...served, ...listed])) {
      if (!listed.includes(name)) findings.push(`${name} is served, but not listed`);
      if (!served.includes(name)) findings.push(`${name} is listed, but not served or too new`);
    }
    if (findings.length > 0) throw new Error(`restore of ${id}: ${findings.join("\n     ")}`);
    await startCommand("store", "check", "--url", server.origin).succeeded();
    await startCommand("audit", "verify", "--url", server.origin).succeeded();
    return listed.length;
  } finally {
    client.close();
    await server.kill();
  }
}

/** The administrator's password is not set here, so it must come from the backup. */
function startOn(data: string) {
  return startServer({
    data,
    password: "not-the-password",
    logFile: `${data}.log`,
    environment: {},
  });
}

/** Returns `repository@digest` for every artifact that the management API lists. */
async function listImages(client: Client): Promise<string[]> {
  const images: string[] = [];
  for (const { name } of await listAll<{ name: string }>(client, "/repositories")) {
    const [project, repository] = name.split("/");
    const path = `/projects/${project}/repositories/${repository}/artifacts`;
    const artifacts = await listAll<{ digest: string }>(client, path);
    images.push(...artifacts.map(({ digest }) => `${name}@${digest}`));
  }
  return images;
}

async function listAll<Item>(client: Client, path: string): Promise<Item[]> {
  const items: Item[] = [];
  for (let page = 1; items.length === (page - 1) * pageSize; page += 1) {
    const query = `page=${page}&page_size=${pageSize}`;
    const response = await client.send({ method: "GET", path: `/api/v2.0${path}?${query}` });
    if (response?.status !== 200) throw new Error(`GET ${path}: ${response?.status}`);
    items.push(...(JSON.parse(response.body.toString()) as Item[]));
  }
  return items;
}
