import { deepEqual, doesNotMatch, equal, match } from "node:assert/strict";
import { test } from "node:test";
import { freeAddress } from "@sampan/env/testing/ports";
import { startAdminSession } from "../testing/admin-session.ts";
import { createDirectory, password, run } from "../testing/running-server.ts";
import { type Scripted, startScriptedServer } from "../testing/scripted-server.ts";

test("doctor finds no error in a new registry, and lists mutes until they end", async (context) => {
  const { sampan, url } = await startAdminSession(context);
  await sampan("doctor", / in \d+ checks?\n/);
  await sampan("doctor mute check-failed x --for 2h --reason planned --json", /"seconds": 7200/);
  await sampan("doctor", /Muted by admin until \S+: check-failed x \(planned\)/);
  const environment = { SAMPAN_URL: url, SAMPAN_PASSWORD: password };
  const mistyped = "doctor mute check-failed y --for 1h --reason x".split(" ");
  match((await run(mistyped, { environment })).err, /check-failed has no finding for "y" now/);
  await sampan("doctor unmute check-failed", /^unmuted check-failed\n$/);
  deepEqual(JSON.parse(await sampan("doctor --json")).mutes, []);
  await sampan("doctor unmute check-failed", /no such mute/, { code: 1 });
  await sampan("doctor mute disk --for 2h --reason x", /unknown check "disk"/, { code: 1 });
  await sampan("doctor mute check-failed --for 400d --reason x", /out of range/, { code: 2 });
});

test("a wrong external URL is named, gets no credentials, and does not stop a login", async (context) => {
  let response: Scripted = { status: 404, body: "" };
  const other = await startScriptedServer(context, () => response);
  const { sampan, url } = await startAdminSession(context, {
    SAMPAN_LISTEN: await freeAddress(),
    SAMPAN_EXTERNAL_URL: other.url,
  });
  const environment = { HOME: await createDirectory(context), SAMPAN_PASSWORD: password };
  const login = await run(["login", url, "-u", "admin"], { environment });
  equal(login.code, 0, login.err);
  match(login.err, /warning: .* returns 404 and no token.*--external-url/);

  response = { status: 200, body: '{"token":"of-another-registry"}' };
  match(await sampan("doctor", /1 error/, { code: 1 }), /external-url.*\n.*this registry rejects/);
  await sampan("doctor mute external-url --for 1h --reason moving");
  await sampan("doctor", /muted error external-url/);

  response = { status: 307, body: "", headers: { location: `${url}/service/token` } };
  const anonymous = await run(["doctor", "--url", url], {});
  equal(anonymous.code, 0);
  match(anonymous.out, /no findings.*Not checked: .*log in as an administrator/s);
  deepEqual(
    other.asked.map(({ headers }) => headers.authorization),
    Array(4).fill(undefined),
  );

  const wrong = { code: 1, environment: { SAMPAN_PASSWORD: "not-the-password" } };
  match(await sampan("doctor", /1 error/, wrong), /ERROR login-rejected/);
});

test("doctor names an outage without a login", async (context) => {
  for (const [status, phase, store, expected] of [
    [503, "waiting", "unhealthy", /ERROR database-unreachable/],
    [503, "waiting", "healthy", /ERROR blob-store-unreachable/],
    [200, "ready", "unhealthy", /ERROR store-not-ready/],
    [503, "starting", "", /ERROR server-not-ready.*\n.*"starting"/],
    [502, "Bad Gateway", "", /ERROR server-unreachable.*\n.*502/],
    [200, "<p>Maintenance</p>", "", /ERROR server-not-ready.*\n.*not a health report/],
  ] as const) {
    const { url } = await startScriptedServer(context, ({ path }) =>
      path === "/api/v2.0/health"
        ? { status: 200, body: JSON.stringify({ status: store }) }
        : { status, body: phase },
    );
    const { code, out } = await run(["doctor", "--url", url], {});
    equal(code, 1);
    match(out, expected);
  }
});

test("doctor names what keeps failing when it cannot log in", async (context) => {
  const { url } = await startScriptedServer(context, ({ path }) =>
    path.endsWith("/system/connection")
      ? { status: 200, body: '{"failing":["logins"]}' }
      : { status: 500, body: "" },
  );
  match((await run(["doctor", "--url", url], {})).out, /ERROR requests-failing.*logins/);
});

test("status names the findings that are not muted, and succeeds whatever they are", async (context) => {
  const findings = [
    { check: "disk-space", severity: "error" },
    { check: "backup-age", severity: "warning", mute: {} },
  ];
  let health: Scripted = { status: 200, body: JSON.stringify({ findings, mutes: [], checks: [] }) };
  const { url } = await startScriptedServer(context, ({ path }) =>
    path.endsWith("/health?refresh=true")
      ? health
      : { status: 200, body: '{"sampan_auth":"none"}' },
  );
  const status = async (): Promise<string> => {
    const { code, out } = await run(["status", "--url", url], {});
    equal(code, 0);
    return out;
  };
  match(await status(), /health +1 error, 1 muted finding \(disk-space\); run `sampan doctor`/);
  health = { status: 500, body: "" };
  match(await status(), /health +unknown/);
  health = { status: 404, body: "" };
  doesNotMatch(await status(), /health/);
});
