// `sampan config`: the settings that an administrator can change while the server runs.

import { parseBoolean } from "@sampan/env/parse";
import { CommandFailure } from "../failure.ts";
import { expectParsed } from "../input.ts";
import { readPassword } from "./client/credentials.ts";
import { printRows } from "./client/lists.ts";
import { printDone, yesOption } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { limitSize, parseLimit } from "./client/sizes.ts";
import { parseWholeUnits } from "./client/times.ts";
import { type Noun, verb } from "./client/verb.ts";
import { confirmPeriod } from "./trash/notices.ts";

type Value = string | number | boolean;

interface Setting {
  readonly name: string;
  readonly value: Value;
  readonly editable: boolean;
}

/** The server never returns these. */
const secretNames = ["ldap_search_password", "oidc_client_secret"];

const nameWord = { "<NAME>": "the setting, such as self_registration" } as const;

const list = verb<{ all?: boolean }>({
  name: "list",
  description: "List the settings that can be changed while the server runs.",
  options: [{ flags: "--all", means: "include Harbor settings that are read-only on this server" }],
  quiet: "the names",
  notes: "All other settings are read at startup; see: sampan up --help-all",
  examples: ["sampan config list"],
  async run(call) {
    const isShown = ({ editable }: Setting) => editable || call.options.all === true;
    const settings = (await readSettings(call.server)).filter(isShown);
    await printRows(call, [settings], {
      plural: "settings",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        VALUE: ({ value }) => value,
        EDITABLE: ({ editable }) => (editable ? "yes" : "no"),
      },
    });
  },
});

const get = verb({
  name: "get",
  words: nameWord,
  description: "Print the value of a setting.",
  examples: ["sampan config get self_registration"],
  async run(call, name) {
    const setting = await readSetting(call.server, name);
    printDone(call, { text: String(setting.value), json: setting, name: String(setting.value) });
  },
});

const set = verb<{ yes?: boolean }>({
  name: "set",
  words: { ...nameWord, "<VALUE>": "the new value" },
  description: "Change a setting.",
  options: [yesOption],
  examples: [
    "sampan config set self_registration false",
    "sampan config set storage_per_project 10GiB",
  ],
  async run(call, name, text) {
    if (secretNames.includes(name)) {
      const message = `${name} is a secret; to set it, run: sampan config set-secret ${name}`;
      throw new CommandFailure(message, 2);
    }
    const value = valueLike(await readSetting(call.server, name), text);
    if (name === "trash_retention") await confirmPeriod(call, text);
    await call.server.demand("PUT /configurations", { body: { [name]: value } });
    const shown = name === "storage_per_project" ? limitSize(Number(value)) : value;
    printDone(call, {
      text: `set ${name} to ${shown === "" ? '""' : shown}`,
      json: { name, value },
    });
  },
});

const setSecret = verb<{ secretStdin?: boolean }>({
  name: "set-secret",
  words: { "<NAME>": secretNames.join(" or ") },
  description: "Change a secret setting. It asks for the value.",
  options: [
    {
      flags: "--secret-stdin",
      means: "read the secret from standard input (line 2 with --password-stdin)",
    },
  ],
  notes: "Set ldap_url or oidc_endpoint first: a secret is sent only to that URL.",
  examples: ["sampan config set-secret oidc_client_secret"],
  async run(call, name) {
    if (!secretNames.includes(name)) {
      throw new CommandFailure(`${name} is not a secret; use ${secretNames.join(" or ")}`, 2);
    }
    const { terminal, options } = call;
    const secret =
      options.secretStdin === true
        ? await readPassword(terminal, options.passwordStdin === true ? 1 : 0)
        : await terminal.ask(`${name}: `, "secret");
    if (secret === null || secret === "") {
      throw new CommandFailure(`no value for ${name}; type it, or pass --secret-stdin`, 2);
    }
    await call.server.demand("PUT /configurations", { body: { [name]: secret } });
    printDone(call, { text: `set ${name}`, json: { name } });
  },
});

export const configNoun: Noun = {
  name: "config",
  description: "Show and change the settings of a running server.",
  verbs: [list, get, set, setSecret],
};

async function readSettings(server: ServerClient): Promise<Setting[]> {
  const { body } = await server.demand("GET /configurations");
  const items = Object.entries(body);
  return items.map(([name, { value = "", editable = false }]) => ({ name, value, editable }));
}

async function readSetting(server: ServerClient, name: string): Promise<Setting> {
  const setting = (await readSettings(server)).find((known) => known.name === name);
  if (setting !== undefined) return setting;
  if (secretNames.includes(name))
    throw new CommandFailure(`${name} is a secret and cannot be read`, 2);
  throw new CommandFailure(`unknown setting ${name}; see sampan config list`, 2);
}

/** Parses the text as the type of the setting's current value. */
function valueLike({ name, value: before }: Setting, text: string): Value {
  if (typeof before === "number" && /^-?\d{1,15}$/.test(text.trim())) return Number(text);
  if (name === "storage_per_project") return parseLimit(text);
  if (name === "session_timeout") return parseWholeUnits(text, "m");
  if (name === "robot_token_duration") return parseWholeUnits(text, "d");
  if (typeof before === "boolean") return expectParsed(text, parseBoolean(text), "true or false");
  if (typeof before === "string") return text;
  throw new CommandFailure(
    `invalid value ${JSON.stringify(text)} for ${name}: expected a whole number`,
    2,
  );
}
