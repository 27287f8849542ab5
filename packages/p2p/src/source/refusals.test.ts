// Which answers of a registry, its token service and the hosts on the way withdraw cached content.

import { deepEqual, equal } from "node:assert/strict";
import { createServer, type ServerResponse } from "node:http";
import type { AddressInfo } from "node:net";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest } from "@sampan/oci/model";
import { startAgent } from "../agent/testing/node.ts";
import { withPublicContent } from "./outage.ts";
import { PublicContent } from "./public-content.ts";
import { createRegistrySource } from "./registry-source.ts";

const stream = { write: () => undefined };
const env = createNodeEnv({ service: "test", log: { level: "error", format: "json", stream } });
const content = Buffer.from("{}");
const digest = computeDigest(content);
const page = { "content-type": "text/html" };

type Answer = readonly [status: number, headers?: Record<string, string>];
type Faults = Partial<Record<"registry" | "token" | "cdn", Answer>>;

/** Starts a registry that requires a token and redirects to another origin. */
async function startRegistry(context: TestContext) {
  const state = { faults: {} as Faults, forms: [] as string[] };
  const listen = async (handle: Parameters<typeof createServer>[1]): Promise<string> => {
    const server = createServer({}, handle);
    await new Promise<void>((resolve) => server.listen(0, "127.0.0.1", resolve));
    context.after(() => void server.close().closeAllConnections());
    return `127.0.0.1:${(server.address() as AddressInfo).port}`;
  };
  const send = (response: ServerResponse, [status, headers]: Answer, body = ""): void =>
    void response.writeHead(status, { "content-length": body.length, ...headers }).end(body);
  const cdn = await listen((_, response) => send(response, state.faults.cdn ?? [200], "{}"));
  const registry: string = await listen(async (request, response) => {
    const { registry: fault, token } = state.faults;
    if (request.url?.startsWith("/token")) {
      if (request.method === "POST")
        state.forms.push(Buffer.concat(await request.toArray()).toString());
      send(response, token ?? [200], '{"token":"good"}');
    } else if (request.headers.authorization !== "Bearer good") {
      send(response, [401, { "www-authenticate": `Bearer realm="http://${registry}/token"` }]);
    } else send(response, fault ?? [307, { location: `http://${cdn}/` }]);
  });
  const connect = () => {
    const source = createRegistrySource(env, {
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
    ...[401, 403, 404, 410, 412, 451].map((status) => [{ registry: [status] }, false] as const),
    [{ registry: [403, page] }, true],
    [{ registry: [404, { "content-type": "text/plain" }] }, true],
    [{ registry: [404, { ...page, "docker-distribution-api-version": "registry/2.0" }] }, false],
    ...[401, 403, 404, 503].map((status) => [{ cdn: [status] }, true] as const),
    ...[404, 429, 500, 503].map((status) => [{ token: [status] }, true] as const),
    [{ token: [403, page] }, true],
    [{ token: [401] }, false],
    [{ token: [403] }, false],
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
