// Every test suite, with the short run that CI makes and the long run that `npm run soak` makes.

import { spawnSync } from "node:child_process";
import { soakTests } from "./slow-tests.mjs";

/**
 * @typedef {object} Suite
 * @property {string} name
 * @property {string} command Words separated by spaces; no shell reads them.
 * @property {string} [ci] Arguments that CI adds.
 * @property {string} [soak] Arguments that a soak run adds. Without them, only CI runs the suite.
 * @property {Record<string, string>} [environment]
 * @property {Record<string, string>} [soakEnvironment] Variables that a soak run adds.
 * @property {boolean} [soakOnly] CI leaves the suite out.
 * @property {"local" | "release"} [runtime] Whose Node and RocksDB it needs. Otherwise CI
 *   uses the release's, and a soak run those that SAMPAN_RUNTIME names.
 * @property {string[]} [after] What it waits for besides the build. The default is "clients-install".
 * @property {boolean} [isSetup] It checks nothing, and runs whenever a suite that waits for it does.
 * @property {number} [slots] It counts as this many suites.
 * @property {boolean} [alone] No other suite runs at the same time.
 * @property {boolean} [mustFail] Runs with a safeguard removed, to prove that the suite notices.
 */

const clients = "npm run --silent clients -- --require --install";
const build = "npm run --silent build";
const crash = "npm run --silent crash --";
/** Simulations use virtual time, so they can yield the CPU to suites that run real servers. */
const sim = "nice -n 19 npm run --silent sim --";

/** The registry tests that depend on the store run again on a store node, through TiKV's protocol. */
const storeDependentTests = [
  "registry/src/registry.test",
  "registry/src/content/distribution/conformance",
  "registry/src/content/distribution/races",
  "registry/src/content/distribution/artifacts",
  "registry/src/base/events/purge",
  "registry/src/content/tag-history",
].join(" ");

/** These use RocksDB, or Node's TLS, HTTP/2, worker threads or test runner. */
const runtimeDependentTests = [
  "packages/rocksdb/",
  "env/src/node/exit",
  "kv/src/engine/",
  "kv/src/rpc/",
  "kv/src/multiraft/store-links",
  "kv/src/store/coprocessor/",
  "kv/src/store/import/",
  "kv/src/store/transactional/hot-rows",
  "kv/src/store/transactional/snapshot-reader",
  "roles/kv.test",
  "cli/src/host/tls.test",
  "server/src/supernode/colocated.test",
  "server/src/http/server-names",
  "tools/test-runner/",
].join(" ");

/** @type {(...names: string[]) => string} */
const except = (...names) => names.map((name) => `--except ${name}`).join(" ");
/** @type {(ci: number, soak: number) => Pick<Suite, "ci" | "soak">} */
const rounds = (ci, soak) => ({ ci: `--rounds ${ci}`, soak: `--rounds ${soak}` });
/**
 * For a suite that CI has no time for, or runs in another form.
 *
 * @type {(soak: number) => Pick<Suite, "soak" | "soakOnly">}
 */
const soakRounds = (soak) => ({ soak: `--rounds ${soak}`, soakOnly: true });
/** @type {(ci: number, soak: number) => Pick<Suite, "ci" | "soak" | "after">} */
const seeds = (ci, soak) => ({ ci: `--count ${ci}`, soak: `--count ${soak}`, after: [] });

const shortClients = `--short ${except("dfget", "monitoring", "upgrade")}`;
const shortKvClients = except(
  "kv-cluster-rust",
  "kv-etcd-cluster",
  "kv-java",
  "kv-operator",
  "kv-python",
  "kv-ycsb",
);
const soakAlone = { soak: "", soakOnly: true, alone: true };
const testFiles = { soakEnvironment: { SAMPAN_SOAK: "1" }, slots: 2 };

/** One build of the release serves all suites, unless CLIENTS_RELEASE names another. */
const buildsRelease = !process.env["CLIENTS_RELEASE"] && succeeds("micromamba", "--version");
const releaseFolder = "build/release";
/** @type {Suite} */
const releaseFiles = {
  name: "packaging",
  command: `node tools/dist/release/main.js --output ${releaseFolder}`,
  ci: "archive kv-client",
  soak: "",
  runtime: "local",
  isSetup: true,
  after: ["toolchain", "clients-install"],
};
/** @type {Partial<Suite>} */
const usesRelease = {
  runtime: "local",
  after: ["clients-install", releaseFiles.name],
  environment: buildsRelease ? { CLIENTS_RELEASE: releaseFolder } : {},
};

