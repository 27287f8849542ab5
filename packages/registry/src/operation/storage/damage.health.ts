// Reports the damage that readers have found, until it is repaired or deleted. Content that no image
// uses is left out: it may have been purged, and a push would undo that. It stays marked.

import type { Env } from "@sampan/env";
import { Semaphore, type SingleFlight, waitAtMost } from "@sampan/env/async";
import type { HealthCheck, Problem } from "@sampan/env/health";
import { withSnapshot } from "../../base/index.ts";
import {
  type Damage,
  describeUses,
  dismissDenied,
  dismissSuspects,
  type Fault,
  findDenial,
  findIncompleteIndexes,
  isUsed,
  listDenied,
  listSuspects,
  readStored,
  type StoredRecord,
  type Suspect,
  type SuspectsPage,
  tidySuspects,
  type VerificationDeps,
  verifyStored,
} from "../../content/index.ts";
import { findUnreadable } from "./unreadable-records.store.ts";

interface Deps extends VerificationDeps {
  readonly env: Env;
  /** By position. Reading a large blob that was put back can outlast a run of the check. */
  readonly verifying: SingleFlight<string, Fault | null>;
}

const namedImagesMax = 5;
/** The check stops after the page in which it has this many findings. The store check lists all. */
const suspectsPage = 64;
const searchMsMax = 2_000;
/** On a mount that hangs, each holds a thread of the pool. */
const examinedTogetherMax = 4;

const phrases: Readonly<Record<Damage, string>> = {
  missing: "is missing from the blob store",
  "wrong-size": "has the wrong size",
  "wrong-digest": "does not match its digest",
  unreadable: "is damaged",
};

const unfinishedSearch: Problem = {
  object: "blob store",
  severity: "warning",
  message: "So much unused content is damaged that this check may have missed a damaged image.",
  remedy: "Run `sampan store check`. Garbage collection removes the unused content.",
};

export const contentDamaged: HealthCheck<Deps> = {
  name: "content-damaged",
  page: "/admin/gc",
  title: "Content is damaged",
  severity: "error",
  description: "Content that an image uses is missing or damaged, or a record is unreadable.",
  remedy: "Run `sampan store check`, then push the affected images again.",
  async run(deps) {
    const { env, store } = deps;
    await tidySuspects(store);
    const untilMs = env.clock.monotonic() + searchMsMax;
    const limit = new Semaphore(examinedTogetherMax);
    const problems: Problem[] = [];
    let hasUnused = false;
    let after: string | null = null;
    do {
      const page: SuspectsPage = { after, limit: suspectsPage };
      const suspects = await withSnapshot(store, (reader) => listSuspects(reader, page));
      const results = await Promise.all(
        suspects.map((suspect) => limit.run(1, () => examine(deps, suspect, untilMs))),
      );
      const sound = suspects.filter((_, at) => results[at] === "sound");
      await dismissSuspects(store, sound);
      hasUnused ||= results.includes("unused");
      problems.push(...results.filter((result) => typeof result !== "string"));
      after = suspects[suspectsPage - 1]?.position ?? null;
    } while (after !== null && problems.length < suspectsPage && env.clock.monotonic() < untilMs);
    return problems.length === 0 && hasUnused && after !== null ? [unfinishedSearch] : problems;
  },
};

export const blobStoreEmpty: HealthCheck<Deps> = {
  name: "blob-store-empty",
  page: "/admin/backups",
  title: "The blob store is empty",
  severity: "error",
  description: "A reader missed a blob, and the blob store also lacks a sample of the others.",
  remedy:
    "Check that the `blobs` setting names the right bucket, container or mounted directory. " +
    "If the blobs are lost, restore a backup, or push the images that `sampan store check` lists again.",
  async run(deps) {
    const records = await withSnapshot(deps.store, async (reader) => {
      const suspects = await listSuspects(reader, { after: null, limit: suspectsPage });
      return readStored(
        reader,
        suspects.map(({ position }) => position),
      );
    });
    const record = records.find(({ isDamaged }) => !isDamaged);
    const fault = record && (await verifyStored(deps, record, "size"));
    if (fault?.damage !== "missing" || fault.isTransient !== true) return [];
    const message = "The blob store has none of the blobs that the registry looked for.";
    return [{ object: "blob store", message, remedy: blobStoreEmpty.remedy }];
  },
};

