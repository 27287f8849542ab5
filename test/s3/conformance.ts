// The conformance suites of blob stores and backup destinations, against the bucket that main.ts
// passes as JSON in the first argument.

import { randomUUID } from "node:crypto";
import { openDestination } from "@sampan/backup";
import { destinationConformance } from "@sampan/backup/testing";
import { createNodeEnv } from "@sampan/env/node";
import type { OpenS3Options } from "@sampan/registry/blobs/s3";
import { asOwner, bucketConformance } from "./bucket-conformance.ts";

const place: OpenS3Options["place"] = JSON.parse(process.argv[2] ?? "");
const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });

for (const [name, mode] of [
  ["with checksums and conditional writes", "on"],
  ["without checksums or conditional writes", "off"],
] as const) {
  bucketConformance(env, name, async () => {
    return {
      ...asOwner,
      place,
      prefix: `${randomUUID()}/`,
      checksums: mode,
      conditionalWrites: mode,
    };
  });
}

destinationConformance("backup destination", async (t) => {
  const destination = await openDestination(env, { s3: { ...place, prefix: randomUUID() } });
  t.after(() => destination.close());
  return destination;
});
