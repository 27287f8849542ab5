// The sources of agents, supernodes and dfget, against servers that fail at each step.

import { test } from "node:test";
import { IoError } from "@sampan/env";
import { createNodeEnv } from "@sampan/env/node";
import { checkFaults, content, hurried } from "@sampan/oci/testing";
import { createAgentFileSource } from "../files/agent-file-source.ts";
import type { FileSource } from "../files/file-source.ts";
import { createOriginSource } from "../files/origin-source.ts";
import { createRegistrySource } from "./registry-source.ts";

const env = hurried(createNodeEnv({ service: "test", log: { level: "error", format: "json" } }));
const limits = { stallMs: 60_000, connectionsMax: 2 };
const failure = { needs: "response", throws: [IoError] } as const;
const { digest } = content("application/octet-stream", Buffer.alloc(100));

/** Aborts as soon as the read has ended, as a download does. */
async function isRead(
  source: { close(): void },
  read: (signal: AbortSignal) => Promise<{ readonly ok: boolean; readonly value?: unknown }>,
): Promise<boolean> {
  const stop = new AbortController();
  try {
    const { ok, value } = await read(stop.signal);
    if (Symbol.asyncIterator in Object(value)) for await (const _ of value as AsyncIterable<never>);
    return ok;
  } finally {
    stop.abort();
    source.close();
  }
}

function readFile(source: FileSource & { close(): void }, url: string): Promise<boolean> {
  const file = { url, headers: [], filteredQueryParams: [] };
  const info = { bytes: 100, version: null, ranges: false, headers: {} };
  return isRead(source, (signal) => source.read(file, info, { start: 0, end: null }, signal));
}

test("a registry source reports every fault of a manifest and of a blob", async () => {
  const of = { registry: "registry.test", repository: "team/app", credential: "" };
  const sourceAt = (url: string) =>
    createRegistrySource(env, { ...limits, registries: null, plainHttp: [], at: new URL(url) });
  await Promise.all([
    checkFaults(failure, (url) => {
      const source = sourceAt(url);
      const wanted = { ...of, reference: "1", head: false, accept: "" };
      return isRead(source, (signal) => source.manifest(wanted, signal));
    }),
    checkFaults(failure, (url) => {
      const source = sourceAt(url);
      const range = { start: 0, end: 100 };
      return isRead(source, (signal) => source.read({ ...of, digest }, range, signal));
    }),
  ]);
});

test("a file source reports every fault of an origin and of an agent", async () => {
  const origin = (url: string) =>
    readFile(createOriginSource(env, { ...limits, hosts: null }), url);
  await Promise.all([
    checkFaults(failure, origin),
    checkFaults(failure, (address) => {
      const source = createAgentFileSource(env, { address, disableBackToSource: true });
      return readFile(source, `${address}/file`);
    }),
  ]);
});
