// Signs in against a real OpenLDAP server: in the browser, with podman and through the API. The checks
// build on one another.

import { deepEqual, equal, match, rejects } from "node:assert/strict";
import { expectRefusal, run } from "../../harness/command.ts";
import type { Bench, Check, Client } from "../client.ts";
import { browserNeeds, launchBrowser, openTab } from "../portal/browser.ts";
import { button, link, textbox } from "../portal/fixture.ts";
import { containersEnvironment } from "../registry/containers-tools.ts";
import { podman } from "../registry/podman.ts";
import { administrator } from "../registry/registry-under-test.ts";
import { directoryChecks } from "./ldap-directories.ts";
import { groupDn, password, person, personDn } from "./ldap-entries.ts";
import { identityChecks } from "./ldap-identity.ts";
import { ldapServerNeeds } from "./ldap-server.ts";
import {
  addGroup,
  awaitStatus,
  type Caller,
  expectStatus,
  type Site,
  startSite,
  tokenOf,
} from "./ldap-site.ts";

export const ldap: Client = {
  name: "ldap",
  group: "logins",
  needs: [...ldapServerNeeds, ...browserNeeds, ...podman.needs],
  needsRoot: true,
  onlyWay: "http",
  mayBeMissing: true,
  prepare,
};

const me = "GET /users/current";
const project = "GET /projects/team-a";

async function prepare(bench: Bench): Promise<readonly Check[]> {
  const site = await startSite(bench);
  await site.configure();
  await addGroup(site, groupDn("developers"), "developer");
  await addGroup(site, groupDn("guests"), "guest");
  return [
    { name: "signs in and out in the browser", run: () => checkBrowser(site) },
    ...(await podmanChecks({ ...bench, registry: site.registry }, site)),
    ...accountChecks(site),
    ...removalChecks(site),
    ...directoryChecks(site),
    ...identityChecks(site),
    ...outageChecks(site),
  ];
}

async function checkBrowser(site: Site): Promise<void> {
  const browser = await launchBrowser();
  try {
    const { page, allowStatus, settle, problems } = await openTab(browser, site.url);
    const signIn = async (secret: string) => {
      await textbox(page, "Username").fill("alice");
      await page.getByLabel("Password", { exact: true }).fill(secret);
      await button(page, "Sign in").click();
    };
    await page.goto("/");
    await link(page.getByRole("banner"), "Sign in").click();
    allowStatus(401, /\/c\/login$/);
    await signIn("not her password");
    await page.getByText("Wrong username or password.").waitFor();
    await signIn(password);
    // Only her group is a member of this private project.
    await link(page, "team-a").waitFor();
    await settle();
    await button(page, "My account").click();
    await page.getByRole("menuitem", { name: "Sign out" }).click();
    await link(page.getByRole("banner"), "Sign in").waitFor();
    deepEqual(problems, []);
  } finally {
    await browser.close();
  }
}

async function podmanChecks(bench: Bench, site: Site): Promise<Check[]> {
  const environment = await containersEnvironment(bench);
  const { host } = site.registry;
  const image = `${host}/team-a/app:1`;
  const call = (...args: string[]) => run("podman", args, { environment });
  const refused = (says: RegExp, ...args: string[]) =>
    expectRefusal("podman", args, { environment, says });
  const login = (name: string, secret = password) => ["login", "-u", name, "-p", secret, host];
  const denied = /denied|unauthorized|invalid username/i;
  bench.atEnd(async () => void (await call("system", "reset", "--force")));
  const layout = await bench.images.small(bench.folder);
  return [
    {
      name: "lets podman push as a member of a developer group",
      async run() {
        await refused(denied, ...login("alice", "not her password"));
        await call(...login("alice"));
        const id = await call("pull", "--quiet", `oci:${layout.path}:${layout.tag}`);
        await call("push", id.trim(), image);
      },
    },
    {
      name: "lets podman pull but not push as a member of a guest group",
      async run() {
        await call(...login("bob"));
        await call("pull", "--quiet", image);
        await refused(denied, "push", image, `${host}/team-a/app:2`);
      },
    },
    {
      name: "refuses podman's pull after the user has left the group",
      async run() {
        await site.modify(groupDn("guests"), "delete", "member", personDn("bob"));
        const bob = site.as("bob");
        await awaitStatus(() => bob(project), 403);
        await refused(denied, "pull", "--quiet", image);
      },
    },
  ];
}

