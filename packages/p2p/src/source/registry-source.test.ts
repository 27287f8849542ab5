// Tests over real connections, with ordinary and with malicious registries.

import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import { once } from "node:events";
import { createServer, type RequestListener } from "node:http";
import { type AddressInfo, Socket } from "node:net";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest } from "@sampan/oci/model";
import { createHttpClient } from "@sampan/oci/remote";
import { readAll, sourceConformance } from "./conformance.ts";
import { isForbiddenAddress } from "./forbidden-addresses.ts";
import { locationOf, upstreamOf } from "./registry-location.ts";
import { createRegistrySource, type RegistrySourceOptions } from "./registry-source.ts";
import { serveSource } from "./testing/served-source.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });
const options: RegistrySourceOptions = {
  registries: null,
  plainHttp: [],
  stallMs: 2_000,
  connectionsMax: 4,
};
const signal = new AbortController().signal;

sourceConformance("memory", async (held) => ({
  source: held,
  registry: "registry.example",
  close: async () => undefined,
}));

sourceConformance("a registry", async (held) => {
  const served = await serveSource(held);
  const source = createRegistrySource(env, options);
  return { source, registry: served.registry, close: () => closeAll(source, served) };
});

sourceConformance("a registry without ranges", async (held) => {
  const served = await serveSource(held, { ranges: false });
  const source = createRegistrySource(env, options);
  return { source, registry: served.registry, close: () => closeAll(source, served) };
});

async function closeAll(source: { close(): void }, served: { close(): Promise<void> }) {
  source.close();
  await served.close();
}

test("the caller's secret goes to the registry, and not to the storage behind it", async (context) => {
  const seen: (string | undefined)[] = [];
  const content = Buffer.from("content");
  const storage = await serve(context, (request, response) => {
    seen.push(request.headers.authorization);
    response.writeHead(206, { "content-range": "bytes 0-0/7" }).end("c");
  });
  const front = await serve(context, (request, response) => {
    seen.push(request.headers.authorization);
    const location = `http://${storage}/signed`;
    response.writeHead(307, { location, "sampan-piece-hashes": "sha256" }).end();
  });
  const found = await open(context).find(wantedAt(front, content), signal);
  deepEqual(found, { ok: true, value: { bytes: 7, ranges: true, hasPieceHashes: true } });
  deepEqual(seen, ["Basic secret", undefined]);
});

test("a client without a login gets an anonymous token, or the registry's challenge", async (context) => {
  const content = Buffer.from("content");
  const asked: string[] = [];
  const registry: string = await serve(context, (request, response) => {
    const { authorization = "none" } = request.headers;
    const url = request.url ?? "";
    asked.push(`${url.split("?")[0]?.split("/")[1]} ${authorization}`);
    if (url.startsWith("/token?")) {
      ok(url.includes("scope=repository%3Aa%2F"));
      response.end(JSON.stringify({ token: url.includes("%2Fb%3Apull") ? "public" : "useless" }));
    } else if (authorization === "Bearer public") {
      response.writeHead(206, { "content-range": "bytes 0-0/7" }).end("c");
    } else {
      const error = authorization === "none" ? "" : ',error="insufficient_scope"';
      const challenge = `Bearer realm="http://${registry}/token",service="s"${error}`;
      response.writeHead(401, { "www-authenticate": challenge }).end();
    }
  });
  const source = open(context);
  const wanted = { ...wantedAt(registry, content), credential: "" };
  const found = { ok: true, value: { bytes: 7, ranges: true } };
  deepEqual(await source.find(wanted, signal), found);
  deepEqual(await source.find(wanted, signal), found);
  deepEqual(asked.splice(0), ["v2 none", "token none", "v2 Bearer public", "v2 Bearer public"]);

  for (const _ of ["first", "again, with the useless token"]) {
    const secret = await source.find({ ...wanted, repository: "a/secret" }, signal);
    ok(!secret.ok);
    equal(secret.error.challenge, `Bearer realm="http://${registry}/token",service="s"`);
  }
  // A client's login is never replaced by another credential.
  asked.length = 0;
  ok(!(await open(context).find({ ...wanted, credential: "Bearer other" }, signal)).ok);
  deepEqual(asked, ["v2 Bearer other"]);
});

