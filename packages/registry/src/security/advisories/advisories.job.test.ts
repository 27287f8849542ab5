import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import test from "node:test";
import { setImmediate } from "node:timers/promises";
import { type Env, IoError, ok as success } from "@sampan/env";
import { Mutex } from "@sampan/env/async";
import type { Snapshot, Store } from "@sampan/kv/txn";
import { osvRecord, type TestRecord, writeFeed, zipOf } from "@sampan/scanner/testing";
import { withAuth } from "../../access/auth/testing/auth-world.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { json } from "../../base/meta/table.ts";
import { listIds } from "../../base/meta/table-scans.ts";
import { damageAndRepair } from "../../content/damage/testing/repairing.ts";
import { type Advisories, type AdvisoryOptions, createAdvisories } from "./advisories.job.ts";
import {
  readAdvisories,
  readChangedKeys,
  readCoverage,
  readFeedRevision,
} from "./advisories.store.ts";
import { readContents } from "./advisory-writes.store.ts";
import { requestUpdate, type UpdateState } from "./schedule.core.ts";
import {
  advisoryHeads,
  advisoryNames,
  advisoryOutlines,
  affectedEntries,
  feedContents,
  feedRevision,
  staleEcosystems,
} from "./tables.store.ts";
import { changeUpdateState, listUpdateStates, writeWithLease } from "./update-state.store.ts";

/** Runs the service's loop until a scan that needs the ecosystems could go on. */
async function load(
  env: Env,
  advisories: Advisories,
  ecosystems: readonly string[],
): Promise<void> {
  const stop = new AbortController();
  const sinceMs = Date.now();
  const running = runLoops(env, [advisories.loop], stop.signal);
  try {
    while ((await advisories.requestLoads(ecosystems, sinceMs)).length > 0) await setImmediate();
  } finally {
    stop.abort();
    await running;
  }
}

function flaw(id: string, name: string, fields: Record<string, unknown> = {}): TestRecord {
  return osvRecord({ id, ecosystem: "npm", name, fixed: "2.0.0", fields });
}

interface World {
  readonly env: Env;
  readonly store: Store;
  readonly directory: string;
  /** Returns the service of another registry process. */
  start(options?: AdvisoryOptions, store?: Store): Advisories;
  /** Has the background loop update npm, and returns the resulting state. */
  update(options?: AdvisoryOptions): Promise<UpdateState | undefined>;
  read<T>(body: (reader: Snapshot) => Promise<T>): Promise<T>;
  idsOf(name: string): Promise<string[]>;
}

function check(sentence: string, body: (world: World) => Promise<void>): void {
  test(sentence, async (context) => {
    const directory = await mkdtemp(join(tmpdir(), "sampan-feed-test-"));
    context.after(() => rm(directory, { recursive: true }));
    await withAuth(async ({ env, store }) => {
      const read: World["read"] = (look) => withSnapshot(store, look);
      const start: World["start"] = (options, own = store) =>
        createAdvisories(env, { store: own }, { advisoryFeed: directory, ...options });
      const update: World["update"] = async (options) => {
        await changeUpdateState(store, "npm", (state) => requestUpdate(state, false));
        const advisories = start(options);
        const stop = new AbortController();
        advisories.onUpdate(() => stop.abort());
        await runLoops(env, [advisories.loop], stop.signal);
        return (await read(listUpdateStates)).get("npm");
      };
      const idsOf = async (name: string) => {
        const found = await read((reader) => readAdvisories(reader, [`npm|${name}`]));
        return [...found.values()].flat().map(({ id }) => id);
      };
      await body({ env, store, directory, start, update, read, idsOf });
    });
  });
}

for (const part of ["archive", "records"] as const) {
  check(`a directory with only ${part} is loaded and then followed`, async (world) => {
    const kept = flaw("GHSA-1", "kept", { aliases: ["CVE-2024-0001"] });
    await writeFeed(world.directory, { npm: [kept, flaw("GHSA-2", "gone")] }, [part]);
    await load(world.env, world.start(), ["npm"]);
    const range = advisoryNames.range({ name: "CVE-2024-0001" });
    equal((await world.read((reader) => listIds(reader, advisoryNames, range)))[0]?.id, "GHSA-1");
    const revision = await world.read(readFeedRevision);

    await writeFeed(world.directory, { npm: [kept, flaw("GHSA-3", "added")] }, [part]);
    equal((await world.update())?.failure, null);
    deepEqual(await world.idsOf("gone"), []);
    deepEqual(await world.idsOf("added"), ["GHSA-3"]);
    const changed = await world.read((reader) => readChangedKeys(reader, revision));
    deepEqual(changed, new Set(["npm|added", "npm|gone"]));
  });
}

