import { deepEqual, rejects } from "node:assert/strict";
import { hostname } from "node:os";
import { test } from "node:test";
import type { Preheater } from "@sampan/p2p/supernode";
import type { PreheatOrder } from "@sampan/registry";
import { resolveConfig } from "../config/config.ts";
import { createPreheatSwarm } from "./preheat-swarm.ts";

test("a registry on all interfaces is preheated under a name that is not loopback", async (context) => {
  const resolved = resolveConfig([]);
  if (!resolved.ok) throw new Error(resolved.error.join());
  const registries: string[] = [];
  const start: Preheater["start"] = ({ content }) => {
    if (content.type === "image") registries.push(content.registry);
    throw new Error("recorded");
  };
  for (const host of ["", "0.0.0.0", "::", "192.0.2.1"]) {
    const running = { preheater: { start } as Preheater, listen: { host, port: 8080 } };
    const swarm = createPreheatSwarm(resolved.value.config, () => running);
    await rejects(swarm.start({ zone: "" } as PreheatOrder, context.signal), /recorded/);
  }
  const named = `${hostname().toLowerCase()}:8080`;
  deepEqual(registries, [named, named, named, "192.0.2.1:8080"]);
});
