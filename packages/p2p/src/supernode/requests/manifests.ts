// Serves manifests to thousands of nodes that start the same image. One cached HEAD request
// authorizes a client and resolves the tag. Content is immutable and is read once per digest. The
// registry sees few of these pulls, so they are reported to it.

import { type Env, err, ok, type Result } from "@sampan/env";
import { parseDigest, parseReference } from "@sampan/oci/model";
import { createOutageNotices, type NoteOutage } from "../../source/outage-notices.ts";
import type { PrivateContent } from "../../source/private-content.ts";
import { accepts } from "../../source/public-content.ts";
import { isCountedPull, PullReports, type PullReportsDeps } from "../../source/pull-reports.ts";
import { isBlock, isDenial, isUnconfirmed } from "../../source/refusals.ts";
import type { FoundManifest, ManifestRequest, Refusal } from "../../source/source.ts";
import type { ImagePermissions } from "../access/image-permissions.ts";
import { type Dated, manifestAllowedMs, type Permissions } from "../access/permissions.ts";
import { ResponseCache } from "./response-cache.ts";
import { SharedContents } from "./shared-contents.ts";

export interface ManifestsDeps extends PullReportsDeps {
  readonly permissions: Permissions;
  readonly images: ImagePermissions;
  readonly privateContent?: PrivateContent | undefined;
}

type Ask = (request: ManifestRequest) => Promise<Result<FoundManifest, Refusal>>;
/** `isOwn` is true if the registry itself has given the answer, to the client's credential. */
type Head = Result<Dated<FoundManifest> & { readonly isOwn: boolean }, Refusal>;

const noMs = 1_000;
const headsMax = 100_000;
const contentBytesMax = 32 * 1024 * 1024;

export class Manifests {
  readonly #env: Env;
  readonly #deps: ManifestsDeps;
  readonly #signal: AbortSignal;
  readonly #heads: ResponseCache<Head>;
  readonly #contents: SharedContents;
  readonly #reports: PullReports;
  readonly #noteOutage: NoteOutage;

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: ManifestsDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
    const lifeMs = (head: Head) => (head.ok ? manifestAllowedMs : noMs);
    this.#heads = new ResponseCache(env, { entriesMax: headsMax, lifeMs });
    this.#contents = new SharedContents({ bytesMax: contentBytesMax });
    this.#reports = new PullReports(env, deps, signal);
    this.#noteOutage = createOutageNotices(env);
  }

  async find(wanted: ManifestRequest): Promise<Result<FoundManifest, Refusal>> {
    let isCounted = false;
    const found = await this.#find(wanted, async (request) => {
      const counted = wanted.isPreheat ? request : { ...request, pulledAgoMs: 0 };
      const answer = await this.#deps.source.manifest(counted, this.#signal);
      isCounted ||= answer.ok && isCountedPull(answer.value);
      return answer;
    });
    if (found.ok) this.#noteOutage(wanted, found.value);
    if (found.ok && !wanted.isPreheat) this.#reports.note(wanted, found.value, isCounted);
    return found;
  }

  /** Returns the times of the pulls that could not be reported. */
  overdueMs(): readonly number[] {
    return this.#reports.overdueMs();
  }

  /** Calls `ask` for what is not cached. */
  async #find(wanted: ManifestRequest, ask: Ask): Promise<Result<FoundManifest, Refusal>> {
    const { reference, registry } = wanted;
    if (!parseReference(reference).ok) {
      return err({ status: 400, challenge: null, message: "invalid manifest tag or digest" });
    }
    const found = this.#resolved(wanted) ?? (await this.#head(wanted, ask));
    // An agent that has a record of the image confirms a bare refusal with an uncounted GET.
    if (!found.ok && isUnconfirmed(found.error) && !wanted.head && wanted.isPreheat)
      return await ask(wanted);
    if (!found.ok) return found;
    const { digest, isOwn } = found.value;
    const readContent = async (): Promise<Result<Uint8Array, Refusal>> => {
      const read = await ask({ ...wanted, reference: digest, head: false });
      return read.ok ? { ok: true, value: read.value.content ?? new Uint8Array() } : read;
    };
    const content = wanted.head
      ? ok(null)
      : await this.#contents.get({ registry, digest }, readContent);
    if (!content.ok) return content;
    const manifest = { ...found.value, content: content.value };
    if (isOwn) await this.#deps.images.addPull(wanted, manifest);
    return ok(manifest);
  }

  /**
   * Returns the answer about a tag that has just resolved to the requested digest. An index does not
   * answer for its images, because a pull policy can deny one of them.
   */
  #resolved(wanted: ManifestRequest): Head | null {
    const { images, privateContent } = this.#deps;
    // Only a request to the registry renews this node's grant and records for an outage.
    if (wanted.credential === "" || privateContent?.grants.covers(wanted)) return null;
    const found = images.findResolved(wanted, wanted.reference);
    return found !== null && accepts(wanted.accept, found.mediaType)
      ? ok({ ...found, isOwn: true })
      : null;
  }

  #head(wanted: ManifestRequest, ask: Ask): Promise<Head> {
    const { images, permissions } = this.#deps;
    const askAs = async (credential: string): Promise<Head> => {
      const request = { ...wanted, credential, head: true };
      const askedAt = this.#env.clock.monotonic();
      const found = await ask(request);
      if (!found.ok) {
        if (isDenial(found.error) || isBlock(found.error)) images.forget(request);
        return found;
      }
      const isOwn = credential !== "" && found.value.pull !== "recalled";
      const head = { ...found.value, askedAt, isOwn };
      if (isOwn && !parseDigest(wanted.reference).ok) await images.addResolved(request, head);
      return ok(head);
    };
    const subject = `${wanted.reference} ${wanted.accept}`;
    return permissions.ask({ caller: wanted, subject, answers: this.#heads, ask: askAs });
  }
}
