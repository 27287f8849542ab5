import assert from "node:assert/strict";
import { test } from "node:test";
import { pullCommands } from "./pull-command.ts";

const model = (format: string) => ({
  type: "CNAI",
  model: { format, has_card: false, has_license: false },
});

test("the default pull command fits the artifact and the reference", () => {
  const cases = [
    [{ type: "IMAGE" }, "1.0", "docker pull r/p/app:1.0"],
    [{ type: "UNKNOWN" }, "sha256:1", "oras pull r/p/app@sha256:1"],
    [{ type: "CHART" }, "1.0.0_b1", "helm pull oci://r/p/app --version 1.0.0+b1"],
    [{ type: "CHART" }, "latest", "helm pull oci://r/p/app:latest"],
    [model("modelpack"), "8b", "modctl pull r/p/app:8b"],
    [model("docker"), "8b", "docker model pull r/p/app:8b"],
    [model("ollama"), "8b", "ollama pull r/p/app:8b"],
    [model("ollama"), "sha256:1", "oras copy --to-oci-layout r/p/app@sha256:1 app"],
  ] as const;
  for (const [artifact, reference, command] of cases) {
    assert.equal(pullCommands(artifact, { name: "r/p/app", reference })[0].command, command);
  }
});

test("Ollama needs a flag for plain HTTP, and cannot name a nested repository", () => {
  const commandsOf = (name: string) =>
    pullCommands(model("ollama"), { name, reference: "8b", isPlainHttp: true }).map(
      ({ command }) => command,
    );
  assert.equal(commandsOf("r/p/app")[0], "ollama pull --insecure r/p/app:8b");
  assert.deepEqual(commandsOf("r/p/a/b"), [
    "oras copy --from-plain-http --to-oci-layout r/p/a/b:8b b",
  ]);
});
