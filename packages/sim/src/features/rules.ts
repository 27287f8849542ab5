// The rules that the administrators of the two sites have set. install.ts sends them to the
// registries, and model.ts applies them to what the users did.

/** `build` replicates every change and deletion to `production`, which also has a proxy cache of it. */
export const siteNames = ["build", "production"] as const;
export type SiteName = (typeof siteNames)[number];

export const project = "library";
export const proxyProject = "cache";

/**
 * Only `app` has a rule about pulls. A registry suspends such a rule after a crash, and retention
 * then still has work in `tools`.
 */
export const repositories = ["app", "tools"] as const;
export type Repository = (typeof repositories)[number];
export const pulledRepository: Repository = "app";
export const pulledWithinDays = 1;

/** Users undo things only here, so that the model of the other repositories stays exact. */
export const undoRepository = "drafts";
/** An entry of the recycle bin outlasts one night, and expires during the second. */
export const trashRetentionMs = 24 * 3_600_000;

export interface SiteRules {
  /** Retention keeps this many of the most recently pushed images of each repository. */
  readonly lastPushed: number;
  /** Tags with this prefix are immutable. */
  readonly immutablePrefix: string;
}

export const rules: Readonly<Record<SiteName, SiteRules>> = {
  build: { lastPushed: 3, immutablePrefix: "lts-" },
  production: { lastPushed: 2, immutablePrefix: "stable-" },
};

/** Retention always keeps tags with this prefix. Users add them at `production`. */
export const promotedPrefix = "prod-";
