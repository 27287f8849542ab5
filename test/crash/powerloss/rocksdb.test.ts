// Tests RocksDB under power loss, through the addon. A prefix of the batches must remain, each
// complete in all column families, including every acknowledged one. Also checks against strace
// that the library intercepts every call of RocksDB and libuv that changes files.

import assert from "node:assert/strict";
import { existsSync, mkdirSync, mkdtempSync, readFileSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, normalize } from "node:path";
import { test } from "node:test";
import { createSimulatedRandom } from "@sampan/env/simulated";
import { open } from "@sampan/rocksdb";
import { launch, tryRunSync } from "../../harness/command.ts";
import { root } from "../../harness/root.ts";
import { parseJournal } from "./journal.ts";
import { isPowerLossSupported, type PowerLossPaths, powerLossEnvironment } from "./library.ts";
import { preparePowerLoss, restorePowerLoss, seededChoice } from "./restore.ts";

const skip = isPowerLossSupported() ? false : "needs Linux and a C compiler";
const hasStrace = tryRunSync("strace", ["-qq", "true"]).code === 0;
const families = ["default", "write"];

const tracedCalls = [
  ...[
    "open",
    "openat",
    "creat",
    "write",
    "pwrite64",
    "writev",
    "pwritev",
    "ftruncate",
    "fallocate",
  ],
  ...["fsync", "fdatasync", "rename", "renameat", "renameat2", "unlink", "unlinkat", "linkat"],
  ...["mkdir", "mkdirat"],
];
const callsNotModelled = [
  ...["pwritev2", "truncate", "copy_file_range", "sendfile", "splice", "syncfs", "sync", "msync"],
  ...["link", "rmdir", "symlink", "symlinkat", "mknod", "mknodat", "io_uring_enter"],
];

/**
 * Writes numbered rows to both column families. It syncs one in `syncEvery`, and then prints its number.
 * Most of the others only reach the WAL's buffer.
 */
const writerOf = (syncEvery: number): string => `
  import { encodeBatch, open } from "@sampan/rocksdb";
  const [path, from, until] = process.argv.slice(1);
  const database = await open({
    path, families: ${JSON.stringify(families)}, createIfMissing: true,
    writeBufferBytes: ${syncEvery > 1 ? 524288 : 65536}, bufferWal: ${syncEvery > 1},
  });
  const value = Buffer.alloc(1000, 7);
  for (let row = Number(from); row < Number(until); row += 1) {
    const key = Buffer.alloc(4);
    key.writeUInt32BE(row);
    const puts = [0, 1].map((family) => ({ type: "put", family, key, value }));
    const sync = row % ${syncEvery} === 0;
    await database.write(encodeBatch(puts), { sync });
    if (sync) process.stdout.write(row + "\\n");
  }
  await database.close();
`;

/** The file operations of a blob store, on libuv's threads. */
const blobWriter = `
  import { mkdir, open as openFile, rename, unlink, writeFile } from "node:fs/promises";
  await mkdir(path + "/../blobs");
  const directory = await openFile(path + "/../blobs");
  for (const name of ["a", "b", "c"]) {
    const file = await openFile(path + "/../blobs/" + name, "wx");
    await file.write(value, 0, 1000, 0);
    await file.write(value, 0, 1000, 1000);
    await file.writev([value, value]);
    await file.datasync();
    await file.truncate(100);
    await file.sync();
    await file.close();
    await directory.sync();
  }
  await writeFile(path + "/../blobs/d", value);
  await rename(path + "/../blobs/a", path + "/../blobs/e");
  await unlink(path + "/../blobs/b");
`;

function writerArgs(paths: PowerLossPaths, from: number, until: number, program: string): string[] {
  const node = ["--input-type=module", "-e", program];
  return [...node, join(paths.root, "kv"), String(from), String(until)];
}

