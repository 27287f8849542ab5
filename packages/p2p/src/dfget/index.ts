// Public API of the downloader behind `dfget`.

export { createAgentFileSource, servesFiles } from "../files/agent-file-source.ts";
export { hubRemedy, invalidHubUrl, parseHubUrl } from "../files/hugging-face-url.ts";
export { foldPath } from "../files/safe-paths.ts";
export { signatureOf } from "../files/signed-urls.ts";
export { Waiter } from "../files/waits.ts";
export { type FileDigest, parseFileDigest } from "./digest.ts";
export {
  type Download,
  type DownloadDeps,
  type Downloaded,
  type DownloadObserver,
  downloadFile,
  type Route,
} from "./download.ts";
export { accepted, withRemedy } from "./failures.ts";
export {
  checkFolder,
  checkOutput,
  explainDiskError,
  hasDigest,
  otherContent,
} from "./output.ts";
export { type AcquireLock, openStaging } from "./staging.ts";
export { createThrottle } from "./throttle.ts";
export { TreeWriter } from "./tree-writer.ts";
