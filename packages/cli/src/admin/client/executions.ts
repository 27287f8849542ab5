// The status and the ID of an execution in Harbor's API.

import { CommandFailure } from "../../failure.ts";
import type { ApiResponse } from "./server-client.ts";

export function stateOf({ status = "" }: { readonly status?: string }): string {
  return { Success: "succeeded", Error: "failed" }[status] ?? status.toLowerCase();
}

/** `noun` names the object in the error. The portal shows IDs as `#12`, which is accepted too. */
export function parseId(text: string, noun: string): number {
  const digits = /^\s*#?(\d{1,15})\s*$/.exec(text)?.[1];
  if (digits !== undefined) return Number(digits);
  throw new CommandFailure(`invalid ${noun} ${JSON.stringify(text)}: expected a number`, 2);
}

export function createdId({ headers }: ApiResponse): number {
  return Number(headers.get("location")?.split("/").at(-1));
}
