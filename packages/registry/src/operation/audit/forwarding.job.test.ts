import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { once } from "node:events";
import { type AddressInfo, createServer } from "node:net";
import test from "node:test";
import { type Api, check } from "../../access/api/testing/api-world.ts";
import { auditEntries } from "../../access/api/testing/audit-entries.ts";
import { findForwarded } from "../../base/events/forwarding.ts";
import { addEvents } from "../../base/events/outbox.ts";
import { createSequencer } from "../../base/events/sequencer.ts";
import { runLoops, runRound } from "../../base/meta/loop-runner.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { parseSyslogEndpoint, syslogLine } from "../../base/settings/values/syslog.core.ts";
import { apiEvent } from "./event.api.ts";
import { createAuditForwarder } from "./forwarding.job.ts";
import { forwardingLease, takeLease } from "./forwarding.store.ts";
import { sendMsMax } from "./syslog-client.ts";

/** A syslog server that resets its connections while it is down. */
async function startSyslog() {
  const state = { text: "", isDown: false };
  const server = createServer((socket) =>
    socket.on("data", (data) => {
      if (state.isDown) socket.resetAndDestroy();
      else state.text += data;
    }),
  );
  await once(server.listen(0, "127.0.0.1"), "listening");
  return {
    state,
    endpoint: `127.0.0.1:${(server.address() as AddressInfo).port}`,
    resources: () => [...state.text.matchAll(/ resource:([^,]+),/g)].map(([, name]) => name),
    [Symbol.asyncDispose]: () => new Promise<void>((resolve) => server.close(() => resolve())),
  };
}

/** Logs a login of the user, and waits until it and all earlier events are in the log. */
async function logLogin({ env, store }: Api, user: string): Promise<void> {
  const event = { type: "user.logged-in", user, actor: user, occurredMs: env.clock.now() } as const;
  await store.transact(async (transaction) => addEvents(transaction, [event]));
  const stop = new AbortController();
  await runLoops(
    env,
    [createSequencer(env, { store, onLogged: () => stop.abort() }, { owner: "t" })],
    stop.signal,
  );
}

check("entries reach the server in order, after an outage and from any process", async (api) => {
  const { env, store } = api;
  await using syslog = await startSyslog();
  const configure = (endpoint: string) =>
    api.call("PUT /api/v2.0/configurations", { body: { audit_log_forward_endpoint: endpoint } });
  const step = () =>
    runRound(
      env,
      createAuditForwarder(env, { store, entryOf: apiEvent }),
      new AbortController().signal,
    );
  await logLogin(api, "before");
  await step();
  equal((await configure(syslog.endpoint)).status, 200);
  await logLogin(api, "ann");
  await step();
  await step();

  syslog.state.isDown = true;
  await logLogin(api, "bob");
  await rejects(step(), /cannot send to/);
  syslog.state.isDown = false;
  await logLogin(api, "cid");
  // A process takes the lease and dies.
  const nowMs = env.clock.now();
  const after = (await withSnapshot(store, findForwarded)) ?? 0;
  await takeLease(store, { owner: "dead", after, nowMs });
  await step();
  equal(syslog.resources().at(-1), "ann");
  api.pass(forwardingLease.leaseMs);
  await Promise.all([step(), step()]);
  deepEqual(syslog.resources(), ["audit_log_forward_endpoint", "ann", "bob", "cid"]);

  equal((await configure("")).status, 200);
  await logLogin(api, "after");
  await step();
  equal(syslog.resources().at(-1), "cid");
  await syslog[Symbol.asyncDispose]();
  match((await configure(syslog.endpoint)).text, /cannot connect to the syslog server/);
  match((await configure("udp://logs:514")).text, /must be HOST:PORT/);
});

check("with the database skipped, entries are only forwarded, unless disabled", async (api) => {
  await using syslog = await startSyslog();
  const configure = (body: object) => api.call("PUT /api/v2.0/configurations", { body });
  await configure({
    audit_log_forward_endpoint: syslog.endpoint,
    skip_audit_log_database: true,
    disabled_audit_log_event_types: "create_project",
  });
  await api.call("POST /api/v2.0/projects", { body: { project_name: "quiet" } });
  await logLogin(api, "ann");
  const forwarder = createAuditForwarder(api.env, { store: api.store, entryOf: apiEvent });
  await runRound(api.env, forwarder, new AbortController().signal);
  deepEqual(syslog.resources().slice(-2), ["audit_log_forward_endpoint", "ann"]);
  equal((await auditEntries(api, "")).at(-1)?.resource_type, "configuration");
  equal((await configure({ audit_log_forward_endpoint: "" })).status, 400);
});

test("a line has Harbor's fields, and a user name cannot break it", () => {
  const event = { type: "user.logged-in", user: "a\nb", actor: 'a"\n', seq: 7 } as const;
  equal(
    syslogLine(apiEvent({ ...event, occurredMs: 1_500 }), { hostname: "host", pid: 9 }),
    "<6>1970-01-01T00:00:01Z host audit[9]: 1970-01-01T00:00:01Z [INFO] [event:7]" +
      '[operator="a\\" " resourceType="user" time="1970-01-01 00:00:01.500 +0000 UTC"]: ' +
      "action:login, resource:a b, operation_description:login user: a b\n",
  );
});

test("an endpoint is a host and a port", () => {
  deepEqual(parseSyslogEndpoint("tcp://[::1]:514"), { host: "::1", port: 514 });
  for (const text of ["logs", "logs:0", "logs:65536", ":514"])
    equal(parseSyslogEndpoint(text), null);
});

check(
  "a process that waits for the lease has no success while the cursor stands still",
  async (api) => {
    const { env, store } = api;
    await using syslog = await startSyslog();
    const body = { audit_log_forward_endpoint: syslog.endpoint };
    await api.call("PUT /api/v2.0/configurations", { body });
    await logLogin(api, "ann");
    const after = (await withSnapshot(store, findForwarded)) ?? 0;
    await takeLease(store, { owner: "other", after, nowMs: env.clock.now() });
    const forwarder = createAuditForwarder(env, { store, entryOf: apiEvent });
    const round = () => runRound(env, forwarder, new AbortController().signal);
    deepEqual([await round(), await round()], [{ isStalled: false }, { isStalled: true }]);
    equal(forwarder.spec.finding?.name, "audit-forwarding-stuck");
    equal(forwardingLease.leaseMs, 3 * sendMsMax);
  },
);
