// `sampan artifact convert` against a scripted server.

import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { main } from "../main.ts";
import { startScriptedServer } from "../testing/scripted-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";

const project = "/api/v2.0/projects/team";
const json = (body: object) => ({ status: 200, body: JSON.stringify(body) });
const item = (tag: string, outcome: string) => {
  return { repository: "team/app", digest: `sha256:${tag}`, tag, outcome };
};

async function convert(url: string, ...words: string[]) {
  const terminal = createTestTerminal({ environment: { SAMPAN_PASSWORD: "secret-word" } });
  const code = await main(["artifact", "convert", ...words, "--url", url], terminal);
  return { code, output: terminal.output(), errors: terminal.errors() };
}

test("a project is converted page by page, and one failure fails the command", async (context) => {
  const states = [
    { status: "Running" },
    { status: "Success", digest: "sha256:c", size: 2048, tags: ["1-esgz"] },
    { status: "Error", error: "the layer is truncated" },
  ];
  const { url, asked } = await startScriptedServer(context, ({ method, path }) => {
    if (method === "GET") return json(states.shift() ?? {});
    if (path.endsWith("after=x")) return json({ artifacts: [item("2", "queued")] });
    return json({ artifacts: [item("1", "queued")], next: "x" });
  });
  const { code, output, errors } = await convert(url, "team");
  equal(asked[0]?.path, `${project}/lazy-pull`);
  match(output, /^team\/app:1: pull team\/app:1-esgz \(2.* KiB, sha256:c\)\n/);
  match(output, /team\/app:2: failed: the layer is truncated\n$/);
  match(errors, /1 of 2 images not converted/);
  equal(code, 1);
});

test("a removal needs confirmation, and names the repository or the artifact", async (context) => {
  const { url, asked } = await startScriptedServer(context, () =>
    json({ artifacts: [item("1", "removed")] }),
  );
  equal((await convert(url, "team/app", "--remove")).code, 2);
  equal(
    (await convert(url, "team/app", "--remove", "--yes")).output,
    "removed the copy of team/app:1\n",
  );
  await convert(url, "team/app:1", "--remove", "--yes");
  deepEqual(
    asked.map(({ method, path }) => `${method} ${path}`),
    [
      `DELETE ${project}/repositories/app/lazy-pull`,
      `DELETE ${project}/repositories/app/artifacts/1/lazy-pull`,
    ],
  );
});
