import assert from "node:assert/strict";
import { test } from "node:test";
import { freePort } from "@sampan/env/testing/ports";
import { waitFor } from "#harness/wait";
import { measureCommand, startServer } from "./process.ts";

test("a server that dies is reported, and one that is stopped is not", async () => {
  const crashes: Error[] = [];
  const start = async (name: string) => {
    const port = await freePort();
    const args = [
      "-e",
      `http.createServer((_, reply) => reply.end()).listen(${port}, "127.0.0.1")`,
    ];
    const url = `http://127.0.0.1:${port}`;
    return startServer({
      name,
      file: process.execPath,
      args,
      url,
      readyPath: "/",
      onCrash: (error) => crashes.push(error),
    });
  };
  await (await start("first")).stop();
  process.kill((await start("second")).pid, "SIGKILL");
  assert.match(
    (await waitFor("the crash", () => crashes[0])).message,
    /^second at .* exited with SIGKILL/,
  );
});

test("an abort kills a measured command", async () => {
  const ended = new AbortController();
  const usage = measureCommand(
    process.execPath,
    ["-e", "setInterval(() => {}, 1000)"],
    {},
    ended.signal,
  );
  ended.abort();
  await assert.rejects(usage, /exited with SIGKILL/);
});
