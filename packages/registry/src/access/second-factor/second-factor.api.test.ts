import { deepEqual, equal, match, ok } from "node:assert/strict";
import { ok as done } from "@sampan/env";
import { TOTP } from "otpauth";
import { runTransaction } from "../../base/meta/outcome.ts";
import { decodeJson, encodeJson } from "../../base/meta/record-bytes.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { errorCodeHeader } from "../../base/schema/error-codes.ts";
import { resetPassword } from "../../operation/startup/first-start.ts";
import { type Answer, type Api, admin, check, type Given } from "../api/testing/api-world.ts";
import { createAuth } from "../auth/auth.ts";
import { adminPassword, basic } from "../auth/testing/auth-world.ts";
import { userRecords } from "../users/tables.store.ts";
import { findUser, putUser, type User } from "../users/users.store.ts";
import { createLazyRuleMatcher } from "../workload-identity/feature.ts";

const me = "GET /api/v2.0/users/current";

function post(api: Api, principal: string, path: string, more: object = {}): Promise<Answer> {
  const password = principal === "admin" ? adminPassword : `password of ${principal}`;
  return api.call(`POST /c/${path}`, {
    authorization: null,
    body: { principal, password, ...more },
  });
}

function sessionOf({ headers }: Answer): Given {
  const cookie = headers.get("set-cookie")?.split(";")[0] ?? "";
  const csrf = "x-harbor-csrf-token";
  return { authorization: null, headers: { cookie, [csrf]: headers.get(csrf) ?? "" } };
}

async function enrolled(api: Api, name: string) {
  const { secret } = (await post(api, name, "second-factor/key")).json;
  const nextCode = () => {
    api.pass(30_000);
    return new TOTP({ secret }).generate({ timestamp: api.env.clock.now() });
  };
  const firstCode = nextCode();
  const answer = await post(api, name, "second-factor/enable", { secret, code: firstCode });
  equal(answer.status, 200, answer.text);
  const logIn = async (code: string) => (await post(api, name, "login", { code })).status;
  return {
    secret,
    firstCode,
    nextCode,
    logIn,
    recovery: answer.json.recovery_codes,
    session: sessionOf(answer),
  };
}

check(
  "after enrolment the password opens nothing, nor do its sessions and registry tokens",
  async (api) => {
    const { env, store } = api;
    const ann = await api.addUser("ann");
    const other = createAuth(
      env,
      { store, matchRule: createLazyRuleMatcher(env) },
      { mode: "token" },
    );
    const session = sessionOf(await post(api, "ann", "login"));
    const bearer = `Bearer ${(await api.call("GET /service/token", ann)).json.token}`;
    const form = { grant_type: "password", username: "ann", password: "password of ann" };
    const onV2 = async (authorization: string) =>
      (await other.check({ authorization, clientAddress: null, origin: "" }, { type: "version" }))
        .ok
        ? 200
        : 401;
    const statuses = async () => {
      const answers = await Promise.all([
        api.call(me, ann),
        api.call(me, { authorization: basic("ann@example.com", form.password) }),
        api.call(me, session),
        api.call("GET /service/token", ann),
        api.call("POST /service/token", { authorization: null, body: form }),
        post(api, "ann", "login"),
      ]);
      return new Set([
        ...answers.map(({ status }) => status),
        await onV2(ann.authorization),
        await onV2(bearer),
      ]);
    };
    deepEqual(await statuses(), new Set([200]));

    const factor = await enrolled(api, "ann");
    deepEqual(await statuses(), new Set([401]));
    for (const path of ["token", "disable", "recovery-codes"]) {
      equal(
        (await post(api, "ann", `second-factor/${path}`, { token: { name: "a" } })).status,
        401,
      );
    }
    const again = { secret: factor.secret, code: factor.nextCode() };
    equal((await post(api, "ann", "second-factor/enable", again)).status, 409);
    equal((await post(api, "ann", "login", { ...again, password: "wrong" })).status, 401);
    equal(
      await onV2(`Bearer ${(await api.call("GET /service/token", factor.session)).json.token}`),
      200,
    );
  },
);

check("the record holds no usable secret, and its form of 0.6.0 is read", async (api) => {
  const { secret, recovery } = await enrolled(api, "admin");
  const bytes = await withSnapshot(api.store, (reader) => reader.get(userRecords.key("admin")));
  ok(bytes !== null);
  const record = decodeJson<User>(bytes, 1);
  for (const text of [secret, ...recovery]) ok(!JSON.stringify([record, api.lines]).includes(text));
  const passwordHash = `$scrypt$ln=6,r=8,p=1$AAAA$${"A".repeat(43)}`;
  const guarded = encodeJson(1, { ...record, passwordHash, guardedHash: record.passwordHash });
  deepEqual(userRecords.decode(guarded), userRecords.decode(bytes));
});

check("a code works once, also in concurrent logins", async (api) => {
  const { logIn, firstCode, nextCode, recovery, session } = await enrolled(api, "admin");
  equal(await logIn(firstCode), 401);
  for (const code of [nextCode(), recovery[0].toUpperCase()]) {
    deepEqual((await Promise.all([code, code, code].map(logIn))).sort(), [200, 401, 401]);
  }
  deepEqual((await api.call(me, session)).json.second_factor, { recovery_codes_left: 9 });
  const renewed = await post(api, "admin", "second-factor/recovery-codes", { code: nextCode() });
  deepEqual([await logIn(recovery[1]), await logIn(renewed.json.recovery_codes[1])], [401, 200]);
});

