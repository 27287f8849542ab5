// Starts a browser session.

import type { Endpoint, ReplyOf } from "@sampan/registry/api";
import { type SecondFactorStep, secondFactorStepIn } from "@sampan/registry/schema";
import { ApiError, type Parts, type Rest, type SendOptions, send } from "../../api/client.ts";
import { queryClient, sessionKey } from "../../api/queries.ts";
import { loadSession } from "../../api/session.ts";
import { createFormats } from "../../i18n/format.ts";
import { text } from "./messages.ts";
import { factorText } from "./second-factor-messages.ts";

/** Throws an error with a message for the user if the registry rejects the credentials. */
export function postLogin<E extends Endpoint>(
  endpoint: E,
  ...options: Rest<Parts<E> & SendOptions>
): Promise<ReplyOf<E>> {
  return send(endpoint, ...options).catch((error: unknown) => {
    throw error instanceof ApiError ? explain(error) : error;
  });
}

/** Returns null after a login, or the step that a correct password still needs. */
export async function logIn(
  principal: string,
  password: string,
  code = "",
): Promise<SecondFactorStep | null> {
  try {
    await postLogin("POST /c/login", { body: { principal, password, code }, isForm: true });
  } catch (error) {
    const step = error instanceof ApiError ? secondFactorStepIn(error.message) : null;
    if (step === null) throw error;
    return step;
  }
  const session = await loadSession();
  if (session.user === null) throw new Error(text("noCookie"));
  await queryClient.cancelQueries({ queryKey: sessionKey });
  // The cache holds what a visitor, or the previous user, was allowed to see.
  queryClient.removeQueries({ type: "inactive" });
  queryClient.setQueryData(sessionKey, session);
  return null;
}

function explain(error: ApiError): Error {
  if (error.status === 429) {
    const seconds = /(\d+) s$/.exec(error.message)?.[1];
    return seconds === undefined ? error : new Error(text("lockedOut", { count: Number(seconds) }));
  }
  if (error.message.startsWith("cross-site ")) return new Error(text("unknownAddress"));
  const time = /^the code is wrong .* (\S+)$/.exec(error.message)?.[1];
  if (time !== undefined) {
    const { dateTime } = createFormats(document.documentElement.lang);
    return new Error(factorText("wrongCode", { time: dateTime(new Date(time)) }));
  }
  if (error.status !== 401) return error;
  if (error.message.startsWith("wrong ")) return new Error(text("wrongPassword"));
  return /^the user .* is disabled/.test(error.message) ? new Error(text("userDisabled")) : error;
}
