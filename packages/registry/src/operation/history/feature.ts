// Records the registry's history. The server runs this, and operation/infrastructure serves it.

export { createRegistrySeries } from "./registry-series.ts";
export { createSharedHistory } from "./shared-history.ts";
