// The hosts of former mirrors. A document only adds to them, so that an older one releases nothing.

import type { ApiProject } from "@sampan/registry/schema";
import { call, list, listIfSupported } from "../api.ts";
import { byName, type Kind } from "./kind.ts";
import { hasRolesAndLimits } from "./roles.ts";

export const reservedHosts: Kind<string[]> = {
  name: "reserved hosts",
  at: ["reserved_hosts"],
  implied: () => [],
  merge: (wanted, { before = [] }) => [...new Set([...before, ...wanted])].sort(),
  reset: ({ before = [] }) => before,
  async read(scope) {
    if (!(await hasRolesAndLimits(scope))) return [];
    const hosts = await listIfSupported<{ name: string }>(scope.api, "/reserved-hosts");
    return hosts.length === 0 ? [] : [{ id: 0, value: hosts.map(byName) }];
  },
  async create({ api }, hosts) {
    // The same plan may have given a reserved host a mirror again.
    const mirrored = new Set(
      (await list<ApiProject>(api, "/projects")).map((each) => each.mirror_host),
    );
    for (const host of hosts.filter((each) => !mirrored.has(each)))
      await call(api, "PUT", `/reserved-hosts?name=${encodeURIComponent(host)}`);
  },
};
