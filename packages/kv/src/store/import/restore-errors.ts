// Turns the failures of a restore into gRPC statuses. BR retries after `unavailable`, and else gives up.

import { IoError } from "@sampan/env";
import { CallRefused } from "../../rpc/handlers.ts";

export function statusOf({ code }: IoError, message: string): CallRefused {
  const isFinal = ["corrupt", "invalid", "not-found", "refused"].includes(code);
  return new CallRefused(isFinal ? "failed-precondition" : "unavailable", message);
}

/** Adds the file's name to a failure of the work. */
export async function naming<T>(name: string, work: () => Promise<T>): Promise<T> {
  try {
    return await work();
  } catch (error) {
    if (!(error instanceof IoError)) throw error;
    const reason =
      error.code === "corrupt" ? `the file is damaged: ${error.message}` : error.message;
    throw statusOf(error, `cannot restore ${name}: ${reason}`);
  }
}
