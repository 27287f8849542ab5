// Finds artifacts by digest, tag and label in the keys that exist anyway, so that a push writes no index.
// Each pass has its own budget, so that a long one cannot hide the results of another.

import type { Env } from "@sampan/env";
import type { Range, Snapshot } from "@sampan/kv/txn";
import { type Digest, parseTag, type RepositoryName, type Tag } from "@sampan/oci/model";
import {
  type ApiFoundArtifact,
  bytes,
  keyAfter,
  type SearchKind,
  under,
} from "../../../base/index.ts";
import { labelManifests, labelNames } from "../../labels/tables.store.ts";
import { type ManifestOf, tagRecords } from "../../manifests/manifest-records.ts";
import { referenceRows } from "../../references.ts";
import {
  type FilteredProject,
  findRepository,
  repositoryRecords,
} from "../../repositories/repositories.ts";
import { subjectOfTag } from "../../tags/accessory-tags.ts";

export interface Search {
  readonly text: string;
  readonly by?: SearchKind | undefined;
  readonly projects: readonly (FilteredProject & { readonly id: number })[];
  /** True if `projects` has every repository of the registry, so that one range covers them. */
  readonly isEverywhere: boolean;
  /** Only repositories whose name contains this text are searched. */
  readonly repository: string;
  readonly limit: number;
  /** The keys that one pass may read. */
  readonly budget: number;
}

export type Match = ManifestOf & Pick<ApiFoundArtifact, "match" | "value">;

const keysPage = 2_000;
/** A request to the store counts as this many keys. */
const readCost = 100;

export async function findArtifacts(env: Env, reader: Snapshot, search: Search) {
  const matches: Match[] = [];
  let isComplete = true;
  if (search.projects.length === 0) return { matches, isComplete };
  const passes = [
    ["digest", byDigest],
    ["tag", byWholeTag],
    ["label", byLabel],
    ["tag", byPartOfTag],
  ] as const;
  for (const [kind, find] of passes) {
    if (kind !== (search.by ?? kind)) continue;
    const pass = startPass(env, reader, search);
    for await (const match of find(pass)) {
      if (!pass.spend(readCost)) break;
      // A deleted repository has keys until it has been emptied.
      if ((await findRepository(reader, match.repository)) === null) continue;
      if (matches.length === search.limit) return { matches, isComplete: false };
      matches.push(match);
    }
    isComplete &&= pass.spend(0);
  }
  return { matches, isComplete };
}

type Pass = ReturnType<typeof startPass>;

function startPass({ clock }: Env, reader: Snapshot, search: Search) {
  const filters = new Map(
    search.projects.map(({ name, repositories }) => [name as string, repositories]),
  );
  let spent = 0;
  let pausedAt = 0;
  /** Returns false if the budget is exceeded. */
  const spend = (cost: number): boolean => {
    spent += cost;
    return spent <= search.budget;
  };
  return {
    ...search,
    reader,
    spend,
    /** The starts of the repository names to search. */
    scopes: search.isEverywhere
      ? [{ start: "", isWhole: true }]
      : search.projects.map(({ name, repositories }) => ({
          start: `${name}/`,
          isWhole: repositories.all,
        })),
    covers: (name: string): name is RepositoryName =>
      name.includes(search.repository) &&
      filters.get(name.slice(0, name.indexOf("/")))?.has(name) === true,
    /** Yields pages of the keys in the range, as latin1 strings, while the budget lasts. */
    async *pages(all: Range): AsyncGenerator<readonly string[]> {
      for (let range = all; spend(readCost);) {
        // The embedded store reads without giving other requests a turn.
        if (spent - pausedAt >= keysPage) {
          pausedAt = spent;
          await clock.sleep(0);
        }
        const { keys } = await reader.scanLatin1(range, { limit: keysPage, keysOnly: true });
        yield keys;
        spend(keys.length);
        const last = keys[keysPage - 1];
        if (last === undefined) return;
        range = { ...range, start: keyAfter(bytes(last)) };
      }
    },
  };
}

