import { deepEqual, equal, match } from "node:assert/strict";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { writeFile } from "node:fs/promises";
import type { RequestListener } from "node:http";
import { createServer } from "node:https";
import type { AddressInfo } from "node:net";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { makeKeyPair } from "@sampan/server/http/testing/certificate";
import { main } from "../main.ts";
import { createTestPod, podOf } from "../testing/pod.ts";
import { createDirectory, run, up } from "../testing/running-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";

const token = "a-token-of-the-reporter";
const options = { timeout: 120_000 };

/** The list has a pod on n1, and the watch adds one on n2 in two chunks. */
const kubernetes: RequestListener = ({ url = "" }, response) => {
  if (url.includes("watch=true")) {
    const event = `${JSON.stringify({ type: "ADDED", object: podOf("b", "n2", 2) })}\n`;
    response.write(event.slice(0, 50), () => response.write(event.slice(50)));
  } else {
    const metadata = { uid: "c", resourceVersion: "1" };
    response.end(JSON.stringify({ metadata, items: [podOf("a", "n1", 1)] }));
  }
};

async function startReporter(context: TestContext, passwordFile: string, ...args: string[]) {
  const pod = await createTestPod(context, kubernetes);
  const login = { SAMPAN_USER: "reporter", SAMPAN_PASSWORD_FILE: passwordFile };
  const environment = { ...pod.terminal.environment, ...login };
  const terminal = createTestTerminal({ root: pod.root, environment });
  const ended = main(["kubernetes", "report", ...args], terminal);
  context.after(terminal.stop);
  return {
    async until(isDone: (log: string) => boolean | Promise<boolean>): Promise<void> {
      while (!(await isDone(terminal.logs()))) {
        equal(terminal.errors(), "");
        await sleep(50, undefined, { signal: context.signal });
      }
    },
    async stop(): Promise<void> {
      terminal.stop();
      equal(await ended, 0);
    },
  };
}

test("the reporter follows its token's file, which allows nothing else", options, async (t) => {
  const folder = await createDirectory(t);
  const [file, ready] = [join(folder, "token"), join(folder, "ready")];
  const { url } = await up(t, join(folder, "data"), { SAMPAN_REPORTER_TOKEN: token });
  const get = (path: string) =>
    fetch(url + path, { headers: { authorization: `Basic ${btoa(`reporter:${token}`)}` } });
  await writeFile(file, "an-earlier-token");
  const reporter = await startReporter(t, file, `--url=${url}`, `--ready=${ready}`);
  await reporter.until((log) => log.includes("wrong user or password for reporter"));
  equal(existsSync(ready), false);
  await writeFile(file, token);
  await reporter.until(() => existsSync(ready));
  const { nodes } = (await (await get("/api/v2.0/running/reports")).json()) as {
    nodes: { node: string }[];
  };
  deepEqual(
    nodes.map(({ node }) => node),
    ["c/n1", "c/n2"],
  );
  await reporter.stop();
  for (const path of ["/api/v2.0/projects", "/service/token", "/v2/"])
    equal((await get(path)).status, 401, path);
});

test("the reporter accepts only the given certificate, under any name", options, async (t) => {
  const folder = await createDirectory(t);
  const [file, pinned] = [join(folder, "token"), join(folder, "tls.crt")];
  const { certificate, key } = makeKeyPair({ name: "registry.test" });
  let requests = 0;
  const server = createServer({ cert: certificate, key }, (_, response) => {
    requests += 1;
    response.end("<html>maintenance</html>");
  }).listen(0, "127.0.0.1");
  t.after(() => server.close().closeAllConnections());
  await once(server, "listening");
  await writeFile(file, token);
  await writeFile(pinned, makeKeyPair({ name: "localhost" }).certificate);
  const url = `https://localhost:${(server.address() as AddressInfo).port}`;
  const reporter = await startReporter(t, file, `--url=${url}`, `--server-certificate=${pinned}`);
  await reporter.until((log) => log.includes("is not trusted"));
  equal(requests, 0);
  await writeFile(pinned, certificate);
  await reporter.until((log) => log.includes("did not respond like a Sampan registry"));
  await reporter.stop();
});

test("the reporter does not start without a login or a pod", async () => {
  const args = ["kubernetes", "report", "--url=http://127.0.0.1:2"];
  const environment = { SAMPAN_PASSWORD: token };
  match((await run(args, {})).err, /no login/);
  match((await run(args, { environment })).err, /run this command in a pod/);
  match((await run([...args, "--server-certificate=c"], { environment })).err, /has no effect/);
});
