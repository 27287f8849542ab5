// Handles agents' requests outside swarms: authorization and manifest lookups. Every request gets
// a response, if only an error.

import {
  assert,
  type Env,
  err,
  errorCode,
  errorMessage,
  IoError,
  inSpan,
  ok,
  type Result,
  type Span,
} from "@sampan/env";
import { type Digest, formatCacheIdentity, parseDigest, verifyDigest } from "@sampan/oci/model";
import type { BlockLists } from "../../blocks/block-lists.ts";
import { type FileCaller, oneTimeVersion } from "../../files/file-caller.ts";
import { redactUrl } from "../../files/file-request.ts";
import type { Trust } from "../../identity/identity.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import type { PrivateContent } from "../../source/private-content.ts";
import type { UnsentPulls } from "../../source/pull-reports.ts";
import { askForReferrers } from "../../source/referrers.ts";
import { sourceFailure } from "../../source/refusals.ts";
import { isLoopbackName } from "../../source/registry-location.ts";
import type { FoundBlob, Refusal, Source } from "../../source/source.ts";
import { refusalToWire } from "../../source/wire-refusals.ts";
import { type FoundLayer, queuedNoticeMs } from "../../wire/image-messages.ts";
import { inlineFileBytesMax } from "../../wire/inline-files.ts";
import type { Link } from "../../wire/link.ts";
import {
  type BlobRequest,
  frameBytesMax,
  inlineBytesMax,
  type Message,
  type MessageOf,
  type NodeId,
} from "../../wire/messages.ts";
import { relayedReferrersBytesMax } from "../../wire/referrers-messages.ts";
import type { ImagePermissions } from "../access/image-permissions.ts";
import { Leases } from "../access/leases.ts";
import { answerLogin } from "../access/offline-logins.ts";
import { Permissions } from "../access/permissions.ts";
import { DeltaRequests, type DeltaRequestsDeps, noDelta } from "../deltas/delta-requests.ts";
import { FileRequests, type FileRequestsDeps } from "../files/file-requests.ts";
import type { SegmentedFileDeps } from "../files/segmented-file.ts";
import { SmallFiles, type SmallFilesDeps } from "../files/small-files.ts";
import type { Receipts } from "../roll-outs/receipts.ts";
import type { LostAgents } from "../status/lost-agents.ts";
import type { Swarms, SwarmsDeps } from "../swarms/swarms.ts";
import { type AllowedBlob, Blobs } from "./blobs.ts";
import { Manifests } from "./manifests.ts";
import { PacedReplies } from "./paced-replies.ts";
import { PullBursts } from "./pull-bursts.ts";
import { PullQueue } from "./pull-queue.ts";
import { SharedContents } from "./shared-contents.ts";

/** Maximum requests in flight per agent, across all its links. Further ones get a 503. */
const requestsMax = 256;
/** Keepalive interval. Several fit in the time after which an agent marks a supernode silent. */
const waitsMs = 1_000;
const smallBytesMax = 32 * 1024 * 1024;
/** Larger manifests do not fit in a frame and must come from the registry. */
const manifestBytesMax = frameBytesMax - 8 * 1024;
const challengeCharsMax = 8 * 1024;
const messageCharsMax = 1_000;

export interface AgentRequestsDeps extends FileRequestsDeps, SegmentedFileDeps {
  readonly source: Source;
  readonly swarms: SegmentedFileDeps["swarms"] &
    Pick<Swarms, "admitIfOpen" | "wouldRead"> &
    SmallFilesDeps["swarms"] &
    DeltaRequestsDeps["swarms"];
  readonly pieces: PieceStore;
  readonly loadCodec?: DeltaRequestsDeps["loadCodec"] | undefined;
  readonly readOwnDelta?: DeltaRequestsDeps["readOwnDelta"];
  readonly blocks: Pick<BlockLists, "guard" | "noteRange">;
  readonly images: ImagePermissions;
  readonly lostAgents: LostAgents;
  readonly receipts: Pick<Receipts, "issue">;
  readonly unsentPulls?: UnsentPulls | undefined;
  readonly privateContent?: PrivateContent | undefined;
  readonly onReceived: SwarmsDeps["onReceived"];
  readonly createTicket: (digest: Digest, link: Link, trust: Trust) => Uint8Array;
}

type AgentRequest =
  | MessageOf<"find-delta" | "find-file" | "find-image" | "find-segment" | "login" | "referrers">
  | BlobQuery
  | ManifestQuery;
