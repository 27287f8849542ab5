// Reads the current pull secrets of a pod with the kubelet's kubeconfig. Kubernetes lets that identity read
// only the pods of its own node and their secrets. Nothing is stored.

import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { dirname, resolve } from "node:path";
import { promisify } from "node:util";
import { type Env, errorMessage, IoError } from "@sampan/env";
import { createHttpClient } from "@sampan/oci/remote";
import type { Login, Pod } from "./lazy-node.ts";

const timeoutMs = 10_000;
const responseBytesMax = 4 * 1024 * 1024;

interface Secret {
  readonly data?: Readonly<Record<string, string>>;
}

/** Returns the logins for `REGISTRY/REPOSITORY`. Throws an IoError. */
export async function readPullSecrets(
  env: Env,
  kubeconfig: string,
  pod: Pod,
  repository: string,
): Promise<Login[]> {
  const { server, token, ...tls } = await readKubeconfig(kubeconfig).catch((error: unknown) => {
    throw new IoError("refused", `cannot use ${kubeconfig}: ${errorMessage(error)}`);
  });
  const http = createHttpClient(env, { ...tls, stallMs: timeoutMs, connectionsMax: 1 });
  const get = async <Resource>(kind: string, name: string): Promise<Resource | null> => {
    const path = [pod.namespace, kind, name].map(encodeURIComponent).join("/");
    const url = new URL(`${server}/api/v1/namespaces/${path}`);
    const headers = token ? { authorization: `Bearer ${token}` } : {};
    const response = await http.send({ method: "GET", url, headers, repeatable: true });
    const resource = parseJson<Resource>(await response.bytes(responseBytesMax));
    if (response.status === 404) return null;
    if (response.status === 200 && resource !== null) return resource;
    throw new IoError(
      "refused",
      `the Kubernetes API did not return ${path}: HTTP ${response.status}`,
    );
  };
  try {
    const found = await get<{ spec?: { imagePullSecrets?: { name?: string }[] } }>(
      "pods",
      pod.name,
    );
    const logins: Login[] = [];
    for (const { name } of found?.spec?.imagePullSecrets ?? []) {
      if (name) logins.push(...loginsIn((await get<Secret>("secrets", name)) ?? {}, repository));
    }
    return logins;
  } finally {
    http.close();
  }
}

/** The parser's error would quote the secret. */
function parseJson<Value>(bytes: Uint8Array | string): Value | null {
  try {
    return JSON.parse(Buffer.from(bytes).toString());
  } catch {
    return null;
  }
}

type Auths = Record<string, { auth?: unknown; username?: unknown; password?: unknown } | null>;

export function loginsIn({ data }: Secret, repository: string): Login[] {
  const file = (name: string) => Buffer.from(data?.[name] ?? "", "base64");
  const auths =
    parseJson<{ auths?: Auths }>(file(".dockerconfigjson"))?.auths ??
    parseJson<Auths>(file(".dockercfg"));
  return Object.entries(auths ?? {}).flatMap(([pattern, entry]) => {
    if (entry === null || !matches(pattern, repository)) return [];
    const pair = typeof entry.auth === "string" ? Buffer.from(entry.auth, "base64").toString() : "";
    const [, username = entry.username, password = entry.password] =
      /^([^:]*):(.*)$/s.exec(pair) ?? [];
    return typeof username === "string" && typeof password === "string"
      ? [{ username, password }]
      : [];
  });
}

/** As for the kubelet, the ports are equal, `*` is a label of the host, and the path is a prefix. */
function matches(pattern: string, repository: string): boolean {
  const split = (text: string) => {
    const [, host = "", port = "", path = ""] = /^([^/]*?)(:\d+)?(\/.*)?$/s.exec(text) ?? [];
    return { labels: host.replace(/^index\.(?=docker\.io$)/, "").split("."), port, path };
  };
  const [key, image] = [split(pattern.replace(/^https?:\/\//, "")), split(repository)];
  if (key.port !== image.port || key.labels.length !== image.labels.length) return false;
  const isHost = key.labels.every((label, index) => label === "*" || label === image.labels[index]);
  return isHost && image.path.startsWith(key.path.replace(/^\/v[12]\//, "/"));
}

type Fields = Readonly<Record<string, string | undefined>>;

interface ExecPlugin {
  readonly apiVersion: string;
  readonly command: string;
  readonly args?: readonly string[] | null;
  readonly env?: readonly { readonly name: string; readonly value: string }[] | null;
}

interface Kubeconfig {
  readonly "current-context"?: string;
  readonly contexts?: readonly { name: string; context: { cluster: string; user: string } }[];
  readonly clusters?: readonly { name: string; cluster: Fields }[];
  readonly users?: readonly { name: string; user: Fields & { exec?: ExecPlugin } }[];
}

/** It is read for each use, because the kubelet rotates its certificate. */
async function readKubeconfig(path: string) {
  const { parse } = await import("yaml");
  const file: Kubeconfig | null = parse(await readFile(path, "utf8"), { prettyErrors: false });
  const context = file?.contexts?.find(({ name }) => name === file["current-context"])?.context;
  const cluster = file?.clusters?.find(({ name }) => name === context?.cluster)?.cluster;
  const user = file?.users?.find(({ name }) => name === context?.user)?.user;
  if (!cluster?.["server"] || !user)
    throw new Error("its current context has no server or no user");
  const read = async (fields: Fields, name: string): Promise<string | undefined> => {
    const [data, location] = [fields[`${name}-data`], fields[name]];
    if (data) return Buffer.from(data, "base64").toString();
    return location && (await readFile(resolve(dirname(path), location), "utf8"));
  };
  const issued = user.exec ? await runPlugin(user.exec, dirname(path)) : {};
  const ca = await read(cluster, "certificate-authority");
  const cert = issued["clientCertificateData"] ?? (await read(user, "client-certificate"));
  const key = issued["clientKeyData"] ?? (await read(user, "client-key"));
  return {
    server: new URL(cluster["server"]).href.replace(/\/$/, ""),
    token: issued["token"] ?? user["token"] ?? (await read(user, "tokenFile"))?.trim(),
    ...(ca ? { ca } : {}),
    ...(cert && key ? { clientCertificate: { cert, key } } : {}),
  };
}

async function runPlugin(
  { apiVersion, command, args, env }: ExecPlugin,
  cwd: string,
): Promise<Fields> {
  const variables = {
    ...process.env,
    ...Object.fromEntries((env ?? []).map(({ name, value }) => [name, value])),
    KUBERNETES_EXEC_INFO: JSON.stringify({
      apiVersion,
      kind: "ExecCredential",
      spec: { interactive: false },
    }),
  };
  const { stdout } = await promisify(execFile)(command, args ?? [], {
    cwd,
    env: variables,
    timeout: timeoutMs,
  });
  return parseJson<{ status?: Fields }>(stdout)?.status ?? {};
}
