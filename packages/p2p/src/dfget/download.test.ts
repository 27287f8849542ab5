import assert from "node:assert/strict";
import { createHash, randomBytes } from "node:crypto";
import {
  link,
  mkdir,
  mkdtemp,
  readdir,
  readFile,
  rm,
  stat,
  symlink,
  truncate,
  writeFile,
} from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { err, IoError, ok } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import type { FileSource } from "../files/file-source.ts";
import { createMemoryFileSource } from "../files/memory-file-source.ts";
import { computeDigest, parseFileDigest } from "./digest.ts";
import { type Download, type DownloadDeps, downloadFile } from "./download.ts";
import { stagingPath } from "./staging.ts";
import { createThrottle } from "./throttle.ts";

const real = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
/** Retries do not wait. Checkpoints, which come once a second or less often, keep real time. */
const sleep = (ms: number, signal?: AbortSignal) => real.clock.sleep(ms === 1000 ? ms : 0, signal);
const env = { ...real, clock: { ...real.clock, sleep } };
const url = "https://files.example/a.bin";
const mebibyte = 1024 * 1024;
const large = randomBytes(9 * mebibyte + 5);
const small = large.subarray(0, 300_000);
const otherSmall = large.subarray(1, 300_001);

type Overrides = Partial<Download & DownloadDeps> & { readonly signal?: AbortSignal };

async function setUp(t: TestContext, content: Uint8Array) {
  const folder = await mkdtemp(join(tmpdir(), "sampan-download-"));
  t.after(() => rm(folder, { recursive: true, force: true }));
  const output = join(folder, "a.bin");
  const source = createMemoryFileSource();
  source.put(url, content);
  const notices: string[] = [];
  const run = (given: Overrides = {}) => {
    const all = {
      route: { source, connections: 4 },
      fallback: null,
      acquireLock: async () => ok({ release: async () => {} }),
      throttle: async () => {},
      file: { url, headers: [], filteredQueryParams: [] },
      output,
      overwrite: false,
      digest: null,
      timeoutMs: null,
      observer: { started() {}, received() {}, notice: (text: string) => void notices.push(text) },
      ...given,
    };
    return downloadFile(env, all, all, given.signal ?? new AbortController().signal);
  };
  /** Stops a download after its first chunk, and returns the path of the unfinished data. */
  const interrupt = async (given: Overrides = {}) => {
    const stop = new AbortController();
    await assert.rejects(
      run({ ...given, signal: stop.signal, throttle: async () => stop.abort() }),
    );
    assert.deepEqual(await readdir(folder), [".a.bin.dfget"]);
    const names = await readdir(stagingPath(output));
    return join(stagingPath(output), names.find((name) => name.endsWith(".data")) ?? "");
  };
  const expectSaved = async (expected: Uint8Array) => {
    assert.ok((await readFile(output)).equals(expected));
    assert.deepEqual(await readdir(folder), ["a.bin"]);
  };
  return { folder, output, source, notices, run, interrupt, expectSaved };
}

/** Every read fails after `chunks` chunks. */
function dropping(source: FileSource, chunks: number): FileSource {
  async function* cut(stream: AsyncIterable<Uint8Array>) {
    let count = 0;
    for await (const chunk of stream) {
      if (count++ === chunks) throw new IoError("interrupted", "connection reset");
      yield chunk;
    }
  }
  return {
    stat: source.stat,
    read: async (...args) => {
      const read = await source.read(...args);
      return read.ok ? ok(cut(read.value)) : read;
    },
  };
}

test("a large file is read in parallel ranges, each byte once", async (t) => {
  const { run, source, expectSaved } = await setUp(t, large);
  await run();
  await expectSaved(large);
  assert.deepEqual([source.counts.reads, source.counts.bytes], [3, large.length]);
});

test("an empty file, and one without a size, a version or ranges, are saved", async (t) => {
  const { run, source, expectSaved } = await setUp(t, new Uint8Array());
  await run();
  await expectSaved(new Uint8Array());
  for (const info of [{ bytes: null }, { version: null }, { ranges: false }]) {
    source.put(url, small, info);
    await run({ overwrite: true });
    await expectSaved(small);
  }
});