test("a name and password are exchanged for a registry token", async (context) => {
  const content = Buffer.from("content");
  const login = `Basic ${Buffer.from("me:secret").toString("base64")}`;
  const asked: string[] = [];
  const registry: string = await serve(context, (request, response) => {
    const { authorization = "none" } = request.headers;
    const isToken = request.url?.startsWith("/token?") ?? false;
    asked.push(`${isToken ? "token" : "v2"} ${authorization}`);
    if (isToken) response.end(JSON.stringify({ token: authorization === login ? "mine" : "none" }));
    else if (authorization === "Bearer mine") {
      response.writeHead(206, { "content-range": "bytes 0-0/7" }).end("c");
    } else {
      const challenge = `Bearer realm="http://${request.headers.host}/token",service="s"`;
      response.writeHead(401, { "www-authenticate": challenge }).end();
    }
  });
  const source = open(context);
  const wanted = { ...wantedAt(registry, content), credential: login };
  ok((await source.find(wanted, signal)).ok);
  deepEqual(asked, ["v2 none", `token ${login}`, "v2 Bearer mine"]);
  ok(!(await source.find({ ...wanted, credential: "" }, signal)).ok, "the token is his alone");

  const beside = open(context, { at: new URL(`http://${registry}`) });
  ok((await beside.find({ ...wanted, registry: "registry.example:81" }, signal)).ok);
});

test("a response with the wrong range is an error", async (context) => {
  const digest = computeDigest(Buffer.from("0123456789"));
  const answers: [number, Record<string, string>, string][] = [
    [206, { "content-range": "bytes 1-4/10" }, "1234"],
    [206, { "content-range": "bytes 0-9/10" }, "0123456789"],
    [206, {}, "0123"],
    [200, { "content-length": "3", "docker-content-digest": digest }, "012"],
    [206, { "content-range": "bytes 0-3/10", "transfer-encoding": "chunked" }, "01"],
  ];
  for (const [status, headers, body] of answers) {
    const registry = await serve(context, (_, response) => {
      response.writeHead(status, headers).end(body);
    });
    const reading = async () => {
      const wanted = wantedAt(registry, Buffer.from("0123456789"));
      const read = await open(context).read(wanted, { start: 0, end: 4 }, signal);
      ok(read.ok);
      await readAll(read.value);
    };
    await rejects(reading, { name: "IoError", code: "protocol" }, JSON.stringify(headers));
  }
});

test("a registry that falls silent is given up", async (context) => {
  const registry = await serve(context, (_, response) => {
    response.writeHead(206, { "content-range": "bytes 0-3/10" }).write("01");
  });
  const source = open(context);
  const read = await source.read(
    wantedAt(registry, Buffer.from("x")),
    { start: 0, end: 4 },
    signal,
  );
  ok(read.ok);
  // Only the body gets a short timeout, because a busy machine can delay the headers.
  const timer = env.clock.timer.bind(env.clock);
  context.mock.method(env.clock, "timer", (ms: number, fire: () => void) => {
    equal(ms, options.stallMs);
    return timer(50, fire);
  });
  await rejects(readAll(read.value), { code: "stalled" });
});

test("cloud metadata addresses are blocked under any name", async (context) => {
  // If the guard ever breaks, this test must fail without contacting the real service.
  const { connect } = Socket.prototype;
  context.mock.method(Socket.prototype, "connect", function (this: Socket, ...args: unknown[]) {
    equal((args.flat()[0] as { host: string }).host, "127.0.0.1");
    return Reflect.apply(connect, this, args);
  });
  const source = open(context, { plainHttp: ["169.254.169.254"] });
  const wanted = wantedAt("169.254.169.254", Buffer.from("x"));
  await rejects(source.find(wanted, signal), { code: "forbidden" });
  const registry = await serve(context, (_, response) => {
    response.writeHead(302, { location: "http://[::ffff:169.254.169.254]/latest" }).end();
  });
  await rejects(source.find(wantedAt(registry, Buffer.from("x")), signal), { code: "forbidden" });
  for (const address of ["169.254.170.2", "fe80::1", "fd00:ec2::254", "::ffff:a9fe:a9fe"]) {
    ok(isForbiddenAddress(address), address);
  }
  for (const address of ["10.0.0.1", "127.0.0.1", "::1", "192.0.2.1"]) {
    ok(!isForbiddenAddress(address), address);
  }
});

