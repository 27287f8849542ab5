// Build steps, typed tags and the metadata of model cards.

import assert from "node:assert/strict";
import { test } from "node:test";
import { buildSteps, isRepositoryName, parseTags } from "./artifact-facts.ts";
import { parseCard } from "./model-card.ts";

test("build steps get their layers only if the numbers agree", () => {
  const layers = [1, 2].map((size) => ({ digest: `sha256:${size}`, media_type: "tar", size }));
  const shown = (history: unknown[]) =>
    buildSteps(history, layers).map(({ command, layer }) => `${command}|${layer?.size ?? ""}`);
  const history = [
    { created_by: "/bin/sh -c #(nop) ADD a /" },
    { created_by: "ENV A=1", empty_layer: true },
    { created_by: "RUN /bin/sh -c make # buildkit" },
  ];
  assert.deepEqual(shown(history), ["ADD a /|1", "ENV A=1|", "RUN make|2"]);
  assert.deepEqual(shown(history.slice(2)), ["RUN make|", "|1", "|2"]);
  assert.deepEqual(shown([null, { created_by: {} }]), ["|1", "|2"]);
});

test("typed tags and repository names are checked", () => {
  assert.deepEqual(parseTags(" v1, v2\nv1 "), { tags: ["v1", "v2"], invalid: undefined });
  assert.equal(parseTags("v1 -x").invalid, "-x");
  const names = ["team/my-app", "a__b", "App", "a//b", ""];
  assert.deepEqual(names.filter(isRepositoryName), ["team/my-app", "a__b"]);
});

test("a card's front matter becomes metadata", () => {
  const lines = [
    "\uFEFF---",
    "# Generated",
    "license: 'apache-2.0' # SPDX",
    "license_name: other",
    'language: [en, "zh"]',
    "tags:",
    "- c#",
    "",
    "  - arxiv:2401.1",
    "datasets:",
    "- name: nested",
    "base_model: >-",
    "  folded",
    "model-index:",
    "  library_name: nested",
    "---",
    "# Title",
    "---",
  ];
  const metadata = {
    license: ["apache-2.0"],
    language: ["en", "zh"],
    tags: ["c#", "arxiv:2401.1"],
  };
  for (const end of ["\n", "\r\n"]) {
    assert.deepEqual(parseCard(lines.join(end)), { metadata, body: `${end}# Title${end}---` });
  }
  assert.deepEqual(parseCard("---\n---\nText"), { metadata: {}, body: "\nText" });
  assert.equal(parseCard(`---\ntags:\n${"- a\n".repeat(99)}---`).metadata.tags?.length, 50);
});

test("a card without front matter is unchanged", () => {
  const cards = ["", "# A\n---\na: b\n---", "---\nSome text\n---", "---\n# A\n---", "---\na: b"];
  for (const body of cards) assert.deepEqual(parseCard(body), { metadata: {}, body });
});
