// Records what a push policy writes at its destination, so that it never deletes anything else.

import type { Store } from "@sampan/kv/txn";
import { computeDigest, formatReference, type RepositoryName } from "@sampan/oci/model";
import type { RemoteRepository } from "@sampan/oci/remote";
import { withSnapshot } from "../../../meta/snapshot.ts";
import { copyKey } from "../keys.store.ts";
import type { Policy } from "../policies/policy.core.ts";
import { findRecord, putRecord } from "../records.store.ts";
import { referenceOf } from "../transfer/item.core.ts";
import type { PolicyLease } from "../workers/lease.ts";
import { type CopyRecord, type Found, isOwnCopy, recordOfPresent } from "./ownership.core.ts";

interface Deps {
  readonly store: Store;
  readonly lease: PolicyLease;
  readonly policy: Policy;
}

/** The records of one repository at the destination. */
export class CopyRecords {
  readonly #deps: Deps;
  readonly #repository: RepositoryName;

  constructor(deps: Deps, repository: RepositoryName) {
    this.#deps = deps;
    this.#repository = repository;
  }

  find(reference: string): Promise<CopyRecord | null> {
    const key = copyKey(this.#deps.policy, this.#repository, reference);
    return withSnapshot(this.#deps.store, (reader) => findRecord<CopyRecord>(reader, key));
  }

  /** Null deletes the record. */
  save(reference: string, record: CopyRecord | null): Promise<void> {
    const key = copyKey(this.#deps.policy, this.#repository, reference);
    return this.#deps.lease.write((transaction) =>
      record === null ? transaction.delete(key) : putRecord(transaction, key, record),
    );
  }

  /**
   * Returns the target of one copy, which records each manifest before it is pushed. `read` has the state
   * at the source of each reference that the copy has read.
   */
  recording(target: RemoteRepository, read: ReadonlyMap<string, Found>): RemoteRepository {
    const seen = new Map<string, Found>();
    const headManifest: RemoteRepository["headManifest"] = async (reference, signal) => {
      const name = formatReference(reference);
      let head = await target.headManifest(reference, signal);
      if (head.ok && head.value.digest === null && reference.type === "tag") {
        const content = await target.getManifest(reference, signal);
        head = content.ok ? { ok: true, value: { ...content.value, size: null } } : content;
      }
      const digest = reference.type === "digest" ? reference.digest : head.ok && head.value.digest;
      if (!head.ok || !digest) return head;
      const found = { ...head.value, digest };
      seen.set(name, found);
      const source = read.get(name);
      if (source?.digest === digest) await this.#notePresent(name, { source, found });
      return head;
    };
    return {
      ...target,
      headManifest,
      putManifest: async (reference, content, signal, options) => {
        const name = formatReference(reference);
        const digest =
          reference.type === "digest" ? reference.digest : computeDigest(content.bytes);
        const before = seen.get(name)?.digest;
        if (before === digest) return await target.putManifest(reference, content, signal, options);
        const saves: [string, CopyRecord][] = [[name, { digest }]];
        if (reference.type === "tag") {
          const wasOwn = before !== undefined && isOwnCopy(await this.find(name), before);
          const isForced = options?.tagVersion === undefined;
          saves[0] = [name, { digest, isForced, ...(wasOwn ? { previous: before } : {}) }];
          const held = await target.headManifest(referenceOf(digest), signal);
          const source = { digest, ...(read.get(name) ?? {}) };
          if (!held.ok) saves.push([digest, { digest }]);
          else await this.#notePresent(digest, { source, found: { ...held.value, digest } });
        }
        await Promise.all(saves.map(([each, record]) => this.save(each, record)));
        return await target.putManifest(reference, content, signal, options);
      },
    };
  }

  async #notePresent(
    reference: string,
    sides: { readonly source: Found; readonly found: Found },
  ): Promise<void> {
    const record = recordOfPresent(this.#deps.policy, await this.find(reference), sides);
    if (record === null) return;
    // The manifest of a tag belongs to the same site as the tag, unless it has a record of its own.
    const { digest } = record;
    const isNewManifest = reference !== digest && (await this.find(digest)) === null;
    const references = isNewManifest ? [reference, digest] : [reference];
    await Promise.all(references.map((each) => this.save(each, record)));
  }
}