check("two processes download once, and an update gets only changed records", async (world) => {
  const requests: string[] = [];
  const server = createServer(async ({ method, url = "" }, response) => {
    if (method === "GET") requests.push(url);
    const body = await readFile(join(world.directory, url)).catch(() => null);
    response.writeHead(body === null ? 404 : 200).end(body);
  });
  await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
  const spoolDirectory = join(world.directory, "tmp");
  const advisoryFeed = `http://127.0.0.1:${(server.address() as AddressInfo).port}`;
  const options = { advisoryFeed, spoolDirectory };
  try {
    const old = flaw("GHSA-1", "a");
    await writeFeed(world.directory, { npm: [old, flaw("GHSA-2", "a")] });
    await Promise.all([1, 2].map(() => load(world.env, world.start(options), ["npm"])));
    equal(requests.splice(0).filter((url) => url.endsWith("all.zip")).length, 1);

    const later = "2024-02-01T00:00:00Z";
    const withdrawn = flaw("GHSA-2", "a", { modified: later, withdrawn: later });
    const late = flaw("GHSA-3", "a", { modified: "2023-12-31T23:00:00Z" });
    await writeFeed(world.directory, { npm: [old, withdrawn, late] });
    await world.update(options);
    deepEqual(requests.sort(), [
      "/modified_id.csv",
      "/npm/GHSA-2.json",
      "/npm/GHSA-3.json",
      "/npm/modified_id.csv",
    ]);
    deepEqual(await readdir(spoolDirectory), []);
  } finally {
    server.closeAllConnections();
    await new Promise((resolve) => server.close(resolve));
  }
  match((await world.update(options))?.failure?.message ?? "", /npm advisories.*ECONNREFUSED/);
  await rejects(load(world.env, world.start(options), ["Go"]), { name: "ScanError" });
  deepEqual(await world.idsOf("a"), ["GHSA-1", "GHSA-3"]);
});

check("a damaged archive gives an error and changes nothing", async (world) => {
  await writeFeed(world.directory, { npm: [flaw("GHSA-1", "a")] }, ["archive"]);
  await load(world.env, world.start(), ["npm"]);
  const good = ["GHSA-2.json", JSON.stringify(flaw("GHSA-2", "a"))] as const;
  const garbage = Array.from({ length: 101 }, (_, index) => [`${index}.json`, "{"] as const);
  const whole = await zipOf([good], { compress: false });
  const cases: readonly (readonly [Buffer, RegExp])[] = [
    [whole.subarray(0, -30), /all\.zip is damaged or truncated/],
    [Buffer.from(whole.toString("latin1").replace("2.0.0", "3.0.0"), "latin1"), /checksum/],
    [await zipOf([good, ...garbage]), /101 of its records cannot be used, such as 0: .* JSON/],
    [await zipOf([]), /no records/],
  ];
  for (const [bytes, message] of cases) {
    await writeFile(join(world.directory, "npm", "all.zip"), bytes);
    match((await world.update())?.failure?.message ?? "", message);
    deepEqual(await world.idsOf("a"), ["GHSA-1"]);
  }
});

check("odd records are skipped and counted, and keep their stored state", async (world) => {
  await writeFeed(world.directory, { npm: [flaw("GHSA-1", "a"), flaw("GHSA-2", "a")] }, [
    "archive",
  ]);
  await world.update();
  const file = (name: string, record: object) => [`${name}.json`, JSON.stringify(record)] as const;
  const affected = [{ package: { ecosystem: "npm", name: "a" }, ranges: [{ type: "NEW" }] }];
  const archive = await zipOf([
    ["GHSA-1.json", "{"],
    file("GHSA-2", flaw("GHSA-2", "a", { affected })),
    file("xx/x", flaw("SU-403 Forbidden-1", "b")),
    file("slash", flaw("../é", "b")),
    file("undated", flaw("GHSA-3", "b", { modified: "yesterday" })),
    ["mark.json", `\uFEFF${JSON.stringify(flaw("GHSA-4", "b"))}`],
    file("twice", flaw("GHSA-4", "c")),
    file("zero\0", flaw("GHSA-\0", "c")),
    file("long", flaw("G".repeat(129), "c")),
    file("name", flaw("GHSA-5", "c\0")),
    ["null.json", "null"],
  ]);
  const escaping = Buffer.from(archive.toString("latin1").replaceAll("xx/x", "../x"), "latin1");
  await writeFile(join(world.directory, "npm", "all.zip"), escaping);
  const state = await world.update();
  deepEqual([state?.failure, state?.skipped], [null, 7]);
  equal(state?.skippedExamples?.[1], "GHSA-2: it has a version range of an unknown type");
  deepEqual(await world.idsOf("a"), ["GHSA-1", "GHSA-2"]);
  deepEqual(await world.idsOf("b"), ["../é", "GHSA-3", "GHSA-4", "SU-403 Forbidden-1"]);
  deepEqual(await world.idsOf("c"), []);
});

