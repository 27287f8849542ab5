// The outbound HTTP client's CAs and client certificates, against TLS servers on loopback.
// Runs in its own process, because it replaces the environment variables.

import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import http from "node:http";
import https from "node:https";
import { type AddressInfo, connect } from "node:net";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { after, type TestContext, test } from "node:test";
import type { TLSSocket } from "node:tls";
import { createHttpClient, createHttpsAgent, type HttpClientOptions } from "@sampan/oci/remote";
import type { KeyPair } from "@sampan/registry";
import { makeKeyPair } from "./testing/certificate.ts";

const root = mkdtempSync(join(tmpdir(), "sampan-outbound-tls-"));
after(() => rmSync(root, { recursive: true }));

function write(name: string, text: string): string {
  const path = join(root, name);
  mkdirSync(dirname(path), { recursive: true });
  writeFileSync(path, text);
  return path;
}

const inBundle = makeKeyPair({ name: "bundle.test" });
const inDirectory = makeKeyPair({ name: "directory.test" });
const extra = makeKeyPair({ name: "extra.test" });
const own = makeKeyPair({ name: "own.test" });
const ann = makeKeyPair({ name: "ann" });
const damaged = "-----BEGIN CERTIFICATE-----\nAAAA\n-----END CERTIFICATE-----\n";

process.env = {
  SSL_CERT_FILE: write("bundle.pem", damaged + inBundle.certificate),
  SSL_CERT_DIR: `${root}/missing:${dirname(write("store/1a2b3c4d.0", inDirectory.certificate))}`,
  NODE_EXTRA_CA_CERTS: write("extra.pem", extra.certificate),
  XDG_CONFIG_HOME: root,
};

async function listen(t: TestContext, server: http.Server | https.Server): Promise<string> {
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close().closeAllConnections());
  return `127.0.0.1:${(server.address() as AddressInfo).port}`;
}

/** The server responds with the name in the client's certificate. Returns its address. */
function serve(t: TestContext, { certificate, key }: KeyPair): Promise<string> {
  const options = { cert: certificate, key, requestCert: true, rejectUnauthorized: false };
  const server = https.createServer(options, (request, response) => {
    response.end((request.socket as TLSSocket).getPeerCertificate().subject?.CN ?? "anonymous");
  });
  return listen(t, server);
}

function open(t: TestContext, options: Partial<HttpClientOptions> = {}, monotonic = () => 0) {
  const clock = { monotonic, timer: () => ({ cancel() {} }) };
  const client = createHttpClient({ clock }, { stallMs: 1, connectionsMax: 1, ...options });
  t.after(() => client.close());
  return async (host: string): Promise<string> => {
    const url = new URL(`https://${host}/`);
    const response = await client.send({ method: "GET", url, headers: {}, repeatable: true });
    return Buffer.from(await response.bytes(100)).toString();
  };
}

test("the system's bundle, its directories and NODE_EXTRA_CA_CERTS are all trusted", async (t) => {
  const get = open(t);
  for (const pair of [inBundle, inDirectory, extra]) {
    assert.equal(await get(await serve(t, pair)), "anonymous");
  }
  await assert.rejects(get(await serve(t, own)), /self-signed certificate/);
});

test("a registry's CA replaces the system's, and its client certificate goes only to it", async (t) => {
  const ownHost = await serve(t, own);
  const publicHost = await serve(t, inBundle);
  const tls = { ca: own.certificate, clientCertificate: { cert: ann.certificate, key: ann.key } };
  const asRegistry = open(t, { ...tls, registry: new URL(`https://${ownHost}`) });
  assert.equal(await asRegistry(ownHost), "ann");
  await assert.rejects(asRegistry(publicHost), /self-signed certificate/);
  const asStorage = open(t, { ...tls, registry: new URL("https://registry.test") });
  assert.equal(await asStorage(ownHost), "anonymous");
  assert.equal(await asStorage(publicHost), "anonymous");
  assert.equal(
    await open(t, { clientCertificate: tls.clientCertificate, insecure: true })(ownHost),
    "ann",
  );
});

test("certs.d is read per host and again later, and its keys are used only on request", async (t) => {
  const host = await serve(t, own);
  const otherHost = await serve(t, own);
  let now = 0;
  const get = open(t, {}, () => now);
  await assert.rejects(get(host), /self-signed certificate/);
  const certDir = dirname(write(`containers/certs.d/${host}/ca.crt`, own.certificate));
  write(`containers/certs.d/${host}/client.cert`, ann.certificate);
  now += 10_000;
  assert.equal(await get(host), "anonymous");
  await assert.rejects(get(otherHost), /self-signed certificate/);

  const certsDirs = [join(root, "missing"), dirname(certDir)];
  await assert.rejects(open(t, { certsDirs })(host), /: client\.cert needs client\.key$/);
  write(`containers/certs.d/${host}/client.key`, own.key);
  await assert.rejects(open(t, { certsDirs })(host), /client certificate or key for .* is invalid/);
  write(`containers/certs.d/${host}/client.key`, ann.key);
  assert.equal(await open(t, { certsDirs })(host), "ann");
  assert.equal(await open(t, { certDir })(otherHost), "ann");
});

test("the agent for SDKs trusts the system's CAs, directly and through a proxy", async (t) => {
  const host = await serve(t, inBundle);
  const tunnels: string[] = [];
  const proxy = http.createServer().on("connect", (request, socket) => {
    tunnels.push(request.url ?? "");
    const upstream = connect(Number(host.split(":")[1]), "127.0.0.1");
    for (const each of [socket, upstream]) t.after(() => each.on("error", () => {}).destroy());
    socket.write("HTTP/1.1 200 OK\r\n\r\n");
    socket
      .on("error", () => {})
      .pipe(upstream.on("error", () => {}))
      .pipe(socket);
  });
  process.env["HTTPS_PROXY"] = await listen(t, proxy);
  t.after(() => delete process.env["HTTPS_PROXY"]);
  const agent = createHttpsAgent(1);
  t.after(() => agent.destroy());
  const get = async (name: string): Promise<string> => {
    const [response] = await once(https.get(`https://${name}/`, { agent }), "response");
    return Buffer.concat(await response.toArray()).toString();
  };
  for (const name of [host, "bundle.test", "bundle.test"])
    assert.equal(await get(name), "anonymous");
  assert.deepEqual(tunnels, ["bundle.test:443"]);
  await assert.rejects(get("other.test"), /does not match certificate/);
  process.env["HTTPS_PROXY"] = "ftp://127.0.0.1:1";
  await assert.rejects(get("bundle.test"), /HTTPS_PROXY is invalid/);
});
