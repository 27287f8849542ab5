// Follows the guide from the first import to the way back, while Harbor's retention deletes images.

import { deepEqual, equal } from "node:assert/strict";
import { randomImage, seededRandom } from "@sampan/oci/testing";
import { emptyRetentionPolicy, encodeRetentionRule } from "@sampan/registry/schema";
import { eventually } from "../../harness/wait.ts";
import type { Check } from "../client.ts";
import { importCommand } from "./import-command.ts";
import { type Server, type Site, startSampan, uniqueName } from "./servers.ts";

/** Harbor cannot order the pushes within one second. */
const pushGapMs = 1_100;

export async function wayBackChecks(site: Site): Promise<Check[]> {
  const { harbor } = site;
  const sampan = await startSampan(site);
  const command = importCommand(harbor, sampan);
  const [project, gone] = [uniqueName("back"), uniqueName("gone")];
  const repository = `${project}/app`;
  const random = seededRandom(7);
  const push = async ({ registry }: Server, name: string, ...tags: string[]) => {
    for (const tag of tags) {
      await registry.push(name, randomImage(random, { layers: 1, layerBytes: 100 }), tag);
      await new Promise((resolve) => setTimeout(resolve, pushGapMs));
    }
  };
  const expectTags = async ({ api }: Server, expected: readonly string[]) => {
    const path = `/projects/${project}/repositories/app/artifacts`;
    const artifacts = await api.read<{ tags: { name: string }[] | null }[]>(path);
    deepEqual(artifacts.map(({ tags }) => tags?.[0]?.name).sort(), expected);
  };
  const all = [{ pattern: "**", excludes: false }];
  const rule = { template: "latestPushedK", amount: 2, untagged: true } as const;
  const policy = await harbor.api.create("/retentions", {
    ...emptyRetentionPolicy(await harbor.api.create("/projects", { project_name: project })),
    rules: [encodeRetentionRule({ ...rule, repositories: all, tags: all })],
  });
  const executions = `/retentions/${policy}/executions`;
  const startRetention = () => harbor.api.create(executions, { dry_run: false });
  const untilRetained = () =>
    eventually(
      "Harbor's retention",
      async () => {
        const listed = await harbor.api.read<{ status: string }[]>(executions);
        deepEqual([...new Set(listed.map(({ status }) => status))], ["Success"]);
      },
      { timeoutMs: 180_000, pollMs: 500 },
    );
  const setQueue = (action: string) =>
    harbor.api.send("PUT", "/jobservice/queues/RETENTION", { action });

  const checks: Record<string, () => Promise<void>> = {
    async "has the deletions of its retention and its users followed at the cut-over"() {
      await harbor.api.create("/projects", { project_name: gone });
      await push(harbor, repository, "n1", "n2");
      for (const name of [`${project}/old`, `${gone}/old`]) await push(harbor, name, "v1");
      await command.report();
      await push(harbor, repository, "n3", "n4");
      await startRetention();
      await untilRetained();
      for (const path of [`${project}/repositories/old`, `${gone}/repositories/old`, gone])
        await harbor.api.send("DELETE", `/projects/${path}`);
      const setReadOnly = (read_only: boolean) =>
        harbor.api.send("PUT", "/configurations", { read_only });
      await setReadOnly(true);
      const { content, findings } = await command
        .report("--finish")
        .finally(() => setReadOnly(false));
      const own = findings.filter(
        ({ subject }) => subject.includes(project) || subject.includes(gone),
      );
      deepEqual(
        own.filter(({ type }) => type !== "changed"),
        [],
      );
      equal(content.deleted, 4);
      await expectTags(sampan, ["n3", "n4"]);
      equal((await sampan.api.read<unknown[]>(`/projects/${project}/trash`)).length, 3);
    },
    async "loses no current image to its retention on the way back"() {
      const endpoint = await sampan.api.addEndpoint({ ...harbor, name: "old", type: "harbor" });
      const back = await sampan.api.addPolicy({
        name: "back",
        direction: "push",
        endpoint,
        repositories: `${project}/**`,
        trigger: "manual",
      });
      await push(sampan, repository, "n5");
      await setQueue("pause");
      try {
        await sampan.api.replicate(back);
        // Its schedule fires between the two runs.
        await startRetention();
        await push(sampan, repository, "n6");
        await sampan.api.replicate(back);
        await expectTags(harbor, ["n3", "n4", "n5", "n6"]);
      } finally {
        await setQueue("resume");
      }
      await untilRetained();
      await expectTags(harbor, ["n5", "n6"]);
    },
  };
  return Object.entries(checks).map(([name, run]) => ({ name, run }));
}
