// `sampan swarm roll-outs`: how far images have reached the nodes, from a registry or a lone supernode.

import { formatBytes } from "@sampan/env/parse";
import type {
  ApiRollOut,
  ApiRollOutNode,
  ApiRollOutSupernode,
  RollOutNodeState,
  RollOutReason,
} from "@sampan/registry/schema";
import { printList, printRows, type Rows, readAll } from "../admin/client/lists.ts";
import { printObject } from "../admin/client/results.ts";
import {
  createServerClient,
  defaultUrl,
  type ServerClient,
} from "../admin/client/server-client.ts";
import { wholeSeconds } from "../admin/client/times.ts";
import { type Call, type Verb, verb } from "../admin/client/verb.ts";
import { CommandFailure } from "../failure.ts";
import { printable, warn } from "../output.ts";
import { defaultAdminAddress, parseAdminAddress } from "./admin-port.ts";

interface Options {
  readonly admin?: string;
  readonly nodes?: RollOutNodeState | "all";
}

const stateNames = ["all", "done", "pulling", "failed", "not-pulled", "not-reporting"] as const;

const reasons: Readonly<Record<RollOutReason, string>> = {
  "slow-link": "its link is slow or limited",
  "slow-client": "its container runtime or disk is slow",
  "reading-origin": "it reads from the origin instead of its peers",
  "waiting-for-origin": "the supernode is waiting for the origin",
  "cache-full": "its disk has no room for the cache",
  stalled: "it has received nothing for ten seconds or more",
  disconnected: "it lost its connection during the pull",
  "client-stopped": "its container runtime or another client stopped the pull",
  "preheat-stopped": "the preheat was stopped or timed out",
  refused: "the origin refused a layer",
  corrupt: "a layer did not match its digest",
  unavailable: "neither its peers nor the origin supplied a layer",
  "had-layers": "it already had every layer",
  "in-runtime": "its container runtime has the image",
  lazy: "it reads the layers on demand",
  preheated: "it is preheated",
};

function originOf({ from_origin, from_origin_incomplete }: ApiRollOut["bytes"]): string {
  return from_origin_incomplete ? "unknown" : formatBytes(from_origin);
}

export const rollOutsVerb: Verb = verb<Options>({
  name: "roll-outs",
  words: { "[IMAGE]": "a repository, an image with its tag or digest, or the ID of a roll-out" },
  description:
    "Show how far images have reached the nodes. Name a repository to list only its roll-outs. " +
    "Name an image to see its latest roll-out, or an ID to see that one, with its slowest " +
    "nodes. The exit code is 1 if a supernode cannot be read.",
  options: [
    {
      flags: "--nodes <STATE>",
      means: `list the image's nodes in this state: ${stateNames.join(", ")}`,
      parse: parseState,
    },
    {
      flags: "--admin <HOST:PORT>",
      means: "read a lone supernode's admin port instead of a registry",
      parse: parseAdminAddress,
    },
  ],
  notes:
    "If no registry is named and none responds at the default URL, the command reads\n" +
    `the supernode at ${defaultAdminAddress}. A supernode's admin port shows no tags, and\n` +
    "counts only the nodes that report to that supernode. ORIGIN is what the origin\n" +
    "sent to supernodes and nodes.",
  examples: [
    "sampan swarm roll-outs",
    "sampan swarm roll-outs team/app:v2",
    "sampan swarm roll-outs team/app:v2 --nodes not-pulled",
    "sampan swarm roll-outs --admin 127.0.0.1:8081",
  ],
  async run(given, image?: string) {
    const isOne = image !== undefined && namesOneImage(image);
    if (given.options.nodes !== undefined && !isOne) {
      throw new CommandFailure(
        "--nodes needs an image with its tag or digest, or a roll-out's ID",
        2,
      );
    }
    const { server, supernodes } = await findServer(given);
    const call = { ...given, server };
    const unread = supernodes.filter(({ state }) => state !== "up");
    for (const { url = "a supernode", state, error = state } of unread) {
      warn(call.terminal, printable(`cannot read ${url}: ${error}`));
    }
    const all = await readAll(server, "GET /p2p/roll-outs", {});
    const found = all.filter((each) => image === undefined || matches(each, image));
    if (isOne) await showLatest(call, found, image);
    else await printRows<ApiRollOut>(call, [found], rollOutRows);
    if (unread.length > 0)
      throw new CommandFailure(`cannot read ${unread.length} of ${supernodes.length} supernodes`);
  },
});

function parseState(text: string): string {
  if (stateNames.some((name) => name === text)) return text;
  throw new CommandFailure(
    `--nodes: ${JSON.stringify(text)} is not one of ${stateNames.join(", ")}`,
    2,
  );
}

interface Found {
  readonly server: ServerClient;
  readonly supernodes: readonly ApiRollOutSupernode[];
}

/** A lone supernode serves the registry's routes on its admin port, without a login. */
async function findServer({ server, options, terminal }: Call<Options>): Promise<Found> {
  const supernodeAt = (address: string) => createServerClient(`http://${address}`, null);
  if (options.admin !== undefined) {
    if (options.url !== undefined) throw new CommandFailure("give either --admin or --url", 2);
    return askInTurn(supernodeAt(options.admin), null);
  }
  const isNamed =
    Boolean(options.url ?? terminal.environment["SAMPAN_URL"]) || server.url !== defaultUrl;
  return askInTurn(server, isNamed ? null : supernodeAt(defaultAdminAddress));
}

