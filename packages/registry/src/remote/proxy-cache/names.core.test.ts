// The names of a repository in a proxy cache project.

import assert from "node:assert/strict";
import { test } from "node:test";
import { proxyNamesOf } from "./names.core.ts";

test("only a short name on Docker Hub or Ollama's registry moves under library/", () => {
  const hub = { type: "docker-hub", url: "https://hub.docker.com" };
  const at = (host: string) => ({ type: "docker-registry", url: `https://${host}` });
  for (const [requested, endpoint, remote] of [
    ["hub/alpine", hub, "library/alpine"],
    ["hub/library/alpine", hub, "library/alpine"],
    ["hub/team/app", hub, "team/app"],
    ["hub/alpine", at("registry.example"), "alpine"],
    ["hub/tiny", at("registry.ollama.ai"), "library/tiny"],
    ["hub/tiny", at("registry.ollama.ai.example"), "tiny"],
  ] as const) {
    assert.deepEqual(proxyNamesOf(requested, endpoint), { remote, local: `hub/${remote}` });
  }
  assert.equal(proxyNamesOf(`hub/${"a".repeat(250)}`, hub), null);
});
