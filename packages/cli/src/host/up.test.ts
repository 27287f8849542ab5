// `sampan up` end to end: first start, admin verbs, shutdown and password reset.

import { deepEqual, equal, match, ok, rejects } from "node:assert/strict";
import { readdir, writeFile } from "node:fs/promises";
import { request as httpRequest, type IncomingMessage } from "node:http";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { createDirectory, password, run, up } from "../testing/running-server.ts";

test("the first start prints a password once, and never into the log", async (context) => {
  const data = join(await createDirectory(context), "data");
  const first = await up(context, data);
  const [, generated = ""] = /│\s+(\S{16,})\s+│/.exec(first.terminal.output()) ?? [];
  ok(generated.length >= 16, first.terminal.output());
  ok(!first.terminal.logs().includes(generated), "the password is in the log");

  const environment = { SAMPAN_URL: first.url, SAMPAN_PASSWORD: generated };
  equal((await run(["project", "create", "team-a"], { environment })).code, 0);
  equal(await first.stop(), 0);

  const second = await up(context, data);
  ok(!second.terminal.output().includes("│"), "a later start prints a password");
  const listed = await run(["project", "list", "--json"], {
    environment: { SAMPAN_URL: second.url, SAMPAN_PASSWORD: generated },
  });
  deepEqual(
    JSON.parse(listed.out).map((project: { name: string }) => project.name),
    ["library", "team-a"],
  );
});

test("a given password is used and not printed", async (context) => {
  const data = join(await createDirectory(context), "data");
  const server = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password });
  ok(!server.terminal.output().includes(password));
  ok(!server.terminal.logs().includes(password));
  const environment = { SAMPAN_URL: server.url };
  const create = ["project", "create", "team-b", "--public", "--password-stdin"];
  const made = await run(create, { environment, input: `${password}\n` });
  match(made.out, /^created public project team-b\npush to 127\.0\.0\.1:\d+\/team-b\/IMAGE:TAG\n$/);
  const listed = await run(["project", "list"], { environment });
  match(listed.out, /^NAME +ACCESS +REPOSITORIES +CREATED\nlibrary +public .*\nteam-b +public /);
});

test("wrong credentials, taken names and bad names end in one line", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { url } = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password });
  const create = async (name: string, environment: Readonly<Record<string, string>>) => {
    const argv = ["project", "create", name];
    const { code, err } = await run(argv, { environment: { SAMPAN_URL: url, ...environment } });
    equal(code, 1);
    match(err, /^sampan: [^\n]+\n$/);
    return err;
  };
  const wrong = { SAMPAN_PASSWORD: "not-the-password" };
  match(await create("team-a", wrong), /wrong user or password for admin at http/);
  match(await create("team-a", {}), /requires authentication; log in with: sampan login http/);
  const right = { SAMPAN_PASSWORD: password };
  match(await create("library", right), /library already exists \(409 from http/);
  match(await create("Not_A_Name!", right), /a project name must .* \(400 from http/);
});

test("status reports a ready server and an unreachable one", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { url, stop } = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password });
  const ready = await run(["status", "--url", url], {});
  equal(ready.code, 0);
  equal(
    ready.out,
    `${url} is ready\n  version   log in to see it\n  auth      password\n  user      anonymous\n`,
  );
  const environment = { SAMPAN_PASSWORD: password };
  const known = await run(["status", "--url", url], { environment });
  match(
    known.out,
    / {2}version {3}\d\S*\n {2}auth {6}password\n {2}user {6}admin\n {2}health .+\n$/,
  );
  const wrong = { environment: { SAMPAN_PASSWORD: "not-the-password" } };
  const refused = await run(["status", "--url", url], wrong);
  deepEqual([refused.code, refused.out], [1, ""]);
  equal(refused.err, `sampan: wrong user or password for admin at ${url}\n`);
  const { out } = await run(["status", "--url", url, "--json"], { environment });
  const { ready: isReady, auth, user } = JSON.parse(out);
  deepEqual([isReady, auth, user], [true, "password", "admin"]);
  match(JSON.parse(out).version, /^\d+\.\d+\.\d+/);
  await stop();
  const gone = await run(["status", "--url", url], {});
  equal(gone.code, 1);
  match(gone.err, /connection refused; start the server with sampan up/);
});

test("both ports say that it is ready; the admin port has metrics and a page", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { adminUrl, url } = await up(context, data, { SAMPAN_ADMIN_PASSWORD: password });
  for (const origin of [url, adminUrl]) {
    equal((await fetch(`${origin}/readyz`)).status, 200);
    equal((await fetch(`${origin}/healthz`)).status, 200);
    equal((await fetch(`${origin}/healthz?x`)).status, 200);
  }
  equal((await fetch(`${url}/metrics`)).status, 404);
  const metrics = await (await fetch(`${adminUrl}/metrics`)).text();
  for (const name of ["sampan_info", "sampan_data_free_bytes", "process_resident_memory_bytes"]) {
    match(metrics, new RegExp(`^${name}[ {]`, "m"));
  }
  const page = await (await fetch(`${adminUrl}/debug`)).text();
  match(page, /<td>ready<\/td>/);
  ok(!page.includes(password), "the page shows the password");
});

