import { deepEqual, equal, ok } from "node:assert/strict";
import { check } from "../../management/testing/api-world.ts";
import { type Connection, entryOf } from "./connection.ts";
import { Directory } from "./directory.ts";
import { settingsOf } from "./settings.core.ts";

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
});