test("an interrupted download resumes, also with a new signature in its URL", async (t) => {
  const { run, interrupt, source, expectSaved } = await setUp(t, small);
  const signed = (sig: string) => ({
    file: { url: `${url}?sig=${sig}`, headers: [], filteredQueryParams: ["sig"] },
  });
  await interrupt(signed("1"));
  const before = source.counts.bytes;
  const { resumedBytes } = await run(signed("2"));
  await expectSaved(small);
  assert.ok(resumedBytes > 0);
  assert.equal(source.counts.bytes - before, small.length - resumedBytes);
});

test("a download starts over if the version, query or headers differ", async (t) => {
  const { run, interrupt, source, output, expectSaved } = await setUp(t, small);
  const file = { url, headers: [], filteredQueryParams: [] };
  const changes = [
    () => ({ file: { ...file, url: `${url}?v=2` } }),
    () => ({ file: { ...file, headers: [["accept", "text/csv"] as const] } }),
    () => source.put(url, otherSmall),
  ];
  for (const change of changes) {
    await rm(output, { force: true });
    await interrupt();
    assert.equal((await run(change() ?? {})).resumedBytes, 0);
  }
  await expectSaved(otherSmall);
});

test("a damaged record, shortened data and a published file are not resumed from", async (t) => {
  const { run, interrupt, output, folder, expectSaved } = await setUp(t, small);
  const record = (text: string) => (data: string) => writeFile(data.replace(/data$/, "done"), text);
  const damages = [
    ...["", "{}", "[[9,3]]", '[[0,"9"]]', "[[0]]", "[[0,9],[5,20]]"].map(record),
    (data: string) => truncate(data, 10),
    (data: string) => link(data, join(folder, "published")),
  ];
  for (const damage of damages) {
    await damage(await interrupt());
    assert.equal((await run()).resumedBytes, 0);
    await rm(join(folder, "published"), { force: true });
    await expectSaved(small);
    await rm(output);
  }
});

test("a file that changes during the download is read again, at most three times", async (t) => {
  const { run, source, notices, folder, expectSaved } = await setUp(t, small);
  await assert.rejects(run({ throttle: async () => source.put(url, small) }), /each of 3 attempts/);
  assert.deepEqual(await readdir(folder), []);
  notices.length = 0;
  await run({ throttle: async () => void (notices.length === 0 && source.put(url, otherSmall)) });
  assert.equal(notices.length, 1);
  await expectSaved(otherSmall);
});

test("a wrong digest keeps the old output and leaves nothing to resume", async (t) => {
  const { run, output, expectSaved } = await setUp(t, small);
  await writeFile(output, "old");
  const wrong = { algorithm: "sha256", value: "0".repeat(64) };
  await assert.rejects(run({ overwrite: true, digest: wrong }), { code: "digest" });
  await expectSaved(Buffer.from("old"));
  const value = createHash("sha256").update(small).digest("hex");
  await run({ overwrite: true, digest: { ...wrong, value } });
  await expectSaved(small);
});

test("digests are parsed as Dragonfly writes them, with a decimal CRC-32", async () => {
  async function* content() {
    yield* [Buffer.from("1234"), Buffer.from("56789")];
  }
  const value = await computeDigest("crc32", content());
  assert.deepEqual(parseFileDigest(` CRC32:${0xcbf43926}\n`), ok({ algorithm: "crc32", value }));
  for (const text of ["ab", "sha256:ab", "sha3:ab", "crc32:cbf43926", `md5:${"g".repeat(32)}`]) {
    assert.equal(parseFileDigest(text).ok, false, text);
  }
});

test("neither a file that appears meanwhile nor a link is replaced", async (t) => {
  const { run, output, folder } = await setUp(t, small);
  await assert.rejects(run({ throttle: () => writeFile(output, "mine") }), { code: "exists" });
  await symlink(output, join(folder, "link"));
  await assert.rejects(run({ output: join(folder, "link"), overwrite: true }), /not a regular/);
  await assert.rejects(run({ output: join(output, "below") }), /cannot write .*: not a directory/);
  assert.equal(await readFile(output, "utf8"), "mine");
});

