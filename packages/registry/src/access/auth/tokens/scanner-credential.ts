// The credential with which an external scanner pulls the image that it scans. It passes every pull
// policy, so only the registry issues it: no route returns one and no token scope grants it. It is a
// signed token for one repository, and works as a bearer token or as a Basic password.

import { type Env, ok, type Result } from "@sampan/env";
import type { Reader, Store } from "@sampan/kv/txn";
import type { RepositoryName } from "@sampan/oci/model";
import { type CommitFailure, findProject, projectOf, withSnapshot } from "../../../base/index.ts";
import type { CredentialRef, Identity } from "../identity.ts";
import { parseAuthorization } from "../verification/credentials.ts";
import type { SecretLogin } from "../verification/secret-login.ts";
import { preheatUser } from "./preheat-credential.ts";
import { createTokens, type Tokens } from "./tokens.ts";

/** No user or robot can have this name, because of the parentheses. */
export const scannerUser = "(scanner)";

/** Two forms of one credential, each a complete value of the `Authorization` header. */
export interface ScannerCredential {
  readonly basic: string;
  readonly bearer: string;
}

export interface ScannerCredentials {
  issue(
    repository: RepositoryName,
    lifeS: number,
  ): Promise<Result<ScannerCredential, CommitFailure>>;
}

export function createScannerCredentials(
  env: Env,
  deps: { readonly store: Store },
): ScannerCredentials {
  const tokens = createTokens(env, deps);
  return {
    async issue(repository, lifeS) {
      const expiresMs = env.clock.now() + lifeS * 1000;
      const credentialRef = { type: "scanner", repository, expiresMs } as const;
      const access = [{ type: "repository", name: repository, actions: ["pull"] }];
      const issued = await tokens.issue({ user: scannerUser, credentialRef, access }, lifeS);
      if (!issued.ok) return issued;
      const { token } = issued.value;
      const login = Buffer.from(`${scannerUser}:${token}`).toString("base64");
      return ok({ basic: `Basic ${login}`, bearer: `Bearer ${token}` });
    },
  };
}

export function createScannerLogin(
  env: Env,
  { store, tokens }: { readonly store: Store; readonly tokens: Tokens },
): SecretLogin {
  return async ({ user, password }) => {
    if (user !== scannerUser) return null;
    const credentialRef = (await tokens.verify(password))?.credentialRef;
    if (credentialRef?.type !== "scanner") return "wrong";
    const identity = await withSnapshot(store, (reader) =>
      scannerIdentity(reader, credentialRef, env.clock.now()),
    );
    return identity ?? "wrong";
  };
}

/** Returns the repository of a scanner's credential, or null if the header holds anything else. */
export async function scannedRepositoryIn(
  tokens: Tokens,
  authorization: string,
): Promise<RepositoryName | null> {
  const credentials = parseAuthorization(authorization);
  if (credentials === null) return null;
  const token = credentials.type === "bearer" ? credentials.token : credentials.password;
  const credentialRef = (await tokens.verify(token))?.credentialRef;
  return credentialRef?.type === "scanner" ? credentialRef.repository : null;
}

/** Returns null if the credential has expired or its project is gone. */
export async function scannerIdentity(
  reader: Reader,
  credentialRef: CredentialRef & { readonly type: "scanner" | "preheat" },
  nowMs: number,
): Promise<Identity | null> {
  const { repository, expiresMs } = credentialRef;
  const name = projectOf(repository);
  const project = name === null ? null : await findProject(reader, name);
  if (project === null || nowMs >= expiresMs) return null;
  const grant = { kind: "project", project: project.id, permissions: ["repository:pull"] } as const;
  const user = credentialRef.type === "scanner" ? scannerUser : preheatUser;
  return { type: "robot", name: user, id: 0, grants: [grant], expiresMs, credentialRef };
}
