// The sites of `sampan kv cluster up --sites`, and the numbers of processes that follow from them.

import { CommandFailure } from "../failure.ts";

const sitesMax = 9;
const replicas = 5;

export interface TrialSites {
  /** Stores and PD members are assigned to the sites in turn. */
  readonly names: readonly string[];
  readonly nodes: number;
  readonly drivers: number;
  /** The number of voters per region. */
  readonly replicas: number;
}

/** `text` is a list of names or their number. If it is absent, the cluster has no sites. */
export function trialSites(text: string | undefined): TrialSites {
  if (text === undefined) return { names: [], nodes: 3, drivers: 3, replicas: 3 };
  const names = /^\s*[1-9]\s*$/.test(text)
    ? [..."abcdefghi"].slice(0, Number(text))
    : text.split(",").flatMap((name) => name.trim() || []);
  // With fewer than three sites, one of them has a majority of the voters.
  const isValid = names.every((name) => /^[\w./-]{1,64}$/.test(name));
  if (
    !isValid ||
    names.length < 3 ||
    names.length > sitesMax ||
    new Set(names).size < names.length
  ) {
    const expected = `a number from 3 to ${sitesMax}, or that many different names, such as paris,oslo,rome`;
    throw new CommandFailure(`invalid --sites ${text}: expected ${expected}`, 2);
  }
  const nodes = Math.ceil(replicas / names.length) * names.length;
  return { names, nodes, drivers: names.length, replicas };
}

/** Throws if `--nodes` would leave a site without a store. */
export function expectStorePerSite({ names }: TrialSites, stores: number): void {
  if (stores >= names.length) return;
  const way = `pass --nodes ${names.length} or more, or omit it`;
  throw new CommandFailure(`--nodes ${stores} leaves a site without a store; ${way}`, 2);
}

/** The voters to wait for in every region. The rules of an earlier run may ask for fewer. */
export function votersToAwait(
  copies: number,
  rules: readonly { readonly count: number; readonly role: string }[],
): number {
  return Math.min(copies, ...rules.flatMap(({ count, role }) => (role === "voter" ? count : [])));
}
