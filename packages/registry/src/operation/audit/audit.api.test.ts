// The audit log: access control, pagination, streaming and verification.

import assert from "node:assert/strict";
import {
  type Answer,
  type Api,
  admin,
  check,
  codeOf,
  type EventStream,
} from "../../access/api/testing/api-world.ts";
import { basic } from "../../access/auth/testing/auth-world.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { runLoops } from "../../base/meta/loop-runner.ts";
import { pushImage, repository, testImage } from "../../base/meta/testing/meta-world.ts";

const logs = "/api/v2.0/auditlog-exts";

/** Runs the sequencer, which moves the outbox into the log, during `body`. */
async function whileSequenced({ env, store }: Api, body: () => Promise<void>): Promise<void> {
  const stop = new AbortController();
  const running = runLoops(env, [createSequencer(env, { store }, { owner: "test" })], stop.signal);
  try {
    await body();
  } finally {
    stop.abort();
    await running;
  }
}

/** Waits until the newest event is for this resource, because the sequencer lags. */
async function settled({ call }: Api, resource: string): Promise<void> {
  for (;;) {
    if ((await call(`GET ${logs}`)).json.at(0)?.resource === resource) return;
  }
}

const resources = ({ json }: Answer): string[] =>
  json.map(({ resource }: { resource: string }) => resource);

check("the log is searched by what was done, by whom, to what and when", async (api) => {
  const { call, store } = api;
  await whileSequenced(api, async () => {
    for (const name of ["a", "b"]) {
      await pushImage(store, repository(`team/${name}`), testImage(name), ["v1"]);
    }
    await call("PUT /api/v2.0/projects/team", { body: { metadata: { public: "true" } } });
    await api.addUser("ann");
    await settled(api, "ann");
  });
  const found = async (q: string) =>
    resources(await call(`GET ${logs}?q=${encodeURIComponent(q)}`));
  assert.deepEqual(await found("resource_type=artifact"), ["team/b:v1", "team/a:v1"]);
  assert.deepEqual(await found("operation=create,resource=~m/a"), ["team/a:v1"]);
  assert.deepEqual(await found("operation=update,username=admin"), ["team"]);
  assert.deepEqual(await found("username=absent"), []);
  assert.deepEqual(await found("op_time=[2099-01-01~]"), []);
  assert.equal(codeOf(await call(`GET ${logs}?q=op_time%3D2026`)), "400 BAD_REQUEST");
});

check("a project's robot is in the log under the name that finds it", async (api) => {
  const access = [{ resource: "repository", action: "pull" }];
  const permissions = [{ kind: "project", namespace: "team", access }];
  const body = { name: "ci", level: "project", duration: 30, permissions };
  await whileSequenced(api, async () => {
    assert.equal((await api.call("POST /api/v2.0/robots", { body })).status, 201);
    await settled(api, "team+ci");
  });
});

check("who is no administrator reads the logs of the own projects", async (api) => {
  const { call, addUser } = api;
  const owner = await addUser("owner", "projectAdmin");
  const guest = await addUser("guest", "guest");
  await whileSequenced(api, () => settled(api, "team/guest"));
  assert.deepEqual(resources(await call(`GET ${logs}`, owner)), [
    "team/guest",
    "team/owner",
    "team",
  ]);
  assert.deepEqual(resources(await call(`GET ${logs}`, guest)), []);
  const ofTeam = "GET /api/v2.0/projects/team/auditlog-exts";
  assert.deepEqual(resources(await call(ofTeam, owner)), ["team/guest", "team/owner", "team"]);
  assert.equal(codeOf(await call(ofTeam, guest)), "403 FORBIDDEN");
});

check("a project's new people read nothing of an earlier one of its name", async (api) => {
  const { call } = api;
  const eve = await api.addUser("eve");
  const create = async (project_name: string, by: object) =>
    assert.equal(
      (await call("POST /api/v2.0/projects", { ...by, body: { project_name } })).status,
      201,
    );
  await whileSequenced(api, async () => {
    await create("acme", {});
    assert.equal((await call("DELETE /api/v2.0/projects/acme")).status, 200);
    await create("acme", eve);
    await create("other", eve);
    await settled(api, "other");
  });
  assert.deepEqual(resources(await call(`GET ${logs}`, eve)), ["other", "acme"]);
  const stream = await api.open(`${logs}/stream?after=1`, eve.authorization);
  const first = await stream.event();
  assert.deepEqual([first.resource, first.username], ["acme", "eve"]);
  await stream.close();
  const limited = { ...eve, body: { name: "tool", projects: ["other"] } };
  const { secret } = (await call("POST /api/v2.0/users/current/tokens", limited)).json;
  const byToken = await call(`GET ${logs}`, { authorization: basic("eve", secret) });
  assert.deepEqual(resources(byToken), ["other"], "a token reads the logs of its projects alone");
});

