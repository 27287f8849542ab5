// A registry on S3, its supernode and an agent send their spans to a collector on loopback.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { json } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { createNodeEnv } from "@sampan/env/node";
import { computeDigest } from "@sampan/oci/model";
import { startTestS3 } from "@sampan/registry/blobs/s3/testing";
import { resolveAgentConfig } from "../config/agent-config.ts";
import { agentSettings } from "../config/agent-settings.ts";
import { readFlags, resolveConfig } from "../config/config.ts";
import { type AgentReady, runAgent } from "../roles/agent.ts";
import { type RegistryReady, runRegistry } from "../roles/registry.ts";
import { withTracing } from "./tracing.ts";

const version = "1.2.3";
const free = "127.0.0.1:0";

function setVariables(context: TestContext, variables: Record<string, string>) {
  const before = process.env;
  const others = Object.entries(before).filter(([name]) => !name.startsWith("OTEL_"));
  process.env = { ...Object.fromEntries(others), ...variables };
  context.after(() => {
    process.env = before;
  });
}

function tracedEnv(service: string, logged: string[] = []) {
  const stream = { write: (line: string) => void logged.push(line) };
  const env = createNodeEnv({ service, log: { level: "warn", format: "json", stream } });
  return withTracing(env, { service, version });
}

const endpoint = { OTEL_EXPORTER_OTLP_ENDPOINT: "http://127.0.0.1:1" };
const sampled = { ...endpoint, OTEL_TRACES_SAMPLER: "parentbased_traceidratio" };
for (const [variables, isOn, warning] of [
  [{}, false, /^$/],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: " " }, false, /^$/],
  [{ ...endpoint, OTEL_SDK_DISABLED: "TRUE" }, false, /^$/],
  [{ ...endpoint, OTEL_TRACES_EXPORTER: "none" }, false, /^$/],
  [{ ...endpoint, OTEL_TRACES_EXPORTER: "zipkin" }, false, /must be otlp or none/],
  [{ ...endpoint, OTEL_EXPORTER_OTLP_PROTOCOL: "thrift" }, false, /must be http\/protobuf/],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: "127.0.0.1:1" }, false, /must be a URL/],
  [{ ...endpoint, OTEL_EXPORTER_OTLP_TRACES_ENDPOINT: "localhost:1" }, false, /must be a URL/],
  [{ ...endpoint, OTEL_TRACES_SAMPLER: "ratio" }, false, /SAMPLER must be one of/],
  [{ ...sampled, OTEL_TRACES_SAMPLER_ARG: "1%" }, false, /from 0 to 1/],
  [{ ...sampled, OTEL_TRACES_SAMPLER_ARG: "10" }, false, /from 0 to 1/],
  [{ ...sampled, OTEL_TRACES_SAMPLER_ARG: "0.01" }, true, /^$/],
  [{ OTEL_EXPORTER_OTLP_ENDPOINT: "127.0.0.1:1", OTEL_EXPORTER_OTLP_PROTOCOL: "grpc" }, true, /^$/],
  [endpoint, true, /^$/],
  [{ ...endpoint, OTEL_EXPORTER_OTLP_TRACES_PROTOCOL: "grpc" }, true, /^$/],
] as const) {
  test(`tracing is ${isOn ? "on" : "off"} with ${JSON.stringify(variables)}`, async (context) => {
    setVariables(context, variables);
    const logged: string[] = [];
    const { tracer } = await tracedEnv("agent", logged);
    assert.equal(tracer !== undefined, isOn);
    assert.equal(tracer?.startClient("background work", {}) ?? null, null);
    await tracer?.close();
    assert.match(logged.join(""), warning);
  });
}

interface Exported {
  readonly resourceSpans: readonly {
    readonly resource: { attributes: { key: string; value: { stringValue: string } }[] };
    readonly scopeSpans: {
      spans: Record<"traceId" | "spanId" | "parentSpanId" | "name", string>[];
    }[];
  }[];
}

