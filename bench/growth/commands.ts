// Makes a call of every command that reads from a registry. A new command joins by itself if it has a
// usual verb and its arguments are named like those of others. Otherwise it is reported as not called.

import { errorMessage } from "@sampan/env";
import { createProgram } from "sampan";
import { createRecordingTerminal } from "#compatibility/terminal";
import { adminPassword } from "../contenders/sampan.ts";
import { type Call, NotCalled } from "./call.ts";
import type { Installation } from "./installation.ts";
import { firstId } from "./routes.ts";
import { cve, member } from "./seed-settings.ts";

type Command = ReturnType<typeof createProgram>;

const readingVerbs = new Set(
  `list show status history log logs search whoami report summary affected executions deliveries jobs
  queues schedules permissions issuers nodes silent pending overview roll-outs get files card
  license`.split(/\s+/),
);

const writing = new Set(["get", "kubernetes report"]);

/** By the argument's name, alone or after the command's first word. */
const values: Readonly<Record<string, string>> = {
  PROJECT: "main",
  REPOSITORY: "main/app",
  ARTIFACT: "main/app:v1",
  IMAGE: "main/app:v1",
  TAG: "main/app:latest",
  MODEL: "main/model:v1",
  TEXT: "multi",
  NAME: "first",
  POLICY: "first",
  ROLE: "name-0",
  ROBOT: "robot$robot-0",
  "user NAME": member,
  "config NAME": "read_only",
};

/** Each text is a call, and replaces the required arguments. */
const variants: Readonly<Record<string, readonly string[]>> = {
  "repository list": ["", "main", "main --wide"],
  "artifact list": ["main/app", "main/app --wide"],
  "artifact show": ["main/app:v1", "main/multi:v1"],
  "scan show": ["main/app:v1", "main/multi:v1"],
  "scan affected": [cve, `${cve} --running`, "--package base"],
  "trash list": ["main", "--projects"],
  "robot list": ["", "--project main"],
  "scanner show": ["name-0"],
  "access report": ["", "--project main"],
};

/** The route that lists the values of an argument named ID. */
const idLists: Readonly<Record<string, string>> = {
  gc: "/system/gc",
  job: "/jobservice/jobs",
  audit: "/system/purgeaudit",
};

export interface CommandTable {
  readonly calls: readonly Call[];
  /** The names of the other commands, by the reason. */
  readonly others: ReadonlyMap<string, readonly string[]>;
}

export function listCommandCalls(): CommandTable {
  const leaves = leavesOf(createProgram(createRecordingTerminal()), []);
  const byReason = Map.groupBy(leaves, ({ words, command }) => {
    if (!readingVerbs.has(words.at(-1) ?? "") || writing.has(words.join(" ")))
      return "its verb is not one that reads";
    const hasServer = command.options.some(({ long }) => long === "--url");
    return hasServer ? "" : "it does not read from a registry";
  });
  const others = [...byReason].filter(([reason]) => reason !== "");
  return {
    calls: (byReason.get("") ?? []).flatMap(callsOf),
    others: new Map(others.map(([why, all]) => [why, all.map(({ words }) => words.join(" "))])),
  };
}

interface Leaf {
  readonly words: readonly string[];
  readonly command: Command;
}

function leavesOf(command: Command, words: readonly string[]): Leaf[] {
  if (command.commands.length === 0) return [{ words, command }];
  return command.commands.flatMap((below) => leavesOf(below, [...words, below.name()]));
}

function callsOf({ words, command }: Leaf): Call[] {
  const [noun = ""] = words;
  const path = words.join(" ");
  const required = command.registeredArguments
    .filter((argument) => argument.required)
    .map((argument) => argument.name())
    .map((name) => values[`${noun} ${name}`] ?? values[name] ?? `<${name}>`);
  return (variants[path] ?? [required.join(" ")]).map((rest) => ({
    name: `${path} ${rest}`.trim(),
    async prepare(on) {
      let line = `${path} ${rest}`;
      const list = line.includes("<ID>") ? idLists[noun] : undefined;
      if (list !== undefined) line = line.replace("<ID>", await firstId(on, list));
      if (line.includes("<")) throw new NotCalled("the installation has no value for its argument");
      const run = prepareCommand(on, line);
      return async () => (await run()).length;
    },
  }));
}

/**
 * Returns a function that runs `sampan LINE` in this process as the administrator, and returns its output.
 * The tree of commands is built beforehand, because that costs more than most commands do.
 */
export function prepareCommand(on: Installation, line: string, input = ""): () => Promise<string> {
  const environment = { SAMPAN_URL: on.url, SAMPAN_PASSWORD: adminPassword };
  const terminal = { ...createRecordingTerminal(environment), readInput: async () => input };
  const program = createProgram(terminal);
  return async () => {
    await program.parseAsync(line.trim().split(" "), { from: "user" }).catch((error: unknown) => {
      throw new NotCalled(errorMessage(error));
    });
    return terminal.stdout.join("");
  };
}