/** Returns the starts of the digests that the text may mean. Without a hint, "2024" or "beef" is not one. */
export function digestStartsOf({ text, by }: Pick<Search, "text" | "by">): string[] {
  const [, algorithm, hex = ""] =
    /^@?(?:(sha256|sha512):)?([0-9a-f]+)(?:…|\.{3})?$/.exec(text.toLowerCase()) ?? [];
  if (hex.length < (algorithm || by === "digest" ? 4 : 7)) return [];
  return (algorithm ? [algorithm] : ["sha256", "sha512"]).map((each) => `${each}:${hex}`);
}

async function* byDigest(pass: Pass): AsyncGenerator<Match> {
  for (const start of digestStartsOf(pass)) {
    // The segment leaves out an odd last digit.
    for await (const keys of pass.pages(referenceRows.range({ digest: start as Digest }))) {
      for (const key of keys) {
        const {
          digest: value,
          kind,
          repository,
          manifest = value,
        } = referenceRows.idOf(bytes(key));
        if (!value.startsWith(start) || !pass.covers(repository)) continue;
        if (kind === "content") yield { repository, digest: value, match: "digest", value };
        if (kind === "blob") yield { repository, digest: manifest, match: "blob", value };
      }
    }
  }
}

async function* repositoriesIn(pass: Pass, start: string): AsyncGenerator<RepositoryName[]> {
  for await (const keys of pass.pages(under(repositoryRecords.prefix + start))) {
    yield keys.map((key) => key.slice(repositoryRecords.prefix.length, -1)).filter(pass.covers);
  }
}

/** Reads one key for each repository, however many tags there are. */
async function* byWholeTag(pass: Pass): AsyncGenerator<Match> {
  const tag = parseTag(pass.text);
  if (!tag.ok) return;
  for (const { start } of pass.scopes) {
    for await (const names of repositoriesIn(pass, start)) {
      yield* readTags(
        pass,
        names.map((name) => [name, tag.value]),
      );
    }
  }
}

async function* byPartOfTag(pass: Pass): AsyncGenerator<Match> {
  if (!/^[\w.-]+$/.test(pass.text)) return;
  for (const { start, isWhole } of pass.scopes) {
    if (isWhole && pass.repository === "") yield* scanTags(pass, under(tagRecords.prefix + start));
    else {
      for await (const names of repositoriesIn(pass, start)) {
        for (const name of names) yield* scanTags(pass, tagRecords.range({ repository: name }));
      }
    }
  }
}

type TagOf = readonly [RepositoryName, Tag];

async function* scanTags(pass: Pass, range: Range): AsyncGenerator<Match> {
  const part = pass.text.toLowerCase();
  for await (const keys of pass.pages(range)) {
    const tags = keys
      .filter((key) => key.toLowerCase().includes(part, key.indexOf("\0")))
      .map((key) => key.slice(tagRecords.prefix.length, -1).split("\0") as [RepositoryName, Tag])
      // The tag of a signature is a digest, which contains most short numbers.
      .filter(
        ([name, tag]) => pass.covers(name) && tag !== pass.text && subjectOfTag(tag) === null,
      );
    yield* readTags(pass, tags);
  }
}

async function* readTags({ reader, spend }: Pass, tags: readonly TagOf[]): AsyncGenerator<Match> {
  if (tags.length === 0 || !spend(tags.length)) return;
  const records = await tagRecords.readable.getMany(
    reader,
    tags.map(([repository, tag]) => ({ repository, tag })),
  );
  for (const [index, [repository, value]] of tags.entries()) {
    const record = records[index];
    if (record) yield { repository, digest: record.digest, match: "tag", value };
  }
}

async function* byLabel(pass: Pass): AsyncGenerator<Match> {
  const owners = new Set([0, ...pass.projects.map(({ id }) => id)]);
  const part = pass.text.toLowerCase();
  for await (const names of pass.pages(labelNames.range())) {
    for (const name of names.map(bytes).map(labelNames.idOf)) {
      const value = name.name;
      if (!owners.has(name.projectId) || !value.toLowerCase().includes(part)) continue;
      const label = pass.spend(readCost) && (await labelNames.get(pass.reader, name));
      if (!label) return;
      for await (const keys of pass.pages(labelManifests.range({ labelId: label.id }))) {
        for (const { repository, digest } of keys.map(bytes).map(labelManifests.idOf)) {
          if (pass.covers(repository)) yield { repository, digest, match: "label", value };
        }
      }
    }
  }
}