async function withPaths(work: (paths: PowerLossPaths) => Promise<void>): Promise<void> {
  const directory = mkdtempSync(join(tmpdir(), "sampan-powerloss-test-"));
  const paths = { root: join(directory, "root"), shadow: join(directory, "shadow") };
  mkdirSync(paths.root);
  preparePowerLoss(paths);
  try {
    await work(paths);
  } finally {
    rmSync(directory, { recursive: true });
  }
}

/** Returns the last row that was acknowledged before the kill, or `from - 1`. */
async function writeUntilKilled(
  paths: PowerLossPaths,
  how: {
    readonly from: number;
    readonly answers: number;
    readonly ignored: readonly string[];
    readonly syncEvery: number;
  },
): Promise<number> {
  const child = launch(
    process.execPath,
    writerArgs(paths, how.from, 1e9, writerOf(how.syncEvery)),
    {
      directory: root,
      environment: powerLossEnvironment(paths, how.ignored),
      stderr: "inherit",
    },
  );
  const newest = () => Number(child.output().split("\n").at(-2));
  await child
    .waitFor("the writes", () => newest() - how.from >= how.answers, { pollMs: 1 })
    .finally(child.kill);
  assert.equal((await child.ended).signal, "SIGKILL");
  return newest();
}

/** Counts the rows, and asserts that they have no gap and agree in both column families. */
async function countRows(paths: PowerLossPaths): Promise<number> {
  const database = await open({ path: join(paths.root, "kv"), families, createIfMissing: true });
  const counts: number[] = [];
  try {
    for (const family of families) {
      const whole = { lower: Buffer.alloc(0), upper: null, reverse: false, snapshot: null };
      const cursor = database.iterate(family, whole);
      let count = 0;
      while (await cursor.next()) {
        assert.equal(cursor.key.readUInt32BE(), count, `a gap in ${family}`);
        count += 1;
      }
      cursor.close();
      counts.push(count);
    }
  } finally {
    // An open database compacts in the background, and would write into a folder being removed.
    await database.close();
  }
  assert.equal(counts[0], counts[1], "the families differ");
  return counts[0] ?? 0;
}

async function rounds(ignored: readonly string[], syncEvery = 1): Promise<void> {
  await withPaths(async (paths) => {
    let from = 0;
    for (let seed = 1; seed <= 6; seed += 1) {
      const random = createSimulatedRandom(seed, "rocksdb");
      const answers = random.int(syncEvery > 1 ? 1000 : 300);
      const newest = await writeUntilKilled(paths, { from, answers, ignored, syncEvery });
      restorePowerLoss(paths, seededChoice(random));
      const rows = await countRows(paths);
      assert.ok(
        rows > newest,
        `seed ${seed}: ${newest + 1} rows were acknowledged, ${rows} are left`,
      );
      from = rows;
      preparePowerLoss(paths);
    }
  });
}

test("RocksDB loses no synced batch in a power failure, and no part of one", { skip }, () =>
  rounds([]),
);

test("with a buffered WAL, a prefix of the batches with every synced one is left", { skip }, () =>
  rounds([], 70),
);

for (const ignored of ["*.log", "kv/", "./"]) {
  test(`without the syncs of ${ignored} batches are lost`, { skip }, async () => {
    await assert.rejects(rounds([ignored]), /rows were acknowledged|a gap|differ|CURRENT|corrupt/i);
  });
}

test("the library sees the calls that strace sees", {
  skip: skip || (hasStrace ? false : "needs strace"),
}, async () => {
  await withPaths(async (paths) => {
    const trace = join(paths.shadow, "..", "trace");
    const calls = [...tracedCalls, ...callsNotModelled].join();
    const environment = Object.entries(powerLossEnvironment(paths));
    const done = tryRunSync(
      "strace",
      [
        ...["-f", "-qq", "-y", "-s", "0", "-o", trace, "-e", `trace=${calls}`],
        ...environment.flatMap(([name, value]) => ["-E", `${name}=${value}`]),
        process.execPath,
        ...writerArgs(paths, 0, 400, writerOf(1) + blobWriter),
      ],
      { directory: root },
    );
    assert.equal(done.code, 0, done.stderr);
    assert.ok(existsSync(join(paths.root, "kv", "CURRENT")));
    assert.deepEqual(seenByLibrary(paths), seenByStrace(trace, paths));
  });
});

