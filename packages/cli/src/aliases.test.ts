import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { main } from "./main.ts";
import { createTestTerminal } from "./testing/terminal.ts";

test("a short name runs the command, and the help shows the full name", async () => {
  for (const [short, full] of [
    ["repo ls", "repository list"],
    ["image rm", "artifact delete"],
    ["member rm", "member remove"],
    ["backup ls", "backup list"],
  ] as const) {
    const terminal = createTestTerminal();
    equal(await main([...short.split(" "), "--help"], terminal), 0, short);
    match(terminal.output(), new RegExp(`^Usage: sampan ${full} `));
  }
});

test("rm is refused where it could mean delete or remove", async () => {
  const terminal = createTestTerminal();
  equal(await main(["label", "rm", "old"], terminal), 2);
  match(terminal.errors(), /unknown command 'rm'/);
});
