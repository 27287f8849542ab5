// `sampan token`: the current user's personal access tokens.

import {
  type ApiAccessToken,
  type ApiAccessTokenCreated,
  type ApiAccessTokenRequest,
  secondFactorStepOf,
} from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { findIn, printList } from "./client/lists.ts";
import { printDone } from "./client/results.ts";
import { type CodeOptions, codeOption, createTokenWithCode } from "./client/second-factor.ts";
import { codeOf } from "./client/server-errors.ts";
import { parseLifetime, wholeSeconds } from "./client/times.ts";
import { append, type Call, type Noun, verb } from "./client/verb.ts";

const daysDefault = 90;

interface Creation extends CodeOptions {
  readonly expires?: number;
  readonly readOnly?: boolean;
  readonly project?: string[];
}

const create = verb<Creation>({
  name: "create",
  words: { "<NAME>": "the token name, such as laptop" },
  description:
    "Create a personal access token. Use it in place of your password. It is shown once.",
  options: [
    {
      flags: "--expires <DAYS>",
      means: `lifetime in days (30, 2w), or never; default: ${daysDefault}`,
      parse: parseLifetime,
    },
    { flags: "--read-only", means: "allow only pulls and other read operations" },
    {
      flags: "--project <NAME>",
      means: "restrict the token to this project; repeatable",
      parse: append,
      repeatable: true,
    },
    codeOption,
  ],
  quiet: "the token",
  examples: [
    "sampan token create laptop",
    "sampan token create ci --expires 7 --json | jq -r .secret",
    "sampan token create pulls --read-only --project team-a",
  ],
  async run(call, name) {
    const { expires = daysDefault, readOnly = false, project = null } = call.options;
    // Check for typos here: the server accepts projects that do not exist yet.
    for (const one of project ?? []) {
      const answer = await call.server.ask("GET /projects/:project", { params: { project: one } });
      if (answer.status !== 200 && secondFactorStepOf(codeOf(answer)) === null)
        throw call.server.refused(answer);
    }
    const days = expires === -1 ? null : expires;
    const limit = { read_only: readOnly, ...(project && { projects: project }) };
    const request = { name, expires_in_days: days, ...limit };
    const token = await createToken(call, request);
    const end = wholeSeconds(token.expires_at ?? undefined) ?? "never";
    const text = `created token ${name} (expires: ${end}); it is shown only once: ${token.secret}`;
    printDone(call, { text, json: token, name: token.secret });
  },
});

/** With a second factor, neither the password nor the saved token is enough. */
async function createToken(
  call: Call<CodeOptions>,
  request: ApiAccessTokenRequest,
): Promise<ApiAccessTokenCreated> {
  if (call.options.code !== undefined) return createTokenWithCode(call, request);
  const { server } = call;
  const answer = await server.ask("POST /users/current/tokens", { body: request });
  if (answer.ok) return answer.body;
  const user = answer.status === 403 ? await server.ask("GET /users/current") : null;
  if ((user?.ok && user.body?.second_factor) || codeOf(answer) === "second-factor-code")
    return createTokenWithCode(call, request);
  throw server.refused(answer);
}

const list = verb({
  name: "list",
  description: "List your tokens.",
  quiet: "the names",
  examples: ["sampan token list"],
  run: (call) =>
    printList(call, "GET /users/current/tokens", {
      plural: "tokens",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        EXPIRES: ({ expires_at }) => wholeSeconds(expires_at ?? undefined) ?? "never",
        MAY: describeScope,
        CREATED: ({ created_at }) => wholeSeconds(created_at),
        "LAST USED": ({ last_used_at }) => wholeSeconds(last_used_at ?? undefined),
      },
    }),
});

function describeScope({ read_only: readOnly, projects = null }: Partial<ApiAccessToken>): string {
  const where = projects === null ? "" : ` in ${projects.join(", ")}`;
  return `${readOnly ? "pull" : "full access"}${where}`;
}

const revoke = verb({
  name: "revoke",
  words: { "<NAME>": "the token name" },
  description: "Revoke one of your tokens. It stops working immediately.",
  examples: ["sampan token revoke laptop"],
  async run(call, given) {
    const token = await findIn(
      call.server,
      "GET /users/current/tokens",
      {},
      ({ name }) => name === given,
    );
    if (token === null) throw new CommandFailure(`token ${given} not found; see sampan token list`);
    await call.server.demand("DELETE /users/current/tokens/:token", {
      params: { token: token.id ?? 0 },
    });
    printDone(call, { text: `revoked token ${given}`, json: { name: given } });
  },
});

export const tokenNoun: Noun = {
  name: "token",
  description:
    "Create and revoke personal access tokens. Tools can use a token in place of your password.",
  verbs: [create, list, revoke],
};