/** Uses `fallback` only if `first` has no such route or does not respond. */
export async function askInTurn(
  first: ServerClient,
  fallback: ServerClient | null,
): Promise<Found> {
  const route = "GET /p2p/roll-out-supernodes";
  const answer = await first.ask(route).catch((error: unknown) => {
    if (error instanceof CommandFailure) return error;
    throw error;
  });
  if (answer instanceof CommandFailure || answer.status === 404) {
    const other = await fallback?.ask(route).catch(() => null);
    if (fallback && other?.ok) return { server: fallback, supernodes: other.body };
    if (answer instanceof CommandFailure) throw answer;
    throw new CommandFailure(`${first.url} needs Sampan 0.6.0 for this command`);
  }
  if (!answer.ok) throw first.refused(answer);
  if (answer.body.length > 0) return { server: first, supernodes: answer.body };
  throw new CommandFailure(
    "the registry has no supernode; start it with --supernode-listen or --supernode-urls",
  );
}

function namesOneImage(image: string): boolean {
  return /^[0-9a-f]{16}$|@|:[^/]*$/.test(image);
}

/** The registry may be left out of `image`, and so may Docker Hub's `library/`. */
function matches(
  { id, registry, repository, tag, digest, manifests }: ApiRollOut,
  image: string,
): boolean {
  const digests = [digest, ...manifests];
  if (image === id || digests.includes(image)) return true;
  const [, name, wantedTag, wantedDigest] = /^(.*?)(?::([^/@:]*))?(?:@(.*))?$/s.exec(image) ?? [];
  const short = registry === "docker.io" ? repository.replace(/^library\//, "") : repository;
  const names = [repository, short].flatMap((each) => [each, `${registry}/${each}`]);
  if (!names.some((each) => each === name)) return false;
  if (wantedDigest !== undefined) return digests.includes(wantedDigest);
  return wantedTag === undefined || wantedTag === tag;
}

function imageOf({ registry, repository, tag, digest = "" }: Partial<ApiRollOut>): string {
  if (!repository) return `(hidden)@${digest.slice(0, 19)}`;
  return `${registry}/${repository}${tag === undefined ? `@${digest.slice(0, 19)}` : `:${tag}`}`;
}

function nodesOf({
  done,
  pulling,
  failed,
  not_pulled,
  not_reporting,
}: ApiRollOut["counts"]): number {
  return done + pulling + failed + not_pulled + not_reporting;
}

const rollOutRows: Rows<ApiRollOut> = {
  columns: {
    ID: ({ id }) => id,
    IMAGE: imageOf,
    SIZE: ({ size = 0 }) => formatBytes(size),
    DONE: ({ counts }) => counts && `${counts.done}/${nodesOf(counts)}`,
    PULLING: ({ counts }) => counts?.pulling,
    FAILED: ({ counts }) => counts?.failed,
    ORIGIN: ({ bytes }) => bytes && originOf(bytes),
    STARTED: ({ start_time }) => wholeSeconds(start_time),
  },
  name: ({ id }) => id,
  plural: "roll-outs",
  whenEmpty: "no roll-outs found",
};

const nodeRows: Rows<ApiRollOutNode> = {
  columns: {
    NODE: ({ id }) => id?.slice(0, 12),
    HOST: ({ name }) => name,
    STATE: ({ state, percent }) => (state === "pulling" ? `${state} ${percent}%` : state),
    TIME: ({ duration_seconds: seconds }) => seconds?.toFixed(1).concat(" s"),
    RATE: ({ bytes_per_second: rate }) => (rate ? `${formatBytes(rate)}/s` : undefined),
    REASON: ({ reason }) => reason && (reasons[reason] ?? reason),
  },
  name: ({ id }) => id,
  plural: "nodes",
  whenEmpty: "no nodes are in this state",
};

async function showLatest(
  call: Call<Options>,
  found: readonly ApiRollOut[],
  image: string,
): Promise<void> {
  const [latest] = found.toSorted((a, b) => b.start_time.localeCompare(a.start_time));
  if (latest === undefined) {
    throw new CommandFailure(
      `no roll-out of ${printable(image)} found; see \`sampan swarm roll-outs\`` +
        (call.options.admin ? ". An admin port shows no tags, so give the ID" : ""),
    );
  }
  const params = { id: latest.id };
  const { nodes: state } = call.options;
  if (state !== undefined) {
    const query = state === "all" ? {} : { state };
    return printList(call, "GET /p2p/roll-outs/:id/nodes", { params, query, ...nodeRows });
  }
  const { body: rollOut } = await call.server.demand("GET /p2p/roll-outs/:id", { params });
  const { counts, bytes, median_seconds: median, slowest } = rollOut;
  const others = found.filter((each) => each !== latest).map(({ id }) => id);
  printObject(call, {
    title: imageOf(rollOut),
    facts: {
      id: rollOut.id,
      digest: rollOut.digest,
      size: formatBytes(rollOut.size),
      started: wholeSeconds(rollOut.start_time),
      done: `${counts.done} of ${nodesOf(counts)} nodes`,
      pulling: counts.pulling,
      failed: counts.failed,
      "not pulled": counts.not_pulled,
      "agent needs 0.6.0": counts.not_reporting || undefined,
      "median pull": median > 0 ? `${median.toFixed(1)} s` : undefined,
      "from peers": formatBytes(bytes.from_peers),
      "from supernodes": formatBytes(bytes.from_supernode),
      "from the origin": originOf(bytes),
      "saved by deltas": bytes.saved_by_deltas ? formatBytes(bytes.saved_by_deltas) : undefined,
      "earlier roll-outs": others.join(" "),
    },
    json: rollOut,
  });
  if (call.options.json === true || slowest.length === 0) return;
  call.terminal.out("\nSlowest nodes:\n");
  await printRows<ApiRollOutNode>(call, [slowest], nodeRows);
}
