// `sampan kubernetes create-secrets`: generates the credentials of a Helm release inside its cluster.

import { type Env, errorMessage } from "@sampan/env";
import { type Command, InvalidArgumentError } from "commander";
import { CommandFailure } from "../failure.ts";
import type { Terminal } from "../terminal.ts";
import { keepSecret, type WantedSecret } from "./kept-secret.ts";
import { withPodApi } from "./pod-api.ts";

interface CreateSecretsOptions {
  readonly admin?: string;
  readonly p2pKeys?: string;
  readonly preheat?: string;
  readonly control?: string;
  readonly reporter?: string;
  readonly storeTls?: string;
  readonly storeHost?: readonly string[];
  readonly label?: Readonly<Record<string, string>>;
}

export function addCreateSecrets(kubernetes: Command, terminal: Terminal): void {
  kubernetes
    .command("create-secrets")
    .summary("create the Secrets that are missing")
    .description(
      "Create each named Secret with new credentials, unless it already has data. Mark them all " +
        "so that Helm and Argo CD do not delete them. Run it in a pod whose service account may " +
        "get, create and patch those Secrets.",
    )
    .option("--admin <NAME>", "the Secret for the first password of admin", parseName)
    .option("--p2p-keys <NAME>", "the Secret for the keys of a P2P cluster", parseName)
    .option(
      "--preheat <NAME>",
      "the Secret for the token of the supernodes' preheat port",
      parseName,
    )
    .option("--control <NAME>", "the Secret for the control token", parseName)
    .option("--reporter <NAME>", "the Secret for the reporter's token", parseName)
    .option(
      "--store-tls <NAME>",
      "the Secret for the key-value store's CA and certificate",
      parseName,
    )
    .option("--store-host <HOST>", "a DNS name in that certificate; can be repeated", addHost)
    .option("--label <KEY=VALUE>", "label of new Secrets; can be repeated", addLabel)
    .addHelpText("after", "\nExamples:\n  sampan kubernetes create-secrets --admin sampan-registry")
    .action((options: CreateSecretsOptions) => createSecrets(terminal, options));
}

function parseName(text: string): string {
  if (/^[a-z0-9](?:[a-z0-9.-]{0,251}[a-z0-9])?$/.test(text)) return text;
  throw new InvalidArgumentError("expected up to 253 lowercase letters, digits, dots and hyphens");
}

function addHost(text: string, earlier: readonly string[] = []): readonly string[] {
  if (/^(?:\*\.)?[\w.-]{1,253}$/.test(text)) return [...earlier, text];
  throw new InvalidArgumentError("expected a DNS name, which may start with *.");
}

function addLabel(text: string, earlier: object = {}): object {
  const [, key, value] = /^([^=]+)=(.*)$/.exec(text) ?? [];
  if (key === undefined) throw new InvalidArgumentError("expected KEY=VALUE");
  return { ...earlier, [key]: value };
}

async function createSecrets(terminal: Terminal, options: CreateSecretsOptions): Promise<void> {
  const { admin, control, p2pKeys, preheat, reporter, storeTls, storeHost } = options;
  const given = [admin, p2pKeys, preheat, control, reporter, storeTls];
  const names = given.filter((name) => name !== undefined);
  if (names.length === 0 || new Set(names).size < names.length) {
    const flags = "--admin, --p2p-keys, --preheat, --control, --reporter or --store-tls";
    throw new CommandFailure(`give ${flags}, each with a Secret of its own`, 2);
  }
  if ((storeTls === undefined) !== (storeHost === undefined)) {
    throw new CommandFailure("--store-tls and --store-host need each other", 2);
  }
  await withPodApi(terminal, async (api) => {
    for (const secret of await wantedSecrets(api.env, options)) {
      const outcome = await api.retry(() => keepSecret(api, secret));
      terminal.out(`${outcome} the Secret ${secret.name}\n`);
    }
  }).catch((error: unknown) => {
    throw new CommandFailure(`cannot create the Secrets: ${errorMessage(error)}`);
  });
}

async function wantedSecrets(env: Env, options: CreateSecretsOptions): Promise<WantedSecret[]> {
  const { drawClusterKeys, drawSharedCertificate } = await import(
    "@sampan/server/roles/join-token"
  );
  const { storeTls, storeHost = [], label: labels = {} } = options;
  const drawToken = async () => ({ token: drawText(env, 43) });
  const kinds: readonly (Omit<WantedSecret, "name" | "labels"> & { name: string | undefined })[] = [
    {
      name: options.admin,
      type: "Opaque",
      draw: async () => ({ "admin-password": drawText(env, 24) }),
    },
    { name: options.p2pKeys, type: "Opaque", draw: () => drawClusterKeys(env) },
    { name: options.preheat, type: "Opaque", draw: drawToken },
    { name: options.control, type: "Opaque", draw: drawToken },
    { name: options.reporter, type: "Opaque", draw: drawToken },
    {
      name: storeTls,
      type: "kubernetes.io/tls",
      draw: () => drawSharedCertificate(env, "sampan-kv", storeHost),
    },
  ];
  return kinds.flatMap(({ name, ...kind }) =>
    name === undefined ? [] : { ...kind, name, labels },
  );
}

/** Returns letters and digits, which need no quoting in a shell or a URL. */
function drawText(env: Env, length: number): string {
  let text = "";
  while (text.length < length) {
    text += Buffer.from(env.random.bytes(48)).toString("base64").replace(/[+/]/g, "");
  }
  return text.slice(0, length);
}
