// Checks a registry whose blobs a release left in a bucket or a container, beside unfinished uploads.

import assert from "node:assert/strict";
import { join } from "node:path";
import { formatAddress } from "@sampan/server/config";
import type { Fixture } from "./fixture.ts";
import {
  assertContent,
  assertUndamaged,
  createClient,
  type RecordedContent,
} from "./registry-client.ts";
import { registryRole } from "./sandbox.ts";

export interface Expected {
  readonly content: RecordedContent;
  /** One is shorter than a part, and one has a part and a tail. Since 0.4.0, one is staged in its record. */
  readonly uploads: readonly {
    readonly location: string;
    readonly sentBytes: number;
    readonly rest: string;
    readonly digest: string;
  }[];
}

export interface RecordedObject {
  readonly key: string;
  readonly base64: string;
  readonly metadata: Readonly<Record<string, string>>;
}

/** Opens the archive's data directory on the blob store that `flags` name, and finishes the uploads. */
export async function checkBlobsAndUploads(
  { sandbox, path, createEnv, read }: Fixture,
  flags: Readonly<Record<string, string>>,
  uploadCount: number,
): Promise<void> {
  const { content, uploads } = await read<Expected>("expected.json");
  const { listen } = await sandbox.start(
    registryRole(createEnv(), join(path, "data"), { supernodeListen: "off", ...flags }),
  );
  const send = createClient(`http://${formatAddress(listen)}`);

  await assertContent(send, content);
  assert.equal(uploads.length, uploadCount);
  for (const { location, sentBytes, rest, digest } of uploads) {
    assert.equal((await send("GET", location)).headers.get("range"), `0-${sentBytes - 1}`);
    const last = { body: Buffer.from(rest), type: "application/octet-stream" };
    assert.equal((await send("PUT", `${location}?digest=${digest}`, last)).status, 201);
    await assertContent(send, [[`/v2/library/app/blobs/${digest}`, digest]]);
  }
  await assertUndamaged(send, 1);
}
