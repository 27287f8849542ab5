// The login provider of `auth_mode` ldap_auth.

import type {
  ExternalProfile,
  LoginProvider,
  Unavailable,
} from "../auth/external/login-provider.ts";
import type { UseDirectory } from "./access.ts";
import type { Directory, Member } from "./directory.ts";
import type { DirectoryError } from "./settings.core.ts";

/**
 * An entry's identifiers are UUIDs and a full DN, which are unique across directories. Accounts therefore
 * survive a change of `ldap_url` or `ldap_base_dn`.
 */
export const ldapSource = { provider: "ldap", issuer: "directory" } as const;

export function profileOf(member: Member): ExternalProfile {
  const { subject, identity: entry, directory, name, email, realName, isAdmin } = member;
  const groups = member.groups.map((group) => ({ type: "ldap" as const, ...group }));
  return { subject, entry, directory, name, email, realName, groups, admin: isAdmin };
}

export function createLdapProvider(useDirectory: UseDirectory): LoginProvider {
  return {
    name: ldapSource.provider,
    issuer: () => ldapSource.issuer,
    async checkPassword(configuration, { name, password }) {
      const used: Directory[] = [];
      const found = await useDirectory(configuration, (directory) => {
        used.push(directory);
        return directory.checkPassword(name, password);
      });
      if (!found.ok) {
        const beforePassword = !used.some(({ hasSentPassword }) => hasSentPassword);
        return { ...unavailable(found.error), beforePassword };
      }
      return found.value === null ? { status: "wrong" } : active(found.value);
    },
    async recheck(configuration, user) {
      const found = await useDirectory(configuration, (directory) => directory.findByAccount(user));
      if (!found.ok) return unavailable(found.error);
      return found.value === null ? { status: "removed" } : active(found.value);
    },
    async lookUp(configuration, name) {
      const found = await useDirectory(configuration, (directory) => directory.findByName(name));
      if (!found.ok) return unavailable(found.error);
      return found.value === null ? { status: "unknown" } : active(found.value);
    },
    async lookUpGroup(configuration, dn) {
      const found = await useDirectory(configuration, (directory) => directory.findGroup(dn));
      if (!found.ok) return unavailable(found.error);
      return found.value === null
        ? { status: "unknown" }
        : { status: "found", name: found.value.name };
    },
  };
}

function active(member: Member) {
  return { status: "active", profile: profileOf(member) } as const;
}

function unavailable(error: DirectoryError): Unavailable {
  return { status: "unavailable", reason: error.message };
}
