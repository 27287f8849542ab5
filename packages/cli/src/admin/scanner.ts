// `sampan scanner`: the built-in scanner and external scanners that use Harbor's adapter protocol.

import type { ApiScanner } from "@sampan/registry/schema";
import { CommandFailure } from "../failure.ts";
import { rejectUnused } from "../input.ts";
import { readPassword } from "./client/credentials.ts";
import { findIn, printList } from "./client/lists.ts";
import { confirm, printDone, printObject, yesOption } from "./client/results.ts";
import type { ServerClient } from "./client/server-client.ts";
import { wholeSeconds } from "./client/times.ts";
import { type Call, type Noun, verb } from "./client/verb.ts";

const scannerWord = { "<NAME>": "the name of the scanner" } as const;

interface ScannerOptions {
  readonly description?: string;
  readonly auth?: string;
  readonly credentialStdin?: boolean;
  readonly insecure?: boolean;
}
const scannerOptions = [
  { flags: "--description <TEXT>", means: "description of the scanner" },
  { flags: "--auth <TYPE>", means: "none, basic, bearer or api-key; prompts for the credential" },
  {
    flags: "--credential-stdin",
    means: "read the credential from standard input (line 2 with --password-stdin)",
  },
  { flags: "--insecure", means: "skip TLS certificate verification" },
];

const list = verb({
  name: "list",
  description: "List scanners.",
  quiet: "the names",
  examples: ["sampan scanner list"],
  run: (call) =>
    printList(call, "GET /scanners", {
      plural: "scanners",
      name: ({ name }) => name,
      columns: {
        NAME: ({ name }) => name,
        ADDRESS: addressOf,
        DEFAULT: (scanner) => (scanner.is_default ? "yes" : "no"),
        STATE: ({ disabled }) => (disabled ? "disabled" : "enabled"),
      },
    }),
});

const show = verb<{ project?: string }>({
  name: "show",
  words: { "[NAME]": "the name of the scanner" },
  description: "Show a scanner and its health.",
  options: [{ flags: "--project <PROJECT>", means: "show the scanner that this project uses" }],
  examples: ["sampan scanner show trivy", "sampan scanner show --project team-a"],
  async run(call, name: string | undefined) {
    const { project } = call.options;
    if ((name === undefined) === (project === undefined)) {
      throw new CommandFailure("give either a scanner's name or --project", 2);
    }
    const { server } = call;
    const { body: scanner } =
      name === undefined
        ? await server.demand("GET /projects/:project/scanner", {
            params: { project: project ?? "" },
          })
        : await server.demand("GET /scanners/:scanner", {
            params: { scanner: (await findScanner(server, name)).uuid },
          });
    const { adapter, version, vendor } = scanner;
    printObject(call, {
      title: scanner.name ?? "",
      facts: {
        address: addressOf(scanner),
        scanner: adapter === undefined ? undefined : `${adapter} ${version} (${vendor})`,
        state: scanner.disabled ? "disabled" : scanner.health,
        default: scanner.is_default ? "yes" : "no",
        auth: scanner.auth || undefined,
        certificate: scanner.skip_certVerify ? "not verified" : undefined,
        created: wholeSeconds(scanner.create_time),
        description: scanner.description,
      },
      json: scanner,
    });
  },
});

const add = verb<ScannerOptions>({
  name: "add",
  words: { ...scannerWord, "<ADDRESS>": "the adapter's URL, such as http://trivy:8080" },
  description: "Register an external scanner. It is saved only if its adapter responds.",
  options: scannerOptions,
  examples: [
    "sampan scanner add trivy http://trivy.example.com:8080",
    "sampan scanner add acme https://acme.test --auth bearer --credential-stdin",
  ],
  async run(call, name, url) {
    if (call.options.auth === undefined) {
      rejectUnused({ "--credential-stdin": call.options.credentialStdin }, "without --auth");
    }
    await call.server.demand("POST /scanners", {
      body: { name, url, ...(await fieldsOf(call, {})) },
    });
    printDone(call, { text: `added scanner ${name}`, json: { name, url }, name });
  },
});

const update = verb<
  ScannerOptions & { name?: string; address?: string; enable?: boolean; disable?: boolean }
>({
  name: "update",
  words: scannerWord,
  description: "Update an external scanner. If you change the address, pass the credential again.",
  options: [
    { flags: "--name <NAME>", means: "new name" },
    { flags: "--address <URL>", means: "new URL" },
    ...scannerOptions,
    { flags: "--no-insecure", means: "verify the TLS certificate" },
    { flags: "--disable", means: "refuse scans in the projects that use this scanner" },
    { flags: "--enable", means: "allow them again" },
  ],
  examples: ["sampan scanner update trivy --disable"],
  async run(call, given) {
    const { name, address, enable, disable, description, auth, credentialStdin, insecure } =
      call.options;
    const changes = [name, address, enable, disable, description, auth, credentialStdin, insecure];
    if (changes.every((change) => change === undefined)) {
      throw new CommandFailure("nothing to update: see sampan scanner update --help", 2);
    }
    if (disable === true) rejectUnused({ "--enable": enable }, "with --disable");
    const before = await findScanner(call.server, given);
    await call.server.demand("PUT /scanners/:scanner", {
      basedOn: before,
      params: { scanner: before.uuid },
      body: {
        name: name ?? given,
        url: address ?? before.url,
        disabled: disable ?? (enable === true ? false : before.disabled),
        use_internal_addr: before.use_internal_addr,
        ...(await fieldsOf(call, before)),
      },
    });
    printDone(call, { text: `updated scanner ${name ?? given}`, json: { name: name ?? given } });
  },
});

