import assert from "node:assert/strict";
import { once } from "node:events";
import { mkdir, mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { makeKeyPair } from "@sampan/server/http/testing/certificate";
import { main } from "../main.ts";
import { createTestTerminal } from "../testing/terminal.ts";

test("kv pod-labels waits for its own pod's endpoint and writes its zone and node", async (context) => {
  const root = await mkdtemp(join(tmpdir(), "sampan-labels-"));
  context.after(() => rm(root, { recursive: true }));
  const { certificate, key } = makeKeyPair({ name: "api.test" });
  const account = join(root, "var/run/secrets/kubernetes.io/serviceaccount");
  await mkdir(account, { recursive: true });
  for (const [name, text] of Object.entries({
    "ca.crt": certificate,
    namespace: "ns",
    token: "t",
  })) {
    await writeFile(join(account, name), text);
  }
  const endpoints = [
    { targetRef: { uid: "old" }, nodeName: "n1", zone: "a" },
    { targetRef: { uid: "new" }, nodeName: "n2", zone: "b" },
    { targetRef: { uid: "no-zone" }, nodeName: "n".repeat(100) },
  ];
  const requests: string[] = [];
  const server = createServer({ cert: certificate, key }, (request, response) => {
    requests.push(`${request.headers.authorization} ${request.url}`);
    response.statusCode = requests.length === 1 ? 403 : 200;
    const listed = requests.length === 2 ? endpoints.slice(0, 1) : endpoints;
    response.end(JSON.stringify({ items: [{ endpoints: null }, { endpoints: listed }] }));
  }).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const environment = { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: `${port}` };
  const terminal = createTestTerminal({ root, environment });
  const output = join(root, "labels.yaml");
  const labelsOf = async (pod: string): Promise<string> => {
    const args = ["kv", "pod-labels", "--service", "stores", "--pod", pod, "--output", output];
    assert.equal(await main(args, terminal), 0, terminal.errors());
    return await readFile(output, "utf8");
  };

  assert.equal(await labelsOf("new"), 'labels: "zone=b,host=n2"\n');
  assert.match(terminal.errors(), /403: allow the pod to list.*\n.*does not list this pod/);
  assert.equal(
    requests[0],
    "Bearer t /apis/discovery.k8s.io/v1/namespaces/ns/endpointslices" +
      "?labelSelector=kubernetes.io%2Fservice-name%3Dstores",
  );
  assert.equal(await labelsOf("no-zone"), `labels: "host=${"n".repeat(64)}"\n`);
});