test("a name is checked by the address that it resolves to at connection time", async (context) => {
  const registry = await serve(context, (_, response) => void response.end());
  const url = new URL(`http://localhost:${registry.split(":")[1]}/`);
  const seen: string[] = [];
  const http = createHttpClient(env, {
    stallMs: 2_000,
    connectionsMax: 1,
    mayReach: (address) => seen.push(address) === 0,
  });
  context.after(() => http.close());
  const request = { method: "GET", url, headers: {}, repeatable: true } as const;
  await rejects(http.send(request), { name: "IoError", code: "forbidden" });
  ok(["127.0.0.1", "::1"].includes(seen[0] ?? ""), seen.join());
});

test("a registry that is not on the list is not asked", async (context) => {
  const source = open(context, { registries: ["registry.example"] });
  const found = await source.find(wantedAt("other.example", Buffer.from("x")), signal);
  ok(!found.ok && found.error.status === 502);
});

test("a name leads to its registry as it does for docker", () => {
  const check = (registry: string, repository: string, expected: string | null) => {
    const place = locationOf(
      { registry, repository },
      { plainHttp: ["old.example", "b.example:5000"] },
    );
    equal(place === null ? null : `${place.base.href}${place.repository}`, expected);
  };
  check("docker.io", "alpine", "https://registry-1.docker.io/library/alpine");
  check("docker.io", "grafana/loki", "https://registry-1.docker.io/grafana/loki");
  check("ghcr.io", "alpine", "https://ghcr.io/alpine");
  check("localhost:5000", "a/b", "http://localhost:5000/a/b");
  check("127.0.0.1:5000", "a", "http://127.0.0.1:5000/a");
  check("[::1]:5000", "a", "http://[::1]:5000/a");
  check("Old.example:81", "a", "http://old.example:81/a");
  check("b.example:5000", "a", "http://b.example:5000/a");
  check("b.example:5001", "a", "https://b.example:5001/a");
  check("127.evil.example", "a", "https://127.evil.example/a");
  check("user@evil.example", "a", null);
  check("evil.example/x", "a", null);
  check("r.example", "../../admin", null);
});

function open(context: TestContext, changed: Partial<RegistrySourceOptions> = {}) {
  const source = createRegistrySource(env, { ...options, ...changed });
  context.after(() => source.close());
  return source;
}

function wantedAt(registry: string, content: Uint8Array) {
  const digest = computeDigest(content);
  return { registry, repository: "a/b", digest, credential: "Basic secret" };
}

