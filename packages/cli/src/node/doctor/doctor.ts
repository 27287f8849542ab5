// `sampan agent doctor`: checks each step of a pull, from the container runtime to the other nodes.

import type { Command } from "commander";
import { CommandFailure } from "../../failure.ts";
import { printJson } from "../../output.ts";
import { asCalledHere } from "../../program-name.ts";
import type { Terminal } from "../../terminal.ts";
import { parseAdminAddress } from "../admin-port.ts";
import { addRuntimeOptions, runtimeArgument } from "../setup.ts";
import type { DoctorOptions, Line } from "./steps.ts";

export function addDoctor(agent: Command, terminal: Terminal): void {
  const doctor = agent
    .command("doctor")
    .addArgument(
      runtimeArgument("[ENGINE]", "the container runtime to check; default: any that is installed"),
    )
    .summary("check that images are pulled through the agent")
    .description(
      "Check each step of a pull, from the container runtime to the other nodes. A failed " +
        "check shows its cause and remedy.",
    )
    .option("--image <IMAGE>", "test-pull one layer of this image and show where it came from")
    .option(
      "--admin <HOST:PORT>",
      "address of the agent's admin port",
      parseAdminAddress,
      "127.0.0.1:4002",
    )
    .option("--json", "print JSON")
    .addHelpText("after", examples)
    .action((runtime: string | undefined, options: DoctorOptions) =>
      examine(terminal, runtime ?? null, options),
    );
  addRuntimeOptions(doctor);
}

const examples = `
Each runtime that is set up is asked to pull a digest that does not exist, and
the request must reach the agent. No image is added or removed. If the runtime
cannot be used, for example without root, the result is "not verified".

The exit code is 1 if a check fails, and 0 otherwise.

Examples:
  sampan agent doctor
  sampan agent doctor containerd --image docker.io/library/alpine:3`;

async function examine(
  terminal: Terminal,
  runtime: string | null,
  options: DoctorOptions,
): Promise<void> {
  const { createNodeClock } = await import("@sampan/env/node");
  const { examineNode } = await import("./doctor.health.ts");
  const findings = await examineNode(createNodeClock(), { terminal, runtime, options });
  const good = findings.every((finding) => finding.good !== false);
  const verified = findings.some((finding) => finding.verified === true);
  if (options.json === true) printJson(terminal, { good, verified, findings });
  else {
    for (const each of findings) terminal.out(asCalledHere(line(each), terminal));
  }
  if (good) return;
  const failed = findings.filter((finding) => finding.good === false).length;
  throw new CommandFailure(`${failed} of ${findings.length} checks failed`);
}

function line({ check, good, next, says }: Line): string {
  const mark = good === null ? "-   " : good ? "ok  " : "FAIL";
  const then = next === undefined ? "" : `${" ".repeat(17)}${next}\n`;
  return `${mark} ${check.padEnd(12)}${says}\n${then}`;
}
