// Findings of a real registry and agent, as the doctor commands show them. Each clears after its remedy.

import { deepEqual, equal, ok } from "node:assert/strict";
import { mkdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { freeAddress } from "@sampan/env/testing/ports";
import type { ApiHealthReport } from "@sampan/registry/schema";
import { main } from "../main.ts";
import type { Line } from "../node/doctor/steps.ts";
import { pushImage, startAdminSession } from "../testing/admin-session.ts";
import { createDirectory, password, run, up } from "../testing/running-server.ts";
import { createTestTerminal } from "../testing/terminal.ts";

type Environment = Readonly<Record<string, string>>;

/** A failed backup is retried after a minute. */
const waitMsMax = 240_000;
const pollMs = 1_000;

async function succeed(words: readonly string[], environment: Environment): Promise<void> {
  const { code, err } = await run(words, { environment });
  equal(code, 0, err);
}

/** Returns a function that stops the agent. */
async function startAgent(
  context: TestContext,
  words: readonly string[],
  environment: Environment,
) {
  const terminal = createTestTerminal({ environment });
  const ended = main(words, terminal);
  const stop = (): Promise<number> => {
    terminal.stop();
    return ended;
  };
  context.after(stop);
  equal(await Promise.race([terminal.printed("Stop with"), ended]), undefined, terminal.errors());
  return stop;
}

test("a stopped server, a wrong external URL and an outdated login are findings", async (context) => {
  const [HOME, listen] = [await createDirectory(context), await freeAddress()];
  const url = `http://${listen}`;
  async function errors(): Promise<string[]> {
    const { out } = await run(["doctor", "--json", "--url", url], { environment: { HOME } });
    const { findings }: ApiHealthReport = JSON.parse(out);
    return findings.flatMap(({ check, severity }) => (severity === "error" ? check : []));
  }
  const start = (externalUrl: string) =>
    up(context, join(HOME, "data"), {
      SAMPAN_LISTEN: listen,
      SAMPAN_EXTERNAL_URL: externalUrl,
      SAMPAN_ADMIN_PASSWORD: password,
    });
  const logIn = (SAMPAN_PASSWORD: string) =>
    succeed(["login", url, "-u", "admin"], { HOME, SAMPAN_PASSWORD });

  deepEqual(await errors(), ["server-unreachable"]);
  const misconfigured = await start(`http://${await freeAddress()}`);
  deepEqual(await errors(), ["external-url"]);
  await misconfigured.stop();
  const server = await start(url);
  await logIn(password);
  deepEqual(await errors(), []);

  const changed = await fetch(`${url}/api/v2.0/users/1/password`, {
    method: "PUT",
    headers: {
      authorization: `Basic ${btoa(`admin:${password}`)}`,
      "content-type": "application/json",
    },
    body: JSON.stringify({ old_password: password, new_password: "Another-horse-2" }),
  });
  equal(changed.status, 200, await changed.text());
  deepEqual(await errors(), ["login-rejected"]);
  await logIn("Another-horse-2");
  deepEqual(await errors(), []);
  await server.stop();
});

test("the checks of agent doctor pass one by one as a node is set up", async (context) => {
  const HOME = await createDirectory(context);
  const server = await up(context, join(HOME, "registry"), { SAMPAN_ADMIN_PASSWORD: password });
  const [mirror, admin] = [await freeAddress(), await freeAddress()];
  const image = `${new URL(server.url).host}/library/app:1`;
  const user = { HOME, PATH: HOME, SAMPAN_PASSWORD: password };
  await succeed(["login", server.url, "-u", "admin"], user);
  await mkdir(join(HOME, ".config/containers"), { recursive: true });
  await writeFile(join(HOME, ".config/containers/registries.conf"), "");

  /** It repeats, because the agent connects and reads the content store in the background. */
  async function expectFailures(...names: string[]): Promise<Line[]> {
    const words = `agent doctor podman --json --mirror ${mirror} --admin ${admin} --image ${image}`;
    const deadline = AbortSignal.timeout(waitMsMax);
    for (;;) {
      const { out } = await run(words.split(" "), { environment: user });
      const failed = (JSON.parse(out).findings as Line[]).filter(({ good }) => good === false);
      if (failed.map(({ name }) => name).join() === names.join()) return failed;
      ok(!deadline.aborted, out);
      await sleep(pollMs);
    }
  }
  const joinCommand = /agent join \S+ --token \S+/.exec(server.terminal.output())?.[0] ?? "";
  const startWith = (contentStore: string) =>
    startAgent(context, [...joinCommand.split(" "), "--content-store", join(HOME, contentStore)], {
      SAMPAN_DATA: join(HOME, "agent"),
      SAMPAN_LISTEN: mirror,
      SAMPAN_ADMIN_LISTEN: admin,
      SAMPAN_PIECES_LISTEN: "127.0.0.1:0",
    });

  await expectFailures("agent-mirror", "agent-cluster", "agent-runtime", "agent-pull");
  await mkdir(join(HOME, "containerd/content/blobs/sha256"), { recursive: true });
  let stopAgent = await startWith("containerd");
  const [runtime] = await expectFailures("agent-runtime", "agent-content-store", "agent-pull");
  await succeed(runtime?.next?.split(" ").slice(1) ?? [], user);
  await expectFailures("agent-content-store", "agent-pull");
  await stopAgent();
  stopAgent = await startWith("containerd/content");
  await expectFailures("agent-pull");
  await pushImage(server.url, "library/app", "1");
  await expectFailures();
  await stopAgent();
  await server.stop();
});

test("a scheduled backup is a finding until its destination is usable", async (context) => {
  const volume = join(await createDirectory(context), "volume");
  await writeFile(volume, "not a directory");
  const { sampan } = await startAdminSession(context, {
    SAMPAN_BACKUP_TO: join(volume, "backups"),
  });
  const signal = AbortSignal.timeout(waitMsMax);
  const isFailing = async () => (await sampan("doctor")).includes("backup-failing");
  while (!(await isFailing())) await sleep(pollMs, null, { signal });
  await sampan("doctor", /scheduled backup has failed 1 time: .*volume/);
  await rm(volume);
  await mkdir(volume);
  while (await isFailing()) await sleep(pollMs, null, { signal });
});
