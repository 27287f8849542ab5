// The settings that the recycle bin keeps of a deleted project.

import type { GroupMember, Member } from "../../../access/index.ts";
import type { KeptSetting } from "../../../base/index.ts";
import type { Label } from "../../../content/index.ts";
import type { PreheatPolicy, RetentionPolicy, Webhook } from "../../../delivery/index.ts";

/** The settings that do not restrict pulls or pushes, and so may come back after the project. */
export type Setting =
  | KeptSetting<"label", Label>
  | KeptSetting<"members", readonly (Member | GroupMember)[]>
  | KeptSetting<"preheat", PreheatPolicy>
  | KeptSetting<"retention", RetentionPolicy>
  | KeptSetting<"webhook", Webhook>;
