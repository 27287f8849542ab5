// Builds search filters. Names become values in a filter's tree and are never parsed, so `*`, `(`
// and `\` in a name have no special meaning.

import { errorMessage } from "@sampan/env";
import {
  AndFilter,
  EqualityFilter,
  type Filter,
  FilterParser,
  OrFilter,
  PresenceFilter,
} from "ldapts";
import type { DirectoryUser } from "./entry.core.ts";
import { SettingsError } from "./settings.core.ts";

export function equals(attribute: string, value: string | Buffer): Filter {
  return new EqualityFilter({ attribute, value });
}

export function present(attribute: string): Filter {
  return new PresenceFilter({ attribute });
}

export function both(first: Filter, second: Filter): Filter {
  return new AndFilter({ filters: [first, second] });
}

export function either(...filters: Filter[]): Filter {
  return new OrFilter({ filters });
}

/** Matches a groupOfNames or a groupOfUniqueNames that lists the entry. */
export function hasMemberDn(dn: string): Filter {
  return either(equals("member", dn), equals("uniqueMember", dn));
}

/** Matches a groupOfNames, a groupOfUniqueNames or a posixGroup that lists the user. */
export function hasMember({ dn, name }: DirectoryUser): Filter {
  return either(hasMemberDn(dn), equals("memberUid", name));
}

/**
 * Parses the filter of a configuration item. The outer parentheses are optional, and there may be
 * spaces and line breaks between the parts. An empty filter matches every entry. Throws
 * SettingsError if the filter is invalid.
 */
export function parseFilter(item: string, text: string): Filter {
  const compact = text.trim().replace(/(^[&|!]|\([&|!]|\))\s+(?=[()])/g, "$1");
  if (compact === "") return present("objectClass");
  try {
    if (compact.split("(").length !== compact.split(")").length) {
      throw new Error("the parentheses are not balanced");
    }
    return FilterParser.parseString(compact);
  } catch (error) {
    throw new SettingsError(`${item} is not a valid LDAP filter: ${errorMessage(error)}`);
  }
}
