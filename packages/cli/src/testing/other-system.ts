// Makes a process on Linux behave like one on macOS or Windows. Load it with `--require`, and name the
// system in SIMULATED_PLATFORM. Paths keep their forward slashes.
//
// There is no /proc or /sys, no addon and no program but Node. Each attempt to use an addon or a program
// is appended to the file SIMULATED_ATTEMPTS, because the product would hide most such failures.

import childProcess from "node:child_process";
import fs from "node:fs";
import { syncBuiltinESMExports } from "node:module";

type Call = (...args: unknown[]) => unknown;

const { SIMULATED_PLATFORM: platform, SIMULATED_ATTEMPTS: attempts = "" } = process.env;
const record = (attempt: string): void => fs.appendFileSync(attempts, `${attempt}\n`);

function wrap(
  owner: object,
  name: string,
  replace: (real: Call, args: unknown[]) => unknown,
): void {
  const real: Call = Reflect.get(owner, name);
  const wrapped = (...args: unknown[]) => replace(real.bind(owner), args);
  Reflect.set(owner, name, Object.assign(wrapped, real));
}

function refuse(syscall: string): Promise<never> {
  const error = new Error(`EPERM: operation not permitted, ${syscall}`);
  return Promise.reject(Object.assign(error, { code: "EPERM", syscall }));
}

Object.defineProperty(process, "platform", { value: platform });

wrap(process, "dlopen", (_, [, path]) => {
  record(`addon ${path}`);
  throw Object.assign(new Error(`${path} is for another system`), { code: "ERR_DLOPEN_FAILED" });
});

for (const name of ["spawn", "spawnSync", "execFile"]) {
  wrap(childProcess, name, (real, [program, ...rest]) => {
    if (program === process.execPath) return real(program, ...rest);
    record(`program ${program}`);
    return real(`/nonexistent/${program}`, ...rest);
  });
}

const hide = (path: unknown): unknown =>
  typeof path === "string" && /^\/(proc|sys)\//.test(path) ? `/nonexistent${path}` : path;
for (const name of [
  "open",
  "readFile",
  "readdir",
  "readlink",
  "stat",
  "lstat",
  "statfs",
  "copyFile",
]) {
  const call = (real: Call, [path, ...rest]: unknown[]) => real(hide(path), ...rest);
  wrap(fs.promises, name, call);
  wrap(fs, `${name}Sync`, call);
}

if (platform === "win32") {
  for (const name of ["getuid", "geteuid", "getgid", "getegid"])
    Reflect.deleteProperty(process, name);
  wrap(fs.promises, "open", async (real, args) => {
    const handle = (await real(...args)) as fs.promises.FileHandle;
    if (fs.fstatSync(handle.fd).isDirectory()) handle.sync = () => refuse("fsync");
    return handle;
  });
  wrap(fs.promises, "rename", (real, [from, to]) =>
    fs.statSync(String(to), { throwIfNoEntry: false })?.isDirectory()
      ? refuse("rename")
      : real(from, to),
  );
}

syncBuiltinESMExports();
