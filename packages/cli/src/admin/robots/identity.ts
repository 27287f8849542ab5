// `sampan robot identity`: the rules by which CI jobs and pods log in as a robot.

import { errorMessage } from "@sampan/env";
import { InvalidArgumentError } from "commander";
import { CommandFailure } from "../../failure.ts";
import { parseJsonObject, readSmallFile } from "../../input.ts";
import { printRows } from "../client/lists.ts";
import { confirm, printDone, yesOption } from "../client/results.ts";
import { findRobot, robotWord } from "../client/robots.ts";
import { type Noun, verb } from "../client/verb.ts";

type Claims = ReadonlyMap<string, readonly string[]>;

interface SetOptions {
  readonly issuer: string;
  readonly audience: string;
  readonly claim: Claims;
  readonly jwks?: string;
}

const words = { ...robotWord, "<RULE>": "the rule's name, such as github-main" } as const;

const set = verb<SetOptions>({
  name: "set",
  words,
  description: "Create or replace a rule. Tokens that match it work as the robot's secret.",
  options: [
    { flags: "--issuer <URL>", means: "the tokens' iss claim", required: true },
    { flags: "--audience <TEXT>", means: "the tokens' aud claim", required: true },
    {
      flags: "--claim <NAME=PATTERN>",
      means: "a required claim; repeatable",
      parse: appendClaim,
      required: true,
      repeatable: true,
    },
    { flags: "--jwks <FILE>", means: "the issuer's public keys, if it cannot be reached" },
  ],
  notes: `A token must match every claim. In a pattern, * matches any text. Repeat a claim
to allow several values. One claim must name your account at the issuer.`,
  examples: [
    "sampan robot identity set team-a+ci github-main \\",
    "    --issuer https://token.actions.githubusercontent.com \\",
    "    --audience https://registry.example.com \\",
    "    --claim repository=acme/shop --claim ref=refs/heads/main",
  ],
  async run(call, robot, rule) {
    const { issuer, audience, claim, jwks: file } = call.options;
    const jwks = file === undefined ? undefined : await readKeySet(file);
    const { id = 0, name = robot } = await findRobot(call.server, robot);
    const saved = await call.server.demand("PUT /robots/:robot/workload-identities/:rule", {
      params: { robot: id, rule },
      body: { issuer, audience, claims: Object.fromEntries(claim), jwks },
    });
    const text = `saved the rule ${rule}; log in as ${name} with the OIDC token as the password`;
    printDone(call, { text, json: saved.body });
  },
});

const list = verb({
  name: "list",
  words: robotWord,
  description: "List the rules of a robot account.",
  quiet: "the names",
  examples: ["sampan robot identity list team-a+ci"],
  async run(call, robot) {
    const { id = 0 } = await findRobot(call.server, robot);
    const { body } = await call.server.demand("GET /robots/:robot/workload-identities", {
      params: { robot: id },
    });
    await printRows(call, [body], {
      plural: "workload identity rules",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        ISSUER: ({ issuer }) => issuer,
        AUDIENCE: ({ audience }) => audience,
        KEYS: ({ jwks }) => (jwks ? "stored" : "fetched"),
        CLAIMS: ({ claims = {} }) =>
          Object.entries(claims)
            .flatMap(([name, patterns]) => patterns.map((pattern) => `${name}=${pattern}`))
            .join(" "),
      },
    });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words,
  description: "Delete a rule. Jobs that logged in through it lose access.",
  options: [yesOption],
  examples: ["sampan robot identity delete team-a+ci github-main --yes"],
  async run(call, robot, rule) {
    const { id = 0, name = robot } = await findRobot(call.server, robot);
    await confirm(call, `Jobs that log in as ${name} through the rule ${rule} will stop working.`);
    await call.server.demand("DELETE /robots/:robot/workload-identities/:rule", {
      params: { robot: id, rule },
    });
    printDone(call, { text: `deleted the rule ${rule} of ${name}`, json: { name: rule } });
  },
});

export const robotIdentityNoun: Noun = {
  name: "identity",
  description:
    "Manage workload identity rules. With a rule, a CI job or a pod logs in as the robot " +
    "with its own OIDC token, and needs no stored secret.",
  verbs: [set, list, remove],
};

function appendClaim(text: string, before: unknown): Claims {
  const [, name, pattern] = /^\s*([^=\s]+)\s*=\s*(.*\S)\s*$/.exec(text) ?? [];
  if (name === undefined || pattern === undefined) {
    throw new InvalidArgumentError("expected NAME=PATTERN, such as repository=acme/shop");
  }
  const claims = new Map(before as Claims | undefined);
  return claims.set(name, [...(claims.get(name) ?? []), pattern]);
}

async function readKeySet(file: string): Promise<{ readonly keys: readonly object[] }> {
  try {
    const json = parseJsonObject(await readSmallFile(file));
    if (Array.isArray(json["keys"])) return { ...json, keys: json["keys"] };
    throw new CommandFailure('it is not a JSON Web Key Set: it has no list of "keys"');
  } catch (error) {
    throw new CommandFailure(`--jwks: cannot read ${file}: ${errorMessage(error)}`, 2);
  }
}
