import { deepEqual, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { scriptedApi } from "../testing/scripted-api.ts";

test("a failed LDAP ping exits with the server's explanation", async (context) => {
  const failure = { success: false, message: "cannot bind: invalid credentials" };
  const sampan = await scriptedApi(context, { "POST /ldap/ping": failure });
  const { code, err } = await sampan(["ldap", "ping"]);
  equal(code, 1);
  match(err, /cannot bind: invalid credentials/);
});

test("a partial LDAP import reports both the imported and the failed users", async (context) => {
  const body = JSON.stringify([{ uid: "bob", error: "unknown_user" }]);
  const sampan = await scriptedApi(context, { "POST /ldap/users/import": { status: 404, body } });
  const { code, out, err, asked } = await sampan(["ldap", "import", "ann", "bob", "ann"]);
  deepEqual(asked, ['POST /ldap/users/import {"ldap_uid_list":["ann","bob"]}']);
  deepEqual([code, out], [1, "imported user ann\n"]);
  match(err, /cannot import bob: the directory does not have/);
});

test("a search for LDAP groups takes a name or a DN, but not both", async (context) => {
  const group = { group_name: "dev", ldap_group_dn: "cn=dev,dc=x" };
  const sampan = await scriptedApi(context, { "GET /ldap/groups/search?groupname=dev": [group] });
  equal((await sampan(["ldap", "groups", "dev", "-q"])).out, "cn=dev,dc=x\n");
  equal((await sampan(["ldap", "groups", "dev", "--dn", "cn=dev,dc=x"])).code, 2);
});

test("an empty LDAP search names the settings to check", async (context) => {
  const sampan = await scriptedApi(context, { "GET /ldap/users/search?username=ann": [] });
  match((await sampan(["ldap", "users", "ann"])).err, /no LDAP user matches; check ldap_uid/);
});
