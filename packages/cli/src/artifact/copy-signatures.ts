// `sampan artifact copy` without --referrers: copies the signatures of the image and its children. A
// registry that refuses them causes a warning, and the image is still copied.

import { ok, type Result } from "@sampan/env";
import {
  computeDigest,
  type Descriptor,
  type Digest,
  parseManifest,
  type Reference,
  referrerArtifactType,
  type Tag,
} from "@sampan/oci/model";
import {
  type CopyPlan,
  type CopySource,
  type CopyTarget,
  classifyError,
  copyArtifact,
  forEachRequest,
  type PlannedManifest,
  type RemoteRepository,
  referrersTag,
  updateReferrersTag,
} from "@sampan/oci/remote";
import { silent } from "./progress.ts";

type Outcome<Value> = Result<Value, { readonly message: string }>;

interface Signature {
  readonly subject: Digest;
  readonly reference: Reference;
  /** Null for cosign's tag, which no list of referrers has. */
  readonly descriptor: Descriptor | null;
}

export interface SignatureOptions {
  readonly source: RemoteRepository;
  readonly target: Pick<CopyTarget, "repository" | "mountFrom" | "blobsAtOnce" | "spareRequests">;
  readonly signal: AbortSignal;
}

export interface SignatureReport {
  /** The number of signature manifests of the source that the target now has. */
  readonly copied: number;
  readonly warnings: readonly string[];
}

const signaturesMax = 1_000;
const signatureTypes = [
  "application/vnd.dev.cosign.artifact.sig.v1+json",
  "application/vnd.dev.sigstore.bundle",
  "application/vnd.cncf.notary.signature",
];
/** Under the referrers tag, some clients list a signature with the type of its config. */
const configTypes = [
  "application/vnd.oci.empty.v1+json",
  "application/vnd.oci.image.config.v1+json",
];

const isSignatureType = (type: string | null) => signatureTypes.some((it) => type?.startsWith(it));

