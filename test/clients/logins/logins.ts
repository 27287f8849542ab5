// Logins through outside providers. Each client starts a registry of its own, because `auth_mode`
// applies to a whole registry.

import type { Client } from "../client.ts";
import { keycloak } from "./keycloak.ts";
import { ldap } from "./ldap.ts";
import { oidc } from "./oidc.ts";
import { samba } from "./samba.ts";
import { workload } from "./workload.ts";

export const logins: readonly Client[] = [ldap, samba, oidc, keycloak, workload];
