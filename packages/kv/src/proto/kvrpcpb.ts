// Re-exports the kvrpcpb messages from the folder of the same name.

export * from "./kvrpcpb/context.ts";
export * from "./kvrpcpb/flashback.ts";
export * from "./kvrpcpb/key-error.ts";
export * from "./kvrpcpb/lock-waits.ts";
export * from "./kvrpcpb/raw.ts";
export * from "./kvrpcpb/read.ts";
export * from "./kvrpcpb/resolve.ts";
export * from "./kvrpcpb/store.ts";
export * from "./kvrpcpb/unsupported.ts";
export * from "./kvrpcpb/write.ts";
