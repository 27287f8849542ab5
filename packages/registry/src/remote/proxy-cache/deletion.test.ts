// Pulls through a proxy cache project while one of its repositories is being deleted.

import assert from "node:assert/strict";
import { once } from "node:events";
import type { AddressInfo } from "node:net";
import { IoError } from "@sampan/env";
import type { ProjectName } from "../../base/core/project-name.ts";
import { createHttpServer } from "../../base/http/server.ts";
import { withSnapshot } from "../../base/meta/snapshot.ts";
import { by } from "../../base/meta/testing/deletion-world.ts";
import { repository, value } from "../../base/meta/testing/meta-world.ts";
import { createDistributionServices } from "../../content/distribution/create.ts";
import { createHttpClient } from "../../content/distribution/testing/http-client.ts";
import { worldTest } from "../../content/distribution/testing/registry-world.ts";
import { condemnRepository } from "../../content/repositories/repository-deletion.store.ts";
import { isBeingDeleted } from "../../content/repositories/repository-removal.ts";
import { createProject } from "../../projects/lifecycle/project-creation.store.ts";
import { createRemoteRegistry } from "../registries/remote-registries.store.ts";
import { createProxyCache } from "./proxy-cache.api.ts";
import { createUpstreamLookups } from "./upstream-lookups.ts";

worldTest("a pull by Docker Hub's short name waits for the deletion of its copy", {}, async (w) => {
  const { env, store, blobs } = w;
  const name = "hub" as ProjectName;
  const project = value(await createProject(store, { name, public: false, ...by }));
  const fields = {
    name: "hub",
    description: "",
    type: "docker-hub",
    url: "https://hub.example",
    insecure: false,
    caCertificate: "",
    login: null,
  } as const;
  const { id } = value(await createRemoteRegistry(store, { fields, ...by }));
  const cached = repository("hub/library/app");
  const { digest } = await w.pushImage(cached, "v1", "old");
  value(await condemnRepository(store, { repository: cached, ...by }));

  const connect = Object.assign(() => Promise.reject(new IoError("unavailable", "offline")), {
    close() {},
  });
  const lookups = createUpstreamLookups(env, { store, connect }, {});
  const cache = createProxyCache(env, { store, blobs, lookups, checks: [] }, {});
  const findMissHandler = () => cache.handlerOf(project, id);
  const services = createDistributionServices(
    env,
    { store, blobs, auth: null, originOf: () => "", pulls: w.pulls, findMissHandler },
    { uploadExpiryMs: 0, hashWorkers: 0, sparseIndexes: false },
  );
  const server = createHttpServer(env, services.edge, { stallMs: 600_000 });
  try {
    await once(server.listen(0, "127.0.0.1"), "listening");
    const { send } = createHttpClient((server.address() as AddressInfo).port);
    // The upstream is unreachable, so only the deleted copy could be served.
    assert.notEqual((await send("GET", `/v2/hub/app/manifests/${digest}`)).status, 200);
    assert.equal(await withSnapshot(store, (reader) => isBeingDeleted(reader, cached)), false);
  } finally {
    server.close().closeAllConnections();
    await Promise.all([cache.close(), services.close()]);
  }
});
