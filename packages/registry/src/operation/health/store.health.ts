// Reports a database that responds, but that the registry does not let its requests use.

import { type Env, errorMessage } from "@sampan/env";
import type { HealthCheck } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import { formatRecord, probe, withSnapshot } from "../../base/index.ts";

interface Deps {
  readonly env: Env;
  /** The store as requests see it, behind the check for lost commits. */
  readonly store: Store;
  readonly database: Store;
}

export const storeNotReady: HealthCheck<Deps> = {
  name: "store-not-ready",
  page: "/admin/store",
  title: "The metadata store is not ready",
  severity: "error",
  description:
    "The database responds, but for 10 s or more the registry has been unable to use it.",
  remedy: "Fix the cause in the message or in the registry's log, or restart the registry.",
  isLocal: true,
  explainsFailures: true,
  intervalMs: 10_000,
  forMs: 10_000,
  async run({ env, store, database }) {
    const read = (from: Store) =>
      probe(env, () =>
        withSnapshot(from, (reader) => formatRecord.has(reader, null)).then(
          () => null,
          errorMessage,
        ),
      );
    const [fault, outage] = await Promise.all([read(store), read(database)]);
    // The check `database-unreachable` reports an outage.
    if (fault === null || outage !== null) return [];
    const message = `The database responds, but requests cannot use it: ${fault}.`;
    return [{ object: "metadata store", message, remedy: storeNotReady.remedy }];
  },
};
