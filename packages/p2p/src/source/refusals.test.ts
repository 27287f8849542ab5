// Which answers of a registry, its token service and the hosts on the way withdraw cached content.

import { deepEqual, equal } from "node:assert/strict";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import type { Env } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest, loginRequiredHeader } from "@sampan/oci/model";
import { startAgent } from "../agent/testing/node.ts";
import { LoginGrants } from "./login-grants.ts";
import { withLoginVerdicts } from "./login-verdicts.ts";
import { withPublicContent } from "./outage.ts";
import { PublicContent } from "./public-content.ts";
import { createRegistrySource } from "./registry-source.ts";

const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const content = Buffer.from("{}");
const digest = computeDigest(content);
const page = { "content-type": "text/html" };

const json = { "content-type": "application/json" };
const version = { "docker-distribution-api-version": "registry/2.0" };
const unknown = '{"errors":[{"code":"MANIFEST_UNKNOWN"}]}';

type Answer = readonly [status: number, headers?: Record<string, string>, body?: string];
/** `anonymous` is the registry's answer to a request without a token. Status 0 drops the connection. */
type Faults = Partial<Record<"registry" | "anonymous" | "token" | "cdn", Answer>>;

/** Starts a registry that requires a token and redirects to another origin. */
async function startRegistry(context: TestContext) {
  const state = { faults: {} as Faults, forms: [] as string[], methods: [] as string[] };
  const listen = async (handle: Parameters<typeof createServer>[1]): Promise<string> => {
    const server = createServer({}, handle);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    context.after(() => void server.close().closeAllConnections());
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  const send = (response: ServerResponse, [status, headers, own]: Answer, usual = ""): void => {
    const body = own ?? usual;
    if (status === 0) response.destroy();
    else response.writeHead(status, { "content-length": body.length, ...headers }).end(body);
  };
  const cdn = await listen((_, response) => send(response, state.faults.cdn ?? [200], "{}"));
  const registry: string = await listen(async (request, response) => {
    const { anonymous, registry: fault, token } = state.faults;
    if (request.url?.startsWith("/token")) {
      if (request.method === "POST")
        state.forms.push(Buffer.concat(await request.toArray()).toString());
      send(response, token ?? [200], '{"token":"good"}');
    } else if (request.headers.authorization !== "Bearer good") {
      send(
        response,
        anonymous ?? [401, { "www-authenticate": `Bearer realm="http://${registry}/token"` }],
      );
    } else {
      state.methods.push(request.method ?? "");
      send(response, fault ?? [307, { location: `http://${cdn}/` }]);
    }
  });
  const connect = (own: Env = env) => {
    const source = createRegistrySource(own, {
      registries: null,
      plainHttp: [],
      stallMs: 60_000,
      connectionsMax: 4,
    });
    context.after(() => source.close());
    return source;
  };
  return { state, registry, connect };
}

test("only a definite refusal withdraws public content", async (context) => {
  const { connect, registry, state } = await startRegistry(context);
  const cases: readonly (readonly [Faults, boolean, string?])[] = [
    ...[400, 407, 408, 421, 429, 500].map((status) => [{ registry: [status] }, true] as const),
    ...[401, 403, 404, 410, 412, 451].map(
      (status) => [{ registry: [status, version] }, false] as const,
    ),
    ...[401, 403, 404, 410].map((status) => [{ registry: [status] }, true] as const),
    [{ registry: [404, json, '{"message":"no Route matched"}'] }, true],
    [{ registry: [404, json, unknown] }, false],
    [{ registry: [403, page] }, true],
    [{ registry: [404, { "content-type": "text/plain" }] }, true],
    [{ registry: [404, { ...page, ...version }] }, false],
    ...[401, 403, 404, 503].map((status) => [{ cdn: [status] }, true] as const),
    ...[404, 429, 500, 503].map((status) => [{ token: [status] }, true] as const),
    [{ token: [403, page] }, true],
    [{ token: [200, page, "<html>"] }, true],
    [{ token: [200, json, "{}"] }, true],
    [{ registry: [200, page, "<html>"] }, true],
    [{ token: [401] }, false],
    [{ token: [403] }, false],
    [{ registry: [401, { ...version, [loginRequiredHeader]: "true" }] }, false],
    [{ token: [503] }, true, "Bearer expired"],
    [{ token: [401] }, false, "Bearer expired"],
  ];
  for (const [faults, isKept, credential = ""] of cases) {
    const records = new PublicContent(env.clock, null, { maxAgeMs: 3_600_000, tagMaxAgeMs: null });
    const wanted = {
      registry,
      repository: "app",
      credential: "",
      reference: digest,
      head: false,
      accept: "",
    };
    const ask = (request: typeof wanted) =>
      withPublicContent(connect(), records).manifest(request, context.signal);
    state.faults = {};
    equal((await ask(wanted)).ok, true);
    state.faults = faults;
    const isServed = (await ask({ ...wanted, credential })).ok;
    deepEqual(
      [isServed, records.findManifest(wanted) !== null],
      [isKept, isKept],
      JSON.stringify(faults),
    );
  }
});

test("an identity token that is posted to the agent reaches the token service", async (context) => {
  const { connect, registry, state } = await startRegistry(context);
  const { url } = await startAgent(context, connect());
  const post = (form: Record<string, string>) =>
    fetch(`${url}/token`, { method: "POST", body: new URLSearchParams(form) });
  equal((await post({ grant_type: "password" })).status, 400);
  equal(
    (await post({ grant_type: "password", username: "a", password: "b".repeat(9_000) })).status,
    400,
  );
  const answer = await post({ grant_type: "refresh_token", refresh_token: "identity" });
  const { access_token: token } = (await answer.json()) as { access_token: string };
  const headers = { authorization: `Bearer ${token}` };
  equal((await fetch(`${url}/v2/app/manifests/${digest}?ns=${registry}`, { headers })).status, 200);
  deepEqual(
    state.forms.map((form) => new URLSearchParams(form).get("refresh_token")),
    ["identity"],
  );
});

test("a bare 404 to a HEAD is confirmed with a GET only if the image is recorded", async (context) => {
  const { connect, registry, state } = await startRegistry(context);
  const records = new PublicContent(env.clock, null, { maxAgeMs: 3_600_000, tagMaxAgeMs: null });
  const source = withPublicContent(connect(), records);
  const wanted = { registry, repository: "app", credential: "", reference: digest, accept: "" };
  const ask = async (faults: Faults, head = true): Promise<string> => {
    Object.assign(state, { faults, methods: [] });
    const answer = await source.manifest({ ...wanted, head }, context.signal);
    return [...state.methods, answer.ok ? 200 : answer.error.status].join(" ");
  };
  equal(await ask({}, false), "GET 200");
  equal(await ask({ registry: [404] }), "HEAD GET 200");
  equal(await ask({ registry: [404, json, unknown] }), "HEAD GET 404");
  equal(await ask({ registry: [404, json, unknown] }), "HEAD 404");
  equal(await ask({ registry: [404] }, false), "GET 404");
});

/** A node with a login that the registry has allowed for two repositories. The test moves its clock. */
async function startWithGrants(context: TestContext) {
  const { connect, registry, state } = await startRegistry(context);
  const time = { nowMs: 1_000_000 };
  const clock = { ...env.clock, now: () => time.nowMs, monotonic: () => time.nowMs };
  const timed = { ...env, clock };
  const grants = new LoginGrants(timed, null, {
    maxAgeMs: 600_000,
    slowHash: async (text) => text,
  });
  const source = withLoginVerdicts(clock, connect(timed), grants);
  const caller = { registry, repository: "app", credential: `Basic ${btoa("robot:secret")}` };
  const other = { ...caller, repository: "other" };
  const ask = async (afterMs: number, faults: Faults, of = caller): Promise<number> => {
    time.nowMs += afterMs;
    state.faults = faults;
    const wanted = { ...of, reference: digest, head: false, accept: "" };
    const answer = await source.manifest(wanted, context.signal);
    return answer.ok ? 200 : answer.error.status;
  };
  for (const each of [caller, other]) {
    await grants.note(each, { isAllowed: true, atMs: time.nowMs - 1 });
    // The registry's tokens work for everyone, so this makes it refuse the anonymous probe.
    await ask(0, { token: [401] }, { ...each, credential: "" });
    equal(await ask(0, {}, each), 200);
  }
  return { ask, caller, grants, other, time };
}

test("a cached token neither renews a grant nor overrides a refusal", async (context) => {
  const { ask, caller, grants, time } = await startWithGrants(context);
  const grantedMs = time.nowMs;
  equal(await ask(1_000, { token: [401] }), 200);
  equal((await grants.find(caller))?.atMs, grantedMs);
  await grants.note(caller, { isAllowed: false, atMs: time.nowMs });
  equal(await ask(1_000, { token: [401] }), 401);
  equal(await grants.allows(caller), false);
  equal(await ask(1_000, {}), 200);
  // A token that is still valid is replaced before the grant lags too far.
  equal(await ask(31_000, {}), 200);
  deepEqual([await grants.allows(caller), (await grants.find(caller))?.atMs], [true, time.nowMs]);
});

test("a token service's refusal stands unless the anonymous request succeeds", async (context) => {
  const cases: readonly (readonly [Faults, number, boolean, boolean])[] = [
    ...[429, 500, 0].map(
      (status) => [{ token: [401], anonymous: [status] }, 401, false, false] as const,
    ),
    [{ token: [401] }, 401, false, false],
    [{ token: [403], anonymous: [429] }, 401, false, true],
    [{ token: [401], anonymous: [200, {}, "{}"] }, 200, true, true],
    [{ token: [503], anonymous: [403, version] }, 403, true, true],
  ];
  for (const [faults, ...expected] of cases) {
    const { ask, caller, grants, other } = await startWithGrants(context);
    const seen = [
      await ask(31_000, faults),
      await grants.allows(caller),
      await grants.allows(other),
    ];
    deepEqual(seen, expected, JSON.stringify(faults));
  }
});

test("a probe never leads to a GET, which a registry may count as a pull", async (context) => {
  const { connect, registry, state } = await startRegistry(context);
  const wanted = { registry, repository: "app", credential: "", reference: digest, accept: "" };
  for (const status of [200, 412, 451]) {
    state.faults = { registry: [status, version] };
    await connect().manifest({ ...wanted, head: true, isProbe: true }, context.signal);
  }
  deepEqual(state.methods, ["HEAD", "HEAD", "HEAD"]);
});

test("a HEAD request for a denied or blocked image gets the registry's reason", async (context) => {
  const { connect, registry, state } = await startRegistry(context);
  const wanted = { registry, repository: "app", credential: "", reference: digest, accept: "" };
  for (const status of [412, 451]) {
    state.faults = { registry: [status, json, '{"errors":[{"code":"DENIED","message":"why"}]}'] };
    const found = await connect().manifest({ ...wanted, head: true }, context.signal);
    deepEqual(found.ok || [found.error.status, found.error.message], [status, "DENIED: why"]);
  }
});
