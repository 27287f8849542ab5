// Queries the admin port of an agent or supernode, which is local and needs no login.

import { errorCode, errorMessage } from "@sampan/env";
import { Option } from "commander";
import { CommandFailure } from "../failure.ts";
import { parseHostPort } from "../input.ts";
import { userAgentHeaders } from "../version.ts";

export const defaultAdminAddress = "127.0.0.1:8081";
const requestTimeoutMs = 5_000;

/** `address` is `host:port`. Returns the parsed JSON response without validating it. */
export async function queryAdminPort(address: string, path: string): Promise<unknown> {
  const url = `http://${address}${path}`;
  const signal = AbortSignal.timeout(requestTimeoutMs);
  try {
    const response = await fetch(url, { signal, headers: userAgentHeaders() });
    if (response.ok) return await response.json();
    const text = (await response.text()).trim().split("\n")[0];
    throw new CommandFailure(`${url} returned ${response.status}: ${text}`);
  } catch (error) {
    if (error instanceof CommandFailure) throw error;
    throw new CommandFailure(`cannot reach ${url}: ${causeOf(error)}`);
  }
}

/** fetch reports only "fetch failed"; the reason is in the error's `cause`. */
function causeOf(error: unknown): string {
  const cause =
    typeof error === "object" && error !== null && "cause" in error ? error.cause : error;
  return errorCode(cause) === "ECONNREFUSED" ? "connection refused" : errorMessage(cause);
}

/**
 * Like `queryAdminPort`, but a failure adds a hint for users who ran the command on another machine.
 */
export async function querySupernode(address: string, path: string): Promise<unknown> {
  try {
    return await queryAdminPort(address, path);
  } catch (error) {
    if (!(error instanceof CommandFailure)) throw error;
    const next = "run this on the supernode's machine, or pass its admin address with --admin";
    throw new CommandFailure(`${error.message}; ${next}`);
  }
}

export function supernodeOption(): Option {
  return new Option("--admin <HOST:PORT>", "address of the supernode's admin port")
    .argParser(parseAdminAddress)
    .default(defaultAdminAddress);
}

export function parseAdminAddress(text: string): string {
  return parseHostPort(text, defaultAdminAddress, ["http"]);
}