test("a second start on the same directory is refused and disturbs nothing", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { url } = await up(context, data);
  const environment = { SAMPAN_DATA: data, SAMPAN_LISTEN: "127.0.0.1:0" };
  const second = await run(["up"], { environment });
  equal(second.code, 1);
  match(second.err, /is in use by another sampan, process \d+ on .*; stop it first/);
  const reset = await run(["user", "reset-password", "admin"], { environment });
  equal(reset.code, 1);
  match(reset.err, /is in use by another sampan, process \d+ on /);
  equal((await fetch(`${url}/readyz`)).status, 200);
});

test("a port that is taken ends the start and leaves the directory free", async (context) => {
  const directory = await createDirectory(context);
  const { url } = await up(context, join(directory, "one"));
  const data = join(directory, "two");
  const environment = {
    SAMPAN_DATA: data,
    SAMPAN_LISTEN: new URL(url).host,
    SAMPAN_ADMIN_LISTEN: "off",
    SAMPAN_ADVISORY_FEED: "off",
  };
  const second = await run(["up"], { environment });
  equal(second.code, 1);
  match(second.err, /is in use by another program; stop that, or choose another with --listen\n$/);
  ok(!(await readdir(data)).includes("LOCK"));
  await up(context, data);
});

test("a newer data directory is refused with both versions", async (context) => {
  const data = join(await createDirectory(context), "data");
  await (await up(context, data)).stop();
  const format = { format: "sampan-data", version: 9, createdBy: "9.9.9" };
  await writeFile(join(data, "FORMAT"), JSON.stringify(format));
  const { code, err } = await run(["up"], { environment: { SAMPAN_DATA: data } });
  equal(code, 1);
  match(err, /has data format 9, but this version supports only up to 1; .*9\.9\.9/);
});

test("the password can be reset on the host, generated or given", async (context) => {
  const data = join(await createDirectory(context), "data");
  const environment = { SAMPAN_DATA: data };
  const nothing = await run(["user", "reset-password", "admin"], { environment });
  match(nothing.err, /is not a Sampan data directory; specify one with --data/);
  await (await up(context, data, { SAMPAN_ADMIN_PASSWORD: password })).stop();

  const generated = await run(["user", "reset-password", "admin", "--json"], { environment });
  equal(generated.code, 0, generated.err);
  const { generatedPassword } = JSON.parse(generated.out);
  await checkLogin(context, data, { right: generatedPassword, wrong: password });

  const argv = ["user", "reset-password", "admin", "--password-stdin"];
  const given = await run(argv, { environment, input: "another-password\n" });
  equal(given.out, "reset the password of admin\n");
  await checkLogin(context, data, { right: "another-password", wrong: generatedPassword });

  match((await run(argv, { environment, input: "short" })).err, /shorter than 8 characters/);
  const unknown = await run(["user", "reset-password", "mallory"], { environment });
  match(unknown.err, /there is no user mallory/);
});

async function checkLogin(
  context: TestContext,
  data: string,
  passwords: { readonly right: string; readonly wrong: string },
): Promise<void> {
  const { stop, url } = await up(context, data);
  const status = async (word: string) => {
    const authorization = `Basic ${Buffer.from(`admin:${word}`).toString("base64")}`;
    return (await fetch(`${url}/v2/`, { headers: { authorization } })).status;
  };
  equal(await status(passwords.right), 200);
  equal(await status(passwords.wrong), 401);
  await stop();
}

test("shutdown finishes an upload in progress and rejects new connections", async (context) => {
  const data = join(await createDirectory(context), "data");
  const { stop, terminal, url } = await up(context, data, { SAMPAN_AUTH: "none" });
  const started = await fetch(`${url}/v2/library/app/blobs/uploads/`, { method: "POST" });
  const location = new URL(started.headers.get("location") ?? "", url);

  const body = Buffer.alloc(100 * 1024, 7);
  const upload = httpRequest(location, {
    method: "PATCH",
    headers: { "content-type": "application/octet-stream", "content-length": body.length },
  });
  const answered = new Promise<IncomingMessage>((resolve, reject) => {
    upload.on("response", resolve).on("error", reject);
  });
  await new Promise((resolve) => upload.write(body.subarray(0, 1000), resolve));
  const ended = stop();
  while (!terminal.logs().includes('"msg":"stopping"')) await new Promise(setImmediate);
  // The supernode stops first, so the registry's port closes a moment after that line.
  await rejects(async () => {
    for (let tries = 0; tries < 10_000; tries += 1) await (await fetch(`${url}/v2/`)).text();
  }, "new connections are still accepted");
  upload.end(body.subarray(1000));
  const response = await answered;
  equal(response.statusCode, 202);
  equal(response.headers["range"], `0-${body.length - 1}`);
  response.resume();
  equal(await ended, 0);
});
