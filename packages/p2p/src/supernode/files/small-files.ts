// The content of small files, which agents get in the response to their request. A swarm costs far more
// than such a file. Each is read from its origin once, and moves from memory to the piece store when
// newer ones displace it.

import { type Env, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { SingleFlight } from "@sampan/env/async";
import { BoundedCache } from "@sampan/env/cache";
import { type Digest, pieceCount, pieceRange } from "@sampan/oci/model";
import type { FileCaller } from "../../files/file-caller.ts";
import { redactUrl } from "../../files/file-request.ts";
import type { FileSource } from "../../files/file-source.ts";
import { hashPieces } from "../../hashing/hasher.ts";
import type { PieceStore } from "../../pieces/piece-store.ts";
import type { Refusal } from "../../source/source.ts";
import type { Swarms } from "../swarms/swarms.ts";
import { createFileReads } from "./file-reads.ts";

export const memoryBytesMax = 32 * 1024 * 1024;
/** What an entry takes apart from its content. */
const entryBytes = 512;
/** If the disk falls this far behind, further displaced files are dropped. */
const storingMax = 64;

export interface SmallFilesDeps {
  readonly files: FileSource;
  readonly pieces: Pick<PieceStore, "find">;
  readonly swarms: Pick<Swarms, "hold" | "has">;
}

type Content = Result<Uint8Array, Refusal>;

export class SmallFiles {
  readonly #env: Env;
  readonly #deps: SmallFilesDeps;
  readonly #signal: AbortSignal;
  readonly #memory = new BoundedCache<Digest, Uint8Array>({
    max: memoryBytesMax,
    sizeOf: (content) => content.length + entryBytes,
    onEvict: (content, id) => void (this.#storing.size < storingMax && this.#store(id, content)),
  });
  readonly #reads = new SingleFlight<Digest, Content>();
  readonly #storing = new Map<Digest, Promise<void>>();

  /** `signal` aborts when the supernode stops. */
  constructor(env: Env, deps: SmallFilesDeps, signal: AbortSignal) {
    this.#env = env;
    this.#deps = deps;
    this.#signal = signal;
  }

  /** The origin must have authorized the caller. Throws the origin's IoErrors. */
  async get(caller: FileCaller): Promise<Content> {
    const cached = this.#memory.get(caller.digest);
    if (cached !== undefined) return ok(cached);
    const isShared = this.#reads.get(caller.digest) !== undefined;
    const content = await this.#reads.run(caller.digest, () => this.#load(caller));
    // Another caller's signature may have expired.
    return content.ok || !isShared ? content : await this.#load(caller);
  }

  /** Moves a file to the piece store, so that its swarm does not read the origin again. */
  async moveToStore(id: Digest): Promise<void> {
    const content = this.#memory.peek(id);
    this.#memory.delete(id);
    await (content === undefined ? this.#storing.get(id) : this.#store(id, content));
  }

  async #load(caller: FileCaller): Promise<Content> {
    const stored = await this.#readStored(caller.digest);
    if (stored !== null) return ok(stored);
    const { bytes } = caller.info;
    const origin = createFileReads(this.#deps.files, () => undefined);
    const read = await origin.read(caller, { start: 0, end: bytes }, this.#signal);
    if (!read.ok) return read;
    const content = new Uint8Array(bytes);
    let at = 0;
    for await (const chunk of read.value) {
      if (at + chunk.length <= bytes) content.set(chunk, at);
      at += chunk.length;
      if (at > bytes) break;
    }
    if (at !== bytes) {
      throw new IoError("interrupted", `${redactUrl(caller.file.url)} did not send ${bytes} bytes`);
    }
    this.#memory.set(caller.digest, content);
    return ok(content);
  }

  /** Returns null if the piece store has no intact copy. */
  async #readStored(id: Digest): Promise<Uint8Array | null> {
    await this.#storing.get(id);
    const held = await this.#deps.pieces.find(id).catch(() => null);
    try {
      return held?.proved ? await held.read(0, held.bytes).catch(() => null) : null;
    } finally {
      held?.release();
    }
  }

  /** Never rejects. After a failure, the file is read from its origin again. */
  #store(id: Digest, content: Uint8Array): Promise<void> {
    const storing = this.#write(id, content)
      .catch((error: unknown) => {
        this.#env.log.info("cannot cache a small file", { id, error: errorMessage(error) });
      })
      .finally(() => this.#storing.delete(id));
    this.#storing.set(id, storing);
    return storing;
  }

  async #write(id: Digest, content: Uint8Array): Promise<void> {
    const { swarms } = this.#deps;
    // Only a swarm writes its own pieces, because it must sign and announce them.
    if (swarms.has(id)) return;
    const held = await swarms.hold(id, content.length);
    try {
      for (let piece = 0; piece < pieceCount(held.bytes); piece++) {
        const { start, end } = pieceRange(held.bytes, piece);
        const part = content.subarray(start, end);
        await held.write(piece, part, await hashPieces(held, part));
      }
      await held.prove();
    } finally {
      held.release();
    }
  }
}