/**
 * Suites start in this order. The longest come first, so that the last ones end at about the same time.
 *
 * @type {readonly Suite[]}
 */
const suites = [
  { name: "build", command: build, soak: "", runtime: "local", isSetup: true, after: [] },
  { name: "test", command: "npm test", soak: "", ...testFiles, runtime: "local", after: [] },
  // Without micromamba, this installs nothing, and the suites use the local Node and RocksDB.
  { name: "toolchain", command: build, soak: "", runtime: "release", isSetup: true, after: [] },
  // Takes minutes on a new machine and no time afterwards, as clients are cached outside the clone.
  {
    name: "clients-install",
    command: `${clients} --install-only`,
    ci: `${shortClients} ${shortKvClients}`,
    soak: "",
    runtime: "local",
    slots: 2,
    after: [],
  },
  { name: "clients-portal", command: `${clients} portal`, ci: "--short", soak: "" },
  { name: "slow-tests", command: "npm test -- --slow", soak: soakTests.join(" "), ...testFiles },
  ...["features", "registry", "swarm"].map((part) => ({
    name: `clients-${part}`,
    command: `${clients} --part ${part} ${except("portal", "memory-limit")}`,
    ci: shortClients,
    soak: "",
  })),
  ...(buildsRelease ? [releaseFiles] : []),
  // Installs from a tarball and from git, outside the clone.
  {
    name: "clients-package",
    command: "npm run --silent clients -- package",
    ci: "--short",
    soak: "--global-git",
    ...usesRelease,
  },
  {
    name: "clients-kv",
    command: `${clients} kv`,
    ci: shortKvClients,
    soak: "",
  },
  // The PostgreSQL store's tests, and registry tests on that store. Skipped without apt-get.
  {
    name: "postgres",
    command: "npm run --silent postgres --",
    ci: "registry/src/content/distribution/races registry/src/content/tag-history",
    soak: "packages/registry",
    // Also runs the previous release beside this code, on one database and one bucket, and fails
    // each call of a start, a reconnection and a failover in turn.
    soakEnvironment: { SAMPAN_TEST_UPGRADE: "1", SAMPAN_SOAK: "1" },
    // Each file runs several servers, but Linux gives every suite an equal share of the CPU.
    slots: 3,
  },
  // On the release's Node and RocksDB, where a deprecation warning fails. Skipped without micromamba.
  {
    name: "test-on-release",
    command: "npm test -- --release",
    // In CI, the suite slow-tests has the same runtime.
    ci: `--no-slow ${runtimeDependentTests}`,
    soak: "",
    runtime: "release",
    slots: 2,
  },
  {
    name: "slow-tests-on-release",
    command: "npm test -- --release --slow",
    ...soakAlone,
    runtime: "release",
  },
  // Pushes and pulls with the release in a root that has no Node, also through an agent.
  {
    name: "release",
    command: "npm run --silent clients -- release",
    ci: "--short",
    soak: "",
    ...usesRelease,
  },
  // Runs the container image with podman and Docker Compose.
  { name: "image", command: "npm run --silent clients -- image", ...soakAlone, ...usesRelease },
  // Runs the arm64 image under qemu-user, and passes data both ways. Skipped without apt-get.
  { name: "arm64", command: "npm run --silent clients -- arm64", ...soakAlone, ...usesRelease },
  // Installs the Helm chart on a cluster with two nodes. Skipped without root, cgroup v1 or micromamba.
  {
    name: "kubernetes",
    command: "npm run --silent clients -- kubernetes --install",
    ...soakAlone,
    ...usesRelease,
  },
  // An ordinary user starts and tests a clone, in a Debian that has no compiler. Skipped without root.
  {
    name: "rootless",
    command: "npm run --silent clients -- rootless",
    ...soakAlone,
    runtime: "local",
  },
  // The addon's tests under the address, leak and undefined-behaviour sanitizers.
  { name: "asan", command: "node packages/rocksdb/asan.mjs", ...soakAlone },
  // Slow clients and login storms must not delay other requests.
  { name: "stalls", command: "npm run --silent stalls", ...soakAlone },
  { name: "stalls-logins", command: "npm run --silent stalls -- logins", ...soakAlone },
  // 200 pushes and 200 pulls at once, on MinIO and in a cgroup of 256 MiB. It needs root.
  { name: "memory-limit", command: `${clients} memory-limit`, ...soakAlone },
  // No process may keep growing under a steady load.
  {
    name: "endurance",
    command: "npm run --silent endurance",
    soak: "",
    soakOnly: true,
    runtime: "release",
    after: [],
  },
  // Building TiDB takes too long for CI, which replays recorded requests instead.
  ...[
    "sql gc bank",
    "sick recover",
    "faults upgrade backup",
    "undo bulk br keys lacks",
    "pitr",
    "queries --count 100000",
    "files",
    "locks java",
  ].map((parts) => ({
    name: `tidb-${parts.split(" ")[0]}`,
    command: `npm run --silent clients -- tidb --install ${parts}`,
    ...soakAlone,
  })),
  // Compares the store with a real TiKV, with a new seed each time. Skipped without BENCH_TIKV.
  {
    name: "differential",
    command: "npm run --silent clients -- differential --count 10000",
    ...soakAlone,
  },
  // Writes to the Harbor at HARBOR_URL. Skipped without that variable.
  {
    name: "harbor",
    command: "npm run --silent clients -- harbor",
    ...soakAlone,
  },
  // Moves data from the TiKV in BENCH_TIKV, and runs the commands on it. Skipped without that variable.
  { name: "tikv", command: "npm run --silent clients -- tikv", ...soakAlone },

  // The cluster grows from one store to five and shrinks to three under load.
  { name: "crash-kv-growth", command: `${crash} kv-growth`, ...soakRounds(1) },
  // Round 1 isolates a region's leader, round 2 the placement driver's. Skipped without root.
  { name: "crash-kv-partition", command: `${crash} kv-partition`, ...soakRounds(2) },
  // Three sites are cut off in turn. It checks times, so it runs alone. Skipped without root.
  { name: "crash-kv-geo", command: `${crash} kv-geo`, ...soakRounds(3), alone: true },
  // These seeds kill the registry, kill a store, pause a store and kill the placement driver.
  {
    name: "crash-registry-cluster",
    command: `${crash} registry-cluster --seed 9`,
    ...rounds(1, 4),
  },
  // The first rounds kill a registry and the database. Skipped if a server cannot be installed.
  { name: "crash-registry-postgres", command: `${crash} registry-postgres`, ...rounds(2, 12) },
  { name: "crash-backup", command: `${crash} backup`, ...rounds(1, 4) },
  // Emptied regions merge while stores are killed.
  { name: "crash-kv-merge", command: `${crash} kv-merge`, ...soakRounds(1), alone: true },
  // A cluster of the previous release is upgraded node by node under load.
  { name: "crash-kv-upgrade", command: `${crash} kv-upgrade`, ...soakRounds(4) },
  { name: "crash-kv-cluster", command: `${crash} kv-cluster`, ...rounds(1, 7) },
  // With a fourth store, regions also move.
  { name: "crash-kv-cluster-moves", command: `${crash} kv-cluster --stores 4`, ...soakRounds(3) },
  { name: "crash-swarm-faults", command: `${crash} swarm --seed 16`, ...rounds(1, 4) },
  { name: "crash-swarm-crowd", command: `${crash} swarm --seed 26`, ...soakRounds(2) },
  { name: "crash-collect", command: `${crash} registry --collect`, ...soakRounds(2) },
  {
    name: "crash-collect-power-loss",
    command: `${crash} registry --collect --power-loss`,
    ...rounds(1, 2),
  },
  // The suite fails unless a kill interrupts a job, which fewer rounds would leave to chance.
  { name: "crash-jobs", command: `${crash} jobs`, ...soakRounds(10) },
  { name: "crash-registry", command: `${crash} registry`, ...rounds(2, 8) },
  { name: "crash-registry-power-loss", command: `${crash} registry --power-loss`, ...rounds(2, 6) },
  { name: "crash-kv", command: `${crash} kv`, ...rounds(2, 8) },
  { name: "crash-kv-power-loss", command: `${crash} kv --power-loss`, ...rounds(2, 5) },
  // A target is down during 1,000 pushes and two kills.
  { name: "crash-webhooks", command: `${crash} webhooks`, ...soakRounds(2) },
  { name: "crash-undo", command: `${crash} undo`, ...rounds(1, 10) },
  // Pushes race for the last bytes of a quota.
  { name: "crash-quota", command: `${crash} quota`, ...rounds(2, 10) },

  {
    name: "test-on-cluster",
    command: `npm test -- ${storeDependentTests}`,
    environment: { SAMPAN_TEST_STORE: "cluster" },
    after: [],
    soak: "registry/src/projects/undo",
  },
  // The OCI conformance suite is built from its Go module, and skipped if Go is not installed.
  {
    name: "conformance",
    command: `npm run --silent conformance${succeeds("go", "version") ? " -- --require" : ""}`,
  },
  // The blob store and the recycle bin on SeaweedFS. Skipped if neither `weed` nor micromamba is installed.
  { name: "s3", command: "npm run --silent s3 --", ci: "--short", soak: "" },
  // Blobs and backups on Azurite, which is installed from npm once, outside the clone.
  { name: "azure", command: "npm run --silent azure --", ci: "--short", soak: "" },

  // These stop at the first round that detects the loss, so the number of rounds is only a limit.
  ...["blob", "directory", "log"].map((fsync) => ({
    name: `without-${fsync}-fsync`,
    command: `${crash} registry --rounds 10 --without-fsync ${fsync}`,
    mustFail: true,
    soak: "",
    soakOnly: fsync !== "blob",
  })),
  {
    name: "without-kv-log-fsync",
    command: `${crash} kv --rounds 5 --without-fsync log`,
    mustFail: true,
  },
  ...["hashes", "tickets"].map((check) => ({
    name: `without-${check}`,
    command: `${crash} swarm --rounds 1 --without-check ${check}`,
    mustFail: true,
    soak: "",
    soakOnly: true,
  })),

  { name: "sim-kv-cluster", command: `${sim} kv-cluster --seed 1`, ...seeds(2, 800) },
  { name: "sim-features", command: `${sim} features --seed 1`, ...seeds(1, 300) },
  { name: "sim-registry", command: `${sim} registry`, ...seeds(1, 500) },
  { name: "sim-replication", command: `${sim} replication --seed 1`, ...seeds(1, 300) },
  {
    name: "sim-replication-deltas",
    command: `${sim} replication-deltas --seed 1`,
    ...seeds(2, 60),
  },
  { name: "sim-kv-node", command: `${sim} kv-node`, ...seeds(2, 60) },
  { name: "sim-kv", command: `${sim} kv`, ...seeds(2, 40) },
  { name: "sim-jobs", command: `${sim} jobs`, ...seeds(2, 40) },
  { name: "sim-full-disk", command: `${sim} full-disk`, ...seeds(1, 10) },
  {
    name: "sim-growth",
    command: `${sim} growth --seed 1`,
    ci: "--years 4 --rounds 2",
    soak: "",
    after: [],
  },
  { name: "sim-quota", command: `${sim} quota`, ...seeds(1, 10) },
  { name: "sim-clocks", command: `${sim} clocks --seed 1`, ...seeds(1, 56) },
  { name: "sim-swarm-clocks", command: `${sim} swarm-clocks --seed 1`, ...seeds(1, 100) },
  { name: "sim-swarm-access", command: `${sim} swarm-access --seed 1`, ...seeds(2, 100) },
  { name: "sim-swarm-deltas", command: `${sim} swarm-deltas --seed 1`, ...seeds(2, 100) },
  { name: "sim-recovery", command: `${sim} recovery --seed 1`, ...seeds(2, 90) },
  { name: "sim-rebuild", command: `${sim} rebuild --seed 1`, ...seeds(8, 300) },
  { name: "check", command: "npm run --silent check", runtime: "local", after: [] },
];

/**
 * @param {"ci" | "soak"} length
 * @returns {import("./runner.mjs").Job[]}
 */
export function jobsFor(length) {
  return suites
    .filter((suite) => (length === "ci" ? !suite.soakOnly : suite.soak !== undefined))
    .map(({ command, after = ["clients-install"], ...suite }) => {
      const runtime = suite.runtime ?? (length === "ci" ? "release" : undefined);
      const builds = runtime === "release" ? ["build", "toolchain"] : ["build"];
      return {
        ...suite,
        command: `${command} ${suite[length] ?? ""}`.trim().split(" "),
        after: [...builds, ...after].filter((name) => name !== suite.name),
        environment: {
          ...(runtime && { SAMPAN_RUNTIME: runtime }),
          ...suite.environment,
          ...(length === "soak" && suite.soakEnvironment),
        },
      };
    });
}

/** @type {(command: string, ...args: string[]) => boolean} */
function succeeds(command, ...args) {
  return spawnSync(command, args, { stdio: "ignore" }).status === 0;
}
