import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { main } from "../main.ts";
import { startScriptedServer } from "../testing/scripted-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";

test("search lists projects and repositories, also for a pasted reference", async (context) => {
  const found = {
    project: [{ name: "web", metadata: { public: "true" } }],
    repository: [{ repository_name: "team/web", project_public: false, artifact_count: 3 }],
  };
  const server = await startScriptedServer(context, () => ({
    status: 200,
    body: JSON.stringify(found),
  }));
  const terminal = createTestTerminal();
  const pasted = `docker://${new URL(server.url).host}/Web:1.0`;
  equal(await main(["search", pasted, "--url", server.url], terminal), 0);
  equal(server.asked.at(-1)?.path, "/api/v2.0/search?q=web");
  const rows = terminal.output().trim().split("\n");
  deepEqual(
    rows.map((row) => row.split(/ +/)),
    [
      ["NAME", "KIND", "ACCESS", "ARTIFACTS"],
      ["web", "project", "public", "-"],
      ["team/web", "repository", "private", "3"],
    ],
  );
});
