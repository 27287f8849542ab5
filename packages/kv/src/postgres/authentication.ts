// Enforces `channel_binding=require` and `require_auth`. The driver answers whatever the server asks
// for, so an impostor could ask for the password in plain text, or skip the proof that it knows it.

import { IoError } from "@sampan/env";
import type pg from "pg";
import type { AuthMethod, ConnectionSettings } from "./connection-settings.ts";

const requests: Readonly<Record<string, AuthMethod>> = {
  authenticationCleartextPassword: "password",
  authenticationMD5Password: "md5",
  authenticationSASL: "scram-sha-256",
};

/**
 * Watches the messages of a login, each before the driver does, and closes the connection if the
 * server breaks a rule. Returns a check that then throws. Call it when the login has ended either way.
 */
export function watchAuthentication(
  connection: pg.Connection,
  { address, authMethods, channelBinding }: ConnectionSettings,
  usesTls: boolean,
): () => void {
  let problem: string | null = null;
  let method: AuthMethod | null = null;
  let hasProof = false;
  const begin = (asked: AuthMethod, offersBinding: boolean): void => {
    // The driver keeps the password, and would send it for a second request without asking.
    if (method !== null) refuse("the server asked for the password twice");
    method = asked;
    if (channelBinding === "require" && !(usesTls && offersBinding)) {
      refuse(
        "channel_binding=require, but the server did not offer it; it needs TLS and scram-sha-256",
      );
    } else if (!authMethods.includes(asked)) {
      refuse(`the server's authentication method is ${asked}, which require_auth does not allow`);
    }
  };
  const check = (): void => {
    if (problem !== null) throw new IoError("denied", `cannot connect to ${address}: ${problem}`);
  };
  function refuse(reason: string): void {
    problem ??= reason;
    // The driver still answers the request, but a closed socket sends nothing.
    connection.stream.destroy();
  }
  for (const [event, asked] of Object.entries(requests)) {
    connection.prependListener(event, ({ mechanisms }: { mechanisms?: string[] }) =>
      begin(asked, mechanisms?.includes("SCRAM-SHA-256-PLUS") === true),
    );
  }
  // The driver verifies the proof in this message, and fails the login if it is wrong.
  connection.prependListener("authenticationSASLFinal", () => {
    hasProof = true;
  });
  connection.prependOnceListener("readyForQuery", () => {
    if (method === null) begin("none", false);
    else if (method === "scram-sha-256" && !hasProof) {
      refuse("the server did not prove that it knows the password");
    }
  });
  return check;
}