test("the directories of an output follow the umask, and its staging is private", async (t) => {
  const { folder, run } = await setUp(t, small);
  const output = join(folder, "new/sub/a.bin");
  const modeOf = async (path: string) => (await stat(path)).mode & 0o777;
  const throttle = async () => assert.equal(await modeOf(stagingPath(output)), 0o700);
  await run({ output, throttle });
  await mkdir(join(folder, "plain"));
  for (const name of ["new", "new/sub"])
    assert.equal(await modeOf(join(folder, name)), await modeOf(join(folder, "plain")));
});

test("a file in the place of a directory is an error of the output", async (t) => {
  const { folder, run } = await setUp(t, small);
  await writeFile(join(folder, "file"), "kept");
  for (const name of ["file/a.bin", "file/sub/a.bin"]) {
    const refused = { code: "output", message: /not a directory/ };
    await assert.rejects(run({ output: join(folder, name) }), refused);
  }
  assert.equal(await readFile(join(folder, "file"), "utf8"), "kept");
});

test("dropped connections are retried for as long as data arrives", async (t) => {
  const { run, source, expectSaved } = await setUp(t, large.subarray(0, mebibyte));
  const route = (chunks: number) => ({ source: dropping(source, chunks), connections: 4 });
  await assert.rejects(run({ route: route(0) }), /connection reset/);
  assert.equal(source.counts.reads, 5);
  await run({ route: route(1) });
  await expectSaved(large.subarray(0, mebibyte));
});

test("a source that allows one connection gets all ranges asked on that one", async (t) => {
  const { run, source, expectSaved } = await setUp(t, large);
  let isBusy = false;
  async function* held(stream: AsyncIterable<Uint8Array>) {
    yield* stream;
    isBusy = false;
  }
  const read: FileSource["read"] = async (...args) => {
    if (isBusy) return err({ status: 503, challenge: null, message: "too many connections" });
    isBusy = true;
    const found = await source.read(...args);
    return found.ok ? ok(held(found.value)) : found;
  };
  await run({ route: { source: { stat: source.stat, read }, connections: 4 } });
  await expectSaved(large);
});

test("the fallback takes over after a network failure, but not after a refusal", async (t) => {
  const { run, source, expectSaved } = await setUp(t, small);
  const fallback = { source, connections: 1 };
  const stat = async () => err({ status: 502, challenge: null, message: "not allowed" });
  const refusing = { source: { ...source, stat }, connections: 1 };
  await assert.rejects(run({ route: refusing, fallback }), /not allowed/);
  await run({ route: { source: dropping(source, 0), connections: 1 }, fallback });
  await expectSaved(small);
});

test("the time limit ends a download that waits", async (t) => {
  const { run } = await setUp(t, small);
  const throttle = (_: number, signal: AbortSignal) => real.clock.sleep(600_000, signal);
  await assert.rejects(run({ timeoutMs: 1, throttle }), { code: "timeout" });
});

test("the throttle waits for the time that the bytes take at its rate", async () => {
  let now = 1000;
  const clock = {
    ...real.clock,
    monotonic: () => now,
    sleep: async (ms: number) => {
      now += ms;
    },
  };
  const throttle = createThrottle(clock, 1000);
  for (let count = 0; count < 10; count++) await throttle(500, new AbortController().signal);
  // The first 100 ms are a burst.
  assert.equal(now - 1000, 4900);
});

test("announced waits use no attempts, however many there are", async (t) => {
  const { run, source, notices, expectSaved } = await setUp(t, large);
  const limit = err({ status: 429, challenge: null, message: "limit", retryAfterMs: 55_000 });
  const left = { stats: 10, reads: 10 };
  const limited: FileSource = {
    stat: async (...request) => (left.stats-- > 0 ? limit : source.stat(...request)),
    read: async (...request) => (left.reads-- > 0 ? limit : source.read(...request)),
  };
  await run({ route: { source: limited, connections: 4 } });
  await expectSaved(large);
  assert.equal(notices[0], "limit; the source asks for a wait of 55 s; waiting");
});