type BlobQuery = MessageOf<"find" | "find-part" | "find-size">;
type ManifestQuery = MessageOf<"manifest" | "preheat-manifest">;
type Reply = MessageOf<
  | "found"
  | "manifest-found"
  | "image-found"
  | "delta-found"
  | "file-found"
  | "segment-found"
  | "login-verdict"
  | "referrers-found"
>;

const requestTypes: ReadonlySet<string> = new Set<AgentRequest["type"]>([
  "find",
  "find-part",
  "find-size",
  "find-delta",
  "find-file",
  "find-image",
  "find-segment",
  "login",
  "manifest",
  "preheat-manifest",
  "referrers",
]);

export class AgentRequests {
  readonly files: FileRequests;
  readonly #env: Env;
  readonly #deps: AgentRequestsDeps;
  readonly #signal: AbortSignal;
  readonly #leases: Leases;
  readonly #blobs: Blobs;
  readonly #deltas: DeltaRequests | null;
  readonly #queue: PullQueue;
  /** The requests that are waiting in it. */
  readonly #queued = new WeakSet<AgentRequest>();
  readonly #bursts: PullBursts;
  readonly #manifests: Manifests;
  readonly #small: SharedContents;
  readonly #smallFiles: SmallFiles | undefined;
  readonly #replies: PacedReplies;
  readonly #open = new Map<NodeId, number>();
  /** The last `trace` message on each link. */
  readonly #traces = new WeakMap<Link, MessageOf<"trace">>();
  /** The requests that are waiting for their source. */
  readonly #atSource = new Set<AgentRequest>();
  readonly #waitsDueAt = new WeakMap<Link, number>();
  /** The open requests, by node and number. */
  readonly #awaited = new Map<string, AgentRequest>();
  /** The agent gets these blobs elsewhere. A response only shows that this supernode is back. */
  readonly #withdrawn = new WeakSet<AgentRequest>();
  readonly #answered;
  /** The number of refusals with a server error. */
  failures = 0;

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: AgentRequestsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    this.files = new FileRequests(env, deps, signal);
    this.#leases = new Leases(env, deps, signal);
    const permissions = new Permissions(env, deps.source);
    this.#blobs = new Blobs(env, { ...deps, permissions }, signal);
    const { loadCodec } = deps;
    this.#deltas = loadCodec
      ? new DeltaRequests(env, { ...deps, loadCodec, blobs: this.#blobs }, signal)
      : null;
    this.#replies = new PacedReplies(env.clock);
    this.#queue = new PullQueue(env.clock);
    this.#bursts = new PullBursts(env, { ...deps, blobs: this.#blobs });
    const manifest: Source["manifest"] = (wanted, until) => {
      const lostMs = [...deps.lostAgents.lostMs(), ...this.#manifests.overdueMs()];
      const identity = { id: deps.lostAgents.id, lostMs };
      const cache = formatCacheIdentity(identity, env.clock.now());
      return deps.source.manifest({ ...wanted, cache }, until);
    };
    this.#manifests = new Manifests(env, { ...deps, source: { manifest }, permissions }, signal);
    this.#small = new SharedContents({ bytesMax: smallBytesMax });
    const { files } = deps;
    this.#smallFiles = files && new SmallFiles(env, { ...deps, files }, signal);
    this.#answered = env.metrics.counter("sampan_supernode_questions_total", {
      help: "Requests from agents, by request type and result (yes, or an HTTP error status).",
      labels: ["about", "answer"],
    });
  }

  handleMessage(link: Link, message: Message): void {
    if (message.type === "read-position") this.#leases.report(link.node, message);
    if (message.type === "digest-mismatch") this.#leases.revoke(link.node, message);
    if (message.type === "overdue-pulls") this.#deps.lostAgents.setOverdue(link, message.agesS);
    if (message.type === "trace") this.#traces.set(link, message);
    if (message.type === "withdraw") {
      const query = this.#awaited.get(`${link.node} ${message.request}`);
      if (query !== undefined) this.#withdrawn.add(query);
    }
    if (!isRequest(message)) return;
    const open = this.#open.get(link.node) ?? 0;
    if (open >= requestsMax) {
      const busy = `too many requests: this node already has ${requestsMax} in flight`;
      this.#refuse(link, message, sourceFailure("declined", 503, busy));
      return;
    }
    this.#open.set(link.node, open + 1);
    void this.#answer(link, message);
  }

