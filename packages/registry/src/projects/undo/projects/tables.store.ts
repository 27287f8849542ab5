// The settings that the recycle bin keeps of a deleted project.

import type { Label } from "../../labels/labels.store.ts";
import type { GroupMember, Member } from "../../members/members.store.ts";
import type { Policy as PreheatPolicy } from "../../preheat/policy.core.ts";
import type { KeptSetting } from "../../projects/deleted-projects.store.ts";
import type { Policy as RetentionPolicy } from "../../retention/policy.core.ts";
import type { Policy as Webhook } from "../../webhooks/policy.core.ts";

/** The settings that do not restrict pulls or pushes, and so may come back after the project. */
export type Setting =
  | KeptSetting<"label", Label>
  | KeptSetting<"members", readonly (Member | GroupMember)[]>
  | KeptSetting<"preheat", PreheatPolicy>
  | KeptSetting<"retention", RetentionPolicy>
  | KeptSetting<"webhook", Webhook>;