export const contentUnreadable: HealthCheck<Deps> = {
  name: "content-unreadable",
  page: "/admin/gc",
  title: "Content cannot be read",
  severity: "error",
  description:
    "The blob store refuses to read content, as for its permissions, key or storage class.",
  remedy:
    "Correct the owner or the permissions, enable the encryption key, or restore the objects from the " +
    "archive. `sampan store check` lists them all.",
  isLocal: true,
  async run(deps) {
    const { store, blobs } = deps;
    const positions = await withSnapshot(store, listDenied);
    const limit = new Semaphore(examinedTogetherMax);
    const problems: Problem[] = [];
    const cleared: string[] = [];
    async function retry(position: string): Promise<void> {
      const [record] = await withSnapshot(store, (reader) => readStored(reader, [position]));
      if (record?.content.type !== "location") return void cleared.push(position);
      const denial = await findDenial(blobs, record.content.location);
      if (denial !== null) {
        const problem = await problemOf(deps, record, `cannot be read: ${denial}`);
        problems.push({ ...problem, remedy: contentUnreadable.remedy });
      } else if ((await verifyStored(deps, record, "access"))?.isTransient !== true) {
        cleared.push(position);
      }
    }
    await Promise.all(positions.map((position) => limit.run(1, () => retry(position))));
    if (cleared.length > 0) await dismissDenied(store, cleared);
    return problems;
  },
};

async function examine(
  deps: Deps,
  { position, isIncomplete, wrongAt }: Suspect,
  untilMs: number,
): Promise<Problem | "sound" | "unknown" | "unused"> {
  const { env, store } = deps;
  const key = Buffer.from(position, "base64url");
  const [{ found }, [record]] = await withSnapshot(store, (reader) =>
    Promise.all([findUnreadable(reader, key, 1), readStored(reader, [position])]),
  );
  const unreadable = found.find((each) => each.key !== undefined && key.equals(each.key));
  if (unreadable !== undefined) {
    return {
      object: `record ${position}`,
      message: `The registry ${unreadable.detail}.`,
      remedy: "Run `sampan store check` and apply its remedies, or restore a backup.",
    };
  }
  if (record === undefined) return "sound";
  const isNeeded = await withSnapshot(store, (reader) => isUsed(reader, record));
  if (!isNeeded && record.isDamaged) return "unused";
  const depth = wrongAt === undefined || record.isDamaged ? "size" : "digest";
  const verify = async () => ({
    fault: await deps.verifying.run(position, () => verifyStored(deps, record, depth)),
  });
  const leftMs = untilMs - env.clock.monotonic();
  const result = leftMs > 0 ? await waitAtMost(env, leftMs, verify()) : null;
  if (result?.fault && !result.fault.isTransient) {
    return isNeeded ? problemOf(deps, record, phrases[result.fault.damage]) : "unused";
  }
  const isIntact = result?.fault === null;
  if (!isIntact && record.isDamaged) return problemOf(deps, record, "is damaged");
  const [index] = isIncomplete ? await findIncompleteIndexes(store, record.digest) : [];
  if (index === undefined) return isIntact ? "sound" : "unknown";
  const damage = `references ${index.child}, which is missing from ${index.repository}`;
  return problemOf(deps, record, damage);
}

async function problemOf({ store }: Deps, record: StoredRecord, damage: string): Promise<Problem> {
  const uses = await withSnapshot(store, (reader) => describeUses(reader, record, namedImagesMax));
  const remedy =
    "Run `sampan store check` to find all damage. Then push the affected images again, or " +
    "delete them, also from the recycle bin.";
  return { object: record.digest, message: `A ${record.kind} ${damage}. It is ${uses}.`, remedy };
}
