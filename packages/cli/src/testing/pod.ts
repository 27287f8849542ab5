// A terminal inside a pod whose Kubernetes API is a function of the test.

import { once } from "node:events";
import { mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import type { RequestListener } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { TestContext } from "node:test";
import { makeKeyPair } from "@sampan/server/http/testing/certificate";
import type { Pod } from "../kubernetes/pod-containers.ts";
import { createTestTerminal, type TestTerminal } from "./terminal.ts";

/** The pod is in the namespace `ns`, and has the token `t`. `root` is its root directory. */
export async function createTestPod(
  context: TestContext,
  api: RequestListener,
): Promise<{ root: string; terminal: TestTerminal }> {
  const root = await mkdtemp(join(tmpdir(), "sampan-pod-"));
  context.after(() => rm(root, { recursive: true }));
  const { certificate, key } = makeKeyPair({ name: "api.test" });
  const account = join(root, "var/run/secrets/kubernetes.io/serviceaccount");
  await mkdir(account, { recursive: true });
  const files = { "ca.crt": certificate, namespace: "ns", token: "t" };
  for (const [name, text] of Object.entries(files)) await writeFile(join(account, name), text);
  const server = createServer({ cert: certificate, key }, api).listen(0, "127.0.0.1");
  context.after(() => server.close());
  await once(server, "listening");
  const { port } = server.address() as AddressInfo;
  const environment = { KUBERNETES_SERVICE_HOST: "127.0.0.1", KUBERNETES_SERVICE_PORT: `${port}` };
  return { root, terminal: createTestTerminal({ root, environment }) };
}

export const digestOf = (image: number): string => `sha256:${String(image).padStart(64, "0")}`;

/** A running pod with one container, `app`, of a numbered image. */
export function podOf(name: string, nodeName: string, image: number, resourceVersion = "1"): Pod {
  return {
    metadata: { uid: name, namespace: "ns", name, resourceVersion },
    spec: { nodeName, containers: [{ name: "app", image: `app:${image}` }] },
    status: {
      phase: "Running",
      containerStatuses: [{ name: "app", imageID: `r.test/app@${digestOf(image)}` }],
    },
  };
}
