// Starts a browser session.

import { ApiError, request } from "../../api/client.ts";
import { queryClient, sessionKey } from "../../api/queries.ts";
import { loadSession } from "../../api/session.ts";
import { text } from "./messages.ts";

/** Throws an error with a message for the user if the registry rejects the credentials. */
export async function logIn(principal: string, password: string): Promise<void> {
  const body = new URLSearchParams({ principal, password });
  await request("POST", "/c/login", { body }).catch((error: unknown) => {
    throw error instanceof ApiError ? explain(error) : error;
  });
  const session = await loadSession();
  if (session.user === null) throw new Error(text("noCookie"));
  await queryClient.cancelQueries({ queryKey: sessionKey });
  // The cache holds what a visitor, or the previous user, was allowed to see.
  queryClient.removeQueries({ type: "inactive" });
  queryClient.setQueryData(sessionKey, session);
}

function explain(error: ApiError): Error {
  if (error.status === 429) {
    const seconds = /(\d+) s$/.exec(error.message)?.[1];
    return seconds === undefined ? error : new Error(text("lockedOut", { count: Number(seconds) }));
  }
  if (error.message.startsWith("cross-site ")) return new Error(text("unknownAddress"));
  if (error.status !== 401) return error;
  if (error.message.startsWith("wrong ")) return new Error(text("wrongPassword"));
  return /^the user .* is disabled/.test(error.message) ? new Error(text("userDisabled")) : error;
}
