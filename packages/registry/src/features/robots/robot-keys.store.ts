// Keys of robot accounts. The layout of all keys is in meta/keys.ts.

import type { Key, Range } from "@sampan/kv/txn";
import { textSegment, u32Segment } from "../../meta/key-segments.ts";
import { bytes, featurePrefix, keyPrefixes, under } from "../../meta/keys.ts";

export function robotKey(id: number): Key {
  return bytes(keyPrefixes.robot + u32Segment(id));
}

/** `projectId` is 0 for a system robot. */
export function robotNameKey(projectId: number, name: string): Key {
  return bytes(keyPrefixes.robotName + u32Segment(projectId) + textSegment(name));
}

/** The robot's workload identity rules, which are deleted with it. */
export function workloadRulesKey(robotId: number): Key {
  return bytes(featurePrefix("workloadIdentity", 1) + u32Segment(robotId));
}

export function robotNamesRange(projectId: number): Range {
  return under(keyPrefixes.robotName + u32Segment(projectId));
}
