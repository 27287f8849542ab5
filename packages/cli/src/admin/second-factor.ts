// `sampan second-factor`: one-time passwords and recovery codes for local users.

import { CommandFailure } from "../failure.ts";
import { rejectUnused } from "../input.ts";
import { saveLogin } from "../saved-login.ts";
import { readSecret } from "../secret-source.ts";
import { accessTokenIdOf, loginTokenRequest, savedCredentials } from "./client/login-token.ts";
import { confirm, printDone, yesOption } from "./client/results.ts";
import {
  type CodeOptions,
  codeOption,
  enrol,
  passwordAndCode,
  recoveryCodesText,
} from "./client/second-factor.ts";
import { type Noun, verb } from "./client/verb.ts";
import { readUser } from "./user.ts";

const enable = verb<CodeOptions & { readonly keyFile?: string }>({
  name: "enable",
  description:
    "Set up your second factor. It shows a key for an authenticator app, and asks for a code.",
  options: [
    {
      flags: "--key-file <FILE>",
      means: "the key that an earlier run without a terminal has shown",
    },
    { ...codeOption, means: "the current code for that key" },
  ],
  notes:
    "A password that is saved on this machine is replaced with an access token.\n" +
    "Other clients that use your password need one too: sampan token create NAME",
  examples: ["sampan second-factor enable"],
  async run(call) {
    const { terminal, server, options } = call;
    const secret = await readSecret({
      noun: "key",
      text: undefined,
      origin: "--key-file",
      path: options.keyFile,
    });
    if (secret === undefined) rejectUnused({ "--code": options.code }, "without --key-file");
    const saved = await savedCredentials(terminal, server.url);
    const replacesSaved = saved?.user === server.user && accessTokenIdOf(saved.password) === null;
    const { recovery_codes, token } = await enrol(call, {
      secret,
      token: replacesSaved ? loginTokenRequest() : undefined,
    });
    const text = `enabled the second factor of ${server.user}\n${recoveryCodesText(recovery_codes)}`;
    printDone(call, { text, json: { recovery_codes } });
    terminal.err(
      "Jobs and clients that use this password now need a token: sampan token create NAME\n",
    );
    if (!replacesSaved) return;
    if (token === undefined)
      throw new CommandFailure("cannot replace the saved password; run sampan login");
    await saveLogin(terminal, new URL(server.url).host, {
      username: saved.user,
      password: token.secret,
    });
  },
});

const disable = verb<CodeOptions>({
  name: "disable",
  description: "Remove your second factor.",
  options: [codeOption],
  examples: ["sampan second-factor disable"],
  async run(call) {
    const login = await passwordAndCode(call);
    await call.server.demand("POST /c/second-factor/disable", { body: login });
    const username = login.principal;
    printDone(call, { text: `disabled the second factor of ${username}`, json: { username } });
  },
});

const recoveryCodes = verb<CodeOptions>({
  name: "recovery-codes",
  description: "Replace your recovery codes. The new ones are shown once.",
  options: [codeOption],
  examples: ["sampan second-factor recovery-codes"],
  async run(call) {
    const login = await passwordAndCode(call);
    const { body } = await call.server.demand("POST /c/second-factor/recovery-codes", {
      body: login,
    });
    printDone(call, {
      text: recoveryCodesText(body.recovery_codes),
      json: body,
    });
  },
});

const reset = verb<{ readonly yes?: boolean }>({
  name: "reset",
  words: { "<NAME>": "the user name" },
  description: "Remove another user's second factor. Only administrators can do this.",
  options: [yesOption],
  notes: "If no administrator can log in, see: sampan user reset-password --help",
  examples: ["sampan second-factor reset alice --yes"],
  async run(call, username) {
    const { user_id: id = 0 } = await readUser(call.server, username);
    await confirm(
      call,
      `The password of ${username} will be enough to log in or to set up a new factor.`,
    );
    await call.server.demand("DELETE /users/:user/second-factor", { params: { user: id } });
    printDone(call, { text: `reset the second factor of ${username}`, json: { username } });
  },
});

export const secondFactorNoun: Noun = {
  name: "second-factor",
  description:
    "Protect logins with one-time passwords (TOTP). The system setting second_factor_required " +
    "can require them.",
  verbs: [enable, disable, recoveryCodes, reset],
};
