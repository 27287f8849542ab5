import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { after, test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type Ended, runScenario } from "./testing/processes.ts";
import { withDirectory } from "./testing/world.ts";

const source = fileURLToPath(new URL("../native/testing/failing-disk.c", import.meta.url));

const buildDirectory = await mkdtemp(join(tmpdir(), "failing-disk-"));
after(() => rm(buildDirectory, { recursive: true }));
const failingDisk = await buildFailingDisk(buildDirectory);

async function buildFailingDisk(directory: string): Promise<string> {
  const library = join(directory, "failing-disk.so");
  const flags = ["-x", "c", "-shared", "-fPIC", "-Wall", "-Wextra", "-o", library];
  // Without the preloads of a sanitized run: the compiler is not what is tested.
  const env = { ...process.env, LD_PRELOAD: "" };
  await promisify(execFile)("g++", [...flags, source, "-ldl"], { env });
  return library;
}

async function runOnFailingDisk(
  scenario: string,
  directory: string,
  bufferWal = true,
): Promise<Ended> {
  const preload = [process.env["LD_PRELOAD"], failingDisk];
  return await runScenario(scenario, directory, {
    environment: {
      LD_PRELOAD: preload.filter((library) => library !== undefined).join(" "),
      BUFFER_WAL: String(bufferWal),
      FAILING_DISK: join(directory, "failing"),
    },
  });
}

function check(scenario: string, code: string, { bufferWal = false } = {}): void {
  const name = bufferWal ? `${scenario} with bufferWal` : scenario;
  test(`${name} is ${code}: refused from there on, until it is opened again`, () =>
    withDirectory(async (directory) => {
      const ended = await runOnFailingDisk(scenario, directory, bufferWal);
      assert.deepEqual(
        ended.findings,
        [
          {
            before: "written",
            failing: [code, code],
            later: code,
            read: "1",
            reopened: "written",
            kept: "1",
          },
        ],
        ended.errors,
      );
    }));
}

check("no space for a write", "disk-full");
check("no space for a synced write", "disk-full");
check("a write that fails", "io");
check("a sync that fails", "io");
check("no space for a write", "disk-full", { bufferWal: true });
check("a sync that fails", "io", { bufferWal: true });

test("while the disk hangs, writes wait and the JavaScript thread does not", () =>
  withDirectory(async (directory) => {
    const { findings, signal } = await runOnFailingDisk("a disk that hangs", directory);
    assert.deepEqual(
      { findings, signal },
      { findings: [{ read: 2000, waited: true, lost: 0 }], signal: null },
    );
  }));

for (const scenario of ["fill memtables", "fill the WAL"]) {
  test(`small writes that ${scenario} never write to the disk on the JavaScript thread`, () =>
    withDirectory(async (directory) => {
      const { findings, signal } = await runOnFailingDisk(scenario, directory);
      assert.deepEqual({ findings, signal }, { findings: [{ someAtOnce: true }], signal: null });
    }));
}

test("a batch that was written at once reaches the WAL without a later write", () =>
  withDirectory(async (directory) => {
    await runScenario("write at once, and be killed when it is in the WAL", directory);
    assert.deepEqual((await runScenario("count", directory)).findings, [1]);
  }));

test("a worker whose reads hang can be ended, and its snapshot is released when they return", () =>
  withDirectory(async (directory) => {
    const ended = await runOnFailingDisk("end a worker whose reads hang", directory);
    assert.deepEqual([ended.code, ended.findings], [0, [3000]], ended.errors);
  }));

test("a process exits with its code although reads hang", () =>
  withDirectory(async (directory) => {
    const ended = await runOnFailingDisk("exit while a worker's reads hang", directory);
    assert.deepEqual([ended.signal, ended.code], [null, 7], ended.errors);
  }));