interface Seen {
  readonly fileSyncs: number;
  readonly directorySyncs: number;
  /** Names that were opened to be created. */
  readonly created: readonly string[];
  readonly renames: number;
  readonly unlinks: number;
  readonly mkdirs: number;
  readonly writes: number;
  /** The calls that the model does not support. */
  readonly others: readonly string[];
}

function seenByLibrary(paths: PowerLossPaths): Seen {
  const journal = readFileSync(join(paths.shadow, "journal"), "utf8");
  const { changes, writes } = parseJournal(journal);
  const made = changes.filter((change) => !change.failed);
  const count = (verb: string): number => made.filter((change) => change.verb === verb).length;
  const lines = journal.split("\n");
  const created = made.filter((change) => change.verb === "create").map((change) => change.path);
  return {
    fileSyncs: lines.filter((line) => line.startsWith("sync ")).length,
    directorySyncs: lines.filter((line) => line.startsWith("syncdir ")).length,
    created: [...new Set(created)].sort(),
    renames: count("rename"),
    unlinks: count("unlink"),
    mkdirs: count("mkdir"),
    writes,
    others: [],
  };
}

function seenByStrace(trace: string, paths: PowerLossPaths): Seen {
  const inside = `${paths.root}/`;
  const isInside = ({ args }: TracedCall): boolean =>
    args.includes(inside) || args.includes(`${paths.root}>`);
  const calls = parseTrace(readFileSync(trace, "utf8")).filter(isInside);
  const syncs = calls.filter((call) => /^f(data)?sync$/.test(call.name));
  const isDirectory = (call: TracedCall): boolean => /\/(kv|blobs|root)>$/.test(call.args);
  const named = (name: RegExp): TracedCall[] => calls.filter((call) => name.test(call.name));
  const opens = named(/^open(at)?$/).filter((call) => call.args.includes("O_CREAT"));
  const created = opens.map((call) => nameOf(call).slice(inside.length));
  const writes = named(/^p?writev?(64)?$/);
  const known = /^(f(data)?sync|openat|p?writev?(64)?|ftruncate|fallocate|linkat)$/;
  const names = /^(rename(at)?|unlink(at)?|mkdir(at)?)$/;
  return {
    fileSyncs: syncs.filter((call) => !isDirectory(call)).length,
    directorySyncs: syncs.filter(isDirectory).length,
    created: [...new Set(created)].sort(),
    renames: named(/^rename/).length,
    unlinks: named(/^unlink/).length,
    mkdirs: named(/^mkdir/).length,
    writes: writes.length,
    others: calls.filter(({ name }) => !known.test(name) && !names.test(name)).map(String),
  };
}

function nameOf(call: TracedCall): string {
  return normalize(/"([^"]+)"/.exec(call.args)?.[1] ?? "");
}

interface TracedCall {
  readonly name: string;
  readonly args: string;
}

/** Returns the successful calls, joining those that strace split around another thread's lines. */
function parseTrace(text: string): TracedCall[] {
  const unfinished = new Map<string, string>();
  const calls: TracedCall[] = [];
  for (const line of text.split("\n")) {
    const [, thread = "", rest = ""] = /^(\d+)\s+(.*)$/.exec(line) ?? [];
    const start = /^(.*) <unfinished \.\.\.>$/.exec(rest)?.[1];
    if (start !== undefined) {
      unfinished.set(thread, start);
      continue;
    }
    const end = /^<\.\.\. \w+ resumed>(.*)$/.exec(rest)?.[1];
    const whole = end === undefined ? rest : (unfinished.get(thread) ?? "") + end;
    const [, name, args = "", result] = /^(\w+)\((.*)\)\s+= (-?\d+)/.exec(whole) ?? [];
    if (name !== undefined && Number(result) >= 0) calls.push({ name, args });
  }
  return calls;
}