check("records of an older format stay in force until they are converted again", async (world) => {
  await writeFeed(world.directory, { npm: [flaw("GHSA-1", "a")] });
  await world.update();
  const contents = await readContents(world.store, "npm");
  await world.store.transact(async (transaction) => {
    const position = { ...contents.position, recordFormat: undefined };
    const outline = { hash: "old", modifiedMs: 1, keys: ["npm|a"], names: [], releases: ["npm"] };
    transaction.put(feedContents.key("npm"), json().encode({ ...contents, position }));
    advisoryOutlines.put(transaction, { ecosystem: "npm", id: "GHSA-1" }, outline);
    return success(null);
  });
  for (const advisoryFeed of [null, join(world.directory, "unreachable")]) {
    if (advisoryFeed !== null) ok((await world.update({ advisoryFeed }))?.failure);
    deepEqual(await world.start({ advisoryFeed }).requestLoads(["npm"], 0), []);
    deepEqual(await world.idsOf("a"), ["GHSA-1"]);
  }
  const revision = await world.read(readFeedRevision);
  await world.update();
  const { position } = await readContents(world.store, "npm");
  deepEqual([position?.format, position?.recordFormat], [1, 2]);
  deepEqual(await world.read((reader) => readChangedKeys(reader, revision)), new Set(["npm|a"]));
});

check("a scan does not wait again for an optional ecosystem that failed slowly", async (world) => {
  const failure = { token: "t", message: "timed out", isMissing: false, startMs: 0, endMs: 30_000 };
  await changeUpdateState(world.store, "npm", (state) => ({ ...state, failure }));
  const advisories = world.start();
  deepEqual(await advisories.requestLoads(["npm"], Date.now(), ["npm"]), []);
  equal((await advisories.requestLoads(["npm"], Date.now())).length, 1);
});

check("an interrupted first load is invisible, and a huge advisory is stored", async (world) => {
  const affected = Array.from({ length: 5_100 }, (_, index) => ({
    package: { ecosystem: "npm", name: `p${index}` },
    versions: ["1.0.0"],
  }));
  await writeFeed(world.directory, { npm: [flaw("GHSA-1", "", { affected })] }, ["archive"]);
  let transactions = 0;
  const failing: Store = {
    snapshot: (at) => world.store.snapshot(at),
    outlive: () => world.store.outlive(),
    close: () => world.store.close(),
    async transact(body) {
      transactions += 1;
      if (transactions === 5) throw new IoError("disk-full", "the disk is full");
      return world.store.transact(body);
    },
  };
  // A lease renewal may get the error instead, and the load then succeeds.
  const loading = load(world.env, world.start({}, failing), ["npm"]);
  const isLoaded = await loading.then(Boolean, () => false);
  deepEqual(await world.idsOf("p0"), isLoaded ? ["GHSA-1"] : []);
  await world.update();
  const stored = await world.read(async (reader) => {
    const of = { ecosystem: "npm", id: "GHSA-1" };
    const lookups = (await advisoryOutlines.get(reader, of))?.keys ?? [];
    return affectedEntries.getMany(
      reader,
      lookups.map((lookup) => ({ ...of, lookup })),
    );
  });
  equal(stored.flatMap((entry) => entry?.affected ?? []).length, 5_100);
});

check("an ecosystem that cannot be loaded is returned with the reason", async (world) => {
  await writeFeed(world.directory, { npm: [flaw("GHSA-1", "a")] });
  const off = world.start({ advisoryFeed: null });
  deepEqual(await off.requestLoads(["npm"], 0), []);
  match(off.whyNotLoaded("npm"), /feed is off/);
  const on = world.start();
  await load(world.env, on, ["npm", "Go", "Wolfi"]);
  match(
    (await world.read(listUpdateStates)).get("Go")?.failure?.message ?? "",
    /has no records for Go/,
  );
  match(on.whyNotLoaded("Wolfi"), /advisoryOptIn/);
  deepEqual(await world.idsOf("a"), ["GHSA-1"]);
});

check("the lease of a dead process is taken over, and it can no longer write", async (world) => {
  await writeFeed(world.directory, { npm: [flaw("GHSA-1", "a")] });
  const running = { token: "dead", renewedMs: 0, isFull: false, progress: null };
  await changeUpdateState(world.store, "npm", (state) => ({ ...state, running }));
  await load(world.env, world.start(), ["npm"]);
  ok((await world.idsOf("a")).includes("GHSA-1"));
  const lease = { ecosystem: "npm", token: "dead", turns: new Mutex() };
  await rejects(
    writeWithLease(world.store, lease, async () => {}),
    { code: "lease-lost" },
  );
});

check("a repair hides no advisory, and the next update restores it", async (world) => {
  await writeFeed(world.directory, { npm: [flaw("GHSA-1", "a")] });
  await world.update();
  const read = () => world.read((reader) => readAdvisories(reader, ["npm|a"]));
  const sound = await read();
  const of = { lookup: "npm|a", ecosystem: "npm", id: "GHSA-1" };
  for (const key of [
    advisoryHeads.key(of),
    affectedEntries.key(of),
    feedContents.key("npm"),
    staleEcosystems.key(null),
    feedRevision.key(null),
    advisoryOutlines.key(of),
  ]) {
    const revision = await world.read(readFeedRevision);
    await damageAndRepair(world.store, key);
    equal(await world.read(readFeedRevision), revision);
    deepEqual(await world.idsOf("a"), ["GHSA-1"]);
    await world.update();
    deepEqual(await read(), sound);
    deepEqual((await world.read(readCoverage)).stale, {});
  }
});
