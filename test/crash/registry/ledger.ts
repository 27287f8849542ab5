// The model of what a registry may return after a crash. Pushers record each attempt before the
// request and each acknowledgement after the response; the verifier reads the possible values.

import type { Random } from "@sampan/env";

/**
 * The possible values of one name: one after an acknowledgement, more while outcomes are unknown.
 */
export class Register<Value> {
  #possible: Set<Value>;
  /** Every value that was possible at some time since `openWindow`. */
  #inWindow: Set<Value>;
  /** The round of the last attempt. */
  touchedRound: number;

  constructor(value: Value, round: number) {
    this.#possible = new Set([value]);
    this.#inWindow = new Set([value]);
    this.touchedRound = round;
  }

  /** Records a request that may set the value. */
  attempt(value: Value, round: number): void {
    this.#possible.add(value);
    this.#inWindow.add(value);
    this.touchedRound = round;
  }

  openWindow(): void {
    this.#inWindow = new Set(this.#possible);
  }

  /** Makes `copy` allow exactly the values that were possible since `openWindow`. */
  copyWindow(copy: Register<Value>): void {
    copy.#possible = new Set(this.#inWindow);
  }

  /** Records an acknowledgement, which leaves only this value possible. */
  acknowledge(value: Value): void {
    this.#possible = new Set([value]);
  }

  /** Rules out one value. */
  exclude(value: Value): void {
    this.#possible.delete(value);
  }

  /**
   * Records a read, which becomes the only possible value. Returns false if it was not possible.
   */
  observe(value: Value): boolean {
    const isPossible = this.#possible.has(value);
    this.#possible = new Set([value]);
    return isPossible;
  }

  /** The value, if only one is possible. */
  get certain(): Value | undefined {
    const [first] = this.#possible;
    return this.#possible.size === 1 ? first : undefined;
  }

  get possible(): readonly Value[] {
    return [...this.#possible];
  }
}

export interface BlobEntry {
  readonly repository: string;
  readonly digest: string;
  readonly bytes: number;
  readonly present: Register<boolean>;
  /** The manifests that may reference the blob. Pushers do not delete a blob that has any. */
  readonly namedBy: Set<ManifestEntry>;
  /** When its last push started, in monotonic milliseconds. */
  pushedMs: number;
  /**
   * True if, since its last push, a manifest that references it was deleted or the blob was found
   * missing. Garbage collection may then delete it, unless another manifest references it.
   */
  isLoose: boolean;
}

export interface ManifestEntry {
  readonly repository: string;
  readonly digest: string;
  readonly mediaType: string;
  /** The digests of its config and layers. */
  readonly blobs: readonly string[];
  readonly present: Register<boolean>;
}

export interface TagEntry {
  readonly repository: string;
  readonly tag: string;
  /** The manifest's digest, or null if the tag does not exist. */
  readonly target: Register<string | null>;
}

/** An acknowledged change that the event log must record. */
export interface Change {
  readonly type: "artifact.pushed" | "artifact.deleted" | "tag.deleted" | "project.created";
  /** `repository@digest`, `repository:tag` or a project's name. */
  readonly name: string;
}

/** An abandoned upload, for the verifier to resume. */
export interface UploadEntry {
  readonly repository: string;
  readonly location: string;
  readonly content: Buffer;
  readonly digest: string;
  /** The bytes that responses confirmed. `sentBytes` is the most that the server can have. */
  acknowledgedBytes: number;
  sentBytes: number;
}

/** The time allowed between choosing a blob and pushing the manifest that references it. */
const namingMsMax = 4_000;

export class Ledger {
  /** How long garbage collection retains an unreferenced blob. */
  readonly #graceMs: number;
  readonly blobs = new Map<string, BlobEntry>();
  readonly manifests = new Map<string, ManifestEntry>();
  readonly tags = new Map<string, TagEntry>();
  readonly projects = new Map<string, Register<boolean>>();
  readonly changes: Change[] = [];
  /** The verifier resumes and removes all of these. */
  uploads: UploadEntry[] = [];
  round = 0;

  constructor(graceMs: number = Number.POSITIVE_INFINITY) {
    this.#graceMs = graceMs;
  }

