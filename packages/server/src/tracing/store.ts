// Gives each transaction and snapshot of the metadata store a span. Keys and values are not recorded.

import { errorTypeOf, inSpan, type Tracer } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { overriding } from "@sampan/registry/blobs/overriding";

/** `system` names the kind of store, such as `postgresql`. */
export function traceStore<Traced extends Store>(
  tracer: Tracer,
  store: Traced,
  system: string,
): Traced {
  const start = (operation: string) =>
    tracer.startClient(`store ${operation}`, { "db.system.name": system });
  const traced: Pick<Store, "transact" | "snapshot"> = {
    transact(fn) {
      const span = start("transaction");
      let attempts = 0;
      return inSpan(span, async () => {
        const outcome = await store.transact((transaction) => {
          attempts += 1;
          return fn(transaction);
        });
        span?.set({ "sampan.attempts": attempts, "sampan.outcome": outcome.type });
        return outcome;
      });
    },
    async snapshot(...args) {
      const span = start("read");
      const snapshot = await store.snapshot(...args).catch((error: unknown) => {
        span?.end(errorTypeOf(error));
        throw error;
      });
      if (span === null) return snapshot;
      const release = (): void => {
        snapshot.release();
        span.end();
      };
      return overriding(snapshot, { release });
    },
  };
  return overriding(store, traced as Partial<Traced>);
}
