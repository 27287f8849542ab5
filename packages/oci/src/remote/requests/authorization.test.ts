// Token services as real registries run them: redirects, outages and the forms of a response.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { type TestContext, test } from "node:test";
import { createRemote } from "../remote.ts";
import { json, stallMs, stillEnv } from "../testing/client.ts";
import { type Answer, type Handler, startServer } from "../testing/server.ts";
import type { Credentials } from "./authorization.ts";

const ann = { username: "ann", password: "secret" };
const basic = `Basic ${Buffer.from("ann:secret").toString("base64")}`;
const redirect = (location: string): Answer => ({ status: 307, headers: { location } });
const challenge = (text: string): Answer => ({
  status: 401,
  headers: { "www-authenticate": text },
});

async function serve(t: TestContext, handler: Handler) {
  const server = await startServer(handler);
  t.after(() => server.close());
  return server;
}

async function connect(t: TestContext, handler: Handler, credentials: Credentials = ann) {
  const server = await serve(t, handler);
  const still = stillEnv();
  const time = { monotonic: 0, sleeps: [] as number[] };
  const clock = {
    ...still.clock,
    now: () => Date.parse("2030-01-01T00:00:00Z"),
    monotonic: () => time.monotonic,
    sleep: async (ms: number) => void time.sleeps.push(ms),
  };
  const options = { registry: server.url, stallMs, connectionsMax: 2 };
  const remote = createRemote({ ...still, clock }, { credentials }, options);
  t.after(() => remote.close());
  return { server, remote, time };
}

/** A registry that accepts the token `t`. `service` handles all paths outside `/v2/`. */
function registry(service: Handler): Handler {
  return (request) => {
    if (!request.target.startsWith("/v2/")) return service(request);
    if (request.headers.authorization === "Bearer t") return json({});
    return challenge('Bearer realm="/token",service="r"');
  };
}

test("a token request follows redirects, with the password only on the same origin", async (t) => {
  const other = await serve(t, () => json({ token: "t" }));
  const { server, remote } = await connect(
    t,
    registry(({ target }) => redirect(target === "/moved" ? other.url.href : "/moved")),
  );
  ok((await remote.ping()).ok);
  const requests = [...server.received, ...other.received];
  deepEqual(
    requests.map(({ headers }) => headers.authorization),
    [undefined, basic, basic, "Bearer t", undefined],
  );
  for (const { headers } of requests) match(headers["user-agent"] ?? "", /^sampan\/\d+\.\d+\.\d+/);
});

test("a refresh token follows a redirect on the same origin, and none to another", async (t) => {
  const other = await serve(t, () => json({ access_token: "t" }));
  const credentials = { username: "", password: "", identityToken: "refresh" };
  const service: Handler = ({ target, body }) => {
    if (target === "/token") return redirect("/oauth2/token");
    return body.includes("refresh_token=refresh") ? json({ access_token: "t" }) : { status: 401 };
  };
  const same = await connect(t, registry(service), credentials);
  ok((await same.remote.ping()).ok);
  const away = await connect(
    t,
    registry(() => redirect(other.url.href)),
    credentials,
  );
  await rejects(away.remote.ping(), /redirects the login to another host/);
  deepEqual(other.received, []);
});

test("a host that the registry redirects to cannot ask for the password", async (t) => {
  const storage = await serve(t, ({ headers }) =>
    challenge(`Bearer realm="http://${headers.host}/token"`),
  );
  const { remote } = await connect(t, () => redirect(storage.url.href));
  const pinged = await remote.ping();
  equal(pinged.ok ? null : pinged.error.code, "unauthorized");
  deepEqual(
    storage.received.map(({ headers }) => headers.authorization),
    [undefined],
  );
});

test("a busy token service is retried after its Retry-After, in seconds or as a date", async (t) => {
  const answers: Answer[] = [
    { status: 429, headers: { "retry-after": "7" } },
    // Without a date in the Date header, the client has to use its own clock.
    { status: 503, headers: { "retry-after": "Tue, 01 Jan 2030 00:00:20 GMT", date: "" } },
  ];
  const { remote, time } = await connect(
    t,
    registry(() => answers.shift() ?? json({ token: "t" })),
  );
  ok((await remote.ping()).ok);
  deepEqual(time.sleeps, [7_000, 20_000]);
});

test("a token is reused for its lifetime, which defaults to a minute", async (t) => {
  for (const [expiresIn, seconds] of [
    [300, 300],
    ["300", 300],
    [0, 60],
    [undefined, 60],
  ] as const) {
    let issued = 0;
    const { remote, time } = await connect(
      t,
      registry(() => {
        issued++;
        return json({ access_token: "t", expires_in: expiresIn });
      }),
    );
    for (const [share, expected] of [
      [0, 1],
      [0.5, 1],
      [1, 2],
    ] as const) {
      time.monotonic = share * seconds * 1000;
      ok((await remote.ping()).ok);
      equal(issued, expected, `expires_in ${expiresIn}, at ${share} of the lifetime`);
    }
  }
});

test("a Basic challenge with a URL as its realm, like ECR's, needs no token", async (t) => {
  const { server, remote } = await connect(t, ({ headers }) => {
    if (headers.authorization === basic) return json({});
    return challenge(`Basic realm="http://${headers.host}/",service="ecr.amazonaws.com"`);
  });
  ok((await remote.ping()).ok);
  ok((await remote.ping()).ok);
  deepEqual(
    server.received.map(({ target }) => target),
    ["/v2/", "/v2/", "/v2/"],
  );
});
