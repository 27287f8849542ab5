// Keeps requests away from a deleted repository whose content is still being removed
// (repository-removal.ts). A read finds no repository, and a write waits until it is empty.
//
// Hot path. While no deletion is unfinished, a request needs no read of its own: one scan shows that,
// and its result is used for `deletionNoticeMs`.

import type { Env, Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { type CommitFailure, withSnapshot } from "../../base/index.ts";
import {
  deletionNoticeMs,
  finishDeletion,
  isBeingDeleted,
  listDeletions,
} from "../repositories/repository-removal.ts";

export interface DeletionGate {
  /** Returns false without a promise if no repository at all is being deleted. */
  isBeingDeleted(repository: RepositoryName): false | Promise<boolean>;
  /** Finishes the deletion. Concurrent callers share the work. */
  finish(repository: RepositoryName): Promise<Result<null, CommitFailure>>;
}

interface Scan {
  /** Counted from before the scan, so the scan has seen every deletion that has been answered. */
  untilMs: number;
  hasAny: false | Promise<boolean>;
}

export function createDeletionGate({ clock }: Env, store: Store): DeletionGate {
  let latest: Scan = { untilMs: Number.NEGATIVE_INFINITY, hasAny: false };
  /** Each entry has a waiting request, so the limit on connections bounds the map. */
  const finishing = new Map<RepositoryName, ReturnType<DeletionGate["finish"]>>();

  function startScan(): Scan {
    const untilMs = clock.monotonic() + deletionNoticeMs;
    const hasAny = listDeletions(store, null, 1).then((names) => names.length > 0);
    const scan: Scan = { untilMs, hasAny };
    hasAny.then(
      (found) => {
        if (!found) scan.hasAny = false;
      },
      () => {
        scan.untilMs = Number.NEGATIVE_INFINITY;
      },
    );
    return scan;
  }

  return {
    isBeingDeleted(repository) {
      if (clock.monotonic() >= latest.untilMs) latest = startScan();
      if (latest.hasAny === false) return false;
      return latest.hasAny.then(
        (found) => found && withSnapshot(store, (reader) => isBeingDeleted(reader, repository)),
      );
    },
    finish(repository) {
      const running =
        finishing.get(repository) ??
        finishDeletion(store, repository).finally(() => finishing.delete(repository));
      finishing.set(repository, running);
      return running;
    },
  };
}
