// Routes each request to the supernode that owns its subject by rendezvous hashing, and fails over
// to the next one that responds.

import { type Env, err, ok, type Result } from "@sampan/env";
import { unlessAborted } from "@sampan/env/async";
import { rankByRendezvous } from "../../core/index.ts";
import type { ManifestRequest, ReferrersRequest, Refusal } from "../../source/source.ts";
import { refusalFromWire } from "../../source/wire-refusals.ts";
import { type Link, rendezvousName } from "../../wire/link.ts";
import type { BlobRequest, Message, MessageOf } from "../../wire/messages.ts";
import type { SupernodeConnection, SupernodeRequest } from "./connection.ts";
import { SupernodeConnections, type SupernodeConnectionsDeps } from "./connections.ts";
import { SupernodeUpstreams, type UpstreamListStore } from "./upstreams.ts";

type ReplyType =
  "found" | "manifest-found" | "file-found" | "segment-found" | "referrers-found" | "delta-found";

/** Null means that no supernode responded, so the caller must query the source. */
export type Answer<Type extends ReplyType> = Result<MessageOf<Type>, Refusal> | null;

export interface Found extends Omit<MessageOf<"found">, "type" | "request"> {
  /** Monotonic time of a ticket that was requested in advance. */
  readonly issuedAt?: number;
}

interface Question<Type extends ReplyType> {
  readonly query: SupernodeRequest;
  readonly expected: Type;
}

export type FileQuery = Omit<MessageOf<"find-file">, "type" | "request">;

export interface Supernodes {
  /** `subject` is the same for all callers of a file. */
  findFile(subject: string, wanted: FileQuery, signal: AbortSignal): Promise<Answer<"file-found">>;
  findSegment(
    subject: string,
    wanted: Omit<MessageOf<"find-segment">, "type" | "request">,
    signal: AbortSignal,
  ): Promise<Answer<"segment-found">>;
  find(
    wanted: BlobRequest,
    signal: AbortSignal,
    expectedBytes?: number,
  ): Promise<Result<Found, Refusal> | null>;
  findDelta(
    wanted: Omit<MessageOf<"find-delta">, "type" | "request">,
    signal: AbortSignal,
  ): Promise<Answer<"delta-found">>;
  /** Returns the supernode that gets a request about `subject` first, if any responds. */
  ownerOf(subject: string): SupernodeConnection | undefined;
  manifest(wanted: ManifestRequest, signal: AbortSignal): Promise<Answer<"manifest-found">>;
  referrers(wanted: ReferrersRequest, signal: AbortSignal): Promise<Answer<"referrers-found">>;
  /** Returns the host whose tokens clients get through supernodes, or null if it is unknown. */
  tokenHost(registry: string): string | null;
  /** Returns true if this supernode reads the registry from another host, and so gets no credential. */
  readsOtherHost(link: Link, registry: string): boolean;
  /** Returns true after the first dials if each connected supernode reads the registry from `host`. */
  allReadFrom(registry: string, host: string): boolean;
  /** Handles a message. Returns false if it is not a supernode's response or announcement. */
  take(link: Link, message: Message): boolean;
  /** Records that the supernode on `link` is alive. */
  hear(link: Link): void;
  /** True if at least one supernode is connected and responding. */
  readonly reachable: boolean;
  /** True if a supernode has only just stopped responding, and may be merely overloaded. */
  readonly mayRecover: boolean;
  readonly connections: readonly SupernodeConnection[];
  /** Resolves when the first dials are over, so that requests may be sent. */
  readonly opened: Promise<void>;
  /** Maintains the links until the signal aborts, then closes them. */
  run(signal: AbortSignal): Promise<void>;
}

export interface SupernodesOptions {
  /** Supernodes known at startup, as `host:port`. If empty, the agent uses only the source. */
  readonly addresses: readonly string[];
}

const retryMs = 1_000;
const retriesMax = 15;

