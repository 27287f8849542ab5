// The rules of a project that its replicas follow: its visibility, pull policies and trusted signers
// (docs/development/adr/0074-replicated-rules.md).

import type { Signer } from "@sampan/trust/model";
import {
  type CveAllowlist,
  emptyAllowlist,
  policySettingRows,
  type Visibility,
} from "../../../base/index.ts";

export type Settings = Readonly<Record<string, string>>;

export interface Rules {
  readonly visibility: Visibility;
  /** The policy settings. An absent one has its default. */
  readonly metadata: Settings;
  readonly allowlist: CveAllowlist;
  readonly signers: readonly Signer[];
  readonly acceptsAny: boolean;
}

export interface Root {
  readonly origin: string;
  readonly hops: number;
}

export interface Source {
  /** A project that is deleted and created again is another source, so it cannot open the old images. */
  readonly origin: string;
  readonly name: string;
  readonly roots: readonly Root[];
  readonly rules: Rules;
}

export const originOf = (project: { readonly name: string; readonly createdMs: number }): string =>
  `${project.name}@${project.createdMs}`;

/** Stands for a source that does not report its rules. */
export function unknownSource(origin: string, name: string, metadata: Settings = {}): Source {
  return {
    origin,
    name,
    roots: [{ origin, hops: 0 }],
    rules: {
      visibility: "private",
      metadata,
      allowlist: emptyAllowlist,
      signers: [],
      acceptsAny: true,
    },
  };
}

/** Returns the shortest distance to each root, except for the project itself. */
export function nearestRoots(self: string, sources: readonly Source[]): Map<string, number> {
  const nearest = new Map<string, number>();
  for (const { origin, hops } of sources.flatMap(({ roots }) => roots)) {
    if (origin !== self) nearest.set(origin, Math.min(hops, nearest.get(origin) ?? hops));
  }
  return nearest;
}

/**
 * Omits the sources that only pass on what arrives by a shorter way. Otherwise two replicas that
 * replicate to each other would hold each other to rules that their source has lifted.
 */
export function countedSources(self: string, sources: readonly Source[]): Source[] {
  const nearest = nearestRoots(self, sources);
  return sources.filter(({ roots }) =>
    roots.some(({ origin, hops }) => nearest.get(origin) === hops),
  );
}

/** A text setting names repositories, and would name others after a policy has changed their paths. */
export function withoutPaths(source: Source): Source {
  const metadata = { ...source.rules.metadata };
  for (const { key, type } of policySettingRows) if (type === "text") delete metadata[key];
  return { ...source, rules: { ...source.rules, metadata } };
}
