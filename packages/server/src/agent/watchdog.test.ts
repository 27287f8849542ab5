// The watchdog monitors a child process here, instead of the process that sends the heartbeats.

import { equal, ok } from "node:assert/strict";
import { execFileSync, spawn } from "node:child_process";
import { once } from "node:events";
import { mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { text } from "node:stream/consumers";
import { type TestContext, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { createNodeEnv } from "@sampan/env/node";
import { runWatchdog, type WatchdogOptions, watchdogDefaults } from "./watchdog.ts";

const env = createNodeEnv({ service: "test", log: { level: "error", format: "json" } });

interface Setup extends Partial<WatchdogOptions> {
  /** The watchdog's PATH. */
  readonly path?: string;
  /** The shell script of the monitored process. */
  readonly script?: string;
}

async function guarded(
  context: TestContext,
  { path, script = "exec sleep 60", ...options }: Setup = {},
) {
  const child = spawn("sh", ["-c", script]);
  await once(child, "spawn");
  const { PATH = "" } = process.env;
  process.env["PATH"] = path ?? PATH;
  const over = new AbortController();
  const running = runWatchdog(
    env,
    { pid: child.pid ?? 0, heartbeatMs: 60_000, silentSeconds: 1, ...options },
    over.signal,
  );
  process.env["PATH"] = PATH;
  const stop = async () => {
    over.abort();
    await running;
  };
  context.after(async () => {
    await stop();
    child.kill();
  });
  return { child, stop };
}

test("a process without heartbeats is killed", async (context) => {
  const { child } = await guarded(context);
  const [, signal] = await once(child, "exit");
  equal(signal, "SIGKILL");
});

test("a hung process is killed without a shell, or without the shell's tools", async (context) => {
  const onlyShell = await mkdtemp(join(tmpdir(), "sampan-watchdog-"));
  context.after(() => rm(onlyShell, { recursive: true }));
  await symlink("/bin/sh", join(onlyShell, "sh"));
  const exits = [join(onlyShell, "missing"), onlyShell].map(async (path) => {
    const { child } = await guarded(context, { path });
    const [, signal] = await once(child, "exit");
    equal(signal, "SIGKILL", path);
  });
  await Promise.all(exits);
});

test("a process is not killed while heartbeats arrive, or after the watchdog stops", async (context) => {
  const { child, stop } = await guarded(context, { heartbeatMs: 100 });
  await sleep(2_500);
  await stop();
  await sleep(2_500);
  equal(child.exitCode ?? child.signalCode, null);
});

for (const monitor of ["shell", "Node"]) {
  test(`the ${monitor} watchdog allows 60 s only to a process that waits for a CPU`, async (context) => {
    const folder = await mkdtemp(join(tmpdir(), "sampan-watchdog-"));
    context.after(() => rm(folder, { recursive: true }));
    // The shell's timeouts expire at once, and Node's are short.
    await writeFile(join(folder, "timeout"), "#!/bin/sh\nexit 124", { mode: 0o755 });
    if (monitor === "shell") await symlink("/bin/sh", join(folder, "sh"));
    const silentSeconds = monitor === "shell" ? watchdogDefaults.silentSeconds : 0.01;

    const secondsAllowed = async (waitingShare: number): Promise<number> => {
      const schedstat = join(folder, `schedstat-${waitingShare}`);
      execFileSync("mkfifo", [schedstat]);
      // Each timeout reads a new pipe, for which the process prints a dot.
      const script = `while :; do {
        rm "${schedstat}"; mkfifo "${schedstat}"; printf .
        echo 0 $((waited += ${Math.round(waitingShare * silentSeconds * 1e9)})) 0 >&3
      } 3>"${schedstat}"; done`;
      const { child } = await guarded(context, { path: folder, schedstat, script, silentSeconds });
      const [dots, [, signal]] = await Promise.all([text(child.stdout), once(child, "exit")]);
      equal(signal, "SIGKILL");
      return dots.length * watchdogDefaults.silentSeconds;
    };
    ok((await secondsAllowed(0.6)) >= 60);
    // The first heartbeat may arrive after one timeout.
    ok((await secondsAllowed(0.4)) <= 15);
  });
}
