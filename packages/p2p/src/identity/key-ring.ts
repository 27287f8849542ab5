// The keys that a supernode uses now. Each change is stored before it takes effect.

import { type Env, err, errorMessage, ok, type Result } from "@sampan/env";
import { Mutex, Reloadable } from "@sampan/env/async";
import type { Signer, Verifier } from "./identity.ts";
import {
  type DirectoryFiles,
  type KeyState,
  parseKeyState,
  readKeyDirectory,
  type Stage,
  stages,
  writeKeyState,
} from "./key-directory.ts";
import { ancestorIn, drawSuccessor, type KeySet } from "./key-set.ts";
import { createSigner, createVerifier } from "./signing.ts";

export interface KeyRingOptions {
  readonly directory: string;
  readonly files: DirectoryFiles;
  /** True if the operator provides the directory. The stage of a rotation is then only in memory. */
  readonly isReadOnly: boolean;
}

/** What follows from a state. A change of the state replaces this object. */
export interface KeysInUse {
  readonly state: KeyState;
  /** Counts the stages of all rotations so far. */
  readonly step: number;
  readonly issuer: KeySet;
  readonly signer: Signer;
  /** The accepted CAs and public signing keys as PEM, with the issuer's first. */
  readonly authority: string;
  readonly signingKey: string;
}

export class KeyRing {
  readonly isReadOnly: boolean;
  readonly signer: Signer = {
    ticket: (ticket) => this.#inUse.signer.ticket(ticket),
    hashes: (hashes) => this.#inUse.signer.hashes(hashes),
    digest: (blob) => this.#inUse.signer.digest(blob),
    keyedHash: (content) => this.#inUse.signer.keyedHash(content),
  };
  readonly verifier: Verifier;
  /** Called in the same tick as each change. */
  onChange: () => void = () => undefined;
  readonly #env: Env;
  readonly #directory: string;
  readonly #files: Reloadable<DirectoryFiles>;
  readonly #changes = new Mutex();
  #stored: { readonly files: DirectoryFiles; readonly state: KeyState };
  #inUse: KeysInUse;
  #joinKey: string;

  /** Throws IoError `corrupt`. */
  constructor(env: Env, { directory, files, isReadOnly }: KeyRingOptions) {
    const state = parseKeyState(directory, files);
    this.isReadOnly = isReadOnly;
    this.#env = env;
    this.#directory = directory;
    this.#stored = { files, state };
    this.#inUse = keysInUse(state);
    this.verifier = createVerifier(() => this.#inUse.signingKey);
    this.#joinKey = installed(state).files["join.key"];
    this.#files = new Reloadable(env, {
      noun: "set of cluster keys",
      first: files,
      read: () => this.#read(),
    });
  }

  get inUse(): KeysInUse {
    return this.#inUse;
  }

  get joinKey(): Buffer {
    return Buffer.from(this.#joinKey, "base64");
  }

  /** Takes a new join key or rotated keys from the directory. Another cluster's keys need a restart. */
  reload(): Promise<void> {
    return this.#changes.run(async () => {
      await this.#files.latest();
      const { files, state } = this.#stored;
      const keys = installed(state);
      await this.#adopt(keys, []);
      const current = this.#inUse.state;
      if (keys.id !== current.keys.id && keys.id !== installed(current).id) return;
      this.#joinKey = keys.files["join.key"];
      const wasInterrupted = current.stage === "done" && files["next.key"] !== undefined;
      if (wasInterrupted && !this.isReadOnly) await writeKeyState(this.#directory, state);
    });
  }

  /** Begins a rotation. Only a revocation replaces one that is in progress. */
  rotate(revokes: boolean, supernodes: readonly string[]): Promise<void> {
    return this.#changes.run(async () => {
      const { keys, stage } = this.#inUse.state;
      if (revokes || stage === "done")
        await this.#adopt(await drawSuccessor(this.#env, keys, revokes), supernodes);
    });
  }

  /** Takes the keys of another supernode, if they succeed this one's. */
  adopt(keys: KeySet, supernodes: readonly string[]): Promise<void> {
    return this.#changes.run(() => this.#adopt(keys, supernodes));
  }

  /** Moves the rotation to the keys with this ID forward. It never moves back. */
  advance(id: string, stage: Stage): Promise<void> {
    return this.#changes.run(async () => {
      const { state } = this.#inUse;
      if (state.stage === "done" || state.keys.id !== id) return;
      if (stages.indexOf(stage) <= stages.indexOf(state.stage)) return;
      // The operator may have replaced the join key during the rotation.
      const keys = { ...state.keys, files: { ...state.keys.files, "join.key": this.#joinKey } };
      await this.#enter(stage === "done" ? { stage, keys } : { ...state, stage });
    });
  }

  async #adopt(keys: KeySet, supernodes: readonly string[]): Promise<void> {
    const { state } = this.#inUse;
    const old = installed(state);
    const ancestor = ancestorIn(keys, old);
    if (ancestor === undefined) return;
    // If two supernodes begin a rotation at once, all of them keep the keys with the lower ID.
    const winsTie =
      state.stage === "announced" &&
      keys.generation === state.keys.generation &&
      keys.id < state.keys.id;
    if (ancestor.isRevoked) await this.#enter({ stage: "done", keys });
    else if (state.stage === "done" || winsTie) {
      await this.#enter({ stage: "announced", keys, old, supernodes });
    }
  }

  async #enter(state: KeyState): Promise<void> {
    if (!this.isReadOnly) await writeKeyState(this.#directory, state);
    if (state.stage === "done") this.#joinKey = state.keys.files["join.key"];
    this.#inUse = keysInUse(state);
    this.#env.log.info("the rotation of the swarm CA advanced", {
      id: state.keys.id,
      stage: state.stage,
    });
    this.onChange();
  }

  async #read(): Promise<Result<DirectoryFiles, string>> {
    try {
      const files = await readKeyDirectory(this.#directory);
      if (files === null) return err(`${this.#directory} has no cluster keys`);
      if (JSON.stringify(files) !== JSON.stringify(this.#stored.files)) {
        this.#stored = { files, state: parseKeyState(this.#directory, files) };
      }
      return ok(files);
    } catch (error) {
      return err(errorMessage(error));
    }
  }
}

/** Returns the keys that the directory's usual files hold in this state. */
function installed(state: KeyState): KeySet {
  return state.stage === "done" ? state.keys : state.old;
}

function keysInUse(state: KeyState): KeysInUse {
  const { keys, stage } = state;
  const issuer = stage === "announced" ? state.old : keys;
  const accepted = [...new Set([issuer, keys, installed(state)])];
  const { keyedHash } = createSigner(keys.namingKey);
  return {
    state,
    step: (keys.generation - 1) * stages.length + stages.indexOf(stage) + 1,
    issuer,
    signer: { ...createSigner(issuer.files["signing.key"]), keyedHash },
    authority: accepted.map(({ certificate }) => certificate.toString()).join(""),
    signingKey: accepted.map(({ verifyingKey }) => verifyingKey).join(""),
  };
}
