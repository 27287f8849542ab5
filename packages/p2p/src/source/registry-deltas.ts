// Reads a delta from a Sampan registry, with the client's own credential like any other read.

import { deltaBytesMax } from "@sampan/delta/choice";
import { deltaPath } from "@sampan/oci/model";
import { statedLength } from "@sampan/oci/remote";
import type { BlobRequest } from "../wire/messages.ts";
import type { Ask } from "./registry-responses.ts";
import type { DeltaRequest, FoundDelta } from "./source.ts";

/** A longer silence would count as a stall, and then as an outage of the registry. */
const requestWaitMsMax = 4_000;

export async function readDelta(
  ask: Ask,
  wanted: BlobRequest,
  { base, size, waitMs }: DeltaRequest,
  signal: AbortSignal,
): Promise<FoundDelta | null> {
  const [path = "", pair] = deltaPath(wanted.digest, base).split("?");
  for (let leftMs = Math.floor(waitMs); leftMs > 0; leftMs -= requestWaitMsMax) {
    const query = `${pair}&wait=${Math.min(leftMs, requestWaitMsMax)}`;
    const asked = await ask({ method: "GET", of: wanted, path, query, signal });
    if (!asked.ok) return null;
    const response = asked.value;
    const bytes = statedLength(response) ?? 0;
    if (response.status === 200 && bytes > 0 && bytes <= deltaBytesMax(size))
      return { bytes, chunks: response.stream() };
    response.discard();
    if (response.status !== 202) return null;
  }
  return null;
}
