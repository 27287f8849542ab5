// Finds users and groups in an LDAP directory and checks passwords. It and the library load on first
// use. Every method throws DirectoryError if the directory cannot give an answer.

import type { Env } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Filter } from "ldapts";
import { isSameDn } from "../../core/distinguished-name.ts";
import { reportedGroupsMax } from "../groups/group.core.ts";
import {
  type Account,
  idAttributes,
  isEntryOf,
  knownIdentity,
} from "../users/entry-identity.core.ts";
import { type Connection, resultCodes, type Search, withConnection } from "./connection.ts";
import { type DirectoryUser, type Entry, textsOf, userAttributes, userOf } from "./entry.core.ts";
import { both, equals, hasMember, parseFilter, present } from "./filters.ts";
import { DirectoryError, isInScope, type LdapSettings, SettingsError } from "./settings.core.ts";

export interface DirectoryGroup {
  readonly dn: string;
  readonly name: string;
}

export interface Member extends DirectoryUser {
  readonly groups: readonly DirectoryGroup[];
  readonly isAdmin: boolean;
}

/** The most users or groups that a search returns. */
export const entriesMax = 1000;
/**
 * The group lookups in flight on one connection; `parallel` is for `ldap_group_attach_parallel`. OpenLDAP
 * closes an anonymous connection with more than 100 pending requests, and any other with 1,000.
 */
const lookupsAtOnce = { anonymous: 64, usual: 256, parallel: 512 } as const;

/** The most values of a user's membership attribute that are read, within the groups' base or not. */
const listedGroupsMax = 50_000;

/** With these results, a server refuses the user's password or account; others are its failures. */
const refusals: readonly (number | null)[] = [
  resultCodes.invalidCredentials,
  resultCodes.inappropriateAuthentication,
  resultCodes.constraintViolation,
  resultCodes.unwillingToPerform,
];

/** Connects, binds as the search account and runs `body`. */
export function withDirectory<T>(
  env: Env,
  settings: LdapSettings,
  body: (directory: Directory) => Promise<T>,
): Promise<T> {
  return withConnection(env, settings, async (connection) => {
    const directory = new Directory(env, settings, connection);
    await directory.bindSearchAccount();
    return body(directory);
  });
}

export class Directory {
  readonly #env: Env;
  readonly #settings: LdapSettings;
  readonly #connection: Connection;
  readonly #userFilter: Filter;
  readonly #groupFilter: Filter;
  /** True once a user's password has been sent, after which a failure still counts as a guess. */
  hasSentPassword = false;

