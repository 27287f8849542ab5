// The result of a copy, and its line in the log of the task.

import type { CopyReport } from "@sampan/oci/remote";

export type Copied = Pick<CopyReport, "outcome" | "digest" | "blobs" | "bytes" | "savedBytes">;

export const nothingCopied = {
  outcome: "kept",
  blobs: { copied: 0, mounted: 0, present: 0 },
  bytes: 0,
} as const;

export function summaryOf(copied: Copied, overrides: boolean): string {
  const { outcome, digest, blobs, bytes, savedBytes } = copied;
  const saved = savedBytes === undefined ? "" : `, of which deltas saved ${savedBytes}`;
  switch (outcome) {
    case "copied":
      return (
        `copied ${digest} (${bytes} bytes${saved}; ` +
        `blobs: ${blobs.copied} sent, ${blobs.mounted} mounted, ${blobs.present} present)`
      );
    case "present":
      return `skipped: the destination already has ${digest}`;
    case "kept":
      return overrides
        ? "skipped: the destination has a newer tag"
        : "skipped: the destination has another digest, and the policy does not override";
  }
}
