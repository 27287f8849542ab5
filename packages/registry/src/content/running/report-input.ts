// Checks the rules of the report format that a JSON schema cannot express.

import { err, ok, type Result } from "@sampan/env";
import {
  type NodeReport,
  parseDigest,
  type RunningImage,
  runningName,
  runningNameBytesMax,
} from "@sampan/oci/model";

type SentImage = Omit<RunningImage, "digest"> & { readonly digest: string };
type SentReport = Omit<NodeReport, "images"> & { readonly images: readonly SentImage[] };

/** The error names the first invalid field. */
export function parseReports(sent: readonly SentReport[]): Result<NodeReport[], string> {
  const reports = new Map<string, NodeReport>();
  for (const [at, each] of sent.entries()) {
    const report = reports.has(each.node) ? err("repeats a node") : parseReport(each);
    if (!report.ok) return err(`"reports.${at}" in the body ${report.error}`);
    reports.set(each.node, report.value);
  }
  return ok([...reports.values()]);
}

function parseReport({ node, name, since, state, images }: SentReport): Result<NodeReport, string> {
  const names = [node, name, ...images.flatMap((image) => [image.name, ...image.containers])];
  if (names.some((text) => runningName(text) !== text)) {
    return err(`has a name that is not UTF-8 without NUL, or exceeds ${runningNameBytesMax} bytes`);
  }
  if (state === null && images.length > 0) return err("removes a node, but lists images");
  if (state !== null && state === since && images.length > 0) {
    return err("has changes, but its state stays the same");
  }
  const parsed = new Map<string, RunningImage>();
  for (const [at, image] of images.entries()) {
    const digest = parseDigest(image.digest);
    if (!digest.ok) return err(`has no sha256 or sha512 digest in "images.${at}"`);
    if (parsed.has(digest.value)) return err(`repeats the digest ${digest.value}`);
    parsed.set(digest.value, { ...image, digest: digest.value });
  }
  return ok({ node, name, since, state, images: [...parsed.values()] });
}
