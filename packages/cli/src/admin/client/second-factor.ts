// Asks for the password and the codes of a second factor, and sets up an authenticator.

import type {
  ApiAccessToken,
  ApiAccessTokenCreated,
  ApiAccessTokenRequest,
  ApiLoginRequest,
  ApiRecoveryCodes,
} from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { programName } from "../../program-name.ts";
import { saveLogin } from "../../saved-login.ts";
import { accessTokenIdOf, loginTokenRequest } from "./login-token.ts";
import { createServerClient } from "./server-client.ts";
import type { Call } from "./verb.ts";

export interface CodeOptions {
  readonly code?: string;
}

export const codeOption = {
  flags: "--code <CODE>",
  means: "code of the second factor, or a recovery code; prompts if needed",
};

/** Returns the user's real password, and asks for it if the login in use is an access token. */
export async function ownPassword({ server, terminal }: Call): Promise<ApiLoginRequest> {
  const principal = server.user;
  if (principal === null) throw new CommandFailure("not logged in; run sampan login", 2);
  if (accessTokenIdOf(server.password()) === null)
    return { principal, password: server.password() };
  const password = await terminal.ask(`Password of ${principal}: `, "secret");
  if (password) return { principal, password };
  throw new CommandFailure(
    "this needs your password, not an access token; run it in a terminal, " +
      `or with --user ${principal} --password-stdin`,
    2,
  );
}

export async function passwordAndCode(call: Call<CodeOptions>): Promise<ApiLoginRequest> {
  const login = await ownPassword(call);
  const code = call.options.code ?? (await call.terminal.ask("Code or recovery code: ", "text"));
  if (code) return { ...login, code };
  throw new CommandFailure(
    `${login.principal} needs a code; run this in a terminal or pass --code`,
    2,
  );
}

export async function createTokenWithCode(
  call: Call<CodeOptions>,
  token: ApiAccessTokenRequest,
): Promise<ApiAccessTokenCreated> {
  const request = { ...(await passwordAndCode(call)), token };
  return (await call.server.demand("POST /c/second-factor/token", { body: request })).body;
}

/**
 * A new password ends the token that `sampan login` saved. This asks for a code and saves another, or
 * says how to. `ended` is that token's record from before the change.
 */
export async function renewSavedLogin(
  { server, terminal }: Call,
  login: ApiLoginRequest,
  ended: Partial<ApiAccessToken>,
): Promise<void> {
  const code = await terminal.ask("Code or recovery code, to stay logged in: ", "text");
  const { expires_at: expires, created_at: created = "" } = ended;
  const days = expires ? Math.round((Date.parse(expires) - Date.parse(created)) / dayMs) : -1;
  const request = { ...login, code: code ?? "", token: loginTokenRequest(days) };
  const answer = code
    ? await createServerClient(server.url, null).ask("POST /c/second-factor/token", {
        body: request,
      })
    : null;
  if (!answer?.ok) {
    terminal.err(`sampan: the saved login has ended; run: ${programName(terminal)} login\n`);
    return;
  }
  const { secret } = answer.body;
  await saveLogin(terminal, new URL(server.url).host, {
    username: login.principal,
    password: secret,
  });
}

const dayMs = 24 * 60 * 60_000;
const attemptsMax = 3;

/** Sets up a second factor. Without `secret`, it shows a new key first. */
export async function enrol(
  call: Call<CodeOptions>,
  given: {
    readonly secret?: string | undefined;
    readonly token?: ApiAccessTokenRequest | undefined;
  },
): Promise<ApiRecoveryCodes> {
  const { server, terminal, options } = call;
  const login = await ownPassword(call);
  const secret = given.secret ?? (await showNewKey(call, login));
  for (let attempt = 1; ; attempt += 1) {
    const code = options.code ?? (await terminal.ask("Code from the app: ", "text"));
    if (code === null) {
      throw new CommandFailure(
        "the second factor is not set up yet; save the key in a file, and run: " +
          "sampan second-factor enable --key-file FILE --code CODE",
        2,
      );
    }
    const answer = await server.ask("POST /c/second-factor/enable", {
      body: { ...login, secret, code, token: given.token },
    });
    if (answer.ok) return answer.body;
    const failure = server.refused(answer);
    if (answer.status !== 400 || options.code !== undefined || attempt === attemptsMax)
      throw failure;
    terminal.err(`sampan: ${failure.message}\n`);
  }
}

async function showNewKey({ server, terminal }: Call, login: ApiLoginRequest): Promise<string> {
  const { body } = await server.demand("POST /c/second-factor/key", { body: login });
  const { secret, qr } = body;
  if ((terminal.errorColumns() ?? 0) >= qr.length) (terminal.unescaped ?? terminal).err(drawQr(qr));
  terminal.err(`Add this key to your authenticator app: ${secret}\n`);
  return secret;
}

/** Draws two rows in each line, black on white whatever the terminal's colors are. */
function drawQr(rows: readonly string[]): string {
  let text = "";
  for (let y = 0; y < rows.length; y += 2) {
    const cells = Array.from(
      rows[y] ?? "",
      (top, x) => " ▄▀█"[Number(top) * 2 + Number(rows[y + 1]?.[x] ?? 0)],
    );
    text += `\x1b[30;107m${cells.join("")}\x1b[0m\n`;
  }
  return text;
}

export function recoveryCodesText(codes: readonly string[]): string {
  const title = "recovery codes, shown only once; each replaces the app for one login:";
  return [title, ...codes].join("\n  ");
}
