// Connects a stored instance to its provider.

import { type Env, err, ok, type Result } from "@sampan/env";
import type { Store } from "@sampan/kv/txn";
import { openSecret } from "../../access/index.ts";
import { createExternalProvider } from "./external-provider.ts";
import type { AuthHeaders, Instance } from "./instance.core.ts";
import type { PreheatSwarm, Provider } from "./provider.ts";
import type { Gate } from "./selection.ts";

export interface PreheatDeps {
  readonly env: Env;
  readonly store: Store;
  readonly gate: Gate;
  readonly swarm: PreheatSwarm | undefined;
  readonly externalUrl: string | null;
}

export interface OpenedProvider {
  readonly provider: Provider;
  /** Texts that must not reach a log. */
  readonly secrets: readonly string[];
}

/** The built-in instance counts as disabled while this process runs no supernode. */
export function isEnabled({ swarm }: PreheatDeps, { vendor, enabled }: Instance): boolean {
  return vendor === "sampan" ? swarm?.isRunning() === true : enabled;
}

export function whyDisabled({ vendor, name }: Instance): string {
  return vendor === "sampan"
    ? "this registry runs no supernode; add your supernode as a Dragonfly instance"
    : `preheat instance ${name} is disabled`;
}

/** Returns null if the credential cannot be decrypted. */
export async function openHeaders(store: Store, instance: Instance): Promise<AuthHeaders | null> {
  const { sealedHeaders: sealed, endpoint: address } = instance;
  return JSON.parse(
    sealed === null ? "{}" : ((await openSecret(store, { sealed, address })) ?? "null"),
  );
}

export async function openProvider(
  deps: PreheatDeps,
  instance: Instance,
): Promise<Result<OpenedProvider, string>> {
  const { vendor, name } = instance;
  const { swarm } = deps;
  if (vendor === "sampan") {
    if (swarm?.isRunning() !== true) return err(whyDisabled(instance));
    const start: Provider["start"] = (order, signal) => swarm.start(order, signal);
    return ok({ provider: { ping: async () => {}, start }, secrets: [] });
  }
  const headers = await openHeaders(deps.store, instance);
  if (headers === null) {
    return err(`the credential of preheat instance ${name} cannot be decrypted; set it again`);
  }
  const registryUrl = new URL(deps.externalUrl ?? instance.registryUrl).origin;
  const provider = createExternalProvider(deps.env, { ...instance, vendor, headers, registryUrl });
  return ok({ provider, secrets: Object.values(headers) });
}
