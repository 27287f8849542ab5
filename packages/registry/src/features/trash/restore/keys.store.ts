// Keys of restores and deleted projects. Each starts with `featurePrefix("trash", kind)`.
//
//   kind  key                              value
//   30    repository:text digest           the last restore of an artifact
//   31    project:u32 path:text            the time of the repository's last deletion that was undone
//   32    project:u32                      a deleted project
//   33    project:u32 part:text id:u32     a part of its settings
//   39    project:u32 robot:u32            one of its robots

import type { Key, Range } from "@sampan/kv/txn";
import type { ManifestOf } from "../../../content/manifests/manifest-records.ts";
import { digestSegment, textSegment, u32Segment } from "../../../meta/key-segments.ts";
import { bytes, featurePrefix, under } from "../../../meta/keys.ts";
import type { PathOf } from "../entries/keys.store.ts";

const inProject = (kind: number, id: number) => featurePrefix("trash", kind) + u32Segment(id);

export const restoredKey = ({ repository, digest }: ManifestOf): Key =>
  bytes(featurePrefix("trash", 30) + textSegment(repository) + digestSegment(digest));

export const undoneDeletionKey = ({ projectId, path }: PathOf): Key =>
  bytes(inProject(31, projectId) + textSegment(path));
export const undoneDeletionsRange = (projectId: number): Range => under(inProject(31, projectId));

export const deletedProjectKey = (projectId: number): Key => bytes(inProject(32, projectId));
export const deletedProjectsRange = (): Range => under(featurePrefix("trash", 32));

export const settingKey = (projectId: number, part: string, id: number): Key =>
  bytes(inProject(33, projectId) + textSegment(part) + u32Segment(id));
export const settingsRange = (projectId: number): Range => under(inProject(33, projectId));

export const keptRobotKey = (projectId: number, id: number): Key =>
  bytes(inProject(39, projectId) + u32Segment(id));
export const keptRobotsRange = (projectId: number): Range => under(inProject(39, projectId));
export const allKeptRobotsRange = (): Range => under(featurePrefix("trash", 39));