  blob(repository: string, digest: string, bytes: number): BlobEntry {
    return entry(this.blobs, `${repository}@${digest}`, () => {
      const present = new Register(false, this.round);
      const namedBy = new Set<ManifestEntry>();
      return { repository, digest, bytes, present, namedBy, pushedMs: 0, isLoose: false };
    });
  }

  /** Returns true if garbage collection may have deleted the blob by the monotonic time `nowMs`. */
  mayBeTaken({ namedBy, isLoose, pushedMs }: BlobEntry, nowMs: number): boolean {
    for (const { present } of namedBy) if (present.certain === true) return false;
    return isLoose || nowMs - pushedMs >= this.#graceMs;
  }

  /** Returns the entry of a manifest that is about to be pushed, and records its references. */
  manifest(repository: string, content: ManifestContent): ManifestEntry {
    const manifest = entry(this.manifests, `${repository}@${content.digest}`, () => {
      const { digest, mediaType, blobs } = content;
      return { repository, digest, mediaType, blobs, present: new Register(false, this.round) };
    });
    for (const digest of manifest.blobs) {
      this.blobs.get(`${repository}@${digest}`)?.namedBy.add(manifest);
    }
    return manifest;
  }

  tag(repository: string, tag: string): TagEntry {
    return entry(this.tags, `${repository}:${tag}`, () => {
      return { repository, tag, target: new Register<string | null>(null, this.round) };
    });
  }

  project(name: string): Register<boolean> {
    return entry(this.projects, name, () => new Register(false, this.round));
  }

  /**
   * Starts a window of time. The returned function ends it, and returns a separate ledger that
   * allows the states of that window. Only one window can be open.
   */
  openWindow(): () => Ledger {
    for (const { present } of [...this.blobs.values(), ...this.manifests.values()]) {
      present.openWindow();
    }
    for (const { target } of this.tags.values()) target.openWindow();
    for (const exists of this.projects.values()) exists.openWindow();
    return () => {
      const copy = new Ledger(this.#graceMs);
      for (const { repository, digest, bytes, present } of this.blobs.values()) {
        present.copyWindow(copy.blob(repository, digest, bytes).present);
      }
      for (const manifest of this.manifests.values()) {
        manifest.present.copyWindow(copy.manifest(manifest.repository, manifest).present);
      }
      for (const { repository, tag, target } of this.tags.values()) {
        target.copyWindow(copy.tag(repository, tag).target);
      }
      for (const [name, exists] of this.projects) exists.copyWindow(copy.project(name));
      // Garbage collection may have deleted any blob that no manifest referenced at the time.
      for (const blob of copy.blobs.values()) blob.isLoose = true;
      return copy;
    };
  }

  tagsOf(repository: string): TagEntry[] {
    return [...this.tags.values()].filter((each) => each.repository === repository);
  }

  /** Returns the blobs that certainly exist and will remain long enough to be referenced. */
  blobsOf(repository: string, nowMs: number): BlobEntry[] {
    const all = [...this.blobs.values()].filter((each) => each.repository === repository);
    return all.filter((each) => this.isSafe(each, nowMs));
  }

  isSafe(blob: BlobEntry, nowMs: number): boolean {
    return blob.present.certain === true && !this.mayBeTaken(blob, nowMs + namingMsMax);
  }

  /** Call this before requesting the manifest's deletion. */
  loosen(manifest: ManifestEntry): void {
    for (const digest of manifest.blobs) {
      const blob = this.blobs.get(`${manifest.repository}@${digest}`);
      if (blob !== undefined) blob.isLoose = true;
    }
  }

  manifestsOf(repository: string): ManifestEntry[] {
    const all = [...this.manifests.values()];
    return all.filter((each) => each.repository === repository && each.present.certain === true);
  }
}

export interface ManifestContent {
  readonly digest: string;
  readonly mediaType: string;
  readonly blobs: readonly string[];
}

export function pick<Item>(random: Random, items: readonly Item[]): Item | undefined {
  return items.length === 0 ? undefined : items[random.int(items.length)];
}

function entry<Item>(map: Map<string, Item>, key: string, create: () => Item): Item {
  const known = map.get(key);
  if (known !== undefined) return known;
  const made = create();
  map.set(key, made);
  return made;
}
