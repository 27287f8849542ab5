// What the benchmark of all routes needs.

export {
  countingStore,
  noCounts,
  type StoreCounts,
} from "../../../base/meta/testing/counting-store.ts";
export { routes } from "./routes.ts";
export { operations, requestFor } from "./sample-requests.ts";
