// `npm run sim -- swarm`: simulates one roll-out with the production mesh in every node. Exits with 1
// if an agent did not get the correct image or had too many links, and with 2 for a usage error.

import { writeFileSync } from "node:fs";
import { replayComment } from "../report.ts";
import { parseSwarmCommand, swarmUsage } from "./options.ts";
import type { Outcome } from "./outcome.ts";
import { type Progress, playSwarm } from "./play.ts";
import type { SwarmSettings } from "./settings.ts";

export function swarmMain(args: readonly string[], commit: string): number {
  const command = parseSwarmCommand(args);
  if (command.type === "help") {
    console.log(swarmUsage());
    return 0;
  }
  if (command.type === "wrong") {
    console.error(`${command.why}\n\n${swarmUsage()}`);
    return 2;
  }
  const { settings, json } = command;
  const startedMs = performance.now();
  const outcome = playSwarm(settings, (progress) => console.log(renderProgress(progress)));
  const wallSeconds = Math.round((performance.now() - startedMs) / 1000);
  console.log(renderOutcome(settings, outcome));
  if (json !== null) {
    const result = { simulation: "swarm", commit, node: process.version, wallSeconds };
    writeFileSync(json, `${JSON.stringify({ ...result, settings, outcome }, null, 2)}\n`);
  }
  if (outcome.problems.length === 0) return 0;
  const line = `npm run sim -- swarm ${args.join(" ")}   ${replayComment(commit)}`;
  console.error([...outcome.problems, `replay it with: ${line}`].join("\n"));
  return 1;
}

function renderProgress({ now, complete, missing }: Progress): string {
  return `${seconds(now)}  ${complete} complete, ${missing} incomplete`;
}

export function renderOutcome(
  { nodes, slow, pieceBytes }: SwarmSettings,
  outcome: Outcome,
): string {
  const { boundMs, slowestMs, p50Ms, p99Ms } = outcome;
  const beside = (ms: number) => `${seconds(ms)}  ${(ms / boundMs).toFixed(3)} × the bound`;
  const rows: readonly (readonly [string, string])[] = [
    [
      "pieces",
      pieceBytes ? `${pieceBytes} bytes, instead of the product's size` : "as in the product",
    ],
    ["bound", seconds(boundMs)],
    ["slowest", beside(slowestMs)],
    ["p99", beside(p99Ms)],
    ["p50", beside(p50Ms)],
    ["first byte", `${seconds(outcome.firstByteP99Ms)}  p99`],
    ...(slow === 0
      ? []
      : [["fast agents", `${outcome.fastRatio.toFixed(3)} × their link`] as const]),
    ["finished", `${outcome.finished} of ${nodes}, ${outcome.killed} killed`],
    ["links", `at most ${outcome.linksMax} for an agent`],
    ["source", `${outcome.sourceCopies.toFixed(3)} copies`],
    ["cross-zone", `${outcome.farCopiesPerZone.toFixed(2)} copies into each zone`],
    ["fairness", `${outcome.fairness.toFixed(3)} (Jain, of bytes sent)`],
    ["duplicates", `${(100 * outcome.duplicates).toFixed(2)} %`],
    ["banned", `${outcome.wronglyBanned} honest agents`],
  ];
  return rows.map(([name, value]) => `${name.padEnd(12)}${value}`).join("\n");
}

function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(2)} s`.padStart(9);
}
