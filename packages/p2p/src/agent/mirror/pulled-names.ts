// Infers the registry of a blob request that names none, as those of stargz-snapshotter 0.18 do. The runtime
// has pulled the image's manifest just before, under the same name, and did name the registry.
//
// The inference can be wrong: any registry can list any layer under any name. So an inferred registry gets
// a credential only if a client has already sent it that same one, and its challenge reaches no client,
// which would answer with its login.

import { createHmac } from "node:crypto";
import { join } from "node:path";
import type { Env, Log } from "@sampan/env";
import { BoundedCache } from "@sampan/env/cache";
import { type Digest, parseManifest } from "@sampan/oci/model";
import { LoginGrants, type StoredVerdict } from "../../source/login-grants.ts";
import { openVerdicts } from "../../source/public-record-files.ts";
import {
  openRecordFiles,
  type RecordFormat,
  type RecordStore,
  readRecordFiles,
} from "../../source/record-files.ts";
import { canonicalName, upstreamHost } from "../../source/registry-location.ts";
import type { Caller, FoundManifest } from "../../source/source.ts";
import type { BlobRequest } from "../../wire/messages.ts";
import type { Candidates } from "./blob-response.ts";

interface Origin extends Omit<Caller, "credential"> {
  /** The blobs that its manifests list, the latest first. */
  readonly blobs: readonly string[];
}

interface PulledName {
  /** As in the path of the requests. */
  readonly name: string;
  /** The latest to have changed comes first. */
  readonly origins: readonly Origin[];
  /** Accurate to `refreshMs`. */
  readonly usedMs: number;
}

/** What a running container needs after the agent has restarted. */
export interface PulledNameStore {
  readonly names: RecordStore<PulledName>;
  /** Only the logins that have gone to an inferred registry. */
  readonly logins: RecordStore<StoredVerdict>;
}

/** The limits for one name. The oldest are forgotten. */
const originsMax = 4;
const blobsMax = 256;
/** The limit for all names, in blobs. A name itself counts as `nameSize`, so there are at most 4,096. */
const sizeMax = 65_536;
const nameSize = 16;
const credentialsMax = 4_096;
const refreshMs = 24 * 3_600_000;
/** A stored login is forgotten this long after its last use. */
const loginMaxAgeMs = 365 * refreshMs;

export class PulledNames {
  readonly #env: Env;
  readonly #store: PulledNameStore | undefined;
  readonly #names: BoundedCache<string, PulledName>;
  /** The credentials that clients have sent to a registry that they named, by `#keyOf`. */
  readonly #credentials = new BoundedCache<string, true>({ max: credentialsMax });
  readonly #secret: Uint8Array;
  readonly #logins: LoginGrants;