export function createSupernodes(
  env: Env,
  deps: SupernodeConnectionsDeps & { readonly upstreamLists?: UpstreamListStore | undefined },
  options: SupernodesOptions,
): Supernodes {
  const connections = new SupernodeConnections(env, deps, options.addresses);
  const opened = untilOpened(env, connections.all);
  const upstreams = new SupernodeUpstreams(env.clock, deps.upstreamLists);
  let isOpened = false;
  void opened.then(() => {
    isOpened = true;
  });

  const ask = async <Type extends ReplyType>(
    subject: string,
    { query, expected }: Question<Type>,
    signal: AbortSignal,
  ): Promise<Answer<Type>> => {
    await unlessAborted(opened, signal);
    for (const connection of rankConnections(connections.all, subject)) {
      // A supernode that reads another host gets no credential, and its challenges reach no client.
      const { link } = connection;
      if (query.type === "find-delta" && !link?.supports("deltas")) return null;
      const differs =
        "credential" in query && link !== null && upstreams.differs(link, query.registry);
      const withholds = differs && query.credential !== "";
      const sent = understood(withholds ? { ...query, credential: "" } : query, link);
      const reply = await connection.ask(sent, signal);
      if (reply !== "late" && reply?.type === "refused" && differs) {
        if (withholds || reply.status === 401) continue;
      }
      if (reply === "late") return err(lateRefusal);
      if (reply?.type === "delayed" && !withholds) {
        const { message, retryAfterMs, status } = reply;
        return err({ status, challenge: null, message, retryAfterMs });
      }
      if (reply?.type === "refused") return err(refusalFromWire(reply));
      if (reply?.type === expected) return ok(reply as MessageOf<Type>);
    }
    return null;
  };

  const mayRecover = (): boolean => connections.all.some((connection) => connection.mayRecover);

  /** Waits for an overloaded supernode, since agents cannot share a file that they read themselves. */
  const askOrWait: typeof ask = async (subject, about, signal) => {
    for (let retries = 0; ; retries++) {
      const answer = await ask(subject, about, signal);
      if (answer !== null || !mayRecover() || retries === retriesMax) return answer;
      await env.clock.sleep(retryMs, signal);
    }
  };

  return {
    find: ({ isHead, isPart, ...wanted }, signal, expectedBytes) => {
      const type = isHead ? "find-size" : isPart ? "find-part" : "find";
      const query = { ...wanted, type, expectedBytes } as const;
      return ask(wanted.digest, { query, expected: "found" }, signal);
    },
    findDelta: (wanted, signal) => {
      const query = { type: "find-delta", ...wanted } as const;
      return ask(wanted.digest, { query, expected: "delta-found" }, signal);
    },
    findFile: (subject, wanted, signal) => {
      const query = { type: "find-file", ...wanted } as const;
      return askOrWait(subject, { query, expected: "file-found" }, signal);
    },
    findSegment: (subject, wanted, signal) => {
      const query = { type: "find-segment", ...wanted } as const;
      return askOrWait(subject, { query, expected: "segment-found" }, signal);
    },
    manifest: ({ isPreheat, ...wanted }, signal) => {
      const subject = `${wanted.registry}/${wanted.repository}:${wanted.reference}`;
      const query = { type: isPreheat ? "preheat-manifest" : "manifest", ...wanted } as const;
      return ask(subject, { query, expected: "manifest-found" }, signal);
    },
    referrers: (wanted, signal) => {
      const query = { type: "referrers", ...wanted } as const;
      return ask(wanted.digest, { query, expected: "referrers-found" }, signal);
    },
    ownerOf: (subject) => rankConnections(connections.all, subject)[0],
    opened,
    readsOtherHost: (link, registry) => upstreams.differs(link, registry),
    allReadFrom: (registry, host) =>
      isOpened &&
      connections.all.every(
        ({ link }) => link === null || upstreams.hostAt(link, registry) === host,
      ),
    tokenHost: (registry) => upstreams.tokenHost(registry),
    take(link, message) {
      if (message.type === "upstreams" && link.role === "supernode") {
        upstreams.announce(link, message.upstreams);
        return true;
      }
      const isTold = message.type === "supernodes" && link.role === "supernode";
      if (isTold) connections.follow(message.addresses);
      return isTold || connections.all.some((connection) => connection.take(link, message));
    },
    hear(link) {
      for (const connection of connections.all) connection.hear(link);
    },
    get reachable() {
      return connections.all.some((connection) => connection.answers);
    },
    get mayRecover() {
      return mayRecover();
    },
    get connections() {
      return connections.all;
    },
    run: (signal) => connections.run(signal),
  };
}

/** Leaves out what the supernode on this link does not know. */
function understood(query: SupernodeRequest, link: Link | null): SupernodeRequest {
  if (query.type === "find" && !link?.supports("expected-size"))
    return { ...query, expectedBytes: undefined };
  if (query.type !== "find-file" || link?.supports("small-files")) return query;
  return { ...query, wantsContent: undefined };
}

/** Time for the other supernodes to connect, so that each request goes to its owner. */
const othersMs = 250;

/**
 * Delays the first requests, because containers start at boot together with the agent. Resolves
 * shortly after the first link is up, or when every first dial has finished.
 */
function untilOpened(env: Env, connections: readonly SupernodeConnection[]): Promise<void> {
  if (connections.length === 0) return Promise.resolve();
  return new Promise((resolve) => {
    let untried = connections.length;
    for (const connection of connections) {
      void connection.tried.then(() => {
        untried--;
        if (untried === 0) resolve();
        else if (connection.answers) env.clock.timer(othersMs, resolve);
      });
    }
  });
}

/**
 * Returns the responding supernodes, the subject's owner first. They are ranked by advertised
 * address, which is the same for all agents and survives a restart, as the cache does.
 */
function rankConnections(
  connections: readonly SupernodeConnection[],
  subject: string,
): SupernodeConnection[] {
  const answering = new Map<string, SupernodeConnection>();
  for (const connection of connections) {
    if (!connection.answers || connection.link === null) continue;
    answering.set(rendezvousName(connection.link), connection);
  }
  const ranked = rankByRendezvous([...answering.keys()], subject);
  return ranked.flatMap((node) => answering.get(node) ?? []);
}

const lateRefusal: Refusal = {
  status: 504,
  challenge: null,
  message: "timeout: the supernode is still waiting for the upstream registry",
};
