// Asks a registry about its content through the node's agent, which knows how to reach it.

import { lookup } from "node:dns/promises";
import { networkInterfaces } from "node:os";
import { type Env, IoError } from "@sampan/env";
import { isLoopback } from "@sampan/env/parse";
import { manifestMediaTypes } from "@sampan/oci/model";
import { createHttpClient } from "@sampan/oci/remote";
import { type Login, repositoryOf, type Snapshot } from "./lazy-node.ts";

export interface AgentRequest {
  /** `REGISTRY/REPOSITORY` */
  readonly repository: string;
  /** Such as `blobs/sha256:…`. */
  readonly path: string;
  readonly query?: string;
  /** Called only after a denial. */
  readonly logins: () => Promise<readonly Login[]>;
}

/** Returns the status of a HEAD, or null if no agent can be asked. Throws an IoError. */
export type AskAgent = (request: AgentRequest) => Promise<number | null>;

/** What a pull would meet. With `needs-login`, the kubelet may have a login that no known pod shows. */
export type PullOutlook = "served" | "needs-login" | "refused" | "outage" | "unknown";

const stallMs = 10_000;
const accept = manifestMediaTypes.join(", ");
const isDenial = (status: number): boolean => status === 401 || status === 403;

/** `agentOf` returns the `host:port` through which the snapshotter reads a registry, if any. */
export function createAskAgent(
  env: Pick<Env, "clock">,
  agentOf: (registry: string) => string | null,
): AskAgent {
  return async ({ repository, path, query, logins }) => {
    const [registry = "", ...name] = repository.split("/");
    const agent = agentOf(registry);
    if (agent === null) return null;
    const url = new URL(`http://${agent}/v2/${name.join("/")}/${path}?ns=${registry}`);
    if (query !== undefined) url.search += `&${query}`;
    const http = createHttpClient(env, { stallMs, connectionsMax: 1 });
    const send = async (headers: Record<string, string>): Promise<number> => {
      const response = await http.send({ method: "HEAD", url, headers, repeatable: true });
      response.discard();
      return response.status;
    };
    try {
      let status = await send({ accept });
      // Some registries hide private repositories behind a 404.
      const mayNeedLogin = () => isDenial(status) || status === 404;
      // A password must not cross the network without TLS.
      if (mayNeedLogin() && !(await isThisMachine(url))) return null;
      for (const { username, password } of mayNeedLogin() ? await logins() : []) {
        const authorization = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
        status = await send({ accept, authorization });
        if (!mayNeedLogin()) break;
      }
      return status;
    } finally {
      http.close();
    }
  };
}

export async function isThisMachine({ hostname }: URL): Promise<boolean> {
  const found = await lookup(hostname.replace(/^\[|\]$/g, ""), { all: true }).catch(() => null);
  const isOwn = (address: string): boolean =>
    isLoopback(address) ||
    Object.values(networkInterfaces())
      .flat()
      .some((each) => each?.address === address);
  return found?.every(({ address }) => isOwn(address)) ?? false;
}

export async function findPullOutlook(
  ask: AskAgent,
  image: string,
  logins: readonly Login[],
): Promise<PullOutlook> {
  const repository = repositoryOf(image);
  const reference = image.split("@")[1] ?? image.slice(repository.length + 1);
  const request = { repository, path: `manifests/${reference}`, logins: async () => logins };
  const status = await ask(request).catch((error: unknown) => {
    if (!(error instanceof IoError)) throw error;
    // An agent that waits for the registry is itself up.
    return error.code === "stalled" ? 504 : null;
  });
  if (status === null) return "unknown";
  if (status === 200) return "served";
  if (status >= 500 || status === 429) return "outage";
  return isDenial(status) && logins.length === 0 ? "needs-login" : "refused";
}

/**
 * Makes the agent use a login for a layer that is already mounted. A FUSE manager gives no new login to the
 * layers that it mounted before the snapshotter's last start. Returns false if the login is not accepted.
 */
export async function lendLogin(
  ask: AskAgent,
  { digest }: Snapshot,
  image: string,
  login: Login,
): Promise<boolean> {
  if (digest === undefined) return false;
  const request = { repository: repositoryOf(image), path: `blobs/${digest}`, query: "lend" };
  try {
    return (await ask({ ...request, logins: async () => [login] })) === 204;
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    return false;
  }
}