  constructor(env: Env, store?: PulledNameStore) {
    this.#env = env;
    this.#store = store;
    this.#secret = env.random.bytes(32);
    const maxAgeMs = store === undefined ? null : loginMaxAgeMs;
    this.#logins = new LoginGrants(env, store?.logins ?? null, { maxAgeMs });
    this.#names = new BoundedCache({
      max: sizeMax,
      sizeOf: ({ origins }) => origins.reduce((sum, { blobs }) => sum + blobs.length, nameSize),
      onEvict: ({ name }) => store?.names.save(name, null),
    });
    const loaded = [...(store?.names.loaded ?? [])].sort((a, b) => a.usedMs - b.usedMs);
    for (const record of loaded) this.#names.set(record.name, record);
  }

  /** Records a manifest that was served under `name`. A HEAD shows the registry, but no blobs. */
  note(name: string, caller: Caller, manifest: FoundManifest): void {
    if (caller.credential !== "") this.#credentials.set(this.#keyOf(caller), true);
    const record = this.#use(name);
    const known = record?.origins.find((origin) => isSame(origin, caller));
    const listed = blobsOf(manifest);
    if (known !== undefined && listed.every((digest) => known.blobs.includes(digest))) return;
    const blobs = [...new Set([...listed, ...(known?.blobs ?? [])])].slice(0, blobsMax);
    const { registry, repository } = caller;
    const others = record?.origins.filter((origin) => origin !== known) ?? [];
    this.#put(name, [{ registry, repository, blobs }, ...others].slice(0, originsMax));
  }

  /**
   * Returns the requests to try in turn, or null if nothing suggests another registry than that of `parsed`,
   * which is the default or the one in the path.
   */
  async infer(name: string, parsed: BlobRequest): Promise<Candidates | null> {
    const { credential, digest } = parsed;
    const origins = this.#use(name)?.origins ?? [];
    const listing = origins.filter(({ blobs }) => blobs.includes(digest));
    const likely =
      listing.length > 0 ? listing : [...origins.filter((one) => !isSame(one, parsed)), parsed];
    if (likely.every((origin) => isSame(origin, parsed))) return null;
    const requests: BlobRequest[] = [];
    for (const { registry, repository } of likely) {
      const wanted = { registry, repository, digest, credential };
      if (credential !== "" && (await this.#isMeantFor(wanted))) requests.unshift(wanted);
      else requests.push({ ...wanted, credential: "" });
    }
    const [first, ...rest] = requests;
    return first === undefined ? null : [first, ...rest];
  }

  async #isMeantFor(caller: Caller): Promise<boolean> {
    const stored = await this.#logins.find(caller);
    if (stored === null && this.#credentials.get(this.#keyOf(caller)) === undefined) return false;
    const atMs = this.#env.clock.now();
    if (stored === null || atMs - stored.atMs > refreshMs) {
      await this.#logins.note(caller, { isAllowed: true, atMs });
    }
    return true;
  }

  #use(name: string): PulledName | undefined {
    const record = this.#names.get(name);
    if (record !== undefined && Math.abs(this.#env.clock.now() - record.usedMs) > refreshMs) {
      this.#put(name, record.origins);
    }
    return record;
  }

  #put(name: string, origins: readonly Origin[]): void {
    const record = { name, origins, usedMs: this.#env.clock.now() };
    this.#names.set(name, record);
    this.#store?.names.save(name, record);
  }

  #keyOf({ credential, registry }: Caller): string {
    const text = `${upstreamHost(registry, [])} ${credential}`;
    return createHmac("sha256", this.#secret).update(text).digest("base64");
  }
}

function isSame(a: Omit<Caller, "credential">, b: Omit<Caller, "credential">): boolean {
  return canonicalName(a) === canonicalName(b);
}

function blobsOf({ content, mediaType }: FoundManifest): Digest[] {
  const parsed = content === null ? null : parseManifest(content, mediaType);
  if (!parsed?.ok || parsed.value.type === "index") return [];
  const { config, layers } = parsed.value;
  return [config, ...layers.slice(0, blobsMax - 1)].map(({ digest }) => digest);
}

/** `cache` is the piece cache's directory. */
export async function openPulledNames(
  log: Log,
  cache: string,
): Promise<PulledNameStore & { flush(): Promise<void> }> {
  const names = await openRecordFiles(log, join(cache, "names"), nameFormat);
  const logins = await openVerdicts(log, join(cache, "name-logins"));
  return { names, logins, flush: () => names.flush().then(() => logins.flush()) };
}

/** Returns the repositories that runtimes have pulled from. It only reads, so the agent may be running. */
export async function readPulledNames(cache: string): Promise<Origin[]> {
  const files = await Array.fromAsync(readRecordFiles(join(cache, "names"), nameFormat));
  return files.flatMap(({ record }) => record?.origins ?? []);
}

const nameFormat: RecordFormat<PulledName> = {
  keyOf: ({ name }) => name,
  format: (record) => JSON.stringify(record),
  parse(text) {
    const record: PulledName = JSON.parse(text);
    const texts = record.origins.flatMap((one) => [one.registry, one.repository, ...one.blobs]);
    const hasTexts = [record.name, ...texts].every((field) => typeof field === "string");
    return hasTexts && Number.isFinite(record.usedMs) ? record : null;
  },
};
