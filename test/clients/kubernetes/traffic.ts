// Pushes and pulls without a pause, as a client that retries network errors and 5xx responses.
// Any other response is a failure, so an acknowledged push that is missing even once fails the run.

import assert from "node:assert/strict";
import { createHash, randomBytes, randomInt } from "node:crypto";
import { setTimeout } from "node:timers/promises";
import { waitFor } from "../../harness/wait.ts";
import type { Login } from "./scenario.ts";

const repository = "library/traffic";
const manifestType = "application/vnd.oci.image.manifest.v1+json";
const layerBytes = 64 * 1024;
const pauseMs = 300;
const attemptMsMax = 30_000;
/** Only ends a run that hangs, so it allows for a loaded machine. */
const operationMsMax = 180_000;

export interface Traffic {
  /** Waits for a few more pushes and pulls, and describes the traffic since the last call. */
  progress(): Promise<string>;
  /** Stops, pulls every acknowledged push, and returns their number. */
  verify(): Promise<number>;
  stop(): Promise<void>;
}

/** A failure that a client retries. */
class Unavailable extends Error {}

function digestOf(bytes: Uint8Array): string {
  return `sha256:${createHash("sha256").update(bytes).digest("hex")}`;
}

function createClient({ password, url, username }: Login) {
  const authorization = `Basic ${Buffer.from(`${username}:${password}`).toString("base64")}`;
  const send = async (method: string, path: string, status: number, body?: Buffer) => {
    const type = path.startsWith("manifests/") ? manifestType : "application/octet-stream";
    // A new connection for each request spreads one upload over several pods.
    const headers = { authorization, accept: type, "content-type": type, connection: "close" };
    const init = { method, headers, body: body ?? null, signal: AbortSignal.timeout(attemptMsMax) };
    const unavailable = (cause: unknown): never => {
      throw new Unavailable(`${method} ${path}: ${cause}`, { cause });
    };
    const response = await fetch(new URL(path, `${url}/v2/${repository}/`), init).catch(
      unavailable,
    );
    const bytes = Buffer.from(await response.arrayBuffer().catch(unavailable));
    if (response.status >= 500) unavailable(`${response.status} ${bytes}`);
    if (response.status !== status) assert.fail(`${method} ${path}: ${response.status} ${bytes}`);
    return { bytes, location: response.headers.get("location") ?? "" };
  };
  const pushBlob = async (mediaType: string, bytes: Buffer) => {
    const digest = digestOf(bytes);
    const { location } = await send("POST", "blobs/uploads/", 202);
    await send(
      "PUT",
      `${location}${location.includes("?") ? "&" : "?"}digest=${digest}`,
      201,
      bytes,
    );
    return { mediaType, digest, size: bytes.length };
  };
  return {
    /** Returns the manifest's digest. */
    async push(tag: string, content: Buffer): Promise<string> {
      const config = await pushBlob("application/vnd.example.config.v1+json", Buffer.from("{}"));
      const layers = [await pushBlob("application/octet-stream", content)];
      const manifest = { schemaVersion: 2, mediaType: manifestType, config, layers };
      const bytes = Buffer.from(JSON.stringify(manifest));
      await send("PUT", `manifests/${tag}`, 201, bytes);
      return digestOf(bytes);
    },
    async pull(tag: string, digest: string): Promise<void> {
      const { bytes } = await send("GET", `manifests/${tag}`, 200);
      assert.equal(digestOf(bytes), digest, `the manifest of ${tag}`);
      const { config, layers } = JSON.parse(bytes.toString());
      for (const blob of [config, ...layers]) {
        assert.equal(digestOf((await send("GET", `blobs/${blob.digest}`, 200)).bytes), blob.digest);
      }
    },
  };
}

export function startTraffic(login: Login): Traffic {
  const client = createClient(login);
  /** The digest of each acknowledged push. Its index is its tag. */
  const digests: string[] = [];
  let counts = { pushes: 0, pulls: 0, retries: 0, slowestMs: 0 };
  let isStopped = false;

  const retried = async <T>(operation: () => Promise<T>): Promise<T> => {
    const startMs = performance.now();
    for (;;) {
      try {
        const result = await operation();
        counts.slowestMs = Math.max(counts.slowestMs, performance.now() - startMs);
        return result;
      } catch (error) {
        const isLate = performance.now() - startMs > operationMsMax;
        if (!(error instanceof Unavailable) || isLate) throw error;
        counts.retries += 1;
        await setTimeout(pauseMs);
      }
    }
  };
  const pull = (index: number) => retried(() => client.pull(`${index}`, digests[index] ?? ""));
  const repeat = async (step: () => Promise<void>): Promise<void> => {
    for (; !isStopped; await setTimeout(pauseMs)) await step();
  };
  const running = Promise.all([
    repeat(async () => {
      const content = randomBytes(layerBytes);
      digests.push(await retried(() => client.push(`${digests.length}`, content)));
      counts.pushes += 1;
    }),
    repeat(async () => {
      if (digests.length === 0) return;
      await pull(digests.length - 1);
      await pull(randomInt(digests.length));
      counts.pulls += 2;
    }),
  ]);
  // `progress` and `verify` report the failure.
  const ended = running.catch(() => undefined);
  const stop = async (): Promise<void> => {
    isStopped = true;
    await ended;
  };

  return {
    stop,
    async progress() {
      const before = { ...counts };
      const hasAdvanced = () =>
        counts.pushes >= before.pushes + 3 && counts.pulls >= before.pulls + 3;
      // The race throws if the traffic has failed.
      await waitFor(
        "three more pushes and pulls",
        () => Promise.race([running, null]).then(hasAdvanced),
        { timeoutMs: 4 * operationMsMax },
      );
      const { pulls, pushes, retries, slowestMs } = counts;
      counts = { pushes: 0, pulls: 0, retries: 0, slowestMs: 0 };
      const slowest = (slowestMs / 1000).toFixed(1);
      return `${pushes} pushes, ${pulls} pulls, ${retries} retries, slowest ${slowest} s`;
    },
    async verify() {
      await stop();
      await running;
      for (const index of digests.keys()) await pull(index);
      return digests.length;
    },
  };
}