test("one trace follows a pull through agent, supernode, registry, store and S3", async (context) => {
  const exported: Exported[] = [];
  const collector = createServer(async (request, response) => {
    exported.push((await json(request)) as Exported);
    response.setHeader("connection", "close").end("{}");
  });
  await once(collector.listen(0, "127.0.0.1"), "listening");
  setVariables(context, {
    OTEL_EXPORTER_OTLP_ENDPOINT: `http://127.0.0.1:${(collector.address() as AddressInfo).port}`,
    OTEL_EXPORTER_OTLP_PROTOCOL: "http/json",
    OTEL_BSP_SCHEDULE_DELAY: "10",
  });
  const [registryEnv, agentEnv] = [await tracedEnv("registry"), await tracedEnv("agent")];
  const directory = await mkdtemp(join(tmpdir(), "sampan-tracing-"));
  const s3 = await startTestS3(registryEnv.clock, { bucket: "images", accessKeyId: "AKID" });
  const stopping = new AbortController();
  const roles: Promise<unknown>[] = [];
  context.after(async () => {
    stopping.abort();
    await Promise.all(roles);
    await Promise.all([registryEnv.tracer?.close(), agentEnv.tracer?.close(), s3.close()]);
    collector.close();
    await rm(directory, { recursive: true });
  });
  const start = <Ready>(run: (showReady: (ready: Ready) => void) => Promise<unknown>) =>
    new Promise<Ready>((resolve, reject) => roles.push(run(resolve).then(reject, reject)));
  const place = (name: string) =>
    ({ version, data: { path: join(directory, name), create: "directory" } }) as const;

  const secrets = { adminPassword: "correct-horse", s3SecretKey: "battery-staple" };
  const storage = { blobs: "s3://images", s3Endpoint: s3.endpoint, s3AccessKey: "AKID" };
  const ports = { listen: free, adminListen: "off", advisoryFeed: "off" };
  const resolved = resolveConfig([readFlags({ ...ports, ...secrets, ...storage })]);
  assert.ok(resolved.ok);
  const { listen, supernode } = await start<RegistryReady>((showReady) => {
    const hooks = { showReady, showPassword: () => undefined, onReload: () => undefined };
    const role = { ...place("registry"), ...resolved.value, ...hooks, withSupernode: true };
    return runRegistry(registryEnv, role, stopping.signal);
  });
  const flags = { listen: free, piecesListen: free, adminListen: "off" };
  const ofAgent = resolveAgentConfig([readFlags(flags, agentSettings)]);
  assert.ok(ofAgent.ok && supernode !== null);
  const agent = await start<AgentReady>((showReady) => {
    const join = { addresses: [supernode.address], token: supernode.createToken(600_000) };
    const role = { ...place("agent"), ...ofAgent.value, join, showReady };
    return runAgent(agentEnv, role, stopping.signal);
  });

  const login = Buffer.from(`admin:${secrets.adminPassword}`).toString("base64");
  const headers = { authorization: `Basic ${login}` };
  const registry = `127.0.0.1:${listen.port}`;
  const [traceId, caller] = ["4bf92f3577b34da6a3ce929d0e0e4736", "00f067aa0ba902b7"];
  const pushAndPull = async (body: string) => {
    const digest = computeDigest(Buffer.from(body));
    const upload = `http://${registry}/v2/library/app/blobs/uploads/?digest=${digest}`;
    const type = { "content-type": "application/octet-stream" };
    const pushed = await fetch(upload, { method: "POST", headers: { ...headers, ...type }, body });
    assert.equal(pushed.status, 201);
    const path = `/v2/library/app/blobs/${digest}?ns=${registry}&signature=of-a-url`;
    const pulled = await fetch(`http://127.0.0.1:${agent.listen.port}${path}`, {
      headers: { ...headers, traceparent: `00-${traceId}-${caller}-01` },
    });
    assert.equal(await pulled.text(), body);
  };

  /** Returns the names on the way from the client to each span whose ancestors have all arrived. */
  const waysFrom = (parent: string): string[] =>
    exported
      .flatMap(({ resourceSpans }) => resourceSpans)
      .flatMap(({ resource, scopeSpans }) => {
        const { value } = resource.attributes.find(({ key }) => key === "service.name") ?? {};
        return scopeSpans
          .flatMap(({ spans }) => spans)
          .filter((span) => span.traceId === traceId && span.parentSpanId === parent)
          .flatMap(({ name, spanId }) =>
            ["", ...waysFrom(spanId)].map((rest) => `> ${value?.stringValue}: ${name} ${rest}`),
          );
      });
  const toSupernode = "> sampan-agent: GET /v2/{name}/blobs > sampan-agent: supernode find ";
  const wanted = [
    /registry: supernode find > .*registry: GET \/v2\/{name}\/blobs > .*: store read/,
    /registry: supernode find > .*: S3 GetObject/,
  ];
  const isComplete = () => {
    const ways = waysFrom(caller).filter((way) => way.startsWith(toSupernode));
    return wanted.every((pattern) => ways.some((way) => pattern.test(way)));
  };
  for (let polls = 0; !isComplete(); polls += 1) {
    assert.ok(polls < 2_400, waysFrom(caller).join("\n"));
    // Until the agent has connected to the supernode, it reads from the registry.
    if (polls % 40 === 0) await pushAndPull(`layer ${polls}`);
    await agentEnv.clock.sleep(50);
  }
  for (const secret of [login, "of-a-url", ...Object.values(secrets)]) {
    assert.ok(!JSON.stringify(exported).includes(secret), secret);
  }
});
