import assert from "node:assert/strict";
import { mkdtemp, rm, stat, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { ok } from "@sampan/env";
import { emptyView } from "@sampan/env/history";
import { createNodeEnv } from "@sampan/env/node";
import { freeAddress } from "@sampan/env/testing/ports";
import type { BlockFeed, Preheater, PreheatRequest, PreheatStatus } from "@sampan/p2p/supernode";
import { Closers } from "../closers.ts";
import { type Config, readEnvironment, resolveConfig } from "../config/config.ts";
import { createRollOutSource } from "../supernode/roll-out-source.ts";
import { openJobPorts } from "./job-ports.ts";
import { readLocalAccess } from "./local-access.ts";
import type { Members } from "./node-api.ts";

const token = "0123456789abcdef-token";
const controlToken = "0123456789abcdef-control";
const runningImage = { digest: "sha256:1", name: "app:1", count: 2, containers: ["shop/web/app"] };
const report = { node: "n", name: "a", since: "s1", state: "s2", images: [runningImage] };
const manifestUrl = "https://harbor.example/v2/team/app/manifests/v1";
const headers = { Authorization: "Bearer pull" };
const image = {
  type: "image",
  registry: "harbor.example",
  repository: "team/app",
  reference: "v1",
  credential: "Bearer pull",
  platforms: [],
};

/** The body that Harbor 2.12 and later send, with Go's zero values. */
function harborJob(changes: object = {}): object {
  const unset = { tag: "", filtered_query_params: "", scope: "", concurrent_count: 0, timeout: 0 };
  const args = { type: "image", url: manifestUrl, headers, ...unset, ...changes };
  return { type: "preheat", args, scheduler_cluster_ids: null };
}

/** Opens the ports in front of a preheater that records requests and has one scripted job. */
async function open(
  context: TestContext,
  tokenFile = `\ufeff${token}\r\n`,
  settings: Partial<Config> = {},
) {
  const env = createNodeEnv({ service: "test", log: { level: "error", format: "pretty" } });
  const dataDirectory = await mkdtemp(join(tmpdir(), "sampan-preheat-"));
  const closers = new Closers(env.log);
  context.after(async () => {
    await closers.close();
    await rm(dataDirectory, { recursive: true });
  });
  await writeFile(join(dataDirectory, "token"), tokenFile);
  const address = await freeAddress();
  const resolved = resolveConfig([
    readEnvironment(
      {
        SAMPAN_PREHEAT_LISTEN: address,
        SAMPAN_PREHEAT_TOKEN_FILE: join(dataDirectory, "token"),
      },
      [],
    ),
  ]);
  assert.ok(resolved.ok);
  const requests: PreheatRequest[] = [];
  const job: { -readonly [Name in keyof PreheatStatus]: PreheatStatus[Name] } = {
    id: 42,
    subject: "harbor.example/team/app:v1",
    scope: { type: "all" },
    state: "running",
    error: null,
    createdMs: 0,
    finishedMs: null,
    nodes: [],
  };
  const preheater: Preheater = {
    start: (request) => {
      requests.push(request);
      return ok(job.id);
    },
    status: (id) => (id === job.id ? job : null),
    list: () => [job],
    cancel: () => {
      job.state = "cancelled";
      return true;
    },
  };
  const keys = { rotate: async () => ({ ok: false, error: "the keys are read-only" }) as const };
  const page = () => ({ reports: [report] });
  const blocks = {
    lists: { all: [], find: () => undefined },
    agentsSince: () => ({ agents: [] }),
    publish: () => ok(null),
  };
  await openJobPorts(
    env,
    {
      config: { ...resolved.value.config, ...settings },
      dataDirectory,
      keys,
      // The tests of what `/nodes` and `/blocks` do use a real supernode.
      members: { supernode: { running: { changes: page, lists: page } } } as unknown as Members,
      blocks: blocks as unknown as BlockFeed,
      preheater,
      report: () => ({}),
      rollOuts: createRollOutSource(() => null),
      history: { read: (span) => emptyView(span, 0) },
    },
    closers,
  );
  const callWith =
    (more: object) =>
    async (method: string, path: string, body?: unknown, bearer = token) => {
      const response = await fetch(`http://${address}${path}`, {
        method,
        headers: bearer === "" ? {} : { authorization: `Bearer ${bearer}`, ...more },
        ...(body === undefined
          ? {}
          : { body: typeof body === "string" ? body : JSON.stringify(body) }),
      });
      return { status: response.status, body: JSON.parse(await response.text()) };
    };
  const call = callWith({});
  return { call, callWith, closers, dataDirectory, job, requests };
}

test("the job API accepts Harbor's requests and returns the fields that it reads", async (context) => {
  const { call, job, requests } = await open(context);
  assert.equal((await call("GET", "/healthy")).status, 200);
  const { body: created } = await call("POST", "/oapi/v1/jobs", harborJob());
  assert.deepEqual([created.id, created.state], [42, "PENDING"]);
  assert.equal(created.created_at, "1970-01-01T00:00:00.000Z");
  assert.deepEqual(requests, [{ scope: { type: "supernode" }, content: image }]);
  for (const scope of ["single_peer", "single_seed_peer", "all_seed_peers", "all_peers"]) {
    await call("POST", "/oapi/v1/jobs", harborJob({ scope }));
    assert.equal(requests.at(-1)?.scope.type, scope === "all_peers" ? "all" : "supernode");
  }
  await call("POST", "/oapi/v1/jobs", harborJob({ startup: true }));
  assert.deepEqual(requests.at(-1)?.content, { ...image, startup: true });

  const node = { node: "", zone: "", bytesDone: 0, bytesTotal: 0 };
  job.state = "succeeded";
  job.nodes = [
    { ...node, name: "new", state: "succeeded", error: null },
    { ...node, name: "old", state: "skipped", error: "too old" },
  ];
  const { body: done } = await call("GET", "/oapi/v1/jobs/42");
  assert.equal(done.state, "SUCCESS");
  const task = { url: job.subject, ip: "" };
  assert.deepEqual(done.result.job_states[0].results, [
    {
      scheduler_cluster_id: 1,
      success_tasks: [{ ...task, hostname: "new" }],
      failure_tasks: [{ ...task, hostname: "old", description: "skipped: too old" }],
    },
  ]);
  const { body: cancelled } = await call("DELETE", "/oapi/v1/jobs/42");
  assert.equal(cancelled.state, "FAILURE");
  assert.equal(cancelled.result.job_states[0].error, "the job was cancelled");
  assert.equal((await call("GET", "/oapi/v1/jobs/43")).status, 404);
});

test("the job API accepts the requests of Harbor 2.11 and earlier", async (context) => {
  const { call, job, requests } = await open(context);
  assert.equal((await call("GET", "/_ping")).status, 200);
  const digest = `sha256:${"0".repeat(64)}`;
  const body = { type: "image", url: manifestUrl, headers, image: "team/app", tag: "v1", digest };
  assert.equal((await call("POST", "/preheats", body)).body.ID, "42");
  assert.deepEqual(requests[0]?.content, { ...image, reference: digest });
  assert.equal((await call("GET", "/preheats/42")).body.status, "RUNNING");
  Object.assign(job, { state: "failed", error: "disk full" });
  const { body: failed } = await call("GET", "/preheats/42");
  assert.deepEqual([failed.status, failed.errorMsg], ["FAILED", "disk full"]);
});

test("a file job carries its login, filters, zone and timeout", async (context) => {
  const { call, requests } = await open(context);
  const url = "https://files.example/a?Expires=1";
  const args = { type: "file", urls: [url], username: "u", password: "p", timeout: 5e9 };
  const more = { filtered_query_params: "Expires&Signature", scope: "all_peers", zone: "eu" };
  await call("POST", "/oapi/v1/jobs", { type: "preheat", args: { ...args, ...more } });
  const content = {
    type: "file",
    url,
    headers: [["authorization", "Basic dTpw"]],
    filteredQueryParams: ["Expires", "Signature"],
  };
  assert.deepEqual(requests, [{ scope: { type: "zone", zone: "eu" }, timeoutMs: 5_000, content }]);
});

test("the job API starts nothing without the token or for a bad body", async (context) => {
  const { call, requests } = await open(context);
  for (const bearer of ["", "wrong"]) {
    assert.equal((await call("POST", "/oapi/v1/jobs", harborJob(), bearer)).status, 401);
    assert.equal((await call("GET", "/preheats/42", undefined, bearer)).status, 401);
  }
  assert.equal((await call("GET", "/healthy", undefined, "")).status, 200);
  assert.equal((await call("GET", "/healthy", undefined, "wrong")).status, 401);
  const bodies: readonly (readonly [unknown, number])[] = [
    ["{", 400],
    [" ".repeat(200_000), 413],
    [null, 422],
    [{ type: "get_task", args: {} }, 422],
    [harborJob({ url: "harbor.example/team/app:v1" }), 422],
    [harborJob({ scope: "some" }), 422],
    [harborJob({ percentage: 10 }), 422],
    [harborJob({ startup: "yes" }), 422],
    [harborJob({ type: "file", startup: true }), 422],
    [harborJob({ platform: ["linux/amd64"] }), 422],
    [harborJob({ headers: { Authorization: 1 } }), 422],
  ];
  for (const [body, status] of bodies) {
    assert.equal((await call("POST", "/oapi/v1/jobs", body)).status, status);
  }
  assert.deepEqual(requests, []);
});

test("the local port has its own token, in a private file that a stop removes", async (context) => {
  const { call, closers, dataDirectory } = await open(context);
  const access = await readLocalAccess(dataDirectory);
  assert.ok(access.ok);
  assert.equal((await stat(join(dataDirectory, "preheat-access"))).mode & 0o077, 0);
  const statusWith = async (bearer: string) => {
    const request = { headers: { authorization: `Bearer ${bearer}` } };
    return (await fetch(`${access.value.url}/oapi/v1/jobs`, request)).status;
  };
  assert.deepEqual([await statusWith(access.value.token), await statusWith(token)], [200, 401]);
  assert.equal((await call("GET", "/preheats", undefined, access.value.token)).status, 401);
  await closers.close();
  assert.equal((await readLocalAccess(dataDirectory)).ok, false);
});

test("the preheat port does not open without a usable token", async (context) => {
  assert.equal(resolveConfig([readEnvironment({ SAMPAN_PREHEAT_LISTEN: ":8003" }, [])]).ok, false);
  await assert.rejects(open(context, "\n"), /cannot use the preheat token in .*token: it /);
});

test("by default, the preheat token cannot change the CA", async (context) => {
  const { call } = await open(context);
  assert.equal((await call("POST", "/ca/rotate", { revoke: true })).status, 403);
});

for (const [who, settings, control, isTrusted] of [
  ["the preheat token alone", {}, "", false],
  ["a control token that the supernode lacks", {}, controlToken, false],
  ["a wrong control token", { controlToken }, token, false],
  ["the control token", { controlToken }, controlToken, true],
  ["a token that manages nodes", { preheatManagesNodes: true }, "", true],
] as const) {
  test(`${who} ${isTrusted ? "can" : "cannot"} send blocks or read names`, async (context) => {
    const { callWith } = await open(context, token, settings);
    const ask = (method: string, path: string, body?: object) =>
      callWith(control ? { "sampan-control-token": control } : {})(method, path, body);
    const list = { secret: "s", version: 1, registry: "harbor.example", entries: [] };
    assert.equal((await ask("PUT", "/blocks", list)).status, isTrusted ? 200 : 403);
    assert.equal("refusal" in (await ask("GET", "/blocks")).body, !isTrusted);
    const mayLift = "preheatManagesNodes" in settings;
    assert.equal((await ask("DELETE", "/blocks/1")).status, mayLift ? 404 : 403);

    const images = [{ ...runningImage, name: "", containers: [] }];
    const unnamed = { ...report, since: "s1-unnamed", state: "s2-unnamed", images };
    for (const path of ["/running/changes", "/running/lists"]) {
      const { body } = await ask("POST", path, { cursor: "", nodes: ["n"] });
      assert.deepEqual(body.reports, [isTrusted ? report : unnamed]);
    }
  });
}

test("a rotation of the CA needs the token and an explicit choice", async (context) => {
  const { call } = await open(context, token, { preheatManagesKeys: true });
  assert.equal((await call("POST", "/ca/rotate", { revoke: true }, "")).status, 401);
  assert.equal((await call("GET", "/ca/rotate")).status, 405);
  assert.equal((await call("POST", "/ca/rotate", { revoke: "no" })).status, 422);
  assert.deepEqual(await call("POST", "/ca/rotate", { revoke: false }), {
    status: 409,
    body: { message: "the keys are read-only" },
  });
});
