// Re-exports the pdpb messages from the folder of the same name.

export * from "./pdpb/cluster.ts";
export * from "./pdpb/gc.ts";
export * from "./pdpb/header.ts";
export * from "./pdpb/min-resolved-ts.ts";
export { StoreReport } from "./pdpb/recovery.ts";
export * from "./pdpb/region.ts";
export * from "./pdpb/service.ts";
export * from "./pdpb/store-calls.ts";
