// Converts Swagger 2.0 schemas to stricter JSON Schema: a field that the file does not define
// counts as misspelt, unless it is listed here as an extension.

export type Schema = Readonly<Record<string, unknown>>;

const retentionCounts = [
  "deleted_artifacts",
  "deleted_tags",
  "freed_bytes",
  "trash_bytes",
  "spared",
  "emptied",
];

/** Sampan's extra fields in Harbor's objects. Harbor's generated clients ignore unknown fields. */
const ownFields: Readonly<Record<string, readonly string[]>> = {
  Artifact: ["lazy_pull", "model", "running"],
  DangerousArtifact: ["running"],
  VulnerabilityItem: ["running", "scanned_in"],
  ConfigurationsResponse: [
    "trash_retention",
    "trash_min_age",
    "anonymous_access",
    "public_project_restriction",
    "scrub_interval",
    "scrub_rate",
    "scrub_depth",
    "second_factor_required",
    "audit_pull_retention",
    "host_aliases",
    "ldap_start_tls",
    "ldap_nested_groups",
    "ldap_primary_group",
    "oidc_groups_max_age",
  ],
  Project: ["minimums", "mirror", "mirror_host", "shared_name", "virtual_members"],
  ProjectMetadata: [
    "trash_retention",
    "lazy_pull",
    "internal",
    "prevent_vul_kernel_headers",
    "prevent_vul_strict_coverage",
    "prevent_vul_unrated",
  ],
  Repository: ["size", "size_time", "size_state"],
  SearchRepository: ["project_internal"],
  CVEAllowlist: ["expiring_items", "reasons"],
  GeneralInfo: [
    "sampan_anonymous_access",
    "sampan_auth",
    "sampan_public_project_restriction",
    "sampan_robot_prefix",
    "sampan_version",
  ],
  ImmutableRule: ["problem"],
  ReplicationPolicy: ["platforms"],
  RetentionRule: ["labels", "exclude_labels", "expiry", "versions"],
  RetentionPolicy: ["unit"],
  RetentionExecution: [
    "status_message",
    "total",
    "retained",
    "emptied_repositories",
    ...retentionCounts,
  ],
  RetentionExecutionTask: retentionCounts,
  ProjectMemberEntity: ["sampan_ldap_group_dn", "repositories"],
  UserGroup: ["sampan_issuer"],
  ScannerRegistration: ["sampan_chosen"],
  ProjectSummary: ["custom_role_count"],
  Permission: ["repositories"],
  RobotPermission: ["repositories"],
  SBOMOverview: ["error", "cyclonedx_digest"],
  NativeReportSummary: ["coverage", "error"],
  SecuritySummary: ["not_covered_cnt", "unknown_image_cnt"],
  WebhookTargetObject: ["has_auth_header", "has_secret", "backlog", "dropped", "last_error"],
  UserResp: ["auth_source", "disabled", "imported_from", "second_factor"],
  // The older audit log format is a subset of the newer one.
  AuditLog: [
    "operation_description",
    "operation_result",
    "details",
    "client_address",
    "credential",
    "changes",
  ],
  AuditLogExt: ["details", "client_address", "credential", "changes"],
};

/** `name` is the definition's name, if the schema is a definition. */
export function schemaOf(schema: Schema, name?: string): Schema {
  const nullable = schema["x-nullable"] === true || schema["x-isnullable"] === true;
  return nullable ? orNull(notNull(schema, name)) : notNull(schema, name);
}

/** Go encodes an empty list as null unless it is omitted, and Harbor's own responses do so. */
function fieldOf(schema: Schema): Schema {
  const isList = schema["type"] === "array" && schema["x-omitempty"] !== true;
  return isList ? orNull(schemaOf(schema)) : schemaOf(schema);
}

function orNull(schema: Schema): Schema {
  return { anyOf: [schema, { type: "null" }] };
}

function notNull(schema: Schema, name?: string): Schema {
  const { $ref, type, properties, items, additionalProperties } = schema;
  if (typeof $ref === "string") return { $ref: `harbor${$ref}` };
  const rest = pick(schema, ["format", "enum", "required", "maxLength", "minLength", "pattern"]);
  const base = type === undefined ? rest : { ...rest, type };
  if (isSchema(items)) return { ...base, items: schemaOf(items) };
  if (isSchema(additionalProperties)) {
    return { ...base, additionalProperties: schemaOf(additionalProperties) };
  }
  // This is `any` in Go, and Harbor's own responses have strings there.
  if (type === "object" && !isSchema(properties)) return rest;
  if (!isSchema(properties)) return base;
  const own = (name === undefined ? undefined : ownFields[name]) ?? [];
  return {
    ...base,
    properties: {
      ...Object.fromEntries(own.map((field) => [field, {}])),
      ...Object.fromEntries(
        Object.entries(properties).map(([field, of]) => [field, isSchema(of) ? fieldOf(of) : {}]),
      ),
    },
    additionalProperties: additionalProperties === true,
  };
}

function isSchema(value: unknown): value is Schema {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function pick(schema: Schema, names: readonly string[]): Schema {
  return Object.fromEntries(
    names.filter((name) => name in schema).map((name) => [name, schema[name]]),
  );
}
