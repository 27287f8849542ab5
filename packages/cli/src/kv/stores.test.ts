import { equal, match } from "node:assert/strict";
import { test } from "node:test";
import { freePort } from "@sampan/env/testing/ports";
import { main } from "../main.ts";
import { createTestTerminal } from "../testing/terminal.ts";

test("kv cluster remove explains that it does not take an address", async () => {
  const terminal = createTestTerminal();
  const address = `127.0.0.1:${await freePort()}`;
  equal(await main(["kv", "cluster", "remove", address, "--pd", address], terminal), 2);
  match(terminal.errors(), /is an address; expected a store ID or PD member name/);
});
