// Request fields that have no effect here but cannot be refused, because Harbor's clients always
// send them or a released version accepted them. If such a field has a value that asks for
// something, the reply names it in a `Warning` header.

import { type AnyReply, type ApiRequest, groupTypeIds, withWarnings } from "../../access/index.ts";
import { findProjectSetting, isProxyKey } from "../../base/index.ts";

type Fields = Readonly<Record<string, unknown>>;
/** Returns a sentence for each field without effect, and false for the others. */
type Check = (body: Fields, request: ApiRequest) => readonly (string | false)[];

/** Clients send these values for a setting that is off. */
const offValues: readonly unknown[] = [undefined, null, false, 0, -1, "", "false", "0", "-1"];
const isOn = (value: unknown): boolean => !offValues.includes(value);
const fieldsOf = (value: unknown): Fields => (typeof value === "object" ? { ...value } : {});

function metadataWarnings(metadata: Fields, isProxy: boolean): (string | false)[] {
  return Object.entries(metadata).map(([key, value]) => {
    if (!isOn(value)) return false;
    if (!findProjectSetting(key)) return `metadata ${key} is unknown`;
    return !isProxy && isProxyKey(key) && `metadata ${key} applies only to proxy cache projects`;
  });
}

const projectMetadata: Check = (body, { project }) =>
  metadataWarnings(body, project?.registryId !== undefined);

const immutableRule: Check = ({ action, template, priority, params }) => [
  isOn(action) && action !== "immutable" && "action is always immutable",
  isOn(template) && template !== "immutable_template" && "template is always immutable_template",
  isOn(priority) && "priority: immutability rules have no order",
  Object.keys(fieldsOf(params)).length > 0 && "params: immutability rules have none",
];

const collection: Check = ({ parameters }) =>
  Object.entries(fieldsOf(parameters)).map(([name, value]) => {
    if (name === "workers") return Number(value) > 1 && "workers: a collection has one worker";
    if (name === "delete_tag") return isOn(value) && "delete_tag: tags are not stored as files";
    const isApplied = name === "delete_untagged" || name === "dry_run";
    return !isApplied && isOn(value) && `parameter ${name} is unknown`;
  });

const checks: Readonly<Record<string, Check>> = {
  createProject: ({ metadata, registry_id: registry, retention_days: days }) => [
    typeof days === "number" && "retention_days: add a retention rule or a size limit instead",
    ...metadataWarnings(fieldsOf(metadata), isOn(registry)),
  ],
  updateProject: ({ metadata, project_name: name }, request) => [
    isOn(name) && name !== request.project?.name && "project_name: a project cannot be renamed",
    ...projectMetadata(fieldsOf(metadata), request),
  ],
  addProjectMetadatas: projectMetadata,
  updateProjectMetadata: projectMetadata,
  createUserGroup: ({ group_type: type, ldap_group_dn: dn }) => [
    type === groupTypeIds.oidc && isOn(dn) && "ldap_group_dn: an OIDC group has none",
  ],
  UpdateRobot: ({ secret }) => [isOn(secret) && "secret: set it with PATCH"],
  CreateImmuRule: immutableRule,
  UpdateImmuRule: immutableRule,
  createGCSchedule: collection,
  updateGCSchedule: collection,
  updateConfigurations: ({ scan_all_policy: policy }) => [
    (fieldsOf(policy)["type"] ?? "none") !== "none" &&
      "scan_all_policy: use /system/scanAll/schedule",
  ],
};

/** Adds the warnings for the operation's request to a successful reply. */
export function warnOfUnapplied(operation: string, request: ApiRequest, reply: AnyReply): AnyReply {
  const check = checks[operation];
  if (check === undefined || reply.status >= 300) return reply;
  return withWarnings(reply, check(fieldsOf(request.body), request));
}
