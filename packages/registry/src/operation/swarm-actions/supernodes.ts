// Calls the job ports of the built-in supernode and of those that run apart, and finds out what each
// one allows.

import { hash } from "node:crypto";
import { type Env, err, errorMessage, ok, type Result } from "@sampan/env";
import { waitAtMost } from "@sampan/env/async";
import { tryParseJsonObject } from "@sampan/env/parse";
import type { RunningFeed } from "@sampan/oci/model";
import type { ApiNodeManagement, ApiSwarmControl } from "../../base/index.ts";
import type { RemoteSupernodes } from "../infrastructure/sources.ts";
import { graceMs } from "../infrastructure/supernode-reads.ts";

/** The server supplies it. */
export interface JobPorts {
  readonly remote: RemoteSupernodes | null;
  /** Returns the private port of the supernode in this process, or null if none runs. */
  builtIn(): { readonly url: string; readonly token: string } | null;
  /** Returns the running images of that supernode's agents. */
  builtInFeed?(): RunningFeed | null;
  /** Returns the host under which the nodes know this registry. */
  registryName(): string;
}

export interface CallFailure {
  /** Null if there was no response. The request may then have taken effect. */
  readonly status: number | null;
  readonly message: string;
}

export interface JobPort {
  /** It is the same in all registries that have the port's URL. */
  readonly id: string;
  readonly name: string;
  call(
    method: "GET" | "POST" | "PUT" | "DELETE",
    path: string,
    body?: object,
  ): Promise<Result<Readonly<Record<string, unknown>>, CallFailure>>;
}

export type Surveyed = ApiSwarmControl["supernodes"][number] & {
  readonly port: JobPort;
  /** Absent if the supernode is down. */
  readonly state?: ApiNodeManagement;
};

export interface Supernodes {
  ports(): JobPort[];
  /** Asks all supernodes at once. Those with the most nodes come first. */
  survey(): Promise<Surveyed[]>;
}

const readMsMax = 4_000;
const changeMsMax = 10_000;

export function createSupernodes(env: Env, { remote, builtIn }: JobPorts): Supernodes {
  const callerOf =
    (url: string, tokens: Omit<RemoteSupernodes, "urls">): JobPort["call"] =>
    async (method, path, body) => {
      try {
        const { send } = await import("../infrastructure/remote-supernode.ts");
        const timeoutMs = method === "GET" ? readMsMax : changeMsMax;
        const request = {
          method,
          body,
          timeoutMs,
          controlToken: await tokens.readControlToken?.(),
        };
        const token = await tokens.readToken();
        const { status, text } = await send(env, new URL(path, url), token, request);
        const json = tryParseJsonObject(text);
        if (status === 200 && json) return ok(json);
        const message = json?.["message"] ?? `unexpected response (HTTP ${status})`;
        return err({ status, message: String(message) });
      } catch (error) {
        return err({ status: null, message: errorMessage(error) });
      }
    };

  const ports = (): JobPort[] => {
    const own = builtIn();
    const others = remote?.urls.map((url) => {
      const id = hash("sha256", url, "hex").slice(0, 8);
      return { id, name: url, call: callerOf(url, remote) };
    });
    const first = own && {
      id: "own",
      name: "built-in",
      call: callerOf(own.url, { readToken: async () => own.token }),
    };
    return [...(first ? [first] : []), ...(others ?? [])];
  };

  return { ports, survey: () => surveyAll(env, ports()) };
}

/**
 * Once a supernode that allows every action has responded, the others get `graceMs`. One that is later is
 * left out, and gets an eviction from the others.
 */
export async function surveyAll(env: Env, ports: readonly JobPort[]): Promise<Surveyed[]> {
  const answers = new Map<JobPort, Surveyed>();
  const asking = ports.map(async (port) => {
    const answer = await surveyOne(port);
    answers.set(port, answer);
    return answer;
  });
  const all = Promise.all(asking);
  const enough = asking.map(async (answer) => ((await answer).access === "all" ? null : all));
  await Promise.race([all, ...enough]);
  await waitAtMost(env, graceMs, all);
  const late = { access: "none", reason: "it has not responded yet" } as const;
  const nodesOf = ({ state }: Surveyed): number => state?.connected_nodes ?? 0;
  return ports
    .map((port) => answers.get(port) ?? { port, name: port.name, ...late })
    .sort((a, b) => nodesOf(b) - nodesOf(a));
}

async function surveyOne(port: JobPort): Promise<Surveyed> {
  const { name } = port;
  const read = await port.call("GET", "/nodes");
  if (!read.ok) return { port, name, access: "none", reason: read.error.message };
  const { allowed, address, connected_nodes, other_supernodes, evicted } = read.value;
  if (typeof address !== "string" || !Array.isArray(evicted) || !Array.isArray(other_supernodes)) {
    return { port, name, access: "none", reason: "this is not a supernode's preheat port" };
  }
  const state = {
    allowed: allowed === true,
    address,
    connected_nodes: Number(connected_nodes) || 0,
    other_supernodes: other_supernodes.map(String),
    evicted: evicted.map(String),
  };
  if (state.allowed) return { port, name, state, access: "all" };
  return {
    port,
    name,
    state,
    access: "preheat",
    reason: "it runs without --preheat-manages-nodes",
  };
}

/** Says why none of the supernodes can be used. */
export function whyUnusable(surveyed: readonly Surveyed[]): string {
  if (surveyed.length === 0) return "this registry has no supernode (see --supernode-urls)";
  return surveyed.map(({ name, reason }) => `supernode ${name}: ${reason}`).join("; ");
}
