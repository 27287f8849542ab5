// Reports the damage that pulls, backups and the store check have found, until it is repaired or deleted.

import type { Env } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { HealthCheck, Problem } from "@sampan/env/health";
import { listBlobRepositories } from "../../content/blobs/blob-links.ts";
import { withSnapshot } from "../../meta/snapshot.ts";
import type { StoreCheckDeps } from "./check.ts";
import { findIncompleteIndexes } from "./missing-children.store.ts";
import { listStored, type StoredRecord } from "./stored.store.ts";
import { changeSuspects, listSuspects, type Suspect } from "./suspects.store.ts";
import { findUnreadable } from "./unreadable-records.store.ts";

type Deps = Pick<StoreCheckDeps, "store" | "blobs"> & { readonly env: Env };

const namedRepositoriesMax = 3;
/** On a mount that hangs, each holds a thread of the pool. */
const examinedTogetherMax = 4;

export const contentDamaged: HealthCheck<Deps> = {
  name: "content-damaged",
  severity: "error",
  description:
    "A pull, a backup or `sampan store check` found damaged content or an unreadable record.",
  remedy: "Run `sampan store check`, then push the affected images again.",
  async run(deps) {
    const suspects = await withSnapshot(deps.store, listSuspects);
    const limit = new Semaphore(examinedTogetherMax);
    const problems = await Promise.all(
      suspects.map((suspect) => limit.run(1, () => examine(deps, suspect))),
    );
    const remove = suspects.filter((_, at) => problems[at] === null).map((it) => it.position);
    await changeSuspects(deps.env, deps.store, { remove });
    return problems.filter((problem) => problem !== null);
  },
};

async function examine(deps: Deps, suspect: Suspect): Promise<Problem | null> {
  const { position } = suspect;
  const key = Buffer.from(position, "base64url");
  const [{ found }, [record]] = await withSnapshot(deps.store, (reader) =>
    Promise.all([findUnreadable(reader, key, 1), listStored(reader, { at: position, limit: 1 })]),
  );
  const unreadable = found.find((each) => each.key !== undefined && key.equals(each.key));
  if (unreadable !== undefined) {
    return {
      object: `record ${position}`,
      message: `The registry ${unreadable.detail}.`,
      remedy: "Run `sampan store check` and apply its remedies, or restore a backup.",
    };
  }
  if (record?.position !== position) return null;
  const damage = await describeDamage(deps, record, suspect);
  if (damage === null) return null;
  const { kind, digest } = record;
  const repositories = await withSnapshot(deps.store, (reader) =>
    listBlobRepositories(reader, digest, namedRepositoriesMax),
  );
  const where = repositories.length === 0 ? "" : ` of ${repositories.join(", ")}`;
  const remedy =
    "Run `sampan store check` to find all damage. Then push the affected images again, or " +
    "delete them, also from the recycle bin.";
  return { object: digest, message: `A ${kind}${where} ${damage}.`, remedy };
}

async function describeDamage(
  { store, blobs }: Deps,
  { kind, digest, content, bytes, isDamaged }: StoredRecord,
  { wrongAt, isIncomplete }: Suspect,
): Promise<string | null> {
  if (isDamaged) return "is damaged";
  if (content.type === "location") {
    if (content.location === wrongAt) return "does not match its digest";
    const stat = await blobs.stat(content.location);
    if (stat === null) return "is missing from the blob store";
    if (kind === "blob" && stat.bytes !== bytes)
      return `has ${stat.bytes} bytes instead of ${bytes}`;
  }
  const [index] = isIncomplete ? await findIncompleteIndexes(store, digest) : [];
  return index ? `references ${index.child}, which is missing from ${index.repository}` : null;
}
