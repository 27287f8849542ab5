// Runs the test files in its arguments one after another, so that they share loaded and optimized code.
//
// A file ends when the event loop is empty, as it would in a process of its own, so a server or timer
// that it leaves running is still its own failure. The process exits early after a file that could
// affect the next one, and run-files.ts starts a new process for the rest.

import asyncHooks from "node:async_hooks";
import { subscribe } from "node:diagnostics_channel";
import { once } from "node:events";
import type { Server } from "node:http";
import { createRequire } from "node:module";
import { pathToFileURL } from "node:url";
import { childCpuSeconds } from "../suites/cpu-time.mjs";
import { encodeMessage, firstTest, lastTest } from "./reporter.ts";
import { passWarningLogOn } from "./warnings.ts";

const residentBytesMax = 1024 * 1024 * 1024;
const nodeKeepAliveMs = 5_000;

passWarningLogOn();
const test = requireTestWithoutAsyncHook();
// The first `import` of node:test copies these properties, so test files get the wrappers.
let hasTopLevelHooks = false;
// node:test may run its own `after` hooks as soon as no test is left, which is before a file has loaded.
const afterHooks: (() => unknown)[] = [];
for (const name of ["before", "after", "beforeEach", "afterEach"] as const) {
  const register = test[name];
  const wrapper: typeof register = (...args) => {
    hasTopLevelHooks = true;
    if (name === "after") afterHooks.push(args[0] as () => unknown);
    else register(...args);
  };
  Object.assign(test, { [name]: wrapper });
}

// On a busy machine, Node's default idle timeout could close a connection just as a test reuses it.
subscribe("http.server.request.start", (message) => {
  const { server } = message as { server: Server };
  if (server.keepAliveTimeout === nodeKeepAliveMs) server.keepAliveTimeout = 0;
});

// node:test reports these only when the process ends, and one that hangs never does.
for (const event of ["uncaughtExceptionMonitor", "unhandledRejection"]) process.on(event, failFile);

// node:test ends its run when the event loop is first empty. That must wait for the last file.
await test(firstTest);
const endOfRun = process.listeners("beforeExit");
process.removeAllListeners("beforeExit");

const files = process.argv.splice(2);
const initialState = globalState();
let reportedSeconds = 0;
for (const file of files) {
  const isComplete = await runFile(file);
  const isLast = file === files.at(-1) || !isComplete || !canRunAnotherFile();
  const cpuSeconds = totalCpuSeconds() - reportedSeconds;
  reportedSeconds += cpuSeconds;
  process.stdout.write(encodeMessage({ type: "end", cpuSeconds, isLast }));
  if (isLast) break;
}
for (const listener of endOfRun) process.on("beforeExit", listener);
reviveEventLoop();

/** Returns false if the file did not load, or a test waits for something that cannot happen any more. */
async function runFile(file: string): Promise<boolean> {
  let isComplete = false;
  // Within the context of the test below, the file's tests would become subtests and start at once.
  const load = asyncHooks.AsyncLocalStorage.bind(async () => {
    await import(pathToFileURL(file).href);
    void test(lastTest, async () => {
      for (const hook of afterHooks.splice(0)) await Promise.try(hook).catch(failFile);
      isComplete = true;
    });
  });
  // The file's tests queue up after this one, so none starts before the whole file is evaluated.
  void test(firstTest, load);
  reviveEventLoop();
  await once(process, "beforeExit");
  test.mock.reset();
  return isComplete;
}

function failFile(error: unknown): void {
  console.error(error);
  process.exitCode = 1;
}

/** Node emits "beforeExit" again only if the event loop had more work. */
function reviveEventLoop(): void {
  setImmediate(() => {});
}

function canRunAnotherFile(): boolean {
  const isUnchanged = !hasTopLevelHooks && globalState() === initialState;
  return !process.exitCode && isUnchanged && process.memoryUsage.rss() < residentBytesMax;
}

function globalState(): string {
  return JSON.stringify([process.cwd(), Object.entries(process.env).sort()]);
}

function totalCpuSeconds(): number {
  const { user, system } = process.cpuUsage();
  return (user + system) / 1e6 + childCpuSeconds();
}

/**
 * In Node 26.10, node:test installs an async hook that records which test created each promise; 26.15
 * needs none. Simulated time and the in-memory store create millions of promises, and the hook takes a
 * third or more of the CPU time of such tests. Without it, in 26.10:
 *
 * - An uncaught error fails its file instead of the test that caused it.
 * - Every call of `test` declares a top-level test, even in `describe`. Use `context.test` for subtests.
 */
function requireTestWithoutAsyncHook(): typeof import("node:test").test {
  const { createHook } = asyncHooks;
  const inert: asyncHooks.AsyncHook = { enable: () => inert, disable: () => inert };
  asyncHooks.createHook = () => inert;
  const test = createRequire(import.meta.url)("node:test");
  asyncHooks.createHook = createHook;
  return test;
}
