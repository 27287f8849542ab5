// The interface of a method that distributes one blob from its origin to every node. Each round
// prepares it in a new network, whose removal ends its processes.

import type { ChildProcess } from "node:child_process";
import { performance } from "node:perf_hooks";
import type { Host, Star } from "./star.ts";

export interface Way {
  readonly name: string;
  /** Returns what is missing and how to install it, or null. */
  missing(): string | null;
  /** Resolves when the origin has the blob and the nodes are ready. */
  prepare(scene: Scene): Promise<Ready>;
}

export interface Scene {
  readonly star: Star;
  /** An empty directory for this round. */
  readonly directory: string;
  readonly blob: Blob;
  /** Other blobs, for warming up processes that are long-lived in production. */
  readonly warmUps: readonly Blob[];
  /** Starts a server that must run until the round ends, and returns its process ID. */
  start(host: Host, name: string, command: readonly string[], settings?: NodeJS.ProcessEnv): number;
}

export interface Blob {
  readonly file: string;
  readonly bytes: number;
  /** SHA-256 in hex. */
  readonly hash: string;
}

export interface Ready {
  /**
   * Fetches the blob on one node. Resolves with the file's path, or null if the bytes were
   * discarded.
   */
  fetch(node: Host, index: number): Promise<string | null>;
}

/** Waits for a program to exit and returns its output. Throws with its stderr on failure. */
export async function finished(child: ChildProcess): Promise<string> {
  let output = "";
  let complaint = "";
  child.stdout?.on("data", (chunk: Buffer) => {
    output += chunk.toString();
  });
  child.stderr?.on("data", (chunk: Buffer) => {
    complaint = (complaint + chunk.toString()).slice(-2000);
  });
  const code = await new Promise((resolve, reject) => {
    child.once("error", reject);
    child.once("close", resolve);
  });
  if (code !== 0) throw new Error(`${child.spawnargs.join(" ")}: exit ${code}: ${complaint}`);
  return output;
}

const readyMsMax = 120_000;
/** Each try may start a process, which takes CPU time from the servers that are starting. */
const backoffMs = 100;
const backoffMsMax = 2_000;

/** Polls until the condition holds. Throws on a timeout. */
export async function until(what: string, isSo: () => Promise<boolean>): Promise<void> {
  const end = performance.now() + readyMsMax;
  for (let tries = 1; !(await isSo()); tries++) {
    if (performance.now() > end) throw new Error(`${what}: not within ${readyMsMax / 1000} s`);
    await new Promise((resolve) => setTimeout(resolve, Math.min(tries * backoffMs, backoffMsMax)));
  }
}