  /** Sends `waits` every second until the response, so that the agent does not fail over. */
  #holdOn(link: Link, query: AgentRequest): { cancel(): void } {
    const tell = (): void => {
      if (this.#queued.has(query)) {
        link.send({ type: "request-queued", request: query.request });
        timer = this.#env.clock.timer(queuedNoticeMs, tell);
        return;
      }
      const isAtSource = this.#atSource.has(query);
      const now = this.#env.clock.monotonic();
      // One `waits` serves all requests of a link, and an overloaded supernode has many.
      if (isAtSource || now >= (this.#waitsDueAt.get(link) ?? 0)) {
        this.#waitsDueAt.set(link, now + waitsMs / 2);
        link.send({ type: isAtSource ? "request-waits" : "waits", request: query.request });
      }
      timer = this.#env.clock.timer(waitsMs, tell);
    };
    let timer = this.#env.clock.timer(waitsMs, tell);
    return { cancel: () => timer.cancel() };
  }

  #fromSource<Value>(query: AgentRequest, asking: Promise<Value>): Promise<Value> {
    this.#atSource.add(query);
    return asking.finally(() => this.#atSource.delete(query));
  }

  /** A failure is returned to the requesting agent and affects nothing else. */
  async #answer(link: Link, query: AgentRequest): Promise<void> {
    const holdingOn = this.#holdOn(link, query);
    const key = `${link.node} ${query.request}`;
    this.#awaited.set(key, query);
    try {
      const host = query.type === "find-file" ? hostOf(query.url) : query.registry;
      const reply =
        query.type !== "find-segment" && isElsewhere(host, link)
          ? err(elsewhere(host))
          : await inSpan(this.#startSpan(link, query), () => this.#replyTo(link, query));
      if (!reply.ok) this.#refuse(link, query, reply.error);
      else {
        await this.#fromSource(query, this.#replies.send(link, reply.value, this.#signal));
        this.#answered.add(1, { about: query.type, answer: "yes" });
      }
    } catch (error) {
      const code = errorCode(error);
      if (!(error instanceof IoError) && !this.#signal.aborted) {
        this.#env.log.error("cannot handle an agent's request", { about: query.type, error });
      }
      if (!this.#signal.aborted) this.#logFailure(query, errorMessage(error));
      const status = code === "stalled" ? 504 : 502;
      this.#refuse(link, query, { status, challenge: null, message: errorMessage(error) });
    } finally {
      holdingOn.cancel();
      this.#awaited.delete(key);
      const open = this.#open.get(link.node) ?? 0;
      assert(open > 0, "a request is counted until it is answered");
      if (open > 1) this.#open.set(link.node, open - 1);
      else this.#open.delete(link.node);
    }
  }

  #startSpan(link: Link, { request, type }: AgentRequest): Span | undefined {
    const trace = this.#traces.get(link);
    const parent = trace?.request === request ? trace.traceparent : null;
    return this.#env.tracer?.startServer(`supernode ${type}`, parent, { "sampan.node": link.node });
  }

