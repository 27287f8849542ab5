// Requests the conversion of what is pushed, copied, replicated, restored or tagged in a project that has
// `lazy_pull`.

import type { Env } from "@sampan/env";
import {
  type EventConsumer,
  findProject,
  ignoreUnreadable,
  projectOf,
  projectSetting,
} from "../../base/index.ts";
import { isImageTag, requestConversion } from "./requests.ts";

/** Converts what gets a tag. The children of an index arrive without one, and are converted with it. */
export function convertOnPush(env: Env): EventConsumer {
  return {
    name: "convert-on-push",
    wants: (event) => event.type === "artifact.pushed" && event.tags.some(isImageTag),
    async handle(transaction, events) {
      const enabled = new Map<string, boolean>();
      for (const event of events) {
        if (event.type !== "artifact.pushed") continue;
        const { repository, digest, actor } = event;
        const name = projectOf(repository);
        if (name === null) continue;
        if (!enabled.has(name)) {
          const project = await findProject(transaction, name).catch(ignoreUnreadable);
          enabled.set(name, projectSetting(project?.metadata, "lazy_pull") === "estargz");
        }
        if (!enabled.get(name)) continue;
        const nowMs = env.clock.now();
        await requestConversion(transaction, {
          repository,
          digest,
          actor,
          nowMs,
          trigger: "EVENT",
        });
      }
    },
  };
}
