// Computes verdicts ahead of the pulls that need them: when a signature is pushed, and when the
// trusted signers change. The gate does not depend on this work, since it verifies on demand too.

import { type Env, ok } from "@sampan/env";
import type { Reader, Store, Transaction } from "@sampan/kv/txn";
import type { Digest, RepositoryName } from "@sampan/oci/model";
import {
  type EventConsumer,
  findProject,
  type LogEvent,
  type Loop,
  loop,
  projectOf,
  runTransaction,
  withSnapshot,
} from "../../base/index.ts";
import {
  type Attachment,
  isSignatureTag,
  type ManifestOf,
  manifestOutlines,
} from "../../content/index.ts";
import { type EffectiveSigners, readEffectiveSigners } from "./signers.store.ts";
import { firstRefresh, imagesToRefresh, refreshes } from "./verdicts.store.ts";
import type { Verdicts } from "./verdicts.ts";

const refreshPollMs = 2_000;
/** The images that one transaction refreshes. */
const refreshBatch = 16;

function isSignerChange(event: LogEvent): event is LogEvent & { type: "managed" } {
  return event.type === "managed" && event.resource === "trusted-signer";
}

export function createVerdictConsumer(verdicts: Verdicts): EventConsumer {
  return {
    name: "signature-verdicts",
    wants: (event) => event.type === "artifact.pushed" || isSignerChange(event),
    async handle(transaction, events) {
      for (const { project } of events.filter(isSignerChange)) {
        refreshes.put(transaction, project, { project, after: null });
      }
      await updateAll(verdicts, transaction, await signedImages(transaction, events));
    },
  };
}

interface Update {
  readonly image: ManifestOf;
  readonly pushed: Attachment[];
}

/** Returns the images to which the events attached a manifest. */
async function signedImages(reader: Reader, events: readonly LogEvent[]): Promise<Update[]> {
  const pushes = events.filter((event) => event.type === "artifact.pushed");
  const outlines = await manifestOutlines.readable.getMany(
    reader,
    pushes.map(({ digest }) => digest),
  );
  const updates = new Map<string, Update>();
  const add = (image: ManifestOf, attachment: Attachment) => {
    const key = `${image.repository}@${image.digest}`;
    updates.getOrInsertComputed(key, () => ({ image, pushed: [] })).pushed.push(attachment);
  };
  for (const [index, { repository, digest, tags }] of pushes.entries()) {
    const subject = outlines[index]?.subject ?? null;
    if (subject !== null) add({ repository, digest: subject }, { digest, isTagged: false });
    for (const tag of tags.filter(isSignatureTag)) {
      const signed = tag.slice(0, -".sig".length).replace("-", ":") as Digest;
      add({ repository, digest: signed }, { digest, isTagged: true });
    }
  }
  return [...updates.values()];
}

async function updateAll(
  verdicts: Verdicts,
  transaction: Transaction,
  updates: readonly Update[],
): Promise<void> {
  const deadlineMs = verdicts.deadline();
  const trusts = new Map<RepositoryName, EffectiveSigners | null>();
  for (const { image, pushed } of updates) {
    const trust = trusts.get(image.repository) ?? (await readTrust(transaction, image.repository));
    trusts.set(image.repository, trust);
    if (trust !== null) await verdicts.update(transaction, { image, trust, deadlineMs }, pushed);
  }
}

async function readTrust(
  reader: Reader,
  repository: RepositoryName,
): Promise<EffectiveSigners | null> {
  const name = projectOf(repository);
  const project = name === null ? null : await findProject(reader, name);
  return project === null ? null : readEffectiveSigners(reader, project.id);
}

/** Runs the pending refreshes. Processes that take the same batch conflict on its record. */
export function createVerdictRefresher(
  env: Env,
  { store, verdicts }: { readonly store: Store; readonly verdicts: Verdicts },
): Loop {
  async function step(transaction: Transaction) {
    const refresh = await firstRefresh(transaction);
    if (refresh === null) return ok(null);
    const images = await imagesToRefresh(transaction, refresh, refreshBatch);
    const updates = images.map((image) => ({ image, pushed: [] }));
    await updateAll(verdicts, transaction, updates);
    const after = images[refreshBatch - 1];
    if (after === undefined) refreshes.delete(transaction, refresh.project);
    else refreshes.put(transaction, refresh.project, { ...refresh, after });
    return ok(null);
  }

  return loop({
    name: "refresh of signature verdicts",
    effects: "none",
    everyMs: refreshPollMs,
    delayMs: refreshPollMs,
    async run(signal) {
      while (!signal.aborted && (await withSnapshot(store, firstRefresh)) !== null) {
        if (!(await runTransaction(store, step)).ok) return;
        await env.clock.sleep(0);
      }
    },
  });
}
