// Finds artifacts by digest, tag and label in the keys that exist anyway, so that a push writes no index.
// Each pass has its own budget, so that a long one cannot hide the results of another.

import type { Env } from "@sampan/env";
import type { Snapshot } from "@sampan/kv/txn";
import { type Digest, parseTag, type RepositoryName, type Tag } from "@sampan/oci/model";
import { decodeTag, type ManifestOf } from "../../../content/manifests/manifest-records.ts";
import {
  type FilteredProject,
  findRepository,
} from "../../../content/repositories/repositories.ts";
import { subjectOfTag } from "../../../content/tags/accessory-tags.ts";
import { digestSegment, textSegment, u32Segment } from "../../../meta/key-segments.ts";
import {
  bytes,
  keyAfter,
  keyPrefixes,
  prefixBytes,
  readKey,
  referenceKinds,
  tagKey,
  under,
} from "../../../meta/keys.ts";
import { readable } from "../../../meta/record-bytes.ts";
import type { ApiFoundArtifact, SearchKind } from "../../../schema/index.ts";
import { decodeNumber, manifestIn } from "../../labels/labels.store.ts";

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
    /** Yields pages of the keys with this prefix, as latin1 strings, while the budget lasts. */
    async *pages(prefix: string): AsyncGenerator<readonly string[]> {
      for (let range = under(prefix); spend(readCost); ) {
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
    for await (const keys of pass.pages(keyPrefixes.reference + digestSegment(start as Digest))) {
      for (const key of keys) {
        const segments = readKey(bytes(key));
        const [value, kind, repository] = [segments.digest(), segments.u8(), segments.text()];
        if (!value.startsWith(start) || !pass.covers(repository)) continue;
        if (kind === referenceKinds.content)
          yield { repository, digest: value, match: "digest", value };
        if (kind === referenceKinds.blob)
          yield { repository, digest: segments.digest(), match: "blob", value };
      }
    }
  }
}

async function* repositoriesIn(pass: Pass, start: string): AsyncGenerator<RepositoryName[]> {
  for await (const keys of pass.pages(keyPrefixes.repository + start)) {
    yield keys.map((key) => key.slice(prefixBytes, -1)).filter(pass.covers);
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
    if (isWhole && pass.repository === "") yield* scanTags(pass, start);
    else {
      for await (const names of repositoriesIn(pass, start)) {
        for (const name of names) yield* scanTags(pass, textSegment(name));
      }
    }
  }
}

type TagOf = readonly [RepositoryName, Tag];

async function* scanTags(pass: Pass, start: string): AsyncGenerator<Match> {
  const part = pass.text.toLowerCase();
  for await (const keys of pass.pages(keyPrefixes.tag + start)) {
    const tags = keys
      .filter((key) => key.toLowerCase().includes(part, key.indexOf("\0")))
      .map((key) => key.slice(prefixBytes, -1).split("\0") as [RepositoryName, Tag])
      // The tag of a signature is a digest, which contains most short numbers.
      .filter(
        ([name, tag]) => pass.covers(name) && tag !== pass.text && subjectOfTag(tag) === null,
      );
    yield* readTags(pass, tags);
  }
}

async function* readTags({ reader, spend }: Pass, tags: readonly TagOf[]): AsyncGenerator<Match> {
  if (tags.length === 0 || !spend(tags.length)) return;
  const records = await reader.getMany(tags.map((tag) => tagKey(...tag)));
  for (const [index, [repository, value]] of tags.entries()) {
    const record = readable(records[index], decodeTag);
    if (record) yield { repository, digest: record.digest, match: "tag", value };
  }
}

async function* byLabel(pass: Pass): AsyncGenerator<Match> {
  const owners = new Set([0, ...pass.projects.map(({ id }) => id)]);
  const part = pass.text.toLowerCase();
  for await (const names of pass.pages(keyPrefixes.labelName)) {
    for (const name of names.map(bytes)) {
      const segments = readKey(name);
      const [owner, value] = [segments.u32(), segments.text()];
      if (!owners.has(owner) || !value.toLowerCase().includes(part)) continue;
      const id = pass.spend(readCost) && (await pass.reader.get(name));
      if (!id) return;
      for await (const keys of pass.pages(
        keyPrefixes.labelManifest + u32Segment(decodeNumber(id)),
      )) {
        for (const manifest of keys.map(bytes).map(manifestIn)) {
          if (pass.covers(manifest.repository)) yield { ...manifest, match: "label", value };
        }
      }
    }
  }
}
