// Logins at servers that do not authenticate in the way that the URL requires.

import assert from "node:assert/strict";
import { once } from "node:events";
import { writeFile } from "node:fs/promises";
import { type AddressInfo, createServer } from "node:net";
import { type TestContext, test } from "node:test";
import { commit } from "../txn/conformance/text.ts";
import { startPostgres } from "./testing/server.ts";
import { openForTest, skip } from "./testing/stores.ts";

function request(code: number, rest = ""): Buffer {
  const message = Buffer.from(`R${"\0".repeat(8)}${rest}`);
  message.writeInt32BE(message.length - 1, 1);
  message.writeInt32BE(code, 5);
  return message;
}

const welcome = Buffer.concat([request(0), Buffer.from("Z\0\0\0\x05I")]);
const askForText = request(3);
const askForScram = request(10, "SCRAM-SHA-256\0\0");

/** Answers each message with the next reply. `received` resolves when the client has left. */
async function scriptedServer(t: TestContext, replies: Buffer[]) {
  const server = createServer();
  const received = once(server, "connection").then(async ([socket]) => {
    let text = "";
    socket.on("error", () => undefined);
    socket.on("data", (bytes: Buffer) => {
      text += bytes;
      socket.write(replies.shift() ?? "");
    });
    await new Promise((resolve) => socket.on("close", resolve));
    return text;
  });
  await once(server.listen(0, "127.0.0.1"), "listening");
  t.after(() => server.close());
  const { port } = server.address() as AddressInfo;
  return { url: `postgres://u:hunter2@127.0.0.1:${port}/d?sslmode=disable`, received };
}

test("a server that avoids the required authentication gets no password and no query", async (t) => {
  const cases: [string, Buffer[], RegExp][] = [
    ["channel_binding=require", [welcome], /did not offer it/],
    ["channel_binding=require", [askForText, welcome], /did not offer it/],
    ["channel_binding=require", [askForScram, welcome], /did not offer it/],
    ["require_auth=scram-sha-256", [welcome], /method is none/],
    ["require_auth=!password", [askForText, welcome], /method is password/],
    ["require_auth=scram-sha-256", [askForScram, welcome], /did not prove/],
    ["require_auth=scram-sha-256", [askForScram, askForText, welcome], /twice/],
  ];
  for (const [parameter, replies, message] of cases) {
    const { url, received } = await scriptedServer(t, replies);
    const opening = openForTest(t, { url: `${url}&${parameter}` });
    await assert.rejects(opening, { code: "denied", message });
    assert.doesNotMatch(await received, /hunter2|SELECT/);
  }
});

test("channel binding needs a server with both TLS and SCRAM", { skip }, async (t) => {
  const server = await startPostgres({ tls: true, password: "hunter2" });
  t.after(() => server.close());
  const url = `${await server.createDatabase()}?channel_binding=require`;
  for (const more of ["", "&sslmode=allow", "&sslmode=require&require_auth=scram-sha-256"]) {
    await commit(await openForTest(t, { url: url + more }), "a=1");
  }
  const [row] = await server.query("SHOW hba_file");
  await writeFile(String(row?.["hba_file"]), "hostssl all all 127.0.0.1/32 password\n");
  await server.restart();
  await assert.rejects(openForTest(t, { url }), { code: "denied", message: /did not offer it/ });
  await openForTest(t, { url: url.replace("=require", "=prefer") });
});
