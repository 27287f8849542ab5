// A sample of each message about preheating and recorded starts.

import { computeDigest } from "@sampan/oci/model";

const job = 1_800_000_000_000;
const image = {
  job,
  registry: "registry.example",
  repository: "team/app",
  digest: computeDigest(new Uint8Array()),
  credential: "Bearer x",
  platforms: ["linux/arm64"],
};
const { registry, repository, digest } = image;
const layer = { registry, repository, digest, ticket: Uint8Array.of(1, 2, 3) };
const start = { pieces: [399, 0, 7], prefetchPieces: 2 };

export const preheatSamples = {
  "start-report": { type: "start-report", ...layer, ...start },
  "find-start": { type: "find-start", request: 7, ...layer },
  "start-found": { type: "start-found", request: 7, ...start, isOwn: true },
  "preheat-startup": { type: "preheat-startup", ...image },
  "preheat-image": { type: "preheat-image", ...image },
  "preheat-pull": { type: "preheat-pull", ...image, tag: "v1" },
  "preheat-file": {
    type: "preheat-file",
    job,
    url: "https://files.example/a?b=c",
    headers: [{ name: "authorization", value: "Bearer x" }],
    filteredQueryParams: ["b"],
  },
  "preheat-cancel": { type: "preheat-cancel", job },
  "preheat-progress": { type: "preheat-progress", job, bytesDone: 1, bytesTotal: 2 ** 40 },
  "preheat-done": { type: "preheat-done", job, skipped: false, error: "disk full" },
} as const;
