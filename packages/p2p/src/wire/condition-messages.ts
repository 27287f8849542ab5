// What an agent reports about itself for the health checks. It requires the feature `condition`.

import { flag, truncatedText } from "./fields.ts";
import { type Forms, form } from "./forms.ts";

export interface NodeCondition {
  /** The version of Sampan, or empty if the agent is part of another program. */
  readonly version: string;
  readonly isCacheFull: boolean;
  /** True if the node has recently read most layers from their registries. */
  readonly isBypassing: boolean;
}

/** An agent sends it to a supernode when it connects, and after each change. */
export type ConditionMessage = { readonly type: "condition" } & NodeCondition;

export const conditionForms: Forms<ConditionMessage> = {
  condition: form(15, { version: truncatedText(64), isCacheFull: flag, isBypassing: flag }),
};
