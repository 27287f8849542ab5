// Public API of the wire protocol: links between nodes and their messages.

export { type ControlMessage, dataFieldsBytes, headBytes } from "./codec.ts";
export { isOrDeltaOf, parseDeltaId } from "./delta-id.ts";
export { optionsOf } from "./features.ts";
export { isFileId, parseSwarmId } from "./file-id.ts";
export { controlBytesMax, type Introduction, silenceMs } from "./framed-link.ts";
export type { Dialer, ExpectedNode, Link, LinkServer, NodeRole } from "./link.ts";
export { createLinkServer, type LinkServerDeps, type LinkServerOptions } from "./link-server.ts";
export {
  createMemoryLinks,
  createMemoryNetwork,
  type MemoryLinkOptions,
  type MemoryNetwork,
  type MemoryNode,
} from "./memory-link.ts";
export * from "./messages.ts";
export type { PulledImage, PullProgress } from "./roll-out-messages.ts";
export { createDialer } from "./tls-link.ts";
