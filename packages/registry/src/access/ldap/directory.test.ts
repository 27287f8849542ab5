import { deepEqual, equal, ok, rejects } from "node:assert/strict";
import test from "node:test";
import { AndFilter, EqualityFilter, type Filter, OrFilter } from "ldapts";
import { isSameDn } from "../../base/core/distinguished-name.ts";
import { type Api, check } from "../api/testing/api-world.ts";
import { type Connection, entryOf } from "./connection.ts";
import { Directory } from "./directory.ts";
import { expandedGroupsMax, levelsMax, withAncestors } from "./nested-groups.ts";
import { DirectoryError, isInScope, settingsOf } from "./settings.core.ts";

const base = "dc=example,dc=org";
const userDn = `cn=ann,${base}`;
const rangeSize = 1_500;
const groupDns = Array.from({ length: 3_200 }, (_, index) => `cn=team${index},${base}`);

/** Returns `memberOf` in ranges, as Active Directory does. */
function userEntry(attributes: readonly string[]) {
  const start = Number(/;range=(\d+)-\*$/.exec(attributes.join())?.[1] ?? 0);
  const last = start + rangeSize >= groupDns.length ? "*" : start + rangeSize - 1;
  const part = groupDns.slice(start, start + rangeSize);
  return entryOf({
    dn: userDn,
    cn: "ann",
    memberOf: [],
    [`memberOf;range=${start}-${last}`]: part,
  });
}

check("thousands of groups are read in ranges and many at a time", async ({ env, auth }) => {
  const counts = { pending: 0, pendingMax: 0 };
  const connection: Connection = {
    bind: async () => {},
    async search({ base: dn, attributes }) {
      counts.pending += 1;
      counts.pendingMax = Math.max(counts.pendingMax, counts.pending);
      await Promise.resolve();
      counts.pending -= 1;
      return [dn === base || dn === userDn ? userEntry(attributes) : entryOf({ dn })];
    },
  };
  const configuration = {
    ...(await auth.configuration()),
    ldap_url: "ldap://127.0.0.1",
    ldap_base_dn: base,
    ldap_group_admin_dn: groupDns.at(-1) ?? "",
  };
  const ann = await new Directory(env, settingsOf(configuration, ""), connection).findByName("ann");
  deepEqual(
    ann?.groups.map(({ dn }) => dn),
    groupDns,
  );
  equal(ann?.isAdmin, true);
  ok(counts.pendingMax > 50 && counts.pendingMax < 100, JSON.stringify(counts));

  const mistyped = settingsOf({ ...configuration, ldap_group_admin_dn: "Domain Admins" }, "");
  equal((await new Directory(env, mistyped, connection).findByName("ann"))?.isAdmin, false);
});

const sid = (id: number) =>
  Buffer.from([1, 2, 0, 0, 0, 0, 0, 5, 21, 0, 0, 0, id % 256, id >> 8, 0, 0]);
const role = (name: string) => `cn=${name},ou=roles,${base}`;
const team = `cn=Web\\, EU,ou=teams,${base}`;
const everyone = `cn=Domain Users,cn=Users,${base}`;
const admins = `cn=admins,ou=other,${base}`;

/** Each group with its parents. The first three form a cycle, in which the team is written differently. */
const parents: Readonly<Record<string, readonly string[]>> = {
  [role("inner")]: [team, "cn=gone,dc=elsewhere"],
  [team]: [role("outer")],
  [role("outer")]: [role("inner"), "CN=web\\2c eu, OU=Teams, DC=Example, DC=org", admins],
  [admins]: [],
  [everyone]: [role("staff")],
  [role("staff")]: [],
  [role("unrelated")]: [role("outer")],
};
const memberships = Object.entries({ ...parents, [userDn]: [role("inner")] });
const entries = memberships.map(([dn, memberOf]) => ({
  dn,
  memberOf: [...memberOf],
  member: memberships.flatMap(([child, of]) =>
    of.some((each) => isSameDn(each, dn)) ? child : [],
  ),
  objectClass: dn === userDn ? "person" : "group",
  objectSid: sid(dn === everyone ? 513 : 1_000),
  ...(dn === userDn && { cn: "ann", primaryGroupID: "513" }),
}));

function matches(entry: Readonly<Record<string, unknown>>, filter: Filter): boolean {
  if (filter instanceof AndFilter) return filter.filters.every((each) => matches(entry, each));
  if (filter instanceof OrFilter) return filter.filters.some((each) => matches(entry, each));
  if (!(filter instanceof EqualityFilter)) return true;
  const wanted = Buffer.from(filter.value);
  const values = [entry[filter.attribute] ?? []].flat() as (string | Buffer)[];
  return values.some((value) => wanted.equals(Buffer.from(value)));
}

/** Returns ann's groups and whether she is an administrator. The search with the number `failing` fails. */
async function lookUp({ env, auth }: Api, settings: object, failing = 0) {
  let searches = 0;
  const connection: Connection = {
    bind: async () => {},
    async search({ base: top, scope, filter }) {
      searches += 1;
      if (searches === failing) throw new DirectoryError("busy", 51);
      return entries
        .filter((entry) => isInScope(entry.dn, top, scope) && matches(entry, filter))
        .map(entryOf);
    },
  };
  const configuration = {
    ...(await auth.configuration()),
    ldap_url: "ldap://127.0.0.1",
    ldap_base_dn: userDn,
    ldap_group_base_dn: `ou=roles,${base}`,
    ldap_group_admin_dn: admins.toUpperCase(),
    ...settings,
  };
  const ann = await new Directory(env, settingsOf(configuration, ""), connection).findByName("ann");
  return { dns: ann?.groups.map(({ dn }) => dn).sort(), isAdmin: ann?.isAdmin, searches };
}

check(
  "nested and primary groups count only if turned on, and only if every search works",
  async (api) => {
    const nested = { ldap_nested_groups: true };
    const primary = { ldap_primary_group: true };
    const searched = { ldap_group_membership_attribute: "none", ldap_group_base_dn: base };
    const [inner, outer, staff] = ["inner", "outer", "staff"].map(role);
    const cases = [
      [{}, [inner], false],
      [nested, [inner, outer], true],
      [primary, [inner], false],
      [{ ...primary, ldap_group_base_dn: base }, [inner, everyone], false],
      [{ ...nested, ...primary }, [inner, outer, staff], true],
      [searched, [inner], false],
      [{ ...searched, ...nested, ...primary }, [inner, team, outer, admins, everyone, staff], true],
    ] as const;
    for (const [settings, dns, isAdmin] of cases) {
      const { searches, ...found } = await lookUp(api, settings);
      deepEqual(found, { dns: dns.toSorted(), isAdmin }, JSON.stringify(settings));
      for (let failing = 1; failing <= searches; failing += 1) {
        await rejects(lookUp(api, settings, failing), DirectoryError);
      }
    }
  },
);

test("the walk stops at its depth and at its number of groups, and keeps the user's own", async () => {
  const chain = await withAncestors(["cn=1"], async (dn) => [`cn=${Number(dn.slice(3)) + 1}`]);
  deepEqual([chain.dns.at(-1), chain.isTruncated], [`cn=${levelsMax}`, true]);
  const wide = await withAncestors(groupDns, async (dn) => [`cn=parent,${dn}`]);
  deepEqual(wide.dns.slice(0, groupDns.length), groupDns);
  deepEqual([wide.dns.length, wide.isTruncated], [groupDns.length + expandedGroupsMax, true]);
});
