// The faults of mirrors that the checks must catch.

import type { Key, Snapshot, Store } from "@sampan/kv/txn";
import type { HttpClient, HttpRequest } from "@sampan/oci/remote";
import { findProject } from "@sampan/registry/meta";

export const mirrorFaults = {
  "mirror-host": {
    effect: "a mirror does not name its host to the mirror behind it",
    senders: ["edge"],
    send(request: HttpRequest, network: HttpClient) {
      const url = new URL(request.url);
      url.searchParams.delete("ns");
      return network.send({ ...request, url });
    },
  },
  "local-projects": {
    effect: "any local project replaces the upstreams' images under its name",
    alterMirrorStore: (store: Store): Store => ({
      transact: (body) => store.transact(body),
      snapshot: async (at) => withProjectsAsOverrides(await store.snapshot(at)),
      outlive: () => store.outlive(),
      close: () => store.close(),
    }),
  },
};

/** The key of an override is `SV`, the feature's byte, 3 and the name. */
function withProjectsAsOverrides(snapshot: Snapshot): Snapshot {
  const read = async (key: Key, stored: Uint8Array | null) => {
    const text = Buffer.from(key).toString("latin1");
    const name = text.slice(4, -1) as Parameters<typeof findProject>[1];
    const isOfProject = text.startsWith("SV\x1d\x03") && !name.includes("/") && name !== "library";
    return stored ?? (isOfProject && (await findProject(snapshot, name)) ? Buffer.alloc(0) : null);
  };
  const getMany: Snapshot["getMany"] = async (keys) => {
    const values = await snapshot.getMany(keys);
    return Promise.all(keys.map((key, index) => read(key, values[index] ?? null)));
  };
  return new Proxy(snapshot, {
    get(target, property: keyof Snapshot) {
      const value = property === "getMany" ? getMany : target[property];
      return typeof value === "function" ? value.bind(target) : value;
    },
  });
}
