// Sends every route of both APIs without a login, to a closed registry and to an internal project.

import { deepEqual, doesNotMatch, equal, match, ok } from "node:assert/strict";
import test from "node:test";
import { loginRequiredHeader, ollamaDownloadQuery } from "@sampan/oci/model";
import { changeConfiguration } from "../../base/settings/system/configuration.store.ts";
import { admin } from "./testing/api-world.ts";
import { type MatrixWorld, makeRobot, makeTargets, withRegistry } from "./testing/matrix-world.ts";
import { callers, readMatrix } from "./testing/permission-matrix.ts";
import { requestFor } from "./testing/sample-requests.ts";

/** Add an operation only if it serves no content and no names. */
const openToVisitors = [
  "getCert",
  "getHealth",
  "getPing",
  "getSystemInfo",
  "sampanAnswerChallenge",
  "sampanApiVersion",
  "sampanCreateAuthenticatorKey",
  "sampanDisableSecondFactor",
  "sampanEnableSecondFactor",
  "sampanGetConnection",
  "sampanGetOpenApi",
  "sampanGetToken",
  "sampanLogin",
  "sampanLoginForAccessToken",
  "sampanLogout",
  "sampanOidcCallback",
  "sampanOidcLogin",
  "sampanOidcLogout",
  "sampanOidcOnboard",
  "sampanPostToken",
  "sampanReplaceRecoveryCodes",
  "sampanUserExists",
];

const get = (path: string) => ({ method: "GET", path, body: null });
const tags = get("/v2/library/app/tags/list");

/** The matrix has a row for every route, which permission-matrix.test.ts checks. */
async function everyRequest(world: MatrixWorld) {
  const targets = await makeTargets(world, world.library);
  return readMatrix().map((row) => {
    const request = requestFor(row.name, targets);
    ok(request !== null);
    return { row, request };
  });
}

async function tokenOf(world: MatrixWorld, login: string | null): Promise<string> {
  const scopes = "scope=repository:library/app:pull&scope=registry:catalog:*";
  const { text } = await world.send(get(`/service/token?${scopes}`), login);
  return `Bearer ${JSON.parse(text).token}`;
}

/** Changes the setting as another registry on the same store would. */
async function setAnonymousAccess(world: MatrixWorld, isOn: boolean): Promise<void> {
  await changeConfiguration(world.store, {
    change: { anonymous_access: isOn },
    actor: "admin",
    nowMs: 0,
  });
  world.pass(2_000);
}

test("without anonymous access, no route serves content or names to a visitor", () =>
  withRegistry(async (world) => {
    const earlier = await tokenOf(world, null);
    equal((await world.send(tags, earlier)).status, 200);
    await setAnonymousAccess(world, false);
    const served = new Set<string>();
    for (const { row, request } of await everyRequest(world)) {
      for (const login of [null, earlier]) {
        const { status, text } = await world.send(request, login);
        const isVersionCheck = request.path === "/v2/" && login !== null;
        if (status !== 401 && !isVersionCheck) served.add(row.name);
        if (!request.path.includes("library")) doesNotMatch(text, /library/, row.name);
      }
    }
    deepEqual([...served].sort(), openToVisitors);

    const later = await tokenOf(world, null);
    doesNotMatch(Buffer.from(later.split(".")[1] ?? "", "base64url").toString(), /library/);
    for (const path of [tags.path, "/v2/none/app/tags/list", "/v2/app/manifests/v1?ns=docker.io"]) {
      const { headers, text } = await world.send(get(path), later);
      equal(headers.get(loginRequiredHeader), "true");
      match(text, /anonymous access is off/);
    }
    // Ollama downloads blobs without a token, and gets no challenge first.
    const blob = `/v2/library/app/blobs/sha256:${"0".repeat(64)}?${ollamaDownloadQuery}`;
    equal((await world.send(get(blob), null)).status, 401);
    const robot = await makeRobot(world, ["label:list"]);
    equal((await world.send(tags, await tokenOf(world, robot))).status, 200);
    await setAnonymousAccess(world, true);
    equal((await world.send(tags, earlier)).status, 200);
  }));

test("on every route, an internal project is private for visitors and public for accounts", () =>
  withRegistry(async (world) => {
    const earlier = await tokenOf(world, null);
    const { authorization: user } = await world.addUser("user");
    const body = JSON.stringify({ metadata: { internal: "true" } });
    await world.send({ method: "PUT", path: "/api/v2.0/projects/library", body }, admin);
    for (const { row, request } of await everyRequest(world)) {
      if (row.public === null) continue;
      equal(await world.ask(request, null), row.private[callers.indexOf("anonymous")], row.name);
      equal(await world.ask(request, user), row.public[callers.indexOf("user")], row.name);
    }
    for (const path of ["projects", "projects?q=internal=true", "repositories", "search?q=lib"]) {
      doesNotMatch((await world.send(get(`/api/v2.0/${path}`), null)).text, /library/);
      match((await world.send(get(`/api/v2.0/${path}`), user)).text, /library/);
    }
    const token = await tokenOf(world, user);
    doesNotMatch((await world.send(get("/v2/_catalog"), earlier)).text, /library/);
    match((await world.send(get("/v2/_catalog"), token)).text, /library/);
    equal((await world.send(tags, earlier)).status, 401);
    equal((await world.send(tags, token)).status, 200);
  }));
