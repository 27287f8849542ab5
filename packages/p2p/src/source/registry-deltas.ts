// Reads a delta and its possible bases from a Sampan registry, with the client's own credential.

import { err } from "@sampan/env";
import {
  type Digest,
  deltaBasesBytesMax,
  deltaBasesPath,
  deltaPath,
  parseDeltaBases,
} from "@sampan/oci/model";
import { pollDelta } from "@sampan/oci/remote";
import type { BlobRequest } from "../wire/messages.ts";
import type { Ask } from "./registry-responses.ts";
import type { DeltaRequest, FoundDelta } from "./source.ts";

/** A longer silence would count as a stall, and then as an outage of the registry. */
const requestWaitMsMax = 4_000;

export async function listBases(
  ask: Ask,
  wanted: BlobRequest,
  signal: AbortSignal,
): Promise<Digest[]> {
  const asked = await ask({
    method: "GET",
    of: wanted,
    path: deltaBasesPath(wanted.digest),
    signal,
  });
  if (!asked.ok) return [];
  if (asked.value.status !== 200) {
    asked.value.discard();
    return [];
  }
  const found = parseDeltaBases(await asked.value.bytes(deltaBasesBytesMax));
  return found?.bases.map(({ digest }) => digest) ?? [];
}

export async function readDelta(
  ask: Ask,
  wanted: BlobRequest,
  { base, size, waitMs }: DeltaRequest,
  signal: AbortSignal,
): Promise<FoundDelta | null> {
  const [path = "", pair] = deltaPath(wanted.digest, base).split("?");
  const delta = await pollDelta(size, {
    waitMs,
    requestWaitMsMax,
    async ask(wait) {
      const query = `${pair}&wait=${wait}`;
      const asked = await ask({ method: "GET", of: wanted, path, query, signal });
      return asked.ok ? asked : err({ message: "the registry has sent no delta" });
    },
  });
  return delta.ok ? { bytes: delta.value.bytes, chunks: delta.value.stream } : null;
}