const remove = verb<{ yes?: boolean }>({
  name: "delete",
  words: scannerWord,
  description: "Delete an external scanner. Its projects then use the default scanner.",
  options: [yesOption],
  examples: ["sampan scanner delete trivy --yes"],
  async run(call, name) {
    const { uuid } = await findScanner(call.server, name);
    await confirm(call, `The scanner ${name} and its credential will be deleted.`);
    await call.server.demand("DELETE /scanners/:scanner", { params: { scanner: uuid } });
    printDone(call, { text: `deleted scanner ${name}`, json: { name } });
  },
});

const ping = verb({
  name: "ping",
  words: scannerWord,
  description: "Test the connection and credential of a scanner.",
  examples: ["sampan scanner ping trivy"],
  async run(call, name) {
    const { uuid } = await findScanner(call.server, name);
    const { body: json } = await call.server.demand("GET /scanners/:scanner/metadata", {
      params: { scanner: uuid },
    });
    const text = `${name} is healthy: ${json.scanner?.name} ${json.scanner?.version}`;
    printDone(call, { text, json });
  },
});

const setDefault = verb({
  name: "set-default",
  words: scannerWord,
  description: "Set the scanner of all projects that have not chosen one.",
  examples: ["sampan scanner set-default trivy", "sampan scanner set-default Sampan"],
  async run(call, name) {
    const { uuid } = await findScanner(call.server, name);
    await call.server.demand("PATCH /scanners/:scanner", {
      params: { scanner: uuid },
      body: { is_default: true },
    });
    printDone(call, { text: `${name} is now the default scanner`, json: { name } });
  },
});

const use = verb<{ project: string }>({
  name: "use",
  words: scannerWord,
  description: "Set the scanner of one project. Existing reports remain until the next scan.",
  options: [{ flags: "--project <PROJECT>", means: "the project", required: true }],
  examples: ["sampan scanner use trivy --project team-a"],
  async run(call, name) {
    const { project } = call.options;
    const { uuid } = await findScanner(call.server, name, project);
    await call.server.demand("PUT /projects/:project/scanner", {
      params: { project },
      body: { uuid },
    });
    printDone(call, {
      text: `project ${project} now uses scanner ${name}`,
      json: { name, project },
    });
  },
});

export const scannerNoun: Noun = {
  name: "scanner",
  description: "Manage vulnerability scanners.",
  verbs: [list, show, add, update, remove, ping, setDefault, use],
};

function addressOf({ url }: Partial<ApiScanner>): string | undefined {
  return url === "sampan://built-in" ? "built-in" : url;
}

const authTypes: ReadonlyMap<string, string> = new Map([
  ["none", ""],
  ["basic", "Basic"],
  ["bearer", "Bearer"],
  ["api-key", "APIKey"],
]);

/** Returns the fields that `add` and `update` share. Without a credential, the stored one stays. */
async function fieldsOf({ terminal, options }: Call<ScannerOptions>, before: Partial<ApiScanner>) {
  const { credentialStdin, passwordStdin } = options;
  const auth = options.auth === undefined ? (before.auth ?? "") : authTypes.get(options.auth);
  if (auth === undefined) {
    throw new CommandFailure("--auth must be none, basic, bearer or api-key", 2);
  }
  let credential: string | null = null;
  if (auth === "")
    rejectUnused({ "--credential-stdin": credentialStdin }, "without authentication");
  else if (credentialStdin === true) {
    credential = await readPassword(terminal, passwordStdin === true ? 1 : 0);
  } else if (options.auth !== undefined) {
    const what = auth === "Basic" ? "USER:PASSWORD" : "Credential";
    credential = await terminal.ask(`${what} for the scanner: `, "secret");
    if (!credential) throw new CommandFailure("no credential given; use --credential-stdin", 2);
  }
  return {
    description: options.description ?? before.description,
    skip_certVerify: options.insecure ?? before.skip_certVerify,
    auth,
    access_credential: credential ?? undefined,
  };
}

/** A project's administrator may list the project's candidates, but not the system's scanners. */
async function findScanner(
  server: ServerClient,
  name: string,
  project?: string,
): Promise<ApiScanner> {
  const route = project === undefined ? "/scanners" : "/projects/:project/scanner/candidates";
  const params = { project: project ?? "" };
  const found = await findIn(
    server,
    `GET ${route}`,
    { params },
    (scanner) => scanner.name === name,
  );
  if (found?.uuid !== undefined) return found;
  throw new CommandFailure(`scanner ${name} not found; see sampan scanner list`);
}
