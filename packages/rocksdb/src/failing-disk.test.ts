import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { join } from "node:path";
import { test } from "node:test";
import { fileURLToPath } from "node:url";
import { promisify } from "node:util";
import { type Ended, runScenario } from "./testing/processes.ts";
import { withDirectory } from "./testing/world.ts";

const source = fileURLToPath(new URL("../native/testing/failing-disk.c", import.meta.url));

async function buildFailingDisk(directory: string): Promise<string> {
  const library = join(directory, "failing-disk.so");
  const flags = ["-x", "c", "-shared", "-fPIC", "-Wall", "-Wextra", "-o", library];
  // Without the preloads of a sanitized run: the compiler is not what is tested.
  const env = { ...process.env, LD_PRELOAD: "" };
  await promisify(execFile)("g++", [...flags, source, "-ldl"], { env });
  return library;
}

async function runOnFailingDisk(scenario: string, directory: string): Promise<Ended> {
  const preload = [process.env["LD_PRELOAD"], await buildFailingDisk(directory)];
  return runScenario(scenario, directory, {
    environment: {
      LD_PRELOAD: preload.filter((library) => library !== undefined).join(" "),
      FAILING_DISK: join(directory, "failing"),
    },
  });
}

function check(scenario: string, code: string): void {
  test(`${scenario} is ${code}: refused from there on, until it is opened again`, () =>
    withDirectory(async (directory) => {
      const ended = await runOnFailingDisk(scenario, directory);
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