  #logFailure(query: AgentRequest, error: string): void {
    const { log } = this.#env;
    if (query.type === "find-file") {
      log.info("request to the source of a file failed", { url: redactUrl(query.url), error });
      return;
    }
    if (query.type === "find-segment") {
      log.info("cannot open a segment", { id: query.id, error });
      return;
    }
    const { registry, repository } = query;
    log.info("request to the upstream registry failed", { registry, repository, error });
  }

  async #replyTo(link: Link, query: AgentRequest): Promise<Result<Reply, Refusal>> {
    if (query.type === "find-file") return await this.#file(link, query);
    if (query.type === "find-segment") return await this.#segment(link, query);
    if (query.type === "find-delta") {
      if (this.#deltas === null) return noDelta("the supernode has too little memory");
      return await this.#fromSource(query, this.#deltas.find(link, query));
    }
    if (query.type === "login") {
      return ok(await answerLogin(this.#env, this.#deps.privateContent?.grants, query));
    }
    if (query.type === "referrers") return await this.#fromSource(query, this.#referrers(query));
    if (query.type === "manifest" || query.type === "preheat-manifest") {
      this.#deps.lostAgents.pulled(link);
      this.#queued.add(query);
      const reply = this.#queue.run(link.node, query, () => {
        this.#queued.delete(query);
        return this.#manifest(link, query);
      });
      return await this.#fromSource(query, reply);
    }
    if (query.type === "find-image") return ok(await this.#image(link, query));
    const finding = this.#blobs.find(query, () => this.#bytesToRead(query));
    const found = await this.#fromSource(query, finding);
    if (!found.ok) return found;
    const { bytes } = found.value;
    const { request } = query;
    const reply = { type: "found", request, bytes } as const;
    if (query.type === "find-size" || this.#withdrawn.has(query)) {
      return ok({ ...reply, ticket: new Uint8Array(), content: new Uint8Array() });
    }
    if (bytes <= inlineBytesMax) {
      const reading = this.#small.get(query, () => this.#read(query, bytes));
      const content = await this.#fromSource(query, reading);
      if (!content.ok) return content;
      return ok({ ...reply, ticket: new Uint8Array(), content: content.value });
    }
    const ticket = await this.#admit(link, query, found.value);
    return ticket.ok ? ok({ ...reply, ticket: ticket.value, content: new Uint8Array() }) : ticket;
  }

  /** Returns the size that the agent expects, if the source's permission would start a whole read. */
  #bytesToRead(query: BlobQuery): number | undefined {
    const bytes = query.type === "find" ? query.expectedBytes : undefined;
    if (bytes === undefined || this.#withdrawn.has(query)) return undefined;
    if (bytes <= inlineBytesMax) return this.#small.has(query) ? undefined : bytes;
    const isRead = this.#deps.swarms.wouldRead(query, bytes);
    return isRead && !this.#leases.isInSegments(query, bytes) ? bytes : undefined;
  }

  /** Starts no read outside a roll-out, because the client may never request some of the layers. */
  async #image(link: Link, query: MessageOf<"find-image">): Promise<Reply> {
    const { credential, digests, registry, repository, request } = query;
    await this.#bursts.add(link.node, query);
    const allowed = await this.#blobs.findCached({ credential, registry, repository }, digests);
    const admit = async ({ bytes, digest, until }: AllowedBlob): Promise<FoundLayer[]> => {
      const caller = { credential, digest, registry, repository };
      if (this.#leases.isInSegments(caller, bytes)) return [];
      const trust = await this.#deps.swarms.admitIfOpen(caller, bytes, link.node);
      if (trust === null) return [];
      this.#leases.grant(link.node, caller, bytes);
      const validMs = Math.max(Math.floor(until - this.#env.clock.monotonic()), 0);
      return [{ bytes, digest, ticket: this.#deps.createTicket(digest, link, trust), validMs }];
    };
    return { type: "image-found", request, layers: (await Promise.all(allowed.map(admit))).flat() };
  }

  /** Returns the ticket for a blob, which is empty if the agent must read it in segments. */
  async #admit(
    link: Link,
    caller: BlobQuery,
    found: FoundBlob,
  ): Promise<Result<Uint8Array, Refusal>> {
    const { bytes } = found;
    const part = caller.type === "find-part" ? found : undefined;
    if (part) this.#deps.blocks.noteRange(caller.digest);
    const isPart = part?.ranges === true;
    if (isPart || !this.#leases.isInSegments(caller, bytes)) {
      const admitted = await this.#deps.swarms.admit(caller, bytes, { node: link.node, part });
      if (admitted.ok) {
        this.#leases.grant(link.node, caller, bytes);
        return ok(this.#deps.createTicket(caller.digest, link, admitted.value));
      }
      if (!admitted.error.isFull) return admitted;
    }
    this.#leases.grant(link.node, caller, bytes).useWindow(found);
    return ok(new Uint8Array());
  }

  async #file(link: Link, query: MessageOf<"find-file">): Promise<Result<Reply, Refusal>> {
    const { filteredQueryParams, request, url } = query;
    const sent = query.headers.map(({ name, value }) => [name, value] as const);
    const file = { url, headers: sent, filteredQueryParams };
    const caller = await this.#fromSource(query, this.files.authorize(file, query.version));
    if (!caller.ok) return caller;
    const { digest: id, info } = caller.value;
    const { bytes, ranges, version } = info;
    const headers = Object.entries(info.headers).map(([name, value]) => ({ name, value }));
    const reply = { type: "file-found", request, id, bytes, version, ranges, headers } as const;
    if (query.wantsContent && bytes <= inlineFileBytesMax && version !== oneTimeVersion) {
      const content = await this.#fromSource(query, this.#smallFile(link, caller.value));
      return ok({ ...reply, ticket: new Uint8Array(), content });
    }
    if (query.version !== version || bytes === 0) return ok({ ...reply, ticket: new Uint8Array() });
    await this.#smallFiles?.moveToStore(id);
    const whole = await this.#leases.grant(link.node, caller.value, bytes).whole(caller.value);
    if (whole !== null) {
      return ok({ ...reply, ticket: this.#deps.createTicket(id, link, whole.swarm.trust) });
    }
    return ok({ ...reply, ticket: new Uint8Array() });
  }

  /** Returns undefined after a failure. The agent then asks for the file's swarm, which retries. */
  async #smallFile(link: Link, caller: FileCaller): Promise<Uint8Array | undefined> {
    if (caller.info.bytes === 0) return new Uint8Array();
    const content = await this.#smallFiles?.get(caller).catch((error: unknown) => {
      if (!(error instanceof IoError)) throw error;
    });
    if (!content?.ok) return undefined;
    const received = { fromPeers: 0, fromSupernode: content.value.length, fromSource: 0 };
    this.#deps.onReceived(link, received);
    return content.value;
  }

  async #segment(link: Link, query: MessageOf<"find-segment">): Promise<Result<Reply, Refusal>> {
    const segment = await this.#leases.segment(link.node, query);
    if (!segment.ok) return segment;
    const { start, swarm } = segment.value;
    const { bytes, digest: id } = swarm.membership.held;
    const ticket = this.#deps.createTicket(id, link, swarm.trust);
    return ok({ type: "segment-found", request: query.request, id, start, bytes, ticket });
  }

  /** Reads a small blob. A body that pauses is read again, as that of a large blob is. */
  async #read(
    caller: BlobRequest,
    bytes: number,
    retries = 2,
  ): Promise<Result<Uint8Array, Refusal>> {
    const read = await this.#deps.source.read(caller, { start: 0, end: bytes }, this.#signal);
    if (!read.ok) return read;
    const parts: Uint8Array[] = [];
    try {
      for await (const part of read.value) parts.push(part);
    } catch (error) {
      if (errorCode(error) !== "stalled" || retries === 0) throw error;
      return await this.#read(caller, bytes, retries - 1);
    }
    const content = Buffer.concat(parts);
    if (verifyDigest(caller.digest, content)) return ok(content);
    const what = `digest mismatch: ${caller.registry} served wrong content for ${caller.digest}`;
    throw new IoError("corrupt", what);
  }

  async #manifest(link: Link, query: ManifestQuery): Promise<Result<Reply, Refusal>> {
    const wanted = { ...query, isPreheat: query.type !== "manifest" };
    const found = await this.#deps.blocks.guard(wanted, () => this.#manifests.find(wanted));
    if (!found.ok) return found;
    const { bytes, content, mediaType, pull } = found.value;
    const digest = parseDigest(found.value.digest);
    if (!digest.ok)
      throw new IoError("protocol", `${query.registry} returned no valid manifest digest`);
    if ((content?.length ?? 0) > manifestBytesMax) {
      const large = `the manifest is too large to relay (${bytes} bytes); pull it from the upstream registry`;
      return err(sourceFailure("too-large", 502, large));
    }
    const { reference, registry, repository } = query;
    const tag = parseDigest(reference).ok ? "" : reference;
    const name = { registry, repository, tag, digest: digest.value };
    return ok({
      type: "manifest-found",
      request: query.request,
      mediaType,
      digest: digest.value,
      bytes,
      content: content ?? new Uint8Array(),
      receipt: this.#deps.receipts.issue(name),
      ...(link.supports("moved-tags") && { isRecalled: pull === "recalled" }),
    });
  }

  /** A list is not cached or shared, because it changes, and a registry may show each login another. */
  async #referrers(query: MessageOf<"referrers">): Promise<Result<Reply, Refusal>> {
    const found = await askForReferrers(this.#deps.source, query, this.#signal);
    if (!found.ok) return found;
    const { length } = found.value.content;
    if (length <= relayedReferrersBytesMax) {
      return ok({ type: "referrers-found", request: query.request, ...found.value });
    }
    return err(sourceFailure("too-large", 502, `the list is too large to relay (${length} bytes)`));
  }

  #refuse(link: Link, { request, type }: AgentRequest, refusal: Refusal): void {
    this.#answered.add(1, { about: type, answer: String(refusal.status) });
    if (refusal.status >= 500) this.failures += 1;
    const { retryAfterMs, status } = refusal;
    const message = refusal.message.slice(0, messageCharsMax);
    const challenge = (refusal.challenge ?? "").slice(0, challengeCharsMax);
    if (retryAfterMs !== undefined) {
      link.send({ type: "delayed", request, status, message, retryAfterMs });
    } else {
      const refused = refusalToWire({ ...refusal, challenge, message });
      link.send({ type: "refused", request, ...refused });
    }
  }
}

function isRequest(message: Message): message is AgentRequest {
  return requestTypes.has(message.type);
}

/**
 * A loopback registry is on the agent's machine. The supernode can reach it only if the agent's
 * address shows that they share a machine.
 */
function isElsewhere(registry: string, { hello }: Link): boolean {
  return isLoopbackName(registry) && !isLoopbackName(hello.address);
}

function hostOf(url: string): string {
  return URL.parse(url)?.host ?? "";
}

function elsewhere(registry: string): Refusal {
  const message = `the supernode cannot reach ${registry} on the agent's machine; pull from it directly`;
  return sourceFailure("declined", 502, message);
}
