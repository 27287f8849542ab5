import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { main } from "../main.ts";
import { startScriptedServer } from "../testing/scripted-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";

test("search lists projects, repositories and artifacts, also for a pasted reference", async (context) => {
  const found = {
    project: [{ name: "web", metadata: { public: "true" } }],
    repository: [{ repository_name: "team/web", project_public: false, artifact_count: 3 }],
    artifacts: [{ repository_name: "team/web", tags: ["1.0"], match: "tag", value: "1.0" }],
    complete: false,
  };
  const server = await startScriptedServer(context, () => ({
    status: 200,
    body: JSON.stringify(found),
  }));
  const terminal = createTestTerminal();
  const pasted = `docker://${new URL(server.url).host}/Web:1.0`;
  equal(await main(["search", pasted, "--url", server.url], terminal), 0);
  equal(server.asked.at(-2)?.path, "/api/v2.0/search?q=web");
  equal(
    server.asked.at(-1)?.path,
    "/api/v2.0/search/artifacts?q=1.0&by=tag&repository=Web&limit=1000",
  );
  match(terminal.errors(), /search is incomplete/);
  const rows = terminal.output().trim().split("\n");
  deepEqual(
    rows.map((row) => row.split(/ +/)),
    [
      ["NAME", "KIND", "ACCESS", "ARTIFACTS"],
      ["web", "project", "public", "-"],
      ["team/web", "repository", "private", "3"],
      [""],
      ["MATCH", "TAGS", "PUSHED", "ARTIFACT"],
      ["tag", "1.0", "-", "team/web:1.0"],
    ],
  );
});