check("five wrong codes start a wait, which a recovery code ends", async (api) => {
  const { logIn, nextCode, recovery } = await enrolled(api, "admin");
  const code = nextCode();
  const guesses = await Promise.all(Array.from({ length: 7 }, () => logIn("wrong")));
  deepEqual(guesses.sort(), [401, 401, 401, 401, 401, 429, 429]);
  deepEqual([await logIn(code), await logIn(recovery[0]), await logIn(code)], [429, 200, 200]);
});

check("only a recovery code works if the key cannot be decrypted", async (api) => {
  const { logIn, nextCode, recovery } = await enrolled(api, "admin");
  await runTransaction(api.store, async (transaction) => {
    const user = await findUser(transaction, "admin");
    ok(user?.secondFactor);
    putUser(transaction, { ...user, secondFactor: { ...user.secondFactor, sealed: "damaged" } });
    return done(null);
  });
  match((await post(api, "admin", "login", { code: nextCode() })).text, /use a recovery code/);
  equal(await logIn(recovery[0]), 200);
});

check("a requirement leaves a password only the enrolment, even in read-only mode", async (api) => {
  const ann = await api.addUser("ann");
  const bob = await api.addUser("bob");
  const annsSession = sessionOf(await post(api, "ann", "login"));
  const set = (body: object, given?: Given) =>
    api.call("PUT /api/v2.0/configurations", { ...given, body });
  match((await set({ second_factor_required: "admins" })).text, /it would end this login/);
  const { session } = await enrolled(api, "admin");
  equal((await set({ second_factor_required: "admins" }, session)).status, 200);
  equal((await api.call(me, bob)).status, 200);
  await api.call(`PUT /api/v2.0/users/${bob.id}/sysadmin`, {
    ...session,
    body: { sysadmin_flag: true },
  });
  match((await api.call(me, bob)).text, /bob must set up a second factor/);

  equal((await api.call(me, annsSession)).status, 200);
  await set({ second_factor_required: "all", read_only: true }, session);
  for (const given of [ann, annsSession]) equal((await api.call(me, given)).status, 401);
  equal((await post(api, "ann", "login", { code: "123456" })).status, 401);
  const token = { name: "laptop" };
  equal((await post(api, "ann", "second-factor/token", { token })).status, 412);
  const code = (await enrolled(api, "ann")).nextCode();
  const { secret } = (await post(api, "ann", "second-factor/token", { token, code })).json;
  equal((await api.call(me, { authorization: basic("ann", secret) })).status, 200);
  equal((await post(api, "ann", "second-factor/disable", { password: secret })).status, 401);
});

check("a new password keeps the factor, and a reset removes it", async (api) => {
  const ann = await api.addUser("ann");
  const factor = await enrolled(api, "ann");
  const password = "Another-1";
  const body = { old_password: "password of ann", new_password: password };
  await api.call(`PUT /api/v2.0/users/${ann.id}/password`, { ...factor.session, body });
  const changed = { authorization: basic("ann", password) };
  match((await api.call(me, changed)).text, /ann has a second factor/);
  const session = sessionOf(await post(api, "ann", "login", { password, code: factor.nextCode() }));
  const reset = async (id: number, given?: Given) =>
    (await api.call(`DELETE /api/v2.0/users/${id}/second-factor`, given)).status;
  deepEqual([await reset(ann.id, session), await reset(ann.id)], [403, 200]);
  deepEqual(
    [(await api.call(me, session)).status, (await api.call(me, changed)).status],
    [401, 200],
  );

  equal(await reset(1, (await enrolled(api, "admin")).session), 403);
  await resetPassword(api.env, api.store, { user: "admin", password: adminPassword });
  equal((await api.call(me, { authorization: admin })).status, 200);
});

check(
  "a client that still sends the password is a finding until the user gets a token",
  async (api) => {
    const ann = await api.addUser("ann");
    const { nextCode } = await enrolled(api, "ann");
    const isReported = async () =>
      (await api.call("GET /api/v2.0/system/health?refresh=true")).text.includes("password alone");
    await post(api, "ann", "login");
    equal(await isReported(), false);
    api.pass(60_000);
    await api.call(me, ann);
    equal(await isReported(), true);
    await post(api, "ann", "second-factor/token", { code: nextCode(), token: { name: "backup" } });
    equal(await isReported(), false);
  },
);

check("a refused login has a code for its cause", async (api) => {
  const expect = ({ headers }: Answer, code: string) => equal(headers.get(errorCodeHeader), code);
  const ann = await api.addUser("ann");
  expect(await post(api, "ann", "login", { password: "wrong" }), "wrong-password");
  const id = (await api.call(me, ann)).json.user_id;
  const body = { old_password: "wrong", new_password: "Another password 1" };
  expect(
    await api.call(`PUT /api/v2.0/users/${id}/password`, { ...ann, body }),
    "wrong-old-password",
  );
  const headers = { "sec-fetch-site": "cross-site", origin: "https://other.test" };
  expect(await api.call("POST /c/login", { authorization: null, headers, body: {} }), "cross-site");
  const { firstCode, secret } = await enrolled(api, "ann");
  expect(await post(api, "ann", "login"), "second-factor-code");
  expect(await post(api, "ann", "login", { code: firstCode }), "wrong-code");
  api.pass(3_600_000);
  expect(
    await post(api, "admin", "second-factor/enable", { secret, code: firstCode }),
    "wrong-code",
  );
});
