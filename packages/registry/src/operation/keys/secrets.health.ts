// Lists the stored secrets whose sealing key is gone, as after `--master-key-lost`. Sessions, refresh tokens
// and CLI secrets are left out: a sign-in replaces the first two, and a CLI secret is checked by its hash.

import { type HealthCheck, type Problem, shellWord } from "@sampan/env/health";
import type { Reader, Store } from "@sampan/kv/txn";
import { keyOfSecret, listUsers, readRing } from "../../access/index.ts";
import { readSealedSecrets, withSnapshot } from "../../base/index.ts";
import { listInstances, listWebhooks } from "../../delivery/index.ts";
import { listRemoteRegistries } from "../../remote/index.ts";
import { listRegistrations } from "../../security/index.ts";

interface Holder {
  readonly object: string;
  readonly page: string;
  /** The command that replaces the secrets, without `sampan`. */
  readonly command: string;
  readonly secrets: readonly (readonly [
    what: string,
    sealed: string | null | undefined,
    flags?: string,
  ])[];
}

export const secretUnreadable: HealthCheck<{ readonly store: Store }> = {
  name: "secret-unreadable",
  title: "A stored secret cannot be decrypted",
  severity: "error",
  description: "A stored secret was encrypted with a key that is lost.",
  remedy: "Enter the secret again, or reset the second factor.",
  intervalMs: 600_000,
  run: ({ store }) =>
    withSnapshot(store, async (reader) => {
      const { keys, masterId } = await readRing(reader, "sealing");
      // A sealing key is only lost with a master key, and another one then takes its place.
      if (masterId === null) return [];
      const lists = [settings, registries, scanners, preheatInstances, webhooks, secondFactors];
      const holders = await Promise.all(lists.map((list) => list(reader)));
      return holders.flat().flatMap(({ command, object, page, secrets }): Problem[] => {
        const lost = secrets.filter(
          ([, sealed]) => sealed && keyOfSecret(keys, sealed) === undefined,
        );
        if (lost.length === 0) return [];
        const message = `Its ${lost.map(([what]) => what).join(" and ")} cannot be decrypted.`;
        const words = [command, ...lost.flatMap(([, , flags]) => flags ?? [])];
        return [{ object, page, message, remedy: `Run \`sampan ${words.join(" ")}\`.` }];
      });
    }),
};

async function settings(reader: Reader): Promise<Holder[]> {
  return Object.entries(await readSealedSecrets(reader)).map(([name, { sealed }]) => ({
    object: `setting ${name}`,
    page: "/admin/authentication",
    command: `config set-secret ${name}`,
    secrets: [["value", sealed]],
  }));
}

async function registries(reader: Reader): Promise<Holder[]> {
  return (await listRemoteRegistries(reader)).map(({ clientCertificate, login, name }) => ({
    object: `registry ${name}`,
    page: "/admin/registries",
    command: `registry update ${shellWord(name)}`,
    secrets: [
      ["password", login?.secret, "--login USER"],
      ["client key", clientCertificate?.sealedKey, "--client-certificate FILE --client-key FILE"],
    ],
  }));
}

async function scanners(reader: Reader): Promise<Holder[]> {
  return (await listRegistrations(reader)).map(({ name, sealedCredential }) => ({
    object: `scanner ${name}`,
    page: "/admin/security/scanners",
    command: `scanner update ${shellWord(name)}`,
    secrets: [["credential", sealedCredential, "--auth TYPE"]],
  }));
}

async function preheatInstances(reader: Reader): Promise<Holder[]> {
  return (await listInstances(reader)).map(({ name, sealedHeaders }) => ({
    object: `preheat instance ${name}`,
    page: "/admin/preheat",
    command: `preheat-instance update ${shellWord(name)}`,
    secrets: [["credential", sealedHeaders, "--auth TYPE"]],
  }));
}

async function webhooks(reader: Reader): Promise<Holder[]> {
  return (await listWebhooks(reader, null)).flatMap(({ name, project, targets }) => {
    const object = project === null ? `system webhook ${name}` : `webhook ${project}/${name}`;
    const update = `webhook ${project === null ? "system update" : `update ${project}`} ${shellWord(name)}`;
    return targets.map(
      (target, index): Holder => ({
        object: targets.length > 1 ? `${object}, target ${index + 1}` : object,
        page: `${project === null ? "/admin" : `/projects/${project}`}/webhooks`,
        command: targets.length > 1 ? `${update} --target ${index + 1}` : update,
        secrets: [
          ["address", target.sealedAddress, "--address URL"],
          ["signing key", target.secret, "--secret-file FILE"],
          ["header", target.authHeader, "--auth-header-file FILE"],
        ],
      }),
    );
  });
}

async function secondFactors(reader: Reader): Promise<Holder[]> {
  const holders: Holder[] = [];
  const page = { after: null as string | null, limit: 2_000 };
  do {
    const { next, users } = await listUsers(reader, page);
    for (const { name, secondFactor } of users) {
      if (secondFactor === undefined) continue;
      holders.push({
        object: `user ${name}`,
        page: "/admin/users",
        command: `second-factor reset ${shellWord(name)}`,
        secrets: [["second factor", secondFactor.sealed]],
      });
    }
    page.after = next;
  } while (page.after !== null);
  return holders;
}
