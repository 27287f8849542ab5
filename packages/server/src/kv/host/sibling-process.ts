// The program of a host's further store: its messages, signals and exit. siblings.ts starts it.

import { setMaxListeners } from "node:events";
import { keepNextTickFast } from "@sampan/env/next-tick";
import type { Health } from "../../admin/health.ts";
import { createChildEnv } from "../../child/child-env.ts";
import { heartbeatMs } from "../../child/supervision.ts";
import { limitHeap, trimOnGrowth } from "../../config/heap.ts";
import { planStoreMemory, storeMemoryBytes } from "../../config/store-memory.ts";
import { type KvRole, runKv, trimAllocator } from "../../roles/kv.ts";
import type { FromSibling, SiblingStart, ToSibling } from "./messages.ts";
import { directoryOfStore } from "./store-directories.ts";

const stopping = new AbortController();
setMaxListeners(0, stopping.signal);

// The host has crashed as a whole, and its next start needs this port and directory. An ordinary exit
// would wait for the addon's threads, which a hung disk can hold.
const crash = (): void => void process.kill(process.pid, "SIGKILL");
process.once("disconnect", crash);
if (!process.connected) crash();
// A terminal sends its signals to every process of the group.
for (const name of ["SIGHUP", "SIGINT", "SIGTERM"]) process.on(name, () => stopping.abort());
process.on("message", (message: ToSibling) => {
  if (message.type === "start") void run(message);
  else stopping.abort();
});

function send(message: FromSibling): Promise<void> {
  return new Promise((resolve) => process.send?.(message, () => resolve()));
}

async function run({ config, host, version }: SiblingStart): Promise<void> {
  keepNextTickFast();
  limitHeap(planStoreMemory(storeMemoryBytes(config), config));
  trimOnGrowth(() => void trimAllocator());
  const env = createChildEnv("kv", config, { storeNumber: host.number });
  let health: Health = { phase: () => "starting" };
  setInterval(() => void send({ type: "phase", phase: health.phase() }), heartbeatMs);
  const role: KvRole = {
    config,
    version,
    data: { path: directoryOfStore(host.path, host.number), create: "parents" },
    host,
    showReady: (ready, life) => {
      health = life;
      void send({ type: "serving", address: ready.store });
    },
  };
  const ended = await runKv(env, role, stopping.signal);
  if (ended.ok) env.log.info("stopped");
  else await send({ type: "failed", error: ended.error });
  env.flush();
  process.exit(ended.ok ? 0 : 1);
}
