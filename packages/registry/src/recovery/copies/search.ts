// Looks for a running original after a start at a new address. It guards only a disk snapshot whose whole
// location is the original's, such as a clone of a remote database. That looks like a restart.

import { type Env, errorCode, errorMessage } from "@sampan/env";
import { sleepUnlessAborted } from "@sampan/env/async";
import { backoffMs } from "@sampan/env/backoff";
import { tryParseJson } from "@sampan/env/parse";
import type { Store } from "@sampan/kv/txn";
import { createHttpClient, type HttpClient } from "@sampan/oci/remote";
import { isStoreFailure, problemOf, readReasonToWait, withSnapshot } from "../../base/index.ts";
import { challengePath, provenKey } from "./challenge.core.ts";
import { markFound, readStanding, recordArrival } from "./copies.store.ts";
import { type Arrival, openSearch, type Place, urlsToAsk } from "./whereabouts.core.ts";

/** An address that drops packets delays the start by this time. */
const answerMsMax = 3_000;
const answerBytesMax = 1_024;
const pauses = { firstMs: 2_000, maxMs: 30_000 };

export interface OriginalSearch {
  /** Asks again until the search is over or the signal is aborted. */
  run(signal: AbortSignal): Promise<void>;
}

/** Records this start, and asks for the original once. Call it before any background work runs. */
export async function searchForOriginal(
  env: Env,
  store: Store,
  arrival: Arrival,
): Promise<OriginalSearch> {
  // A full disk must not stop pulls, or the deletions that free it. The search repeats this write.
  let isRecorded = false;
  const peers = new Set<string>();

  /** Returns true if the search is over. */
  async function round(): Promise<boolean> {
    try {
      isRecorded ||= (await recordArrival(env, store, arrival)).ok;
      return isRecorded && (await askOnce(env, store, arrival.place, peers));
    } catch (error) {
      if (!isStoreFailure(error)) throw error;
      env.log.warn("cannot check whether this installation is a copy; retrying later", {
        error: errorMessage(error),
      });
      return false;
    }
  }

  let isOver = await round();
  return {
    async run(signal) {
      for (let rounds = 0; !isOver; rounds += 1) {
        if (!(await sleepUnlessAborted(env.clock, backoffMs(pauses, rounds), signal))) return;
        isOver = await round();
      }
    },
  };
}

/** Adds the URLs that lead to this store to `peers`. Returns true if the search is over. */
async function askOnce(env: Env, store: Store, own: Place, peers: Set<string>): Promise<boolean> {
  const [known, copy] = await readStanding(store);
  const search = known && openSearch(known, env.clock.now());
  if (copy !== null) {
    const reason = await withSnapshot(store, (reader) =>
      readReasonToWait(reader, "acts-as-original"),
    );
    if (reason !== null)
      env.log.warn(
        `${problemOf(reason).message} If it replaces the original, stop that and run ` +
          `${reason.command}. A staging system should run with --disconnected`,
      );
    return true;
  }
  if (known === null || search === null) return true;
  const urls = urlsToAsk(search, own).filter((url) => !peers.has(url));
  if (urls.length === 0) return true;
  const keys = [...search.keys, known.placeKey];
  // The answer authenticates itself, so a certificate need not fit the address.
  const client = createHttpClient(env, { stallMs: answerMsMax, connectionsMax: 1, insecure: true });
  const proven = await Promise.all(urls.map((url) => ask(env, client, url, keys))).finally(() =>
    client.close(),
  );
  for (const [index, original] of urls.entries()) {
    const key = proven[index] ?? null;
    if (key === known.placeKey) peers.add(original);
    if (key === null || key === known.placeKey) continue;
    const marked = await markFound(env, store, { key, original });
    if (!marked.ok || !marked.value) continue;
    env.log.warn(
      `this installation is a copy of the registry at ${original}, so it sends nothing to other ` +
        "systems and deletes no blobs. For staging, restart it with --disconnected. If it replaces " +
        "the original, stop that and run sampan store connect",
    );
    return true;
  }
  return false;
}

/** Another program may have the address by now, so the request is a GET with only a random number. */
async function ask(
  env: Env,
  client: HttpClient,
  base: string,
  keys: readonly string[],
): Promise<string | null> {
  const nonce = env.random.uuid();
  const url = URL.parse(`${challengePath}?nonce=${nonce}`, base);
  if (url === null) return null;
  const late = new AbortController();
  const timer = env.clock.timer(answerMsMax, () => late.abort());
  try {
    const request = { method: "GET", url, headers: {}, repeatable: true } as const;
    const response = await client.send({ ...request, signal: late.signal });
    const body = await response.bytes(answerBytesMax);
    return provenKey(keys, nonce, tryParseJson(Buffer.from(body).toString()));
  } catch (error) {
    if (errorCode(error) === null && !late.signal.aborted) throw error;
    return null;
  } finally {
    timer.cancel();
  }
}
