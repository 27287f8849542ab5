// Measures short commands, and the start and idle memory of a registry whose data folder exists.

import { freeAddress } from "@sampan/env/testing/ports";
import { adminPassword, type Build } from "../contenders/sampan.ts";
import { childrenCpuSeconds } from "../harness/process.ts";
import type { Figures } from "./rows.ts";
import { medianCpuSeconds, type Site, untilIdle } from "./site.ts";

export async function measureStarts(site: Site, build: Build): Promise<Figures> {
  const version = await medianCpuSeconds(childrenCpuSeconds, () => site.run(build, ["--version"]));

  const address = await freeAddress();
  const args = ["serve", "registry", "--data", "data", "--listen", address];
  const first = await site.serve(build, args, { SAMPAN_ADMIN_PASSWORD: adminPassword });
  await first.stop();
  const registry = await site.serve(build, args);
  const start = registry.cpuSeconds();
  await untilIdle(registry);
  const { now: idle, peak } = registry.memory();

  const login = {
    SAMPAN_URL: `http://${address}`,
    SAMPAN_USER: "admin",
    SAMPAN_PASSWORD: adminPassword,
  };
  const list = await medianCpuSeconds(childrenCpuSeconds, () =>
    site.run(build, ["project", "list"], login),
  );
  return { version, list, start, idle, peak };
}
