// Remembers the addresses of stores, so that a store without PD can still reconnect to them, to vote
// and to hand over its leaders.

import type { Clock } from "@sampan/env";
import type { StoreId } from "../core/index.ts";

type AddressOf = (store: StoreId) => Promise<string | null>;

const waitMs = 500;

/** Always asks PD, because a store may move. Uses its last answer if it fails or is slow. */
export function withLastAddress(clock: Clock, ask: AddressOf): AddressOf {
  const known = new Map<StoreId, string | null>();
  return (store) => {
    const asked = ask(store).then((address) => {
      known.set(store, address);
      return address;
    });
    const last = known.get(store) ?? null;
    if (last === null) return asked;
    return new Promise((resolve) => {
      const timer = clock.timer(waitMs, () => resolve(last));
      void asked.then(resolve, () => resolve(last)).then(() => timer.cancel());
    });
  };
}
