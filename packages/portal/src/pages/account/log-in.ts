// Starts a browser session.

import type { Endpoint, ReplyOf, Rest } from "@sampan/registry/api";
import { type SecondFactorStep, secondFactorStepOf } from "@sampan/registry/schema";
import { ApiError, type Parts, type SendOptions, send } from "../../api/client.ts";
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
    const step = error instanceof ApiError ? secondFactorStepOf(error.code) : null;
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
  const count = Number(error.headers.get("Retry-After"));
  if (error.status === 429 && count > 0) return new Error(text("lockedOut", { count }));
  switch (error.code) {
    case "cross-site":
      return new Error(text("unknownAddress"));
    case "wrong-password":
      return new Error(text("wrongPassword"));
    case "user-disabled":
      return new Error(text("userDisabled"));
    case "wrong-code": {
      // The message ends with the registry's time. The Date header may come from a proxy's clock.
      const time = new Date(error.message.split(" ").at(-1) ?? "");
      const { dateTime } = createFormats(document.documentElement.lang);
      return new Error(factorText("wrongCode", { time: dateTime(time) }));
    }
    default:
      return error;
  }
}
