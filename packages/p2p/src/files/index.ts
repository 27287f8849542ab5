// Public API of file sources.

export type { FileInfo, FileRange, FileRequest, FileSource } from "./file-source.ts";
