// The routes of /api/v2.0/configurations: settings that administrators change at runtime.

import {
  type ApiReply,
  type ApiRequest,
  actorOf,
  type Context,
  commitFailed,
  denyIfExpiring,
  denyRequirement,
  failed,
  read,
  reply,
  route,
  sealChangedSecrets,
  tieGroups,
} from "../../access/index.ts";
import {
  type ApiConfiguration,
  type ApiConfigurationChange,
  absentItems,
  type CommitFailure,
  type Configuration,
  changeConfiguration,
  checkChange,
  claimItems,
  configurationChangeSchema,
  configurationItems,
  configurationSchema,
  type InvalidChange,
  isClaimPath,
  loginItems,
  readClaimPaths,
  readConfiguration,
  readSentTexts,
} from "../../base/index.ts";
import { sendToSyslog } from "../audit/syslog-client.ts";

const path = "/api/v2.0/configurations";

export const configurationRoutes = [
  route({
    operation: "getConfigurations",
    method: "GET",
    path,
    access: { system: "configuration:read" },
    schema: { reply: configurationSchema },
    async handle(context) {
      // harbor-cli fails if one of Harbor's items is missing. This is the only item without a `value`.
      return reply(200, { ...(await readItems(context)), scan_all_policy: { type: "none" } });
    },
  }),
  route({
    operation: "getInternalconfig",
    method: "GET",
    path: "/api/v2.0/internalconfig",
    access: { system: "configuration:read" },
    schema: { reply: configurationSchema },
    handle: async (context) => reply(200, await readItems(context)),
  }),
  route({
    operation: "updateConfigurations",
    method: "PUT",
    path,
    access: { system: "configuration:update" },
    audit: { resource: "configuration", state: (reader) => readConfiguration(reader) },
    evenReadOnly: true,
    schema: { body: configurationChangeSchema },
    handle: update,
  }),
];

async function readItems(context: Context): Promise<ApiConfiguration> {
  const configuration = await read(context, async (reader) => {
    const stored = await readConfiguration(reader);
    return { ...stored, ...(await readSentTexts(reader, stored)) };
  });
  const items = Object.entries(configuration).map(([name, value]) => {
    const isFixed = "fixed" in configurationItems[name as keyof typeof configuration];
    return [name, { value, editable: !isFixed }];
  });
  const absent = Object.entries(absentItems).map(([name, value]) => [
    name,
    { value, editable: false },
  ]);
  return Object.fromEntries([...items, ...absent]);
}

async function update(
  context: Context,
  request: ApiRequest<unknown, unknown, ApiConfigurationChange>,
): Promise<ApiReply> {
  const change = checkChange(request.body);
  if (!change.ok) return failed("bad-request", change.error);
  const { items, texts, secrets: given } = change.value;
  if (items.read_only === true && context.auth.mode === "none") {
    return failed("bad-request", "cannot turn on read_only while authentication is off");
  }
  if (items.anonymous_access === false && context.auth.mode === "none") {
    return failed("bad-request", "cannot turn off anonymous_access while authentication is off");
  }
  const before = await read(context, readConfiguration);
  const after = { ...before, ...items };
  const resaved = newClaimPaths(before, items, await read(context, readClaimPaths));
  const lasting = lastingChange(before, after, resaved);
  const denied = lasting === null ? null : denyIfExpiring(request.identity, lasting);
  if (denied !== null) return denied;
  if (after.second_factor_required !== before.second_factor_required) {
    const refused = denyRequirement(context, request.identity, after.second_factor_required);
    if (refused !== null) return refused;
  }
  const { env, store } = context;
  const endpoint = after.audit_log_forward_endpoint;
  if (endpoint !== "" && endpoint !== before.audit_log_forward_endpoint) {
    const sent = await sendToSyslog(env, { endpoint, text: "" });
    const problem = `audit_log_forward_endpoint: cannot connect to the syslog server ${endpoint}`;
    if (!sent.ok) return failed("bad-request", `${problem}: ${sent.error}`);
  }
  const secrets = await sealChangedSecrets(env, store, { configuration: after, secrets: given });
  if (!secrets.ok) return changeFailed(secrets.error);
  const by = { actor: actorOf(request.identity), nowMs: env.clock.now() };
  const tied = await tieGroups(store, { before, after }, by);
  if (!tied.ok) return commitFailed(tied.error);
  const changed = await changeConfiguration(store, {
    change: items,
    texts,
    resaved,
    secrets: secrets.value,
    ...by,
  });
  if (!changed.ok) return changeFailed(changed.error);
  context.auth.forgetWrong();
  context.auth.revalidate();
  return reply(200, null);
}

/**
 * Returns the settings for which a request turns on nested claims, even with an unchanged value. A request
 * that repeats another unchanged setting does not, because clients such as Terraform's send whole groups.
 */
function newClaimPaths(
  before: Configuration,
  items: Partial<Configuration>,
  paths: readonly string[],
): string[] {
  const names = Object.keys(items) as (keyof Configuration)[];
  const others = names.filter((name) => !claimItems.some((item) => item === name));
  if (others.some((name) => items[name] === before[name])) return [];
  return claimItems.filter((item) => {
    const name = items[item] ?? "";
    return isClaimPath(name) && !paths.includes(name);
  });
}

/** Describes a change that could give the caller a lasting account, or returns null. */
function lastingChange(
  before: Configuration,
  after: Configuration,
  resaved: readonly string[],
): string | null {
  if (after.self_registration && !before.self_registration) return "turn on self_registration";
  const names = Object.keys(loginItems) as (keyof typeof loginItems)[];
  const changed = names.find((name) => before[name] !== after[name] || resaved.includes(name));
  return changed === undefined ? null : `change ${changed}`;
}

function changeFailed(failure: InvalidChange | CommitFailure): ApiReply {
  return failure.code === "invalid"
    ? failed("bad-request", failure.message)
    : commitFailed(failure);
}
