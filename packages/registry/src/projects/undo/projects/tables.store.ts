// The settings that the recycle bin keeps of a deleted project.

import type { GroupMember, Member } from "../../../access/members/members.store.ts";
import type { KeptSetting } from "../../../base/settings/projects/deleted-projects.store.ts";
import type { Label } from "../../../content/labels/labels.store.ts";
import type { Policy as PreheatPolicy } from "../../../delivery/preheat/policy.core.ts";
import type { Policy as RetentionPolicy } from "../../../delivery/retention/policy.core.ts";
import type { Policy as Webhook } from "../../../delivery/webhooks/policy.core.ts";

/** The settings that do not restrict pulls or pushes, and so may come back after the project. */
export type Setting =
  | KeptSetting<"label", Label>
  | KeptSetting<"members", readonly (Member | GroupMember)[]>
  | KeptSetting<"preheat", PreheatPolicy>
  | KeptSetting<"retention", RetentionPolicy>
  | KeptSetting<"webhook", Webhook>;
