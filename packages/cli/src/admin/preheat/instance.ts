// `sampan preheat-instance`: the P2P networks to which preheat policies send images.

import type { ApiPreheatInstance } from "@sampan/registry/schema";
import { CommandFailure } from "../../failure.ts";
import { rejectUnused } from "../../input.ts";
import { readPassword } from "../client/credentials.ts";
import { printList } from "../client/lists.ts";
import { confirm, printDone, yesOption } from "../client/results.ts";
import { type Call, type Noun, verb } from "../client/verb.ts";

const instanceWord = { "<NAME>": "the name of the instance" } as const;

interface InstanceOptions {
  readonly type?: string;
  readonly description?: string;
  readonly auth?: string;
  readonly credentialStdin?: boolean;
  readonly insecure?: boolean;
  readonly default?: boolean;
}
const instanceOptions = [
  { flags: "--type <TYPE>", means: "dragonfly (default; also for a supernode) or kraken" },
  { flags: "--description <TEXT>", means: "description of the instance" },
  { flags: "--auth <TYPE>", means: "none, basic, bearer or header; prompts for the credential" },
  {
    flags: "--credential-stdin",
    means: "read the credential from standard input (line 2 with --password-stdin)",
  },
  { flags: "--insecure", means: "skip TLS certificate verification" },
  { flags: "--default", means: "use it for new policies that name no instance" },
];

const list = verb({
  name: "list",
  description: "List preheat instances.",
  quiet: "the names",
  examples: ["sampan preheat-instance list"],
  run: (call) =>
    printList(call, "GET /p2p/preheat/instances", {
      plural: "preheat instances",
      name: (row) => row.name,
      columns: {
        NAME: (row) => row.name,
        VENDOR: (row) => row.vendor,
        ADDRESS: (row) => (row.vendor === "sampan" ? "built-in" : row.endpoint),
        DEFAULT: (row) => (row.default ? "yes" : "no"),
        STATE: (row) => (row.enabled ? "enabled" : "disabled"),
      },
    }),
});

const add = verb<InstanceOptions>({
  name: "add",
  words: { ...instanceWord, "<ADDRESS>": "the URL of its API" },
  description: "Add a Dragonfly or Kraken network, or a separate supernode.",
  options: instanceOptions,
  examples: ["sampan preheat-instance add edge https://edge.test --auth bearer"],
  async run(call, name, endpoint) {
    const before = { name, endpoint, vendor: "dragonfly", enabled: true };
    await call.server.demand("POST /p2p/preheat/instances", { body: await changed(call, before) });
    printDone(call, { text: `added preheat instance ${name}`, json: { name, endpoint }, name });
  },
});

const update = verb<InstanceOptions & { address?: string; enable?: boolean; disable?: boolean }>({
  name: "update",
  words: instanceWord,
  description: "Update an instance. If you change the address, pass the credential again.",
  options: [
    { flags: "--address <URL>", means: "new URL" },
    ...instanceOptions,
    { flags: "--no-insecure", means: "verify the TLS certificate" },
    { flags: "--no-default", means: "make the built-in instance the default again" },
    { flags: "--disable", means: "send no images to this instance" },
    { flags: "--enable", means: "send images again" },
  ],
  examples: ["sampan preheat-instance update edge --disable"],
  async run(call, name) {
    const { address, enable, disable } = call.options;
    if (disable === true) rejectUnused({ "--enable": enable }, "with --disable");
    const before = await readInstance(call, name);
    await call.server.demand("PUT /p2p/preheat/instances/:instance", {
      basedOn: before,
      params: { instance: name },
      body: {
        ...(await changed(call, before)),
        endpoint: address ?? before.endpoint,
        enabled: disable === true ? false : (enable ?? before.enabled),
      },
    });
    printDone(call, { text: `updated preheat instance ${name}`, json: { name } });
  },
});

const ping = verb({
  name: "ping",
  words: instanceWord,
  description: "Test the connection to an instance.",
  examples: ["sampan preheat-instance ping edge"],
  async run(call, name) {
    const { id } = await readInstance(call, name);
    await call.server.demand("POST /p2p/preheat/instances/ping", { body: { id } });
    printDone(call, { text: `${name} is healthy`, json: { name } });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: instanceWord,
  description: "Delete an instance that no policy uses.",
  options: [yesOption],
  examples: ["sampan preheat-instance delete edge --yes"],
  async run(call, name) {
    await readInstance(call, name);
    await confirm(call, `The preheat instance ${name} and its credential will be deleted.`);
    await call.server.demand("DELETE /p2p/preheat/instances/:instance", {
      params: { instance: name },
    });
    printDone(call, { text: `deleted preheat instance ${name}`, json: { name } });
  },
});

export const preheatInstanceNoun: Noun = {
  name: "preheat-instance",
  description: "Manage the P2P networks of preheat policies.",
  verbs: [list, add, update, ping, remove],
};

type Instance = Partial<ApiPreheatInstance>;

async function readInstance({ server }: Call, name: string): Promise<Instance> {
  const { body } = await server.demand("GET /p2p/preheat/instances/:instance", {
    params: { instance: name },
  });
  return body;
}

const authModes: ReadonlyMap<string, string> = new Map([
  ["none", "NONE"],
  ["basic", "BASIC"],
  ["bearer", "OAUTH"],
  ["header", "CUSTOM"],
]);

async function changed(call: Call<InstanceOptions>, before: Instance) {
  const { auth, type: vendor, description, insecure } = call.options;
  const mode = auth === undefined ? (before.auth_mode ?? "NONE") : authModes.get(auth);
  if (mode === undefined) {
    throw new CommandFailure("--auth must be none, basic, bearer or header", 2);
  }
  return {
    ...before,
    vendor: vendor ?? before.vendor,
    description: description ?? before.description,
    insecure: insecure ?? before.insecure,
    default: call.options.default ?? before.default,
    auth_mode: mode,
    auth_info: await authInfoOf(call, mode),
  };
}

/** Returns no fields if the stored credential is to stay. */
async function authInfoOf({ terminal, options }: Call<InstanceOptions>, mode: string) {
  const { auth, credentialStdin: fromInput, passwordStdin } = options;
  if (mode === "NONE") rejectUnused({ "--credential-stdin": fromInput }, "without --auth");
  if (mode === "NONE" || (auth === undefined && fromInput !== true)) return {};
  const form = { BASIC: "USER:PASSWORD", CUSTOM: "HEADER:VALUE" }[mode] ?? "Token";
  const text = fromInput
    ? await readPassword(terminal, passwordStdin === true ? 1 : 0)
    : await terminal.ask(`${form} for the instance: `, "secret");
  if (!text) throw new CommandFailure("no credential given; use --credential-stdin", 2);
  if (mode === "OAUTH") return { token: text };
  const [, key, value = ""] = /^([^:]+):(.+)$/.exec(text) ?? [];
  if (key === undefined) throw new CommandFailure(`the credential must be ${form}`, 2);
  return mode === "BASIC" ? { username: key, password: value } : { [key.trim()]: value.trim() };
}
