// What the codec does with one request, on whichever thread calls it.

import { createHash } from "node:crypto";
import { err, errorCode, errorMessage, IoError, ok, type Result } from "@sampan/env";
import { blobBytesMax, type Content, corrupt, sizeOf } from "./content.ts";
import { type Write, writeDelta, writeTarget } from "./diff/steps.ts";

export interface MakeRequest {
  readonly base: Content;
  readonly target: Content;
  /** The work ends as soon as the delta is larger. */
  readonly bytesMax: number;
}

export interface ApplyRequest {
  readonly base: Content;
  readonly delta: Content;
  /** The target's digest, such as `sha256:4f2a…`. */
  readonly digest: string;
  /** The target's size. No more than this is ever written. */
  readonly size: number;
}

export type Task =
  ({ readonly type: "make" } & MakeRequest) | ({ readonly type: "apply" } & ApplyRequest);

export interface DeltaFailure {
  /**
   * `too-large` and `corrupt` depend only on the input, so another attempt would fail too. A delta that
   * does not give the digest is `corrupt`. `unavailable` is a lack of time, threads or disk space.
   */
  readonly code: "too-large" | "corrupt" | "unavailable";
  readonly message: string;
}

export const outputBytesMax = (task: Task): number =>
  task.type === "make" ? task.bytesMax : task.size;

export const inputBytes = (task: Task): number =>
  sizeOf(task.base) + (task.type === "make" ? sizeOf(task.target) : task.size);

/** Returns the size of the output. After a failure, what was written must be discarded. */
export function runTask(task: Task, write: Write): Result<number, DeltaFailure> {
  let size = 0;
  const limited: Write = (chunk) => {
    size += chunk.length;
    if (size <= outputBytesMax(task)) return write(chunk);
    if (task.type === "apply") throw corrupt(`the delta gives more than ${task.size} bytes`);
    throw new IoError("too-large", `the delta would have more than ${task.bytesMax} bytes`);
  };
  try {
    const blobBytes = task.type === "make" ? sizeOf(task.target) : task.size;
    if (Math.max(sizeOf(task.base), blobBytes) > blobBytesMax)
      throw new IoError("too-large", `a blob has more than ${blobBytesMax} bytes`);
    if (task.type === "make") writeDelta(task.base, task.target, limited);
    else applyVerified(task, limited);
    return ok(size);
  } catch (error) {
    const code = errorCode(error);
    if (code === null) throw error;
    const isOfInput = code === "too-large" || code === "corrupt";
    return err({ code: isOfInput ? code : "unavailable", message: errorMessage(error) });
  }
}

function applyVerified({ base, delta, digest, size }: ApplyRequest, write: Write): void {
  const [algorithm = ""] = digest.split(":");
  const hash = createHash(algorithm);
  let written = 0;
  writeTarget(base, delta, (chunk) => {
    write(chunk);
    hash.update(chunk);
    written += chunk.length;
  });
  const found = `${algorithm}:${hash.digest("hex")}`;
  if (found !== digest || written !== size)
    throw corrupt(`digest mismatch: the delta gives ${found} with ${written} bytes, not ${digest}`);
}
