import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { main } from "../main.ts";
import { startScriptedServer } from "../testing/scripted-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";

const digest = `sha256:${"ab".repeat(32)}`;
const time = "2026-01-31T08:00:00.250Z";

test("history prints times and digests that rollback accepts", async (context) => {
  const entry = { time, digest, cause: { type: "retention", execution_id: 7 } };
  const server = await startScriptedServer(context, ({ path }) => ({
    status: 200,
    body: JSON.stringify(path.endsWith("/rollback") ? { digest } : [entry]),
  }));
  const run = async (status: number, ...words: string[]) => {
    const terminal = createTestTerminal();
    equal(await main(["tag", ...words, "--url", server.url], terminal), status);
    return terminal.output();
  };
  match(await run(0, "history", "team/app:prod"), /08:00:00\.250Z .* retention 7 /);
  equal(await run(0, "history", "team/app:prod", "--at", time), `${digest}\n`);
  for (const [to, request] of [
    [time, { time }],
    ["ababab", { digest: "ababab" }],
    [`team/app@${digest}`, { digest }],
  ] as const) {
    await run(0, "rollback", "team/app:prod", "--to", to);
    deepEqual(JSON.parse(server.asked.at(-1)?.body ?? ""), { ...request, expected_digest: digest });
  }
  await run(2, "rollback", "team/app:prod", "--to", "whenever");
  await run(2, "history", `team/app@${digest}`);
});
