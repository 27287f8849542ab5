// Starts a copy of the installation, from a snapshot or a backup, while the original runs or is stopped.
// Until it is confirmed, the copy must not replace or delete a tag at the replica, send a webhook or prune
// a backup. Afterwards it must do all of these.

import { assert, type Env } from "@sampan/env";
import { createMemoryEngine } from "@sampan/kv/engine/memory";
import { searchForOriginal } from "@sampan/registry";
import { createMemoryBlobs } from "@sampan/registry/blobs/memory";
import { judgeStore, placeOf, type StoreLocation } from "@sampan/registry/meta";
import { entriesOf } from "@sampan/registry/meta/invariants";
import {
  beginRestore,
  copyBackup,
  finishRestore,
  isFormatRecord,
  waitForTimestamp,
} from "@sampan/registry/restore";
import { backupsPath } from "@sampan/registry/schema";
import type { Image } from "../features/images.ts";
import { pick } from "../workloads/artifacts/manifests.ts";
import { Database } from "./database.ts";
import { type Installation, type RegistryName, registryNames } from "./installation.ts";
import type { Users } from "./users.ts";

type Stores = Pick<Installation, "database" | "blobs">;
type Location = StoreLocation["directory"];

interface Kind {
  readonly name: string;
  readonly isBackup?: true;
  /** Where the copy's location differs from the original's. */
  readonly at: Partial<Location>;
  /** Nothing in the copy shows that it is one, so the original must run. */
  readonly needsOriginal?: true;
}

const production: Location = {
  fingerprint: "database",
  store: "db",
  deployment: ["production"],
  marks: { cluster: ["production"] },
};
const kinds: readonly Kind[] = [
  { name: "a backup restored in place", isBackup: true, at: {} },
  { name: "a dump", at: { fingerprint: "another database" } },
  { name: "a snapshot at another address", at: { store: "staging-db" } },
  { name: "a snapshot in another deployment", at: { deployment: ["staging"] } },
  { name: "a snapshot in another cluster", at: { marks: { cluster: ["staging"] } } },
  { name: "a snapshot at the same location", at: {}, needsOriginal: true },
];

/** Long enough for several attempts to replace a tag. */
const watchMs = 40_000;

export async function startCopy(users: Users): Promise<void> {
  const { env, installation, problems } = users;
  const replica = installation.client("replica");
  const has = (tag: string, image: Image): Promise<boolean> =>
    replica.serves("HEAD", `manifests/${tag}`, image.digest);
  const awaitReplica = (tag: string, image: Image): Promise<void> =>
    users.awaitNone(async () =>
      (await has(tag, image)) ? [] : [`the replica lacks ${tag}@${image.digest}`],
    );

  // The second start is that of a rescheduled pod, which must go on replacing tags.
  for (const host of ["former-pod", "registry-a"]) {
    await arrive(installation, installation.database, host, production);
  }
  const doomed = await users.push();
  const kept = await users.work();
  await users.awaitEffects();
  await awaitReplica(doomed.name, doomed);
  await awaitReplica("latest", kept);

  // The copy has its own blobs, and the image that it pushes shares none with the original's.
  const kind = pick(env.random, kinds);
  assert(kind !== undefined, "there are kinds of copies");
  const { process, disclosure } = installation.database;
  const copy = { database: new Database(process, disclosure), blobs: createMemoryBlobs(env) };
  if (kind.isBackup) await restore(env, installation, copy);
  else await copy.database.start(await installation.database.copy());
  const isStopped = kind.needsOriginal !== true && env.random.int(2) === 0;
  if (isStopped) for (const name of registryNames) await installation.kill(name);
  users.operations.add(`${kind.name} of a ${isStopped ? "stopped" : "running"} original`);
  await arrive(installation, copy.database, "copy", { ...production, ...kind.at });
  installation.start("copy", copy);

  const image = users.newImage();
  const staging = installation.client("copy");
  for (const tag of [image.name, "latest"]) await staging.push(image, tag);
  const deleted = await staging.send("DELETE", `manifests/${doomed.name}`);
  assert(deleted.status === 202, "the copy deletes its tag");
  // A copy that has found its original sends nothing at all.
  if (kind.needsOriginal !== true) await awaitReplica(image.name, image);
  await env.clock.sleep(watchMs);
  const readActs = async (): Promise<[act: string, isDone: boolean][]> => [
    ["overwritten the replica", !(await has("latest", kept))],
    ["deleted at the replica", !(await has(doomed.name, doomed))],
    ["sent a webhook", installation.deliveries.some((body) => body.includes(image.digest))],
    ["allowed the pruning of backups", await allowsPruning(installation, "copy")],
  ];
  for (const [act, isDone] of await readActs()) {
    if (isDone) problems.push(`${kind.name} has ${act} without a confirmation`);
  }
  if (!isStopped) await users.awaitFinding("registry-is-copy", false);

  for (const name of registryNames) await installation.kill(name);
  await installation.api("POST", "system/store/connect", {}, "copy");
  await awaitReplica("latest", image);
  await users.awaitNone(async () =>
    (await readActs()).flatMap(([act, isDone]) =>
      isDone ? [] : `a confirmed copy has not ${act}`,
    ),
  );
}

/** Does what the server does before a registry starts its background work. */
async function arrive(
  installation: Installation,
  database: Database,
  host: string,
  at: Location,
): Promise<void> {
  const { env } = database.process;
  const store = installation.connect(database);
  const location = { ...at, directory: at, isShared: true };
  await judgeStore(env, store, location, { isDisconnected: false });
  const place = placeOf(location, { host, urls: [`http://${host}`], externalUrl: null });
  const connected = { ...env, network: installation.network(env, host) };
  await searchForOriginal(connected, store, { ...location, place });
}

/** Asks as `sampan backup create --keep` does before it deletes older backups. */
async function allowsPruning(installation: Installation, name: RegistryName): Promise<boolean> {
  const call = async (method: string, path: string) =>
    JSON.parse(String((await installation.api(method, path, undefined, name)).body) || "null");
  const backups = backupsPath.replace("/api/v2.0/", "");
  const hold = `${backups}/${(await call("POST", backups)).id}`;
  const { pruning_waits: reason } = await call("PUT", hold);
  await call("DELETE", hold);
  return reason === undefined;
}

async function restore(
  env: Env,
  original: Installation,
  { database, blobs }: Stores,
): Promise<void> {
  const { entries, timestamp } = await original.database.read(async (snapshot) => ({
    entries: await entriesOf(snapshot, "S"),
    timestamp: snapshot.startTs,
  }));
  const records = entries.map((entry) => ({ type: "record", ...entry }) as const);
  const format = records.find(isFormatRecord);
  assert(format !== undefined, "the original is installed");
  await database.start(createMemoryEngine(database.process.env, {}));
  const store = original.connect(database);
  const { signal } = new AbortController();
  assert((await waitForTimestamp(env, store, { timestamp, signal })) === 0, "the clocks agree");
  const marker = { backup: "b", installation: "i", instance: "copy", directory: "", blobsDone: 0 };
  await beginRestore(store, marker);
  const backup = {
    async *items() {
      yield records;
    },
    readBlob: () => Promise.reject(new Error("the backup lists no blobs")),
  };
  const options = { missingBlobs: new Set<string>(), allowMissingBlobs: false, onProgress() {} };
  await copyBackup({ store, blobs, backup, ...options }, marker, signal);
  await finishRestore(env, store, marker, format.value);
}