  constructor(env: Env, settings: LdapSettings, connection: Connection) {
    this.#env = env;
    this.#settings = settings;
    this.#connection = connection;
    this.#userFilter = parseFilter("ldap_filter", settings.filter);
    this.#groupFilter = parseFilter(
      "ldap_group_search_filter",
      settings.groups.filter || usualGroups,
    );
  }

  /** Without a search DN, the bind is anonymous. */
  bindSearchAccount(): Promise<void> {
    const { searchDn, searchPassword } = this.#settings;
    return this.#connection.bind(searchDn, searchDn === "" ? "" : searchPassword);
  }

  /** Returns null unless exactly one enabled user has this name and the password is theirs. */
  async checkPassword(name: string, password: string): Promise<Member | null> {
    // A bind with a DN and an empty password succeeds on many servers (RFC 4513, section 5.1.2).
    // Some servers also end the password at a NUL.
    if (password === "" || password.includes("\0")) return null;
    const found = await this.#findOne(equals(this.#settings.nameAttribute, name));
    if (found === null) return null;
    this.hasSentPassword = true;
    try {
      await this.#connection.bind(found.user.dn, password);
    } catch (error) {
      if (error instanceof DirectoryError && refusals.includes(error.resultCode)) return null;
      throw error;
    }
    // The groups must be the same as in a later recheck, which has only the search account.
    await this.bindSearchAccount();
    return this.#withGroups(found);
  }

  /** Returns null unless exactly one enabled user has this name. */
  async findByName(name: string): Promise<Member | null> {
    const found = await this.#findOne(equals(this.#settings.nameAttribute, name));
    return found === null ? null : this.#withGroups(found);
  }

  /** Returns null if the user was deleted or disabled, or no longer matches the base and filter. */
  async findByAccount(account: Account): Promise<Member | null> {
    const { ids, dn } = knownIdentity(account.external);
    const ifOwn = (found: Found | null) =>
      found !== null && isEntryOf(account, found.user.identity, found.user) ? found : null;
    let found: Found | null = null;
    for (const attribute of idAttributes) {
      const hex = ids[attribute];
      if (hex === undefined) continue;
      found ??= ifOwn(await this.#findOne(equals(attribute, Buffer.from(hex, "hex"))));
    }
    if (dn !== undefined) found ??= ifOwn(await this.#findByDn(dn));
    found ??= ifOwn(await this.#findOne(equals(this.#settings.nameAttribute, account.name)));
    return found === null ? null : this.#withGroups(found);
  }

  /** Returns the enabled users with this name, or any enabled users if the name is empty. */
  async searchUsers(name: string, limit = entriesMax): Promise<DirectoryUser[]> {
    const { nameAttribute } = this.#settings;
    const filter = name === "" ? present(nameAttribute) : equals(nameAttribute, name);
    const search = { ...this.#userSearch(filter), entriesMax: limit };
    const attributes = [...userAttributes, nameAttribute];
    const entries = await this.#connection.search({ ...search, attributes });
    return entries.flatMap((entry) => this.#enabledUser(entry)?.user ?? []);
  }

  /** Returns the groups with this name, or any groups if the name is empty. */
  searchGroups(name: string): Promise<DirectoryGroup[]> {
    const { nameAttribute } = this.#settings.groups;
    const filter = name === "" ? present(nameAttribute) : equals(nameAttribute, name);
    return this.#searchGroups(filter, entriesMax);
  }

  /** Returns null if there is no such entry within the groups' base, scope and filter. */
  async findGroup(dn: string): Promise<DirectoryGroup | null> {
    const { baseDn, scope } = this.#settings.groups;
    return isInScope(dn, baseDn, scope) ? this.#readGroup(dn) : null;
  }

  #userSearch(filter: Filter): Search {
    const { baseDn, scope, nameAttribute, groups } = this.#settings;
    if (baseDn === "") throw new SettingsError("ldap_base_dn is not set");
    const attributes = [...userAttributes, nameAttribute, groups.membershipAttribute];
    return {
      base: baseDn,
      scope,
      filter: both(this.#userFilter, filter),
      attributes: attributes.filter((attribute) => attribute !== ""),
      entriesMax: 2,
    };
  }

  async #findOne(filter: Filter): Promise<Found | null> {
    const [entry, other] = await this.#connection.search(this.#userSearch(filter));
    if (entry === undefined) return null;
    if (other === undefined) return this.#enabledUser(entry);
    this.#env.log.warn("LDAP user name is ambiguous; narrow ldap_filter or change ldap_uid", {
      entries: `${entry.dn}; ${other.dn}`,
    });
    return null;
  }

  async #findByDn(dn: string): Promise<Found | null> {
    const { base, scope, filter, attributes } = this.#userSearch(present("objectClass"));
    const entry = isInScope(dn, base, scope) ? await this.#read(dn, filter, attributes) : null;
    return entry === null ? null : this.#enabledUser(entry);
  }

  #enabledUser(entry: Entry): Found | null {
    const user = userOf(entry, this.#settings.nameAttribute, this.#env.clock.now());
    return user === null || user.isDisabled ? null : { entry, user };
  }

  /** Returns null if the entry does not exist on this server or does not match. */
  async #read(dn: string, filter: Filter, attributes: readonly string[]): Promise<Entry | null> {
    try {
      const search = { base: dn, scope: "base", filter, attributes, entriesMax: 1 } as const;
      return (await this.#connection.search(search))[0] ?? null;
    } catch (error) {
      const code = error instanceof DirectoryError ? error.resultCode : null;
      if (code === resultCodes.noSuchObject || code === resultCodes.referral) return null;
      throw error;
    }
  }

  async #withGroups({ entry, user }: Found): Promise<Member> {
    const { membershipAttribute, adminDn } = this.#settings.groups;
    if (membershipAttribute === "") {
      const filter = hasMember(user);
      const isAdmin = adminDn !== "" && (await this.#read(adminDn, filter, ["cn"])) !== null;
      return { ...user, groups: await this.#searchGroups(filter, reportedGroupsMax), isAdmin };
    }
    const dns = await this.#allValues(entry, membershipAttribute);
    const isAdmin = dns.some((dn) => isSameDn(dn, adminDn));
    return { ...user, groups: await this.#findGroups(dns), isAdmin };
  }

  /** Active Directory returns a long list in ranges, usually of 1,500 values. */
  async #allValues(entry: Entry, attribute: string): Promise<string[]> {
    const values: string[] = [];
    for (let part: Entry | null = entry, start = 0; part !== null; ) {
      values.push(...textsOf(part, attribute).slice(0, listedGroupsMax));
      const next = part.nextRanges?.get(attribute.toLowerCase()) ?? 0;
      if (next <= start || next >= listedGroupsMax) break;
      start = next;
      part = await this.#read(entry.dn, present("objectClass"), [`${attribute};range=${start}-*`]);
    }
    return values;
  }

  /** Sends many lookups at a time, so that a distant server costs few round trips. */
  async #findGroups(dns: readonly string[]): Promise<DirectoryGroup[]> {
    const { searchDn, groups: settings } = this.#settings;
    const wanted = dns
      .filter((dn) => isInScope(dn, settings.baseDn, settings.scope))
      .slice(0, reportedGroupsMax);
    const width = lookupsAtOnce[settings.isParallel ? "parallel" : "usual"];
    const slots = new Semaphore(searchDn === "" ? lookupsAtOnce.anonymous : width);
    const groups = await Promise.all(wanted.map((dn) => slots.run(1, () => this.#readGroup(dn))));
    return groups.filter((group) => group !== null);
  }

  async #readGroup(dn: string): Promise<DirectoryGroup | null> {
    const entry = await this.#read(dn, this.#groupFilter, [this.#settings.groups.nameAttribute]);
    return entry === null ? null : this.#groupOf(entry);
  }

  async #searchGroups(condition: Filter, limit: number): Promise<DirectoryGroup[]> {
    const { baseDn: base, scope, nameAttribute } = this.#settings.groups;
    if (base === "") throw new SettingsError("ldap_base_dn is not set");
    const filter = both(this.#groupFilter, condition);
    const search = { base, scope, filter, attributes: [nameAttribute], entriesMax: limit };
    return (await this.#connection.search(search)).map((entry) => this.#groupOf(entry));
  }

  #groupOf(entry: Entry): DirectoryGroup {
    const [name = entry.dn] = textsOf(entry, this.#settings.groups.nameAttribute);
    return { dn: entry.dn, name };
  }
}

interface Found {
  readonly entry: Entry;
  readonly user: DirectoryUser;
}

/** The default group filter. Without one, a search for groups would also list people. */
const usualGroups =
  "(|(objectClass=groupOfNames)(objectClass=groupOfUniqueNames)(objectClass=posixGroup)" +
  "(objectClass=group))";
