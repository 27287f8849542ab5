// Finds users and groups in an LDAP directory and checks passwords. It and the library load on first
// use. Every method throws DirectoryError if the directory cannot give an answer.

import type { Env } from "@sampan/env";
import { Semaphore } from "@sampan/env/async";
import type { Filter } from "ldapts";
import { isSameDn, normalizeDn } from "../../base/index.ts";
import { reportedGroupsMax } from "../groups/group.core.ts";
import {
  type Account,
  type EntryIdentity,
  idAttributes,
  isEntryOf,
  knownIdentity,
} from "../users/entry-identity.core.ts";
import { type Connection, resultCodes, type Search } from "./connection.ts";
import {
  type DirectoryUser,
  type Entry,
  identityOf,
  textsOf,
  userAttributes,
  userOf,
} from "./entry.core.ts";
import { both, either, equals, hasMember, hasMemberDn, parseFilter, present } from "./filters.ts";
import {
  domainOf,
  expandedGroupsMax,
  levelsMax,
  primaryGroupAttributes,
  primaryGroupSid,
  withAncestors,
} from "./nested-groups.ts";
import {
  DirectoryError,
  isInScope,
  type LdapSettings,
  SearchAccountError,
  SettingsError,
} from "./settings.core.ts";

export interface DirectoryGroup {
  readonly dn: string;
  readonly name: string;
}

export interface Member extends DirectoryUser {
  readonly groups: readonly DirectoryGroup[];
  readonly isAdmin: boolean;
  readonly directory: readonly EntryIdentity[];
}

/** The most users or groups that a search returns. */
export const entriesMax = 1000;
/**
 * The group lookups in flight on one connection; `parallel` is for `ldap_group_attach_parallel`. OpenLDAP
 * closes an anonymous connection with more than 100 pending requests, and any other with 1,000.
 */
const lookupsAtOnce = { anonymous: 64, usual: 256, parallel: 512 } as const;

/** The most values of an entry's membership attribute that are read, within the groups' base or not. */
const listedGroupsMax = 50_000;

const wrongCredentials: readonly (number | null)[] = [
  resultCodes.invalidCredentials,
  resultCodes.inappropriateAuthentication,
  resultCodes.constraintViolation,
];

/** With these results, a server refuses the user's password or account; others are its failures. */
const refusals = [...wrongCredentials, resultCodes.unwillingToPerform];

/** With these results, a server has not checked the password. */
const postponements: readonly (number | null)[] = [resultCodes.busy, resultCodes.unavailable];

export class Directory {
  readonly #env: Env;
  readonly #settings: LdapSettings;
  readonly #connection: Connection;
  readonly #userFilter: Filter;
  readonly #groupFilter: Filter;
  /** Many lookups are sent at a time, so that a distant server costs few round trips. */
  readonly #lookups: Semaphore;
  /** True once a user's password has been sent, after which a failure still counts as a guess. */
  hasSentPassword = false;
  /**
   * True if a user's password was sent and got no verdict. It must not go to another server, because a
   * wrong one would count twice towards a lockout.
   */
  mayHaveCountedGuess = false;

