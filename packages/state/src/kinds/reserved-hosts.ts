// The hosts of former mirrors. A document only adds to them, so that an older one releases nothing.

import { list, listIfSupported, send } from "../api.ts";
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
    const hosts = await listIfSupported(scope.api, "GET /reserved-hosts");
    return hosts.length === 0 ? [] : [{ id: 0, value: hosts.map(byName) }];
  },
  async create({ api }, hosts) {
    // The same plan may have given a reserved host a mirror again.
    const mirrored = new Set((await list(api, "GET /projects")).map((each) => each.mirror_host));
    for (const host of hosts.filter((each) => !mirrored.has(each)))
      await send(api, "PUT /reserved-hosts", { query: { name: host } });
  },
};
