// Downloads that the source has authorized. Like an open HTTP response, such a download may finish
// after its URL or token has expired: its node gets further tickets for as long as it keeps reading.

import { assert, type Env, err, ok, type Result } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import type { Digest } from "@sampan/oci/model";
import { isFileCaller } from "../../files/file-caller.ts";
import { refusal } from "../../files/file-request.ts";
import { segmentSizes } from "../../files/segments.ts";
import type { Refusal } from "../../source/source.ts";
import { busyStatus, noLeaseStatus } from "../../wire/file-messages.ts";
import type { BlobRequest, MessageOf, NodeId } from "../../wire/messages.ts";
import { type Segment, SegmentedFile, type SegmentedFileDeps } from "../files/segmented-file.ts";

/** A lease ends after this long without a message about it. */
const leaseMs = 120_000;
/** The least recently used lease ends first. The source must then authorize its caller again. */
const leasesMax = 16_384;
/** Beyond this, the oldest layer gets its first segments back, and may fail its digest once more. */
const revokedMax = 10_000;

interface Lease {
  readonly caller: BlobRequest;
  readonly shared: { readonly file: SegmentedFile; readonly bytes: number; leases: number };
  readonly until: number;
}

interface Subject {
  readonly id: Digest;
  readonly registry: string;
}

export class Leases {
  readonly #env: Env;
  readonly #deps: SegmentedFileDeps;
  readonly #signal: AbortSignal;
  /** Least recently used first. */
  readonly #leases = new Map<string, Lease>();
  readonly #files = new Map<string, Lease["shared"]>();
  /** How often the segments of a layer were wrong. Each count gives them new IDs. */
  readonly #revoked = new BoundedCache<string, number>({ max: revokedMax });

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: SegmentedFileDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
  }

  grant(node: NodeId, caller: BlobRequest, bytes: number): SegmentedFile {
    const { digest: id, registry } = caller;
    const shared = this.#sharedOf(caller, bytes);
    this.#files.set(nameOf(caller, bytes), shared);
    shared.leases++;
    const key = keyOf(node, { id, registry });
    const now = this.#env.clock.monotonic();
    this.#end(key);
    for (const [oldest, { until }] of this.#leases) {
      if (until > now && this.#leases.size < leasesMax) break;
      this.#end(oldest);
    }
    this.#leases.set(key, { caller, shared, until: now + leaseMs });
    return shared.file;
  }

  /** See `SegmentedFile.isInSegments`. */
  isInSegments(caller: BlobRequest, bytes: number): boolean {
    return this.#sharedOf(caller, bytes).file.isInSegments;
  }

  /** Abandons the segments of a layer. Its leases end, so its other readers cannot repeat this. */
  revoke(node: NodeId, subject: Subject): void {
    const lease = this.#renew(node, subject);
    if (lease === null || isFileCaller(lease.caller)) return;
    const { caller, shared } = lease;
    const fields = { digest: caller.digest, registry: caller.registry, node };
    this.#env.log.warn("a node reports a digest mismatch in the segments of a layer", fields);
    const name = nameOf(caller, shared.bytes);
    this.#revoked.set(name, (this.#revoked.get(name) ?? 0) + 1);
    for (const [key, other] of this.#leases) if (other.shared === shared) this.#end(key);
    shared.file.discard();
  }

  report(node: NodeId, message: MessageOf<"read-position">): void {
    this.#renew(node, message)?.shared.file.report(`${node} ${message.reader}`, message.position);
  }

  async segment(node: NodeId, query: MessageOf<"find-segment">): Promise<Result<Segment, Refusal>> {
    const lease = this.#renew(node, query);
    if (lease === null) return err(refusal(noLeaseStatus, "the download is no longer authorized"));
    const { caller, shared } = lease;
    const { offset, bytesMax } = query;
    const isWhole = bytesMax === 0 && isFileCaller(caller);
    if (offset >= shared.bytes || !(isWhole || segmentSizes.includes(bytesMax))) {
      return err(refusal(400, "invalid offset or size of a segment"));
    }
    const { file } = shared;
    const segment = await (isWhole ? file.whole(caller) : file.segment(caller, offset, bytesMax));
    if (segment !== null) return ok(segment);
    // Only segments overdraw the cache, and they leave it soon. A full disk stays full.
    const { usage } = this.#deps.pieces;
    const status = usage.bytes > usage.bytesMax ? busyStatus : 503;
    return err(refusal(status, "the supernode's cache has no space for a segment"));
  }

  #sharedOf(caller: BlobRequest, bytes: number): Lease["shared"] {
    const name = nameOf(caller, bytes);
    const known = this.#files.get(name);
    if (known !== undefined) return known;
    // A file's ID already covers its origin and version.
    const scope = isFileCaller(caller) ? "0" : `${name} ${this.#revoked.peek(name) ?? 0}`;
    const subject = { id: caller.digest, bytes, scope };
    return {
      file: new SegmentedFile(this.#env, this.#deps, subject, this.#signal),
      bytes,
      leases: 0,
    };
  }

  #renew(node: NodeId, subject: Subject): Lease | null {
    const lease = this.#leases.get(keyOf(node, subject));
    if (lease === undefined || lease.until <= this.#env.clock.monotonic()) return null;
    this.grant(node, lease.caller, lease.shared.bytes);
    return lease;
  }

  #end(key: string): void {
    const lease = this.#leases.get(key);
    if (lease === undefined) return;
    this.#leases.delete(key);
    const { caller, shared } = lease;
    const name = nameOf(caller, shared.bytes);
    assert(this.#files.get(name) === shared, "a file stays registered until its last lease ends");
    if (--shared.leases === 0) this.#files.delete(name);
  }
}

/** Each registry of a layer has its own segments. */
function nameOf(caller: BlobRequest, bytes: number): string {
  const registry = isFileCaller(caller) ? "" : caller.registry.toLowerCase();
  return JSON.stringify([caller.digest, bytes, registry]);
}

/** One registry's authorization of a layer must not serve the clients of another. */
function keyOf(node: NodeId, { id, registry }: Subject): string {
  return `${node} ${id} ${registry}`;
}
