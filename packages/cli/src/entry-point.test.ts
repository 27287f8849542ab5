import { deepEqual, ok } from "node:assert/strict";
import { test } from "node:test";
import type { Command } from "commander";
import { loneCommands } from "./entry-point.ts";
import { createProgram } from "./main.ts";
import { buildProgram } from "./program.ts";
import type { Terminal } from "./terminal.ts";

const terminal = { environment: {} } as Terminal;

function describe(command: Command): unknown[] {
  const flags = command.options.map((option) => option.flags);
  return [command.helpInformation(), command.aliases(), flags, command.commands.map(describe)];
}

test("a command that is loaded alone has the same subcommands, flags and help", async () => {
  const whole = createProgram(terminal);
  for (const [word, load] of loneCommands) {
    const [alone, expected] = [buildProgram(await load(), terminal), whole].map((program) =>
      program.commands.find((command) => command.name() === word),
    );
    ok(alone && expected, word);
    deepEqual(describe(alone), describe(expected), word);
  }
});

test("only the command that lists the others loads them all", () => {
  const names = createProgram(terminal).commands.map((command) => command.name());
  deepEqual(
    names.filter((name) => !loneCommands.has(name)),
    ["completion"],
  );
});