  constructor(env: Env, settings: LdapSettings, connection: Connection) {
    this.#env = env;
    this.#settings = settings;
    this.#connection = connection;
    this.#userFilter = parseFilter("ldap_filter", settings.filter);
    this.#groupFilter = parseFilter(
      "ldap_group_search_filter",
      settings.groups.filter || usualGroups,
    );
    const width = lookupsAtOnce[settings.groups.isParallel ? "parallel" : "usual"];
    this.#lookups = new Semaphore(settings.searchDn === "" ? lookupsAtOnce.anonymous : width);
  }

  /** Without a search DN, the bind is anonymous. */
  async bindSearchAccount(): Promise<void> {
    const { searchDn, searchPassword } = this.#settings;
    try {
      await this.#connection.bind(searchDn, searchDn === "" ? "" : searchPassword);
    } catch (error) {
      if (!(error instanceof DirectoryError && wrongCredentials.includes(error.resultCode)))
        throw error;
      throw new SearchAccountError(error.message, error.resultCode);
    }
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
      const code = error instanceof DirectoryError ? error.resultCode : null;
      if (refusals.includes(code)) return null;
      this.mayHaveCountedGuess = !postponements.includes(code);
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
    if (groups.includesPrimary) attributes.push(...primaryGroupAttributes);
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
    return this.#first({ base: dn, scope: "base", filter, attributes });
  }

  async #first(search: Omit<Search, "entriesMax">): Promise<Entry | null> {
    try {
      return (await this.#connection.search({ ...search, entriesMax: 1 }))[0] ?? null;
    } catch (error) {
      const code = error instanceof DirectoryError ? error.resultCode : null;
      if (code === resultCodes.noSuchObject || code === resultCodes.referral) return null;
      throw error;
    }
  }

  async #withGroups({ entry, user }: Found): Promise<Member> {
    const { membershipAttribute, adminDn, isNested } = this.#settings.groups;
    const primary = await this.#primaryGroup(entry);
    const isListed = membershipAttribute !== "";
    const searched = isListed ? [] : await this.#searchGroups(hasMember(user), reportedGroupsMax);
    const own = isListed
      ? await this.#allValues(entry, membershipAttribute)
      : await this.#groupsWith(hasMember(user), isNested ? reportedGroupsMax : 0);
    const direct = [...primary, ...own];
    const dns = isNested ? await this.#withAncestors(user, direct) : direct;
    const known = new Set(searched.map(({ dn }) => normalizeDn(dn)));
    const read = await this.#findGroups(
      isListed ? dns : dns.filter((dn) => !known.has(normalizeDn(dn))),
    );
    const isAdmin = dns.some((dn) => isSameDn(dn, adminDn));
    return { ...user, groups: [...searched, ...read], isAdmin, directory: await this.#identify() };
  }

  /** Reads the identifiers of the domain and of the users' base. A server may refuse to show either. */
  async #identify(): Promise<EntryIdentity[]> {
    const { baseDn } = this.#settings;
    const found: EntryIdentity[] = [];
    for (const dn of new Set([domainOf(baseDn) ?? baseDn, baseDn])) {
      try {
        const entry = await this.#read(dn, present("objectClass"), idAttributes);
        if (entry !== null) found.push(identityOf(entry));
      } catch (error) {
        const code = error instanceof DirectoryError ? error.resultCode : null;
        if (code === null || postponements.includes(code)) throw error;
      }
    }
    return found.filter(({ ids }) => Object.keys(ids).length > 0);
  }

  /**
   * Active Directory lists the primary group in neither `memberOf` nor `member`. It is in the user's
   * domain, and often outside both bases.
   */
  async #primaryGroup(user: Entry): Promise<string[]> {
    const { includesPrimary, baseDn } = this.#settings.groups;
    const sid = includesPrimary ? primaryGroupSid(user) : null;
    if (sid === null) return [];
    const base = domainOf(user.dn) ?? baseDn;
    const filter = equals("objectSid", sid);
    const group = await this.#first({ base, scope: "sub", filter, attributes: ["cn"] });
    if (group !== null) return [group.dn];
    this.#env.log.warn("LDAP primary group not found; let the search account read it", {
      user: user.dn,
      base,
    });
    return [];
  }

  /** A chain may lead through groups outside the groups' base and filter, which give no role themselves. */
  async #withAncestors(user: DirectoryUser, own: readonly string[]): Promise<readonly string[]> {
    const { dns, isTruncated } = await withAncestors(own, (dn) =>
      this.#lookups.run(1, () => this.#parentsOf(dn)),
    );
    if (isTruncated) {
      this.#env.log.warn("LDAP nested groups reach a limit; groups beyond it give no role", {
        user: user.dn,
        levelsMax,
        expandedGroupsMax,
      });
    }
    return dns;
  }

  async #parentsOf(dn: string): Promise<string[]> {
    const { membershipAttribute } = this.#settings.groups;
    if (membershipAttribute === "") return this.#groupsWith(hasMemberDn(dn), "all");
    const entry = await this.#read(dn, present("objectClass"), [membershipAttribute]);
    return entry === null ? [] : this.#allValues(entry, membershipAttribute);
  }

  /**
   * Returns the DNs of the administrators' group if it matches, and of up to `limit` groups that do anywhere
   * below the groups' base.
   */
  async #groupsWith(member: Filter, limit: Search["entriesMax"]): Promise<string[]> {
    const { baseDn: base, adminDn } = this.#settings.groups;
    const admins = adminDn === "" ? null : await this.#read(adminDn, member, ["cn"]);
    const filter = both(either(this.#groupFilter, usualGroupsFilter), member);
    const search = { base, scope: "sub", filter, attributes: ["cn"], entriesMax: limit } as const;
    const groups = limit === 0 ? [] : await this.#connection.search(search);
    return [...(admins === null ? [] : [adminDn]), ...groups.map(({ dn }) => dn)];
  }

  /** Active Directory returns a long list in ranges, usually of 1,500 values. */
  async #allValues(entry: Entry, attribute: string): Promise<string[]> {
    const values: string[] = [];
    for (let part = entry, start = 0; ;) {
      values.push(...textsOf(part, attribute).slice(0, listedGroupsMax));
      const next = part.nextRanges?.get(attribute.toLowerCase()) ?? 0;
      if (next <= start || next >= listedGroupsMax) return values;
      start = next;
      const range = `${attribute};range=${start}-*`;
      const rest = await this.#read(entry.dn, present("objectClass"), [range]);
      if (rest === null) {
        throw new DirectoryError(
          `cannot read ${range} of "${entry.dn}": the entry has disappeared`,
        );
      }
      part = rest;
    }
  }

  async #findGroups(dns: readonly string[]): Promise<DirectoryGroup[]> {
    const { baseDn, scope } = this.#settings.groups;
    const wanted = dns.filter((dn) => isInScope(dn, baseDn, scope)).slice(0, reportedGroupsMax);
    const lookups = wanted.map((dn) => this.#lookups.run(1, () => this.#readGroup(dn)));
    return (await Promise.all(lookups)).filter((group) => group !== null);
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
const usualGroupsFilter = parseFilter("ldap_group_search_filter", usualGroups);
