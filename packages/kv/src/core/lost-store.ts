// The error of a store that a recovery has declared lost. PD and the store itself both report it.

import type { StoreId } from "./region/region.ts";

export function lostStoreMessage(id: StoreId): string {
  return (
    `store ${id} was declared lost by sampan kv recover, and its data is out of date: ` +
    "start it with an empty directory to add it as a new store"
  );
}
