// The request to convert a manifest. It exists from the request until the copy is attached, or as long as
// the original if it has something to report. Its state is that of its task, which it outlives.

import { byManifest, json, table } from "../../base/index.ts";

export interface ConversionRecord {
  readonly task: number;
  /** Who requested it, or pushed the image. */
  readonly actor: string;
  /** Why the job has failed for good. */
  readonly failure?: string;
  /** What the job, which has succeeded, could not convert. */
  readonly warning?: string;
}

export const conversionRecords = table({
  prefix: ["lazyPull", 3],
  key: byManifest,
  value: json<ConversionRecord>(),
  name: "the eStargz conversion of",
  ifDamaged: "absent",
  repair: "delete",
  deletedWith: "manifest",
});
