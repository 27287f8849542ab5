// `sampan doctor`: lists what is wrong with a server, and mutes findings.

import { parseDuration } from "@sampan/env/parse";
import type { ApiMuteTarget } from "@sampan/registry/schema";
import type { Command } from "commander";
import { connect, type ServerOptions } from "../admin/client/server-client.ts";
import { addServerOptions, loginHelp } from "../admin/client/server-options.ts";
import { CommandFailure } from "../failure.ts";
import { expectParsed, invalidValue, rejectUnused } from "../input.ts";
import { addTlsOptions, type ClusterOptions } from "../kv/cluster.ts";
import { printJson } from "../output.ts";
import { asCalledHere } from "../program-name.ts";
import type { Terminal } from "../terminal.ts";
import type { HealthSource } from "./source.ts";

type SourceOptions = ServerOptions & ClusterOptions;

async function openSource(terminal: Terminal, options: SourceOptions): Promise<HealthSource> {
  if (options.pd !== undefined) {
    const { passwordStdin, url, user } = options;
    rejectUnused({ "--url": url, "--user": user, "--password-stdin": passwordStdin }, "with --pd");
    const { createClusterSource } = await import("../kv/health-source.ts");
    return createClusterSource(terminal, options);
  }
  const { caFile, clientCertificate, clientKey } = options;
  rejectUnused(
    { "--ca-file": caFile, "--client-certificate": clientCertificate, "--client-key": clientKey },
    "without --pd",
  );
  const { createRegistrySource } = await import("./registry-source.ts");
  return createRegistrySource(await connect(terminal, options));
}

function addSourceOptions(command: Command, help: string): void {
  addServerOptions(command);
  command.optionsGroup("Key-value store:");
  command.option(
    "--pd <HOST:PORT,…>",
    "use the cluster with these placement driver (PD) addresses",
  );
  addTlsOptions(command);
  command.addHelpText("after", `${loginHelp}${help}`);
}

export function addDoctor(program: Command, terminal: Terminal): void {
  const doctor: Command = program
    .command("doctor")
    .summary("show what is wrong with a server, and how to fix it")
    .description(
      "Run the health checks of a server, and show each finding with its remedy. Only " +
        "administrators see the server's own findings.",
    )
    .option("--bundle <FILE>", "also write a JSON file for a bug report, without secrets")
    .action(() => examine(terminal, doctor.opts()));
  addSourceOptions(doctor, doctorHelp);

  const addTargetVerb = (name: string, summary: string): Command =>
    doctor
      .command(name)
      .summary(summary)
      .argument("<CHECK>", "the name of the check")
      .argument("[OBJECT]", "the object of one finding; default: all findings of the check");

  const mute: Command = addTargetVerb("mute", "mute findings for a time")
    .description("Mute findings for a time. A muted warning returns if it becomes an error.")
    .requiredOption("--for <DURATION>", "how long, such as 4h or 7d; at most 366d", parseSeconds)
    .requiredOption("--reason <TEXT>", "the reason, which other administrators see")
    .action(() => changeMute(terminal, mute));
  addSourceOptions(mute, muteHelp);

  const unmute: Command = addTargetVerb("unmute", "end a mute")
    .description("End a mute before it expires.")
    .action(() => changeMute(terminal, unmute));
  addSourceOptions(unmute, unmuteHelp);
}

const doctorHelp = `
The exit code is 1 if there is an error that is not muted, and otherwise 0.

Examples:
  sampan doctor
  sampan doctor --bundle report.json
  sampan doctor --pd 10.0.0.5:2379
  sampan doctor --url https://registry.example.com --json`;

const muteHelp = `
Examples:
  sampan doctor mute disk-space --for 3d --reason "a larger disk is ordered"`;

const unmuteHelp = `
Examples:
  sampan doctor unmute disk-space`;

async function examine(
  terminal: Terminal,
  options: SourceOptions & { readonly bundle?: string },
): Promise<void> {
  const source = await openSource(terminal, options);
  const { countFindings, reportText } = await import("./report-text.ts");
  const report = await source.report();
  if (options.json === true) printJson(terminal, report);
  else terminal.out(asCalledHere(reportText(source.name, report), terminal));
  if (options.bundle !== undefined) {
    const { writeBundle } = await import("./bundle.ts");
    await writeBundle(terminal, options.bundle, source, report);
  }
  if (report.status !== "error") return;
  throw new CommandFailure(`${source.name} has ${countFindings(report.findings)}`);
}

async function changeMute(terminal: Terminal, command: Command): Promise<void> {
  // Commander gives the parent command the flags that both have.
  const options = command.optsWithGlobals<SourceOptions & { for?: number; reason?: string }>();
  if ("bundle" in options) throw new CommandFailure(`${command.name()} does not take --bundle`, 2);
  const { for: seconds, reason = "" } = options;
  const [check = "", object] = command.args;
  const target: ApiMuteTarget = { check, ...(object !== undefined && { object }) };
  const source = await openSource(terminal, options);
  const muted = seconds !== undefined;
  await (muted ? source.mute({ ...target, seconds, reason }) : source.unmute(target));
  if (options.json === true) printJson(terminal, { ...target, muted, seconds });
  else terminal.out(`${muted ? "muted" : "unmuted"} ${command.args.join(" ")}\n`);
  if (!muted || object === undefined) return;
  // A mute may come before its finding, as for planned maintenance, but the name may be mistyped.
  const { findings } = await source.report();
  if (findings.some((each) => each.check === check && each.object === object)) return;
  terminal.err(`sampan: warning: ${check} has no finding for ${JSON.stringify(object)} now\n`);
}

const muteMsMax = 366 * 86_400_000;

function parseSeconds(text: string): number {
  const expected = "a duration from 1s to 366d, such as 4h";
  const ms = expectParsed(text, parseDuration(text), expected);
  if (ms < 1_000 || ms > muteMsMax) throw invalidValue(text, "is out of range", expected);
  return Math.round(ms / 1_000);
}
