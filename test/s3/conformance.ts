// The conformance suites of blob stores and backup destinations, against the bucket that main.ts
// passes as JSON in the first argument.

import { randomUUID } from "node:crypto";
import { openDestination } from "@sampan/backup";
import { destinationConformance } from "@sampan/backup/testing";
import { createNodeEnv } from "@sampan/env/node";
import { blobStoreConformance } from "@sampan/registry/blobs/conformance";
import { type OpenS3Options, openS3Blobs, type S3Blobs } from "@sampan/registry/blobs/s3";

const place: OpenS3Options["place"] = JSON.parse(process.argv[2] ?? "");
const quiet = { level: "error", format: "json", stream: { write: () => undefined } } as const;
const env = createNodeEnv({ service: "test", log: quiet });

for (const [name, mode] of [
  ["with checksums and conditional writes", "on"],
  ["without checksums or conditional writes", "off"],
] as const) {
  blobStoreConformance(name, async () => {
    const prefix = `${randomUUID()}/`;
    const open = async (): Promise<S3Blobs> => {
      const opened = await openS3Blobs(env, {
        place,
        prefix,
        owner: "conformance",
        redirectSeconds: null,
        checksums: mode,
        conditionalWrites: mode,
      });
      if (!opened.ok) throw new Error(opened.error);
      return opened.value;
    };
    const first = await open();
    const second = await open();
    return {
      blobs: first.blobs,
      reopen: () => second.blobs,
      async dispose(): Promise<void> {
        first.close();
        second.close();
      },
    };
  });
}

destinationConformance("backup destination", async (t) => {
  const destination = await openDestination(env, { s3: { ...place, prefix: randomUUID() } });
  t.after(() => destination.close());
  return destination;
});
