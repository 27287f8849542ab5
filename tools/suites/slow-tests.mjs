// The test files that `npm test` runs only when they are named, so that it ends within ten minutes
// on two cores.

/** `npm test -- --slow` and CI run these. A file belongs here if it takes over about 8 s of CPU time. */
export const slowTests = [
  "packages/sim/src/kept-seeds.test.ts",
  "packages/sim/src/kv-node/without.test.ts",
  "packages/sim/src/simulations/features.test.ts",
  "packages/sim/src/simulations/registry.test.ts",
  "packages/sim/src/simulations/replication.test.ts",
  "packages/sim/src/swarm/play.test.ts",
];

/** Only a soak run has time for these. */
export const soakTests = [
  "packages/sim/src/kv-cluster/without.test.ts",
  "packages/sim/src/simulations.test.ts",
];
