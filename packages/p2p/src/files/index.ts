// Public API of file sources.

export {
  type AgentFileSource,
  type AgentFileSourceOptions,
  createAgentFileSource,
  servesFiles,
} from "./agent-file-source.ts";
export { parseFileRequest, redactUrl } from "./file-request.ts";
export type { FileInfo, FileRange, FileRequest, FileSource } from "./file-source.ts";
export { type HubFile, type HubRequest, listHubFiles } from "./hugging-face.ts";
export { type ListedFile, listFiles } from "./list-files.ts";
export {
  createMemoryFileSource,
  type MemoryFileOptions,
  type MemoryFileSource,
} from "./memory-file-source.ts";
export {
  createOriginSource,
  type OriginSource,
  type OriginSourceOptions,
} from "./origin-source.ts";
export { isS3Url, resolveS3, type S3Options } from "./s3.ts";
