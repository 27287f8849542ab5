// Keeps the verdict of an image current. A stored verdict names the signers' revision and the
// attachments that it was computed from, so an outdated one is detected and never relied on.

import { type Env, errorMessage, ok } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import type { Store, Transaction } from "@sampan/kv/txn";
import { type BlobStore, isStoreFailure, runTransaction } from "../../base/index.ts";
import {
  type Attachment,
  createArtifactContent,
  type ImageVerdict,
  storedVerdicts,
} from "../../content/index.ts";
import { type CheckRequest, createAttachmentChecker, hashOf } from "./attachment-checker.ts";
import { isFresh, selectSignatures } from "./verdict.core.ts";
import { isAttached, listAttachments, putVerdict } from "./verdicts.store.ts";

export interface Verdicts {
  /** Returns the deadline for a request that starts now. All its images share it. */
  deadline(): number;
  /** Returns the stored verdict if it is current. Otherwise verifies the image and stores that. */
  current(request: CheckRequest): Promise<ImageVerdict>;
  /** Updates the verdict in the transaction. The `pushed` attachments are verified first. */
  update(
    transaction: Transaction,
    request: Omit<CheckRequest, "reader">,
    pushed: readonly Attachment[],
  ): Promise<void>;
}

/** After this time a request verifies only new signatures and those that were valid before. */
const verifyMsMax = 3_000;
/** Each image gets this long, even if other images have used up the time of the request. */
const imageMsMin = 100;

interface Inputs {
  readonly stored: ImageVerdict | null;
  readonly attachments: readonly Attachment[];
  readonly more: boolean;
  readonly hash: string;
}

export function createVerdicts(
  env: Env,
  deps: { readonly store: Store; readonly blobs: BlobStore },
): Verdicts {
  const checker = createAttachmentChecker(env, createArtifactContent(env, deps));
  const running = new SingleFlight<string, ImageVerdict>();

  async function readInputs({ reader, image }: CheckRequest): Promise<Inputs> {
    const [stored, { attachments, more }] = await Promise.all([
      storedVerdicts.get(reader, image),
      listAttachments(reader, image),
    ]);
    // The list is cut short, so its hash would not show the deletion of a signature beyond it.
    for (const { digest, isTagged } of more ? (stored?.signatures ?? []) : []) {
      const isListed = attachments.some((each) => each.digest === digest);
      if (!isListed && (await isAttached(reader, image, { digest, isTagged }))) {
        attachments.push({ digest, isTagged });
      }
    }
    return { stored, attachments, more, hash: hashAttachments(attachments) };
  }

  function storedIfCurrent({ trust }: CheckRequest, { stored, hash }: Inputs): ImageVerdict | null {
    if (stored?.revision !== trust.revision || stored.attachments !== hash) return null;
    return isFresh(stored, env.clock.now()) ? stored : null;
  }

  async function compute(
    shared: CheckRequest,
    { stored, attachments, more }: Inputs,
    pushed: readonly Attachment[],
  ): Promise<ImageVerdict> {
    const startMs = env.clock.monotonic();
    const request = { ...shared, deadlineMs: Math.max(shared.deadlineMs, startMs + imageMsMin) };
    // Junk must not hide a signature that was valid, or one that has just been pushed.
    const known = (stored?.signatures ?? []).filter(({ verdict }) => {
      return verdict.valid || verdict.reason === "unverified";
    });
    const knownLayers = new Set(known.map(({ layer }) => layer));
    const urgent = new Set([...known, ...pushed].map(({ digest }) => digest));
    const isUrgent = ({ digest, isTagged }: Attachment) => isTagged || urgent.has(digest);
    const results = [];
    for (const attachment of attachments.filter(isUrgent)) {
      results.push(await checker.check(request, attachment, knownLayers));
    }
    for (const attachment of attachments.filter((each) => !isUrgent(each))) {
      results.push(await checker.check(request, attachment, null));
    }
    const isFinished = results.every((result) => result.isComplete);
    // If other images took most of the time, the next request must not rely on this verdict.
    const isRushed = !isFinished && request.deadlineMs - startMs < verifyMsMax / 2;
    const untilMs = isRushed ? 0 : Math.min(...results.map((result) => result.untilMs));
    return {
      revision: request.trust.revision,
      attachments: hashAttachments(attachments),
      untilMs: Number.isFinite(untilMs) ? untilMs : null,
      isComplete: !more && isFinished,
      signatures: selectSignatures(results.flatMap((result) => result.signatures)),
    };
  }

  async function computeAndStore(request: CheckRequest, inputs: Inputs): Promise<ImageVerdict> {
    const { image } = request;
    const verdict = await compute(request, inputs, []);
    if (inputs.stored === null && inputs.attachments.length === 0) return verdict;
    try {
      await runTransaction(deps.store, async (transaction) => {
        // Another writer may have seen more, so its verdict is not replaced.
        const isUnchanged =
          hashOf(await storedVerdicts.get(transaction, image)) === hashOf(inputs.stored);
        if (isUnchanged) await putVerdict(transaction, image, verdict);
        return ok(null);
      });
    } catch (error) {
      // The verdict is correct even if it cannot be stored.
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot store a signature verdict", { ...image, error: errorMessage(error) });
    }
    return verdict;
  }

  return {
    deadline: () => env.clock.monotonic() + verifyMsMax,

    async current(request) {
      const inputs = await readInputs(request);
      const stored = storedIfCurrent(request, inputs);
      if (stored !== null) return stored;
      // The key includes the attachments, so a request never joins a run that misses a signature.
      const { image, trust } = request;
      const key = `${image.repository}@${image.digest} ${trust.revision} ${inputs.hash}`;
      return running.run(key, () => computeAndStore(request, inputs));
    },

    async update(transaction, options, pushed) {
      const request = { ...options, reader: transaction };
      const inputs = await readInputs(request);
      const attachments = [...inputs.attachments];
      for (const attachment of inputs.more ? pushed : []) {
        const isListed = attachments.some(({ digest }) => digest === attachment.digest);
        if (!isListed && (await isAttached(transaction, request.image, attachment))) {
          attachments.push(attachment);
        }
      }
      if (storedIfCurrent(request, inputs)?.isComplete === true) return;
      const verdict = await compute(request, { ...inputs, attachments }, pushed);
      await putVerdict(transaction, request.image, verdict);
    },
  };
}

function hashAttachments(attachments: readonly Attachment[]): string {
  return hashOf(attachments.map(({ digest, isTagged }) => `${digest} ${isTagged}`).sort());
}
