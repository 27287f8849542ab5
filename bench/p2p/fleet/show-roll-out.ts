// Runs a supernode with light nodes and one roll-out, so that its pages can be measured in a browser. The
// arguments are the number of nodes (5000), and the seconds to stay up afterwards (until Ctrl-C by default).

import { existsSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { freeAddress } from "@sampan/env/testing/ports";
import { type Child, launch } from "#harness/command";
import type { Running } from "../../harness/process.ts";
import { joinToken, startSupernode } from "../local-nodes.ts";
import type { Command } from "./light-nodes.ts";
import { serveRegistry } from "./registry.ts";

const [nodes = "5000", seconds] = process.argv.slice(2);
const directory = mkdtempSync(join(tmpdir(), "sampan-fleet-"));
// Thousands of nodes each sync a key file.
const keys = mkdtempSync(join(existsSync("/dev/shm") ? "/dev/shm" : tmpdir(), "sampan-keys-"));
const registry = await serveRegistry();
let supernode: Running | undefined;
let child: Child | undefined;
try {
  const address = await freeAddress();
  supernode = await startSupernode(directory, address);
  const file = join(import.meta.dirname, "light-nodes.js");
  const args = [file, address, joinToken(join(directory, "data")), keys, nodes];
  const light = launch(process.execPath, args, { ipc: true });
  child = light;
  await light.nextMessage();
  const tell = (command: Command): Promise<number> => {
    light.process.send(command);
    return light.nextMessage();
  };
  await tell({ type: "connect", cachedLayers: 0 });
  const image = registry.addImage(20, 1_000_000);
  const failed = await tell({ type: "roll-out", image, transferMs: 3_000 });
  console.log(`${nodes} nodes, ${failed} failed; the origin sent ${registry.served.bytes} bytes`);
  console.log(`${supernode.url}/admin/roll-outs`);
  await new Promise((resolve) => {
    process.once("SIGINT", resolve).once("SIGTERM", resolve);
    if (seconds !== undefined) setTimeout(resolve, 1000 * Number(seconds)).unref();
  });
} finally {
  await child?.kill();
  await supernode?.stop();
  registry.close();
  for (const folder of [directory, keys]) rmSync(folder, { recursive: true, force: true });
}