export class SignatureCopy {
  readonly #options: SignatureOptions;
  readonly #warnings = new Set<string>();
  /** A lookup that the source has refused is not repeated for the other manifests. */
  readonly #lookups = new Set([
    (subject: Digest) => this.#findTagged(subject),
    (subject: Digest) => this.#findReferrers(subject),
  ]);
  readonly #refused: Signature[] = [];
  #copied = 0;

  constructor(options: SignatureOptions) {
    this.#options = options;
  }

  /** Runs before the manifests are pushed, so that the tag never points at an unsigned image. */
  async start({ manifests, root, requested }: CopyPlan): Promise<void> {
    const found: Signature[] = [];
    const { target } = this.#options;
    await forEachRequest(target, manifests.toReversed(), async ({ digest }) => {
      if (found.length <= signaturesMax) found.push(...(await this.#find(digest)));
      return ok(null);
    });
    if (found.length > signaturesMax)
      this.#warnings.add(`only ${signaturesMax} signatures were copied; use --referrers for all`);
    const bySubject = Map.groupBy(found.slice(0, signaturesMax), ({ subject }) => subject);
    // The copies together must stay within the limits of one.
    const blobsAtOnce = Math.max(Math.floor(target.blobsAtOnce / bySubject.size), 1);
    await forEachRequest(target, [...bySubject.values()], async (signatures) => {
      // They may share a referrers tag, so they are copied one at a time.
      for (const signature of signatures) {
        if (!(await this.#copy(signature, blobsAtOnce)).ok) this.#refused.push(signature);
      }
      return ok(null);
    });
    if (requested === root.digest || found.some(({ subject }) => subject === root.digest)) return;
    if ((await this.#find(requested)).length === 0) return;
    this.#warnings.add(
      `the copy is unsigned: the signatures of ${requested} do not apply to ${root.digest}; ` +
        "sign the copy, or leave out --platform and --estargz",
    );
  }

  /** Runs after the image is written, because some registries take a signature only then. */
  async finish(): Promise<SignatureReport> {
    for (const signature of this.#refused) {
      const copied = await this.#copy(signature, this.#options.target.blobsAtOnce);
      if (copied.ok) continue;
      this.#warnings.add(
        `cannot copy a signature of ${signature.subject}, so DST may deny it as unsigned: ` +
          copied.error.message,
      );
    }
    return { copied: this.#copied, warnings: [...this.#warnings] };
  }

  async #find(subject: Digest): Promise<Signature[]> {
    const lists = [...this.#lookups].map(async (lookup) => {
      const found = await attempt(() => lookup(subject));
      if (found.ok) return found.value;
      if (this.#lookups.delete(lookup)) {
        const problem = "cannot look for signatures at SRC, so the copy may lack some";
        this.#warnings.add(`${problem}: ${found.error.message}`);
      }
      return [];
    });
    return (await Promise.all(lists)).flat();
  }

  async #findTagged(subject: Digest): Promise<Outcome<Signature[]>> {
    const reference = { type: "tag", tag: `${referrersTag(subject)}.sig` as Tag } as const;
    const head = await this.#options.source.headManifest(reference, this.#options.signal);
    if (head.ok) return ok([{ subject, reference, descriptor: null }]);
    return head.error.code === "not-found" ? ok([]) : head;
  }

  async #findReferrers(subject: Digest): Promise<Outcome<Signature[]>> {
    const { source, signal } = this.#options;
    const listed = await source.listReferrers(subject, { signal });
    if (!listed.ok) return listed;
    const found: Signature[] = [];
    for (const descriptor of listed.value.descriptors) {
      const { digest, artifactType: type } = descriptor;
      if (type !== null && !isSignatureType(type) && !configTypes.includes(type)) continue;
      const reference = { type: "digest", digest } as const;
      const content = await source.getManifest(reference, signal);
      // A referrers tag keeps listing a signature after its deletion.
      if (!content.ok && content.error.code === "not-found") continue;
      if (!content.ok) return content;
      const manifest = parseManifest(content.value.bytes, content.value.mediaType);
      if (!manifest.ok) continue;
      const artifactType = referrerArtifactType(manifest.value);
      if (isSignatureType(artifactType))
        found.push({ subject, reference, descriptor: { ...descriptor, artifactType } });
      if (found.length > signaturesMax) break;
    }
    return ok(found);
  }

  #copy(
    { subject, reference, descriptor }: Signature,
    blobsAtOnce: number,
  ): Promise<Outcome<unknown>> {
    const { source: repository, target, signal } = this.#options;
    return attempt<unknown>(async () => {
      const held =
        descriptor === null ? await target.repository.getManifest(reference, signal) : null;
      if (held?.ok === false && held.error.code !== "not-found") return held;
      const source: CopySource = {
        repository,
        reference,
        platform: null,
        referrers: false,
        rewrite: async (plan) => (held?.ok ? withSignaturesOf(held.value, plan) : plan),
        signal,
      };
      const copied = await copyArtifact(
        source,
        { ...target, blobsAtOnce, reference, existing: "replace" },
        silent,
      );
      if (!copied.ok) return copied;
      const listed =
        descriptor === null
          ? ok(null)
          : await updateReferrersTag(target.repository, subject, [descriptor], signal);
      if (listed.ok) this.#copied += 1;
      return listed;
    });
  }
}

async function attempt<Value>(run: () => Promise<Outcome<Value>>): Promise<Outcome<Value>> {
  try {
    return await run();
  } catch (error) {
    return { ok: false, error: classifyError(error) };
  }
}

type Content = PlannedManifest["content"];

const jsonOf = ({ bytes }: Content): { layers?: unknown[] } =>
  JSON.parse(Buffer.from(bytes).toString());

/** cosign's tag has one layer for each signature, so replacing it would remove those of the target. */
function withSignaturesOf(held: Content, plan: CopyPlan): CopyPlan {
  const [ours, theirs] = [jsonOf(plan.root.content), jsonOf(held)];
  const all = [...(theirs.layers ?? []), ...(ours.layers ?? [])];
  const layers = [...new Map(all.map((layer) => [JSON.stringify(layer), layer])).values()];
  const isHeld = layers.length === theirs.layers?.length;
  if (!isHeld && layers.length === ours.layers?.length) return plan;
  const bytes = isHeld ? held.bytes : Buffer.from(JSON.stringify({ ...theirs, layers }));
  const manifest = parseManifest(bytes, held.mediaType);
  if (!manifest.ok) throw new Error(`the signatures at DST: ${manifest.error.message}`);
  const digest = computeDigest(bytes);
  const root = { digest, content: { ...held, bytes, digest }, manifest: manifest.value, tag: null };
  return { ...plan, manifests: [root], root };
}
