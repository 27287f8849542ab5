// The queries that an import sends to Harbor's PostgreSQL.

/** Every query returns rows of this form. A `name` is unique within its kind. */
export interface Row {
  readonly kind: keyof typeof queries;
  readonly name: string;
  /** Null if it cannot be decrypted. */
  readonly value: string | null;
  readonly salt?: string | null;
  readonly algorithm?: string | null;
  /** Milliseconds since the epoch, if Harbor's time zone is UTC. */
  readonly created?: number;
}

const created = "floor(extract(epoch FROM creation_time) * 1000)::float8 AS created";
const oidcUsers = "oidc_user JOIN harbor_user USING (user_id) WHERE NOT deleted";

/** These columns exist in every version from 2.8 on. */
export const queries = {
  schema: "version::text AS name, dirty::text AS value FROM schema_migrations",
  user: `username AS name, password AS value, salt, password_version AS algorithm, ${created}
    FROM harbor_user WHERE NOT deleted`,
  // User 2 is a placeholder that every Harbor has.
  "deleted user":
    "user_id::text AS name, '' AS value FROM harbor_user WHERE deleted AND user_id > 2",
  "OIDC subject": `username AS name, subiss AS value FROM ${oidcUsers}`,
  "OIDC tokens": `username AS name, token AS value FROM ${oidcUsers}`,
  "CLI secret": `username AS name, secret AS value FROM ${oidcUsers}`,
  robot: `name, secret AS value, salt, 'sha256' AS algorithm, ${created} FROM robot WHERE visible`,
  "internal robot": "id::text AS name, '' AS value FROM robot WHERE NOT visible",
  registry: "name, access_secret AS value FROM registry",
  scanner: "name, access_cred AS value FROM scanner_registration",
  "preheat instance": "name, auth_data AS value FROM p2p_preheat_instance",
  setting: `k AS name, v AS value FROM properties
    WHERE k IN ('ldap_search_password', 'oidc_client_secret')`,
  "detached accessory": `own.repository_name || '@' || own.digest AS name, '' AS value
    FROM artifact own JOIN artifact_accessory link ON link.artifact_id = own.id
    WHERE NOT EXISTS (SELECT FROM artifact subject
      WHERE subject.id = link.subject_artifact_id AND subject.repository_id = own.repository_id)`,
} as const;
