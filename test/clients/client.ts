// The interface of an upstream client in the suite: its prerequisites and its checks.

import type { ImageSet } from "./registry/images.ts";
import type { RegistryUnderTest } from "./registry/registry-under-test.ts";

export interface Client {
  readonly name: string;
  /** A name that selects several clients on the command line. */
  readonly group?: string;
  readonly needs: readonly Need[];
  /** True if the client mounts filesystems or starts containers. */
  readonly needsRoot: boolean;
  /** True if the client writes to /etc, so that it may run only on an overlay of it. */
  readonly changesEtc?: boolean;
  /** The only connection mode to test, if the mode makes no difference. Defaults to all modes. */
  readonly onlyWay?: string;
  /** If the client is missing, a run of all clients skips it, even with `--require`. */
  readonly mayBeMissing?: true;
  /** With `--short`, the client is neither installed nor run. */
  readonly notInShortRun?: true;
  /** A folder of test data outside the repository. Without it, the client is skipped. */
  readonly dataFolder?: string;
  /** Writes the client's configuration, starts its daemons and returns its checks, in order. */
  prepare(bench: Bench): Promise<readonly Check[]>;
}

export type Need = DebianNeed | BuiltNeed | PreparedNeed | OwnNeed;

export interface DebianNeed {
  readonly command: string;
  /** The Debian packages that provide the command. The first available one is installed. */
  readonly packages: readonly string[];
}

/** A program that is built from a Go module or from our source, and cached. */
export interface BuiltNeed {
  readonly command: string;
  readonly language: "Go" | "Rust" | "Java";
  /** For Go, the path of the main package. */
  readonly module: string;
  readonly version: string;
  /** The source directory, for one of our programs. */
  readonly source?: string;
  /** Replaces the flags that the Go programs share. */
  readonly goFlags?: string;
  /** Additional flags for Go's linker. */
  readonly linkerFlags?: string;
}

/** A program or a data set that a function downloads or generates, and that is cached. */
export interface PreparedNeed {
  /** The name in messages and in the cache directory. */
  readonly command: string;
  readonly version: string;
  /** Returns the reason why it cannot be prepared on this machine, or null if it can. */
  whyUnavailable(): string | null;
  /** Creates `folder` and fills it. */
  prepare(folder: string): Promise<void>;
}

/** A program that the user must install. */
export interface OwnNeed {
  readonly command: string;
  /** Where to get the program and how to specify its path. */
  readonly advice: string;
}

export interface Check {
  /** Completes a sentence that starts with the client's name, such as `pushes an image`. */
  readonly name: string;
  run(): Promise<void>;
}

/** The fixture of one client. Its directory and daemons are removed when the client is done. */
export interface Bench extends Workspace {
  /** True with `--short`. */
  readonly isShortRun?: boolean;
  readonly registry: RegistryUnderTest;
  readonly images: ImageSet;
}

export interface Workspace {
  /** An empty directory. */
  readonly folder: string;
  /** Registers a cleanup. Cleanups run in reverse order, even after a failure. */
  atEnd(stop: () => Promise<void>): void;
}
