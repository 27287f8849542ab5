// A store whose disk is full accepts deletes, frees their space and accepts writes again.

import assert from "node:assert/strict";
import { randomBytes } from "node:crypto";
import { mkdtemp, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { errorCode } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { freePort } from "@sampan/env/testing/ports";
import { createGrpcTransport, openClient } from "@sampan/kv/client";
import { launch, tryRunSync } from "../harness/command.ts";
import { root } from "../harness/root.ts";
import { waitFor } from "../harness/wait.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const program = join(root, "packages/cli/bin/sampan.cjs");

/** The arguments of `unshare` that run a command with a small disk of its own at `directory`. */
function onSmallDisk(directory: string, command: readonly string[]): string[] {
  const script = 'mount -t tmpfs -o size=256m tmpfs "$0" && exec "$@"';
  return ["--map-root-user", "--mount", "sh", "-c", script, directory, ...command];
}

const canMount = tryRunSync("unshare", onSmallDisk(tmpdir(), ["true"])).code === 0;
const options = { skip: !canMount && "cannot mount a tmpfs in a namespace", timeout: 300_000 };

test(
  "kv: writes resume on a full disk after half the keys are deleted",
  options,
  async (context) => {
    const directory = await mkdtemp(join(tmpdir(), "sampan-full-"));
    const pd = `127.0.0.1:${await freePort()}`;
    const ports = ["--pd-listen", pd, "--store-listen", "127.0.0.1:0", "--status-listen", "off"];
    const command = [
      process.execPath,
      program,
      "kv",
      "up",
      "--data",
      join(directory, "kv"),
      ...ports,
    ];
    const node = launch("unshare", onSmallDisk(directory, command), { stderr: "inherit" });
    context.after(async () => {
      await node.kill();
      await rm(directory, { recursive: true });
    });
    const transport = createGrpcTransport();
    // A write can stall for long on a loaded machine while RocksDB flushes and compacts.
    const settings = { endpoints: [pd], retryTimeoutMs: 120_000 };
    const client = await openClient(env, { transport }, settings);
    context.after(() => client.close());

    const keys: string[] = [];
    /** Writes 1 MiB. Returns false if the disk is full. */
    const write = async (): Promise<boolean> => {
      const names = Array.from({ length: 16 }, (_, at) => `k${1_000_000 + keys.length + at}`);
      try {
        await client.raw.batchPut(names.map((name) => [name, randomBytes(65_536)]));
      } catch (error) {
        if (errorCode(error) === "disk-full") return false;
        throw error;
      }
      keys.push(...names);
      return true;
    };
    while (await write());
    const filled = keys.length;
    assert.ok(filled > 150 * 16, `${filled} keys`);

    await client.raw.batchDelete(keys.filter((_, at) => at % 2 === 1));
    while (keys.length < filled + 40 * 16) {
      await waitFor("free space", write, {
        timeoutMs: options.timeout,
        pollMs: 200,
        signal: context.signal,
      });
    }
    assert.equal((await client.raw.get("k1000000"))?.length, 65_536);
    assert.equal(await client.raw.get("k1000001"), null);
  },
);
