// Starts etcd, the API server, the controllers, the scheduler and cluster DNS as plain processes in
// the cluster's directory. All parts and both nodes share one administrator's token.

import { generateKeyPairSync, randomUUID } from "node:crypto";
import { writeFile } from "node:fs/promises";
import type { Daemon } from "../../../harness/command.ts";
import { waitFor } from "../wait.ts";
import { issueServerCertificate } from "./certificates.ts";
import type { ClusterFiles } from "./layout.ts";
import { apiServiceAddress, apiUrl, controlAddress, serviceRange } from "./layout.ts";

/** Starts a program that must run as long as the cluster does. */
export type StartPart = (name: string, command: string, args: readonly string[]) => Daemon;

/** Reads from the Kubernetes API, or creates `object` there. */
export type Api = <T>(path: string, object?: object) => Promise<T>;

const etcdUrl = "http://127.0.0.1:2379";
const apiName = "kubernetes.default.svc.cluster.local";
const requestTimeoutMs = 30_000;

export async function startControlPlane(files: ClusterFiles, startPart: StartPart): Promise<Api> {
  const start = (program: string, flags: Record<string, string>) => {
    const args = Object.entries(flags).map(([name, value]) => `--${name}=${value}`);
    startPart(program, program, args);
  };
  start("etcd", {
    "data-dir": "etcd",
    "listen-client-urls": etcdUrl,
    "advertise-client-urls": etcdUrl,
    "unsafe-no-fsync": "true",
  });

  const token = randomUUID();
  await writeFile("tokens.csv", `${token},admin,admin,system:masters\n`);
  await writeFile(files.kubeconfig, kubeconfig(files, token), { mode: 0o600 });
  const { privateKey } = generateKeyPairSync("ec", { namedCurve: "P-256" });
  await writeFile("accounts.key", privateKey.export({ type: "sec1", format: "pem" }));
  const tls = await issueServerCertificate(files, [controlAddress, apiServiceAddress, apiName]);
  start("kube-apiserver", {
    "etcd-servers": etcdUrl,
    "bind-address": controlAddress,
    "advertise-address": controlAddress,
    "cert-dir": files.certificates,
    "tls-cert-file": tls.certificate,
    "tls-private-key-file": tls.key,
    "token-auth-file": "tokens.csv",
    "client-ca-file": files.authority,
    "authorization-mode": "Node,RBAC",
    "service-account-key-file": "accounts.key",
    "service-account-signing-key-file": "accounts.key",
    "service-account-issuer": `https://${apiName}`,
    "service-cluster-ip-range": serviceRange,
    "allow-privileged": "true",
    "kubelet-preferred-address-types": "InternalIP",
  });
  const request = async (path: string, object?: object): Promise<string> => {
    const response = await fetch(`${apiUrl}${path}`, {
      headers: { authorization: `Bearer ${token}`, "content-type": "application/json" },
      signal: AbortSignal.timeout(requestTimeoutMs),
      ...(object === undefined ? {} : { method: "POST", body: JSON.stringify(object) }),
    });
    const text = await response.text();
    if (!response.ok) throw new Error(`${path} returned ${response.status}: ${text}`);
    return text;
  };
  await waitFor("the API server", () => request("/readyz"));

  const client = { kubeconfig: files.kubeconfig, "leader-elect": "false", "secure-port": "0" };
  start("kube-scheduler", client);
  start("kube-controller-manager", {
    ...client,
    "service-account-private-key-file": "accounts.key",
    "root-ca-file": files.authority,
    "flex-volume-plugin-dir": "volume-plugins",
    "node-monitor-period": "1s",
    // A node on a loaded machine is slow, not lost.
    "node-monitor-grace-period": "10m",
  });
  await writeFile("Corefile", corefile(files));
  start("coredns", { conf: "Corefile" });
  return async (path, object) => JSON.parse(await request(path, object));
}

function kubeconfig(files: ClusterFiles, token: string): string {
  const name = "test";
  return JSON.stringify({
    apiVersion: "v1",
    kind: "Config",
    "current-context": name,
    clusters: [{ name, cluster: { server: apiUrl, "certificate-authority": files.authority } }],
    users: [{ name, user: { token } }],
    contexts: [{ name, context: { cluster: name, user: name } }],
  });
}

/** Names outside the cluster are answered from /etc/hosts, and are never forwarded. */
function corefile(files: ClusterFiles): string {
  return `cluster.local {
  bind ${controlAddress}
  kubernetes {
    kubeconfig ${files.kubeconfig} test
  }
}
. {
  bind ${controlAddress}
  hosts
}
`;
}
