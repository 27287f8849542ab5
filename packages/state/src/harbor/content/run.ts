// The state that the steps of one pass over Harbor's content share.

import { setMaxListeners } from "node:events";
import { IoError } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import { classifyError, createMountCache, type Remote } from "@sampan/oci/remote";
import type { Api } from "../../api.ts";
import type { Finding } from "../finding.ts";
import { DamagedBlobs } from "./damaged-blobs.ts";

/** Harbor's `remote` must send the User-Agent whose reads Harbor does not count as pulls. */
export type ContentSides = Readonly<
  Record<"harbor" | "sampan", { readonly api: Api; readonly remote: Remote }>
>;

export interface ContentOptions {
  readonly projects: readonly string[];
  /** The imported projects that Harbor no longer has. */
  readonly deletedProjects?: readonly string[];
  /** The projects that also have another Harbor's content. Nothing is deleted in them. */
  readonly shared?: readonly string[];
  /** The artifacts that Harbor's API does not list, as `REPOSITORY@DIGEST`. */
  readonly unlisted?: readonly string[] | undefined;
  /** The number of artifacts that are read or copied at once. */
  readonly concurrency?: number;
  readonly signal?: AbortSignal;
  onProgress?(progress: Readonly<ContentProgress>): void;
}

export interface ContentProgress {
  repositories: number;
  repositoriesTotal: number;
  /** The artifacts found in Harbor, including accessories and the children of indexes. */
  artifacts: number;
  tags: number;
  /** The artifacts that Sampan did not have. */
  absent: number;
  copied: number;
  /** The repositories, artifacts and tags that go to the recycle bin, because Harbor has deleted them. */
  deleted: number;
  /** The bytes that a copy has sent. In the other passes, an upper bound of those to send. */
  bytes: number;
}

export interface ContentResult extends ContentProgress {
  readonly findings: Finding[];
  /** The projects with a repository in which Sampan keeps what Harbor has deleted. */
  readonly withDeleted: ReadonlySet<string>;
}

const concurrencyDefault = 16;
/** Further findings of a type are only counted. */
const findingsMax = 10_000;
const messageCharsMax = 1_000;

export class Run {
  readonly pass: "survey" | "copy" | "compare";
  readonly harbor: ContentSides["harbor"];
  readonly sampan: ContentSides["sampan"];
  readonly signal: AbortSignal | undefined;
  /** The digests of `unlisted`, by repository. */
  readonly unlisted = new Map<string, string[]>();
  readonly deletedProjects: readonly string[];
  readonly shared: ReadonlySet<string>;
  readonly withDeleted = new Set<string>();
  readonly mounts = createMountCache();
  readonly damagedBlobs = new DamagedBlobs();
  readonly progress: ContentProgress = {
    repositories: 0,
    repositoriesTotal: 0,
    artifacts: 0,
    tags: 0,
    absent: 0,
    copied: 0,
    deleted: 0,
    bytes: 0,
  };
  readonly #options: ContentOptions;
  readonly #slots: Semaphore;
  readonly #failed = new AbortController();
  readonly #findings: Finding[] = [];
  readonly #totals = new Map<Finding["type"], number>();

  constructor(pass: Run["pass"], sides: ContentSides, options: ContentOptions) {
    this.pass = pass;
    this.harbor = sides.harbor;
    this.sampan = sides.sampan;
    this.#options = options;
    this.deletedProjects = options.deletedProjects ?? [];
    this.shared = new Set(options.shared);
    this.#slots = new Semaphore(options.concurrency ?? concurrencyDefault);
    for (const each of options.unlisted ?? []) {
      const [repository = "", digest = ""] = each.split("@");
      if (!this.unlisted.has(repository)) this.unlisted.set(repository, []);
      this.unlisted.get(repository)?.push(digest);
    }
    this.signal = options.signal;
    // Every request in flight listens.
    if (this.signal !== undefined) setMaxListeners(0, this.signal);
  }

  count(counter: keyof ContentProgress, amount = 1): void {
    this.progress[counter] += amount;
    this.#options.onProgress?.(this.progress);
  }

  report(type: Finding["type"], subject: string, message: string): void {
    const total = (this.#totals.get(type) ?? 0) + 1;
    this.#totals.set(type, total);
    if (total <= findingsMax)
      this.#findings.push({ type, subject, message: message.slice(0, messageCharsMax) });
  }

  /** Runs `work` on the items, within the concurrency of the whole pass. `work` must not call this. */
  async each<Item>(items: readonly Item[], work: (item: Item) => Promise<void>): Promise<void> {
    const start = async (item: Item) => {
      this.throwIfEnded();
      await work(item);
    };
    await allSettled(items.map((item) => this.#slots.run(1, () => start(item))));
  }

  throwIfEnded(): void {
    this.#failed.signal.throwIfAborted();
    this.signal?.throwIfAborted();
  }

  /**
   * Reports a failure of `work` and returns null, so that one damaged object does not stop the
   * import. If a registry is down or refuses the login, the whole pass ends instead.
   */
  async attempt<Value>(subject: string, work: () => Promise<Value>): Promise<Value | null> {
    try {
      return await work();
    } catch (error) {
      this.throwIfEnded();
      const { message, retryable } = classifyError(error);
      const isDown = error instanceof IoError && error.code === "unreachable";
      if (isDown || (retryable && !(await this.#areBothUp()))) this.#failed.abort(error);
      this.throwIfEnded();
      this.report("missing", subject, message);
      return null;
    }
  }

  async #areBothUp(): Promise<boolean> {
    const pings = await Promise.allSettled(
      [this.harbor, this.sampan].map(({ remote }) => remote.ping(this.signal)),
    );
    return pings.every((ping) => ping.status === "fulfilled" && ping.value.ok);
  }

  result(): ContentResult {
    const findings = this.#findings.toSorted((a, b) => a.subject.localeCompare(b.subject, "en"));
    for (const [type, total] of this.#totals) {
      if (total <= findingsMax) continue;
      const subject = `${total - findingsMax} more repositories, artifacts and tags`;
      findings.push({ type, subject, message: `only the first ${findingsMax} are listed` });
    }
    return { ...this.progress, findings, withDeleted: this.withDeleted };
  }
}

/** Like `Promise.all`, but no task is still running when it throws. */
export async function allSettled(tasks: readonly Promise<void>[]): Promise<void> {
  await Promise.allSettled(tasks);
  await Promise.all(tasks);
}
