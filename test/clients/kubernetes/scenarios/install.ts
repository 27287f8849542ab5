// The chart's default set-up: one registry pod with a volume, in a `restricted` namespace.

import assert from "node:assert/strict";
import { pushImage } from "../images.ts";
import { isReady } from "../kubectl.ts";
import type { Cluster, Login, Pod, Scenario } from "../scenario.ts";
import { waitFor } from "../wait.ts";

const release = "sampan";
/** The name of the registry's Service and Secret. */
const name = "sampan-registry";
const nodePort = 30443;
const requestTimeoutMs = 30_000;

export const scenario: Scenario = async (cluster) => {
  const { check, nodes } = cluster;
  const serviceUrl = `http://${name}.${cluster.namespace}.svc.cluster.local`;
  const host = `${nodes[0].address}:${nodePort}`;
  const url = `https://${host}`;
  const reference = `${host}/team-a/app:v1`;
  const image = await cluster.createImage();
  const ran = { status: "succeeded", output: image.id };
  const logs: string[] = [];
  const saveLog = async () => {
    const { metadata } = await readyPod(cluster);
    logs.push(await cluster.kubectl("logs", metadata.name, "--all-containers"));
  };

  await check("the namespace refuses a pod that is not restricted", async () => {
    const args = ["run", "root", `--image=${cluster.busyboxImage}`, "--dry-run=server"];
    assert.match((await cluster.tryKubectl(args)).stderr, /violates PodSecurity "restricted/);
  });
  await check("the chart installs from oci:// with only the image named", () =>
    cluster.installChart(release),
  );
  await check("the portal answers at the Service's name", () => expectPortal(serviceUrl));
  const secret = await cluster.readSecret(name);
  const admin = { username: "admin", password: secret["admin-password"] ?? "" };
  const robot = await check("the generated password creates a project and a robot", async () => {
    const sampan = (...args: string[]) => cluster.sampan({ ...admin, url: serviceUrl }, ...args);
    await sampan("project", "create", "team-a");
    const created = JSON.parse(await sampan("robot", "create", "ci", "--project=team-a", "--json"));
    return { url, username: String(created.name), password: String(created.secret) };
  });

  await check("helm upgrade adds a NodePort with TLS, and keeps the generated secret", async () => {
    await saveLog();
    await cluster.createTlsSecret("tls", [nodes[0].address]);
    const expose = { type: "nodePort", service: { nodePort }, tls: { existingSecret: "tls" } };
    await cluster.installChart(release, { expose });
    assert.deepEqual(await cluster.readSecret(name), secret);
    await expectPortal(url);
    assert.match(await cluster.sampan({ ...admin, url }, "project", "list"), /team-a/);
  });
  await check("helm upgrade refuses another password, which would not log in", async () => {
    const registry = { adminPassword: "another-password" };
    await assert.rejects(cluster.installChart(release, { registry }), /differs from the first/);
    assert.deepEqual(await cluster.readSecret(name), secret);
  });
  await check("an image is pushed", () => pushImage(image.source, reference, robot));
  const pull = { image: reference, node: nodes[0].name };
  await check("a pod with a pull secret runs the image", async () => {
    await cluster.createPullSecret("robot", host, robot.username, robot.password);
    assert.deepEqual(await cluster.runPod({ ...pull, pullSecret: "robot" }), ran);
  });
  await check("a pod without a pull secret does not", async () => {
    const { status, output } = await cluster.runPod(pull);
    assert.equal(status, "not pulled");
    assert.match(output, /401|unauthorized|access denied|authorization failed/i);
  });

  await check("the image and the robot survive deleting the registry's pod", async () => {
    await saveLog();
    const deleted = await readyPod(cluster);
    await cluster.kubectl("delete", "pod", deleted.metadata.name);
    assert.notEqual((await readyPod(cluster)).metadata.uid, deleted.metadata.uid);
    await expectPortal(url);
    // The second node has none of the image's own content, so it must come from the volume.
    const elsewhere = { image: reference, node: nodes[1].name, pullSecret: "robot" };
    assert.deepEqual(await cluster.runPod(elsewhere), ran);
  });
  await check("no password or token appears in the log of a registry pod", async () => {
    const token = await useToken(robot);
    await saveLog();
    const basic = ({ username, password }: Omit<Login, "url">) => btoa(`${username}:${password}`);
    const secrets = [admin.password, robot.password, basic(admin), basic(robot), token];
    for (const log of logs) {
      assert.notEqual(log, "");
      assert.ok(!secrets.some((text) => log.includes(text)), "a log contains a secret");
    }
  });
};

/** Returns the registry's only pod, which must not have crashed. */
async function readyPod(cluster: Cluster): Promise<Pod> {
  const pod = await waitFor("the registry's pod", async () =>
    (await cluster.pods("app.kubernetes.io/component=registry")).find(isReady),
  );
  assert.equal(pod.status.containerStatuses?.[0]?.restartCount, 0, "the registry has restarted");
  return pod;
}

/** Fetches the portal's page and its script. A Service reaches a pod a moment after it is ready. */
async function expectPortal(url: string): Promise<void> {
  const page = await waitFor(url, () => get(`${url}/`, { accept: "text/html" }));
  const script = /<script[^>]* src="([^"]+)"/.exec(await page.text())?.[1];
  assert.ok(script !== undefined, "the page has no script");
  const response = await get(new URL(script, page.url).href);
  assert.match(response.headers.get("content-type") ?? "", /javascript/);
  await response.arrayBuffer();
}

/** Gets a bearer token, lists tags with it and returns it. */
async function useToken({ url, username, password }: Login): Promise<string> {
  const authorization = `Basic ${btoa(`${username}:${password}`)}`;
  const query = "service=harbor-registry&scope=repository:team-a/app:pull";
  const response = await get(`${url}/service/token?${query}`, { authorization });
  const { token } = (await response.json()) as { token: string };
  await get(`${url}/v2/team-a/app/tags/list`, { authorization: `Bearer ${token}` });
  return token;
}

async function get(url: string, headers: Record<string, string> = {}): Promise<Response> {
  const response = await fetch(url, { headers, signal: AbortSignal.timeout(requestTimeoutMs) });
  assert.equal(response.status, 200, `${url} returned ${response.status}`);
  return response;
}
