// Preheat instances, and a project's preheat policies.

import { parsePreheatAuth, parsePreheatSettings } from "@sampan/registry/checks";
import {
  type ApiPreheatPolicy,
  decodePreheatSettings,
  encodePreheatSettings,
} from "@sampan/registry/schema";
import { list } from "../api.ts";
import type { PreheatInstance, PreheatPolicy } from "../document/document.ts";
import { Secret } from "../document/secret.ts";
import {
  byName,
  collection,
  errorOf,
  type Kind,
  projectParams,
  Refusal,
  type Scope,
} from "./kind.ts";
import { project } from "./projects.ts";
import { selectionProblem } from "./selection.ts";
import { decodeTrigger, encodeTrigger, triggerProblem } from "./trigger.ts";

const builtIn = "sampan";

/** An empty result keeps the stored credential. */
function authInfoOf({ auth, credential }: PreheatInstance): Record<string, string> {
  if (credential?.value === undefined) return {};
  if (auth === "oauth") return { token: credential.value };
  const [, name = "", rest = ""] = /^([^:]*):(.*)$/s.exec(credential.value) ?? [];
  return auth === "basic" ? { username: name, password: rest } : { [name]: rest.trim() };
}

export const preheatInstance: Kind<PreheatInstance> = {
  name: "preheat instance",
  at: ["preheat_instances"],
  key: byName,
  builtIn,
  secretBindings: { credential: ["url", "auth"] },
  unique: ["default"],
  // Saving the new default also changes the old one, whose own change would then be refused.
  rank: (value) => (value.default ? 1 : 0),
  check(value) {
    const { auth = "", credential } = value;
    if (!auth !== !credential) return "auth and credential need each other";
    return credential?.value === undefined
      ? null
      : errorOf(parsePreheatAuth(auth.toUpperCase(), authInfoOf(value)));
  },
  async read({ api }) {
    return (await list(api, "GET /p2p/preheat/instances")).map((each) => {
      const { id, name, description, vendor, endpoint: url, insecure, enabled = false } = each;
      const auth = (each.auth_mode || "none").toLowerCase();
      const credential =
        auth === "none" ? undefined : Secret.placeholder("preheat", name, "credential");
      const value = { name, description, vendor, url, auth, credential, insecure, enabled };
      return { id, value: { ...value, default: each.default } as PreheatInstance };
    });
  },
  ...collection(
    "POST /p2p/preheat/instances",
    (value: PreheatInstance) => {
      const { url: endpoint, auth = "none", credential: _, enabled = true, ...same } = value;
      return {
        ...same,
        endpoint,
        enabled,
        auth_mode: auth.toUpperCase(),
        auth_info: authInfoOf(value),
      };
    },
    "key",
  ),
};

/** A project shows the instances as `VENDOR NAME` to a caller who cannot list them. */
async function instancesOf(scope: Scope): Promise<{ id: number | string; name: string }[]> {
  if (!scope.isRestricted)
    return (await scope.all(preheatInstance)).map(({ id, value }) => ({ id, name: value.name }));
  const providers = await list(scope.api, "GET /projects/:project/preheat/providers", {
    params: projectParams(scope),
  });
  return providers.map(({ id, provider }) => ({ id, name: provider.replace(/^\S+ /, "") }));
}

function encode(value: PreheatPolicy) {
  const { repositories = "**", tags = "**", labels = [], scope = "", zone = "" } = value;
  const { type: trigger, cron } = encodeTrigger(value);
  const filters = { repository: repositories, tag: tags, label: labels.join(",") };
  return encodePreheatSettings({
    ...filters,
    trigger,
    cron,
    scope,
    zone,
    clusterIds: value.cluster_ids ?? [],
    models: value.models ?? false,
  });
}

export const preheatPolicy: Kind<PreheatPolicy> = {
  name: "preheat policy",
  parent: project,
  at: ["preheat"],
  key: byName,
  safeguards: () => ["instance", "repositories", "tags", "labels", "scope", "zone", "cluster_ids"],
  references: ({ instance: key = builtIn }) => [{ kind: preheatInstance, key, at: ["instance"] }],
  check(value, planning) {
    const { extra_attrs: extraAttrs, ...texts } = encode(value);
    if (value.labels?.some((each) => each.includes(",")))
      return "a label has a comma; write a list as [a, b]";
    return (
      triggerProblem(value) ??
      selectionProblem(value, planning) ??
      errorOf(parsePreheatSettings({ ...texts, extraAttrs }))
    );
  },
  async read(scope) {
    const instances = await instancesOf(scope);
    // Harbor 2.12 has the scope in a field of its own.
    const policies: (ApiPreheatPolicy & { scope?: string })[] = await list(
      scope.api,
      "GET /projects/:project/preheat/policies",
      { params: projectParams(scope) },
    );
    return policies.map((each) => {
      const { id, name, description, provider_id, enabled = false } = each;
      const settings = decodePreheatSettings(each);
      const extras = Object.keys(JSON.parse(each.extra_attrs || "{}") ?? {});
      const unknown = extras.filter(
        (key) => !["scope", "zone", "cluster_ids", "models"].includes(key),
      );
      if (unknown.length > 0)
        scope.note(name, `its extra attributes ${unknown.join(", ")} are left out`);
      const value = {
        name,
        description,
        enabled,
        instance: instances.find((stored) => stored.id === provider_id)?.name ?? `#${provider_id}`,
        repositories: settings.repository,
        tags: settings.tag,
        labels: String(settings.label)
          .split(",")
          .map((label) => label.trim())
          .filter(Boolean),
        models: settings.models,
        ...decodeTrigger(settings.trigger, settings.cron),
        scope: settings.scope || each.scope || undefined,
        zone: settings.zone,
        cluster_ids: [settings.clusterIds].flat(),
      };
      return { id, value };
    });
  },
  ...collection(
    "POST /projects/:project/preheat/policies",
    async (value: PreheatPolicy, scope) => {
      const { name, description, instance = builtIn, enabled = true } = value;
      const id = scope.isRestricted
        ? (await instancesOf(scope)).find((each) => each.name === instance)?.id
        : await scope.idOf(preheatInstance, instance);
      if (id === undefined) throw new Refusal(`preheat instance ${instance} does not exist`);
      return {
        name,
        description,
        enabled,
        provider_id: Number(id),
        ...encode(value),
      };
    },
    "key",
  ),
};
