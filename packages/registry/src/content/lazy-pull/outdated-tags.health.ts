// Finds a pushed `TAG-esgz` that still serves an earlier image of `TAG`, and that was not deleted.

import type { Clock } from "@sampan/env";
import type { HealthCheck, Problem } from "@sampan/env/health";
import type { Store } from "@sampan/kv/txn";
import {
  type EventConsumer,
  findProjects,
  ignoreUnreadable,
  projectOf,
  projectSetting,
  withSnapshot,
} from "../../base/index.ts";
import { findOutdatedTags } from "./outdated-tags.job.ts";
import { addOutdatedTag, listOutdatedTags } from "./outdated-tags.store.ts";

/** A pipeline gets this long to push its own conversion. */
const conversionMs = 3_600_000;

/** Extends a consumer of pushes, because one of its own would write a cursor for each of them. */
export function withOutdatedTagNotes(consumer: EventConsumer): EventConsumer {
  return {
    ...consumer,
    async handle(transaction, events) {
      const pushes = events.filter((event) => event.type === "artifact.pushed");
      const names = new Set(pushes.flatMap(({ repository }) => projectOf(repository) ?? []));
      const projects = await findProjects(transaction, [...names]);
      for (const { repository, digest, occurredMs: sinceMs } of pushes) {
        const project = projects.find(({ name }) => name === projectOf(repository));
        if (!project || projectSetting(project.metadata, "lazy_pull") !== "estargz") continue;
        const original = { projectId: project.id, repository, digest };
        const tags = await findOutdatedTags(transaction, original).catch(ignoreUnreadable);
        for (const tag of tags ?? [])
          await addOutdatedTag(transaction, { ...original, tag, sinceMs });
      }
      return consumer.handle(transaction, events);
    },
  };
}

export const lazyTagOutdated: HealthCheck<{ readonly clock: Clock; readonly store: Store }> = {
  name: "lazy-tag-outdated",
  title: "A lazy-pull tag is out of date",
  severity: "warning",
  description:
    "In a project with lazy pulls, a pushed `TAG-esgz` has the earlier image an hour after `TAG` moved.",
  remedy: "Push a new conversion, or delete the tag.",
  intervalMs: 30 * 60_000,
  run: ({ clock, store }) =>
    withSnapshot(store, async (reader) => {
      const problems = (await listOutdatedTags(reader)).map(
        async (entry): Promise<Problem | []> => {
          const { repository, tag, sinceMs } = entry;
          if (Math.abs(clock.now() - sinceMs) < conversionMs) return [];
          if (!(await findOutdatedTags(reader, entry)).includes(tag)) return [];
          const object = `${repository}:${tag}`;
          return {
            object,
            sinceMs,
            page: `/projects/${repository.replace("/", "/repositories/")}`,
            message: `${object} was pushed for an earlier image, and hides the copy of the current one.`,
            remedy: `Push a new conversion, or run \`sampan tag delete ${object}\`.`,
          };
        },
      );
      return (await Promise.all(problems)).flat();
    }),
};
