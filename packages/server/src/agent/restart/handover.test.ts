import { deepEqual } from "node:assert/strict";
import { statSync } from "node:fs";
import { mkdtemp, rm } from "node:fs/promises";
import { Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { test } from "node:test";
import { createSimulatedWorld } from "@sampan/env/simulated";
import { Closers } from "../../closers.ts";
import { openSuccessors } from "./handover.ts";

test("other users can never connect to the handover socket, whatever the umask", async (context) => {
  const { env } = createSimulatedWorld(1);
  const directory = await mkdtemp(join(tmpdir(), "sampan-handover-"));
  const closers = new Closers(env.log);
  const umask = process.umask(0);
  context.after(async () => {
    process.umask(umask);
    await closers.close();
    await rm(directory, { recursive: true });
  });
  const rightsOfOthers: number[] = [];
  const { listen } = Server.prototype;
  context.mock.method(Server.prototype, "listen", function (this: Server, path: string) {
    Reflect.apply(listen, this, [path]);
    rightsOfOthers.push(statSync(path).mode & 0o077);
    return this;
  });
  await openSuccessors(env, { directory, descriptors: () => [] }, closers);
  deepEqual({ rightsOfOthers, umask: process.umask(0) }, { rightsOfOthers: [0], umask: 0 });
});
