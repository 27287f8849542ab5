// Runs the scripts in `testdata` against the commands, on an engine with delays.

import { readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { playScripts } from "../../core/testing/play-scripts.ts";
import { parseScript } from "../../core/testing/scenario.ts";
import { createCommandWorld } from "./testing/command-world.ts";

const folder = join(import.meta.dirname, "../../../src/store/transactional/testdata");

/** Core's script runner is synchronous, so all commands run first and it replays their output. */
const worlds: string[][][] = [];
for (const file of readdirSync(folder).filter((name) => name.endsWith(".txt"))) {
  for (const { parts } of parseScript(readFileSync(join(folder, file), "utf8")).scenarios) {
    const run = createCommandWorld();
    const outputs: string[][] = [];
    for (const part of parts) if (part.type === "step") outputs.push(await run(part.step.command));
    worlds.push(outputs);
  }
}

playScripts(folder, () => {
  const outputs = worlds.shift() ?? [];
  return () => outputs.shift() ?? [];
});
