// How `sampan swarm roll-outs` finds its server and shows the responses.

import { deepEqual, doesNotMatch, equal, match, rejects } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createServerClient } from "../admin/client/server-client.ts";
import { main } from "../main.ts";
import { startScriptedServer } from "../testing/scripted-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";
import { askInTurn } from "./roll-outs.ts";

const rollOut = (id: string, repository: string, tag: string, day: number) => ({
  id: id.repeat(16),
  registry: "docker.io",
  repository,
  tag,
  digest: `sha256:${id.repeat(64)}`,
  manifests: [],
  size: 2048,
  start_time: `2027-01-0${day}T10:00:00.000Z`,
  counts: { done: 2, pulling: 1, failed: 0, not_pulled: 1, not_reporting: 0 },
  bytes: {
    from_peers: 4096,
    from_supernode: 3072,
    from_origin: 1024,
    direct: 0,
    saved_by_deltas: 5120,
  },
});
const rollOuts = [
  rollOut("a", "library/nginx", "v2", 1),
  rollOut("b", "library/nginx", "v2", 2),
  rollOut("c", "team/app", "v1", 3),
];
const slow = {
  id: "3f9a",
  name: "evil\u001b[2J\nhost",
  state: "pulling",
  percent: 12,
  reason: "slow-link",
};

async function serve(context: TestContext, supernodes: readonly object[] = [{ state: "up" }]) {
  const server = await startScriptedServer(context, ({ path }) => {
    const detail = rollOuts.find(({ id }) => path.endsWith(id));
    const list = path.includes("-supernodes")
      ? supernodes
      : path.includes("/nodes")
        ? [slow]
        : rollOuts;
    const body = detail ? { ...detail, slowest: [slow], median_seconds: 1.5 } : list;
    return {
      status: 200,
      headers: { "content-type": "application/json" },
      body: JSON.stringify(body),
    };
  });
  const run = async (...args: string[]) => {
    const terminal = createTestTerminal();
    const code = await main(
      ["swarm", "roll-outs", "--admin", new URL(server.url).host, ...args],
      terminal,
    );
    return { code, out: terminal.output(), err: terminal.errors() };
  };
  return { ...server, run };
}

test("a repository limits the list, and an image shows its latest roll-out", async (context) => {
  const { run, asked } = await serve(context);
  match((await run()).out, /\nc{16} +docker\.io\/team\/app:v1 +2\.0 KiB +2\/4 +1 +0 +1\.0 KiB /);
  deepEqual(JSON.parse((await run("nginx", "--json")).out), rollOuts.slice(0, 2));
  const { out } = await run("docker.io/library/nginx:v2");
  match(out, /id +b{16}\n.*done +2 of 4 nodes\n.*from the origin +1\.0 KiB\n/s);
  match(out, /\n +saved by deltas +5\.0 KiB\n +earlier roll-outs +a{16}\n/);
  match(out, /\n3f9a +evil\ufffd\[2J\ufffdhost +pulling 12% .* its link is slow or limited\n$/);
  for (const name of ["a".repeat(16), `nginx@${rollOuts[0]?.digest}`, `${rollOuts[0]?.digest}`]) {
    equal(JSON.parse((await run(name, "--json")).out).id, rollOuts[0]?.id);
  }
  deepEqual(JSON.parse((await run("team/app:v1", "--nodes", "pulling", "--json")).out), [slow]);
  match(asked.at(-1)?.path ?? "", /\/c{16}\/nodes\?state=pulling/);
});

test("bad input and a supernode that cannot be read are reported", async (context) => {
  const { run } = await serve(context);
  match((await run("nginx:v3")).err, /no roll-out of nginx:v3 found/);
  equal((await run("nginx", "--nodes", "done")).code, 2);
  equal((await run("nginx:v2", "--nodes", "slow")).code, 2);

  const down = { state: "down", url: "http://b:8003", error: "connection refused" };
  const { code, out, err } = await (await serve(context, [{ state: "up" }, down])).run();
  equal(code, 1);
  match(out, /team\/app:v1/);
  match(err, /cannot read http:\/\/b:8003: connection refused/);
  doesNotMatch(out, /refused/);
});

test("the supernode is used if the registry lacks the route, but not if it refuses", async (context) => {
  const answering = async (status: number) =>
    createServerClient(
      (await startScriptedServer(context, () => ({ status, body: "" }))).url,
      null,
    );
  const supernode = createServerClient((await serve(context)).url, null);
  equal((await askInTurn(await answering(404), supernode)).server, supernode);
  await rejects(askInTurn(await answering(404), await answering(404)), /needs Sampan 0\.6\.0/);
  await rejects(askInTurn(await answering(401), supernode), /401|log/i);
});