async function serve(context: TestContext, handler: RequestListener): Promise<string> {
  const server = createServer(handler);
  server.listen(0, "127.0.0.1");
  await once(server, "listening");
  context.after(async () => {
    server.close();
    server.closeAllConnections();
    await once(server, "close");
  });
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

test("a short Retry-After is honoured twice, and a long one is not waited for", async (context) => {
  const delays = ["0", "0", "0", "3600"];
  const registry = await serve(context, (_, response) => {
    response.writeHead(429, { "retry-after": delays.shift() ?? "" }).end();
  });
  for (const left of [1, 0]) {
    const found = await open(context).find(wantedAt(registry, Buffer.from("a")), signal);
    equal(found.ok ? null : found.error.status, 429);
    equal(delays.length, left);
  }
});

test("a long Retry-After stops further requests of that client only", async (context) => {
  let requests = 0;
  const registry = await serve(context, (_, response) => {
    requests += 1;
    response.writeHead(429, { "retry-after": "3600" }).end();
  });
  const source = open(context, { stallMs: 60_000 });
  await source.find(wantedAt(registry, Buffer.from("a")), signal);
  const wanted = wantedAt(registry, Buffer.from("b"));
  const found = await source.find(wanted, signal);
  ok(!found.ok && found.error.status === 429 && /retry in \d+ s/.test(found.error.message));
  equal(requests, 1);
  equal(source.isDelayed?.(wanted), true);
  equal(source.isDelayed?.({ ...wanted, credential: "Bearer other" }), false);
  await source.find({ ...wanted, credential: "Bearer other" }, signal);
  equal(requests, 2);
});

test("a 403 that announces a wait is a rate limit, and later refusals carry the wait", async (context) => {
  let requests = 0;
  const registry = await serve(context, (_, response) => {
    requests += 1;
    response.writeHead(403, { "x-ratelimit-remaining": "0", "x-ratelimit-reset": "250" }).end();
  });
  const source = open(context, { stallMs: 60_000 });
  for (const _ of [1, 2]) {
    const found = await source.find(wantedAt(registry, Buffer.from("a")), signal);
    ok(!found.ok && found.error.status === 429 && (found.error.retryAfterMs ?? 0) > 0);
    equal(requests, 1);
  }
});

test("a token service gets no request during its wait", async (context) => {
  let requests = 0;
  const registry = await serve(context, ({ url }, response) => {
    const challenge = { "www-authenticate": 'Bearer realm="/token"' };
    if (!url?.startsWith("/token")) return void response.writeHead(401, challenge).end();
    requests += 1;
    response.writeHead(429, { "retry-after": "250" }).end();
  });
  const source = open(context, { stallMs: 60_000 });
  for (const repository of ["one", "two"]) {
    const wanted = { ...wantedAt(registry, Buffer.from("a")), repository, credential: "" };
    ok(!(await source.find(wanted, signal)).ok);
  }
  equal(requests, 1);
});

test("the size of a chunked blob comes from HEAD, or else from one full read", async (context) => {
  const content = Buffer.from("content");
  const heads: [number, Record<string, number>, string][] = [
    [200, { "content-length": 7 }, "GET HEAD GET HEAD"],
    [200, { "content-length": 0 }, "GET HEAD GET GET"],
    [200, {}, "GET HEAD GET GET"],
    [403, { "content-length": 99 }, "GET HEAD GET GET"],
  ];
  for (const [status, headers, expected] of heads) {
    const methods: (string | undefined)[] = [];
    const registry = await serve(context, (request, response) => {
      methods.push(request.method);
      response.setHeader("docker-content-digest", computeDigest(content));
      if (request.method === "HEAD") response.writeHead(status, headers);
      else response.write(content);
      response.end();
    });
    const source = open(context, { stallMs: 60_000 });
    const wanted = wantedAt(registry, content);
    for (const _ of ["first", "again"]) {
      deepEqual(await source.find(wanted, signal), {
        ok: true,
        value: { bytes: 7, ranges: false },
      });
    }
    equal(methods.join(" "), expected);
    const read = await source.read(wanted, { start: 2, end: 7 }, signal);
    ok(read.ok);
    equal(Buffer.from(await readAll(read.value)).toString(), "ntent");
  }
});

test("a blob of unstated size is measured only if it matches its digest", async (context) => {
  const registry = await serve(context, (request, response) => {
    response.setHeader("docker-content-digest", request.url?.split("/").at(-1) ?? "");
    if (request.headers.range === undefined) response.write("content");
    else response.writeHead(206, { "content-range": "bytes 0-0/*" }).write("c");
    response.end();
  });
  const source = open(context, { stallMs: 60_000 });
  const found = await source.find(wantedAt(registry, Buffer.from("content")), signal);
  deepEqual(found, { ok: true, value: { bytes: 7, ranges: true } });
  const truncated = wantedAt(registry, Buffer.from("content and more"));
  await rejects(source.find(truncated, signal), { code: "protocol", message: /has digest/ });
});

test("a mapped registry is read from its upstream, if both are allowed", async (context) => {
  const paths: (string | undefined)[] = [];
  const host = await serve(context, (request, response) => {
    paths.push(request.url);
    response.writeHead(206, { "content-range": "bytes 0-0/7" }).end("c");
  });
  const registry = await serve(context, (_, response) => void response.writeHead(404).end());
  const upstreams = [{ registry, host, prefix: "cache" }];
  const wanted = wantedAt(registry, Buffer.from("content"));
  for (const registries of [[host], [registry]]) {
    const found = await open(context, { upstreams, registries }).find(wanted, signal);
    ok(!found.ok && /not in the list/.test(found.error.message));
  }
  const source = open(context, { upstreams, registries: [registry, host], stallMs: 60_000 });
  ok((await source.find(wanted, signal)).ok);
  deepEqual(paths, [`/v2/cache/a/b/blobs/${wanted.digest}`]);
  const mirror = open(context, { upstreams: [{ registry, host, prefix: "" }], stallMs: 60_000 });
  ok((await mirror.find(wanted, signal)).ok);
  equal(paths[1], `/v2/a/b/blobs/${wanted.digest}?ns=${encodeURIComponent(registry)}`);
});

test("a mapping covers Docker Hub's aliases and official images, but no other port", () => {
  const upstreams = [
    { registry: "docker.io", host: "m.example", prefix: "hub" },
    { registry: "r.example", host: "m.example", prefix: "" },
  ];
  const mapped = (registry: string) => {
    const found = upstreamOf({ registry, repository: "alpine" }, upstreams);
    return `${found.registry}/${found.repository}`;
  };
  equal(mapped("registry-1.docker.io"), "m.example/hub/library/alpine");
  equal(mapped("R.example"), "m.example/alpine");
  equal(mapped("r.example:5000"), "r.example:5000/alpine");
});

test("a failing token service is not taken for a registry that needs the password", async (context) => {
  const credential = `Basic ${Buffer.from("me:secret").toString("base64")}`;
  const pullCredentialWith = async (scheme: string) => {
    const registry = await serve(context, (request, response) => {
      const challenge = `${scheme} realm="http://${request.headers.host}/token"`;
      if (request.url?.startsWith("/token")) response.writeHead(404).end();
      else response.writeHead(401, { "www-authenticate": challenge }).end();
    });
    const source = open(context);
    const wanted = { ...wantedAt(registry, Buffer.from("content")), credential };
    await source.find(wanted, signal);
    return await source.pullCredential?.(wanted, signal);
  };
  equal(await pullCredentialWith("Basic"), null);
  await rejects(pullCredentialWith("Bearer"), /cannot get a pull token/);
});

const manifestDigest = computeDigest(Buffer.from("{}"));
const pullCounting = [
  ["a registry that counts only a GET", "registry.example", {}, undefined],
  ["Sampan", "registry.example", { "sampan-pulled-ago": "0" }, "counted"],
  ["a relay of Docker Hub", "registry.example", { "ratelimit-limit": "100;w=21600" }, "limited"],
  ["Harbor's proxy cache without a copy", "registry.example", { etag: manifestDigest }, "limited"],
  ["an unknown mirror of Docker Hub", "docker.io", {}, "limited"],
  ["Sampan as a mirror of Docker Hub", "docker.io", { "sampan-pulled-ago": "0" }, "counted"],
  ["Harbor as a mirror of Docker Hub", "docker.io", { etag: `"${manifestDigest}"` }, undefined],
] as const;
for (const [name, registry, headers, pull] of pullCounting) {
  test(`the response to a HEAD shows how to report a pull to ${name}`, async (context) => {
    const host = await serve(context, (request, response) => {
      if (request.url?.startsWith("/token")) return void response.end('{"token":"t"}');
      if (name.startsWith("Harbor") && request.headers.authorization === undefined) {
        const challenge = `Bearer realm="http://${host}/token",service="harbor-registry"`;
        return void response.writeHead(401, { "www-authenticate": challenge }).end();
      }
      const status = request.headers["sampan-pulled-ago"] === "70" ? 200 : 400;
      const known = { "docker-content-digest": manifestDigest, "content-length": 2 };
      response.writeHead(status, { ...known, ...headers }).end();
    });
    const source = open(context, { upstreams: [{ registry, host, prefix: "" }] });
    const wanted = { registry, repository: "a/b", credential: "", reference: "v1", accept: "" };
    const found = await source.manifest({ ...wanted, head: true, pulledAgoMs: 70 }, signal);
    equal(found.ok ? found.value.pull : found.error, pull);
    equal(found.ok && found.value.coversBlobs === true, name.startsWith("Sampan"));
  });
}