function accountChecks(site: Site): Check[] {
  const { admin, as } = site;
  return [
    {
      name: "creates an account from the entry, however the name is typed",
      async run() {
        const { json } = expectStatus(await as("DAVE")(me), 200);
        const profile = [json.username, json.realname, json.email];
        deepEqual(profile, ["dave", "dave Example", "dave@example.test"]);
        equal((await as("dave")(me)).json.user_id, json.user_id);
        expectStatus(await as("dave")(project), 403);
        equal(expectStatus(await as("nomail")(me), 200).json.email, "");
      },
    },
    {
      name: "refuses an empty password, which the server itself accepts",
      async run() {
        await site.directory.change((client) => client.bind(personDn("dave"), ""));
        for (const secret of ["", " ", "\0"]) expectStatus(await as("dave", secret)(me), 401);
      },
    },
    {
      name: "treats filter characters in a name as text, and refuses an ambiguous name",
      async run() {
        for (const name of ["*", "dav*", "dave)(uid=*", "dav\\65", "dave)", "twin"]) {
          expectStatus(await as(name)(me), 401);
        }
        equal(expectStatus(await as("st*r (x)")(me), 200).json.username, "st*r (x)");
        deepEqual((await admin("GET /ldap/users/search?username=d*")).json, []);
      },
    },
    {
      name: "never gives a directory user the local account with the same name or address",
      async run() {
        const local = { username: "local", realname: "Local", password: "Local-secret-1" };
        expectStatus(await admin("POST /users", { ...local, email: "frank@example.test" }), 201);
        for (const name of ["admin", "ADMIN", "local"]) expectStatus(await as(name)(me), 401);
        // The directory ignores the space, so this name reaches the entry `admin`.
        match(expectStatus(await as("admin ")(me), 401).text, /another account has this name/);
        const frank = expectStatus(await as("frank")(me), 200).json;
        deepEqual([frank.username, frank.email], ["frank", ""]);
        equal(expectStatus(await as("local", local.password)(me), 200).json.realname, "Local");
        const names = { ldap_uid_list: ["local", "frank", "nobody", "", "user1"] };
        const { json } = expectStatus(await admin("POST /ldap/users/import", names), 404);
        const errors = json.map(({ uid, error }: Record<string, string>) => `${uid}: ${error}`);
        match(errors.join("\n"), /^local: .*name.*\nnobody: unknown_user\n: empty_uid$/);
        equal((await admin("GET /users?q=username=user1")).json.length, 1);
      },
    },
    {
      name: "adds a user who has never signed in to a project",
      async run() {
        const member = { role_id: 3, member_user: { username: "user2" } };
        expectStatus(await admin("POST /projects/team-a/members", member), 201);
        expectStatus(await as("user2")(project), 200);
      },
    },
    {
      name: "answers the sampan ldap commands",
      async run() {
        match(await site.sampan("ldap", "ping"), /found users/);
        match(await site.sampan("ldap", "users", "alice"), /^alice +alice Example +alice@/m);
        equal(await site.sampan("ldap", "groups", "guests", "-q"), `${groupDn("guests")}\n`);
        await rejects(site.sampan("ldap", "import", "user3", "nobody"), /cannot import nobody/);
      },
    },
  ];
}

function removalChecks(site: Site): Check[] {
  const { as, directory } = site;
  return [
    {
      name: "makes members of the administrator group administrators while they are in it",
      async run() {
        const carol = as("carol");
        expectStatus(await carol("GET /configurations"), 200);
        expectStatus(await as("alice")("GET /configurations"), 403);
        await site.modify(groupDn("admins"), "delete", "member", personDn("carol"));
        await awaitStatus(() => carol("GET /configurations"), 403);
      },
    },
    {
      name: "ends the password and token of a deleted user, and does not pass the account on",
      async run() {
        const token = await tokenOf(site, "dave");
        expectStatus(await token(me), 200);
        await directory.change((client) => client.del(personDn("dave")));
        await awaitStatus(() => token(me), 401);
        const dave = as("dave");
        await awaitStatus(() => dave(me), 401);
        const another = person("dave", { userPassword: "other" }) as Record<string, string>;
        await directory.change((client) => client.add(personDn("dave"), another));
        const refusal = expectStatus(await as("dave", "other")(me), 401);
        match(refusal.text, /another account has this name/);
        expectStatus(await token(me), 401);
      },
    },
    {
      name: "keeps the account of an entry that is renamed",
      async run() {
        const { user_id: id } = (await as("nomail")(me)).json;
        await directory.change((client) => client.modifyDN(personDn("nomail"), "uid=renamed"));
        equal(expectStatus(await as("renamed")(me), 200).json.user_id, id);
      },
    },
  ];
}

function outageChecks(site: Site): Check[] {
  const { admin, as, directory } = site;
  const expectLocalLogin = async () => {
    const form = { principal: administrator.username, password: administrator.password };
    const body = new URLSearchParams(form);
    equal((await fetch(`${site.url}/c/login`, { method: "POST", body })).status, 200);
  };
  let token: Caller;
  return [
    {
      name: "signs the local administrator in while logins wait for a directory that hangs",
      async run() {
        await site.configure();
        token = await tokenOf(site, "alice");
        let answered = 0;
        let waiting: Promise<number>[] = [];
        await directory.whileHanging(async () => {
          waiting = Array.from({ length: 12 }, async (_, index) => {
            const { status } = await as(`user${10 + index}`)(me);
            answered += 1;
            return status;
          });
          const ping = await admin("POST /ldap/ping", { ldap_connection_timeout: 1 });
          match(ping.json.message, /did not respond/);
          await expectLocalLogin();
          equal(answered, 0);
        });
        deepEqual(new Set(await Promise.all(waiting)), new Set([200]));
      },
    },
    {
      name: "keeps confirmed users and the local administrator working while the directory is down",
      async run() {
        await directory.stop();
        expectStatus(await as("user30")(me), 503);
        match((await admin("POST /ldap/ping", {})).json.message, /connection refused/);
        await expectLocalLogin();
        expectStatus(await token(project), 200);
        await directory.start();
        expectStatus(await as("user30")(me), 200);
      },
    },
  ];
}