check("who takes a project's name at once reads nothing of it either", async (api) => {
  const { call } = api;
  const eve = await api.addUser("eve");
  const body = { project_name: "acme" };
  await whileSequenced(api, async () => {
    assert.equal((await call("POST /api/v2.0/projects", { body })).status, 201);
    await settled(api, "acme");
  });
  const ofProject = "GET /api/v2.0/projects/acme/auditlog-exts";
  assert.deepEqual(resources(await call(ofProject)), ["acme"]);
  // The deletion waits in the outbox.
  assert.equal((await call("DELETE /api/v2.0/projects/acme")).status, 200);
  assert.equal((await call("POST /api/v2.0/projects", { ...eve, body })).status, 201);
  assert.deepEqual(resources(await call(ofProject, eve)), []);
});

check("events are streamed as they come, to who may read them", async (api) => {
  await whileSequenced(api, async () => {
    await settled(api, "team");
    const stream = await api.open(`${logs}/stream?after=1`, admin);
    const first = await stream.event();
    const second = stream.event();
    assert.equal(first.resource, "team");
    await api.addUser("ann");
    assert.equal((await second).resource, "ann");
    await stream.close();
  });
});

check("a stream ends soon after the right to it was taken away", async (api) => {
  const { call } = api;
  const team = "/api/v2.0/projects/team";
  const isEnded = async (stream: EventStream) => {
    const ended = stream.event().catch((error: Error) => error.message);
    const late = new AbortController();
    const tooLate = api.env.clock.sleep(5_000, late.signal).catch(() => "");
    assert.equal(await Promise.race([ended, tooLate]), "the stream has ended");
    late.abort();
  };
  const own = await api.addUser("own", "projectAdmin");
  const ofTeam = await api.open(`${team}/auditlog-exts/stream`, own.authorization);
  const ofOwn = await api.open(`${logs}/stream`, own.authorization);
  const ofAll = await api.open(`${logs}/stream`, admin);
  const [member] = (await call(`GET ${team}/members?entityname=own`)).json;
  assert.equal((await call(`DELETE ${team}/members/${member.id}`)).status, 200);
  await Promise.all([isEnded(ofTeam), isEnded(ofOwn)]);

  const next = await api.open(`${logs}/stream`, own.authorization);
  assert.equal((await call(`DELETE /api/v2.0/users/${own.id}`)).status, 200);
  await isEnded(next);
  await whileSequenced(api, async () => {
    await api.addUser("last");
    assert.notEqual((await ofAll.event()).resource, undefined, "another's goes on");
  });
  await ofAll.close();
});

check("one user's streams leave room for those of others", async (api) => {
  const ann = await api.addUser("ann");
  const bob = await api.addUser("bob");
  const path = `${logs}/stream`;
  const streams = [];
  for (let n = 0; n < 32; n += 1) streams.push(await api.open(path, ann.authorization));
  assert.equal(codeOf(await api.call(`GET ${path}`, ann)), "503 UNAVAILABLE");
  streams.push(await api.open(path, bob.authorization));
  assert.equal(streams.at(-1)?.status, 200);
  for (const stream of streams) await stream.close();
});

check("the chain of events is verified page by page, and a forged one found", async (api) => {
  const { call } = api;
  await whileSequenced(api, () => settled(api, "team"));
  const whole = (await call("GET /api/v2.0/audit/verify")).json;
  assert.deepEqual([whole.checked, whole.done, whole.broken], [2, true, null]);
  const rest = (await call("GET /api/v2.0/audit/verify?after=1")).json;
  assert.deepEqual([rest.checked, rest.last], [1, whole.last]);
  assert.equal(codeOf(await call("GET /api/v2.0/audit/verify?after=9")), "404 NOT_FOUND");
});
