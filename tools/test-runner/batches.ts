// Decides which test files share a process. The plan depends only on the files, so that the same command
// can repeat a failure that one file causes in another.

/** A test file that needs fresh modules, or measures its process, has a comment that starts like this. */
export const ownProcessComment = /^\/\/ Runs in its own process, because /m;

const batchFilesMax = 40;
/** A short list of files is still divided among this many processes. */
const batchesMin = 8;
/** These take longest, so they start first and none of them is left running alone at the end. */
const startOrder = ["test", "packages/sim", "packages/registry", "packages/cli", "packages/server"];

/** Takes sorted paths. Files share a process only within a package, where they load the same code. */
export function planBatches(
  files: readonly string[],
  needsOwnProcess: (file: string) => boolean,
): string[][] {
  const size = Math.min(batchFilesMax, Math.ceil(files.length / batchesMin));
  const batches = files.filter(needsOwnProcess).map((file) => [file]);
  const sharing = files.filter((file) => !needsOwnProcess(file));
  for (const name of new Set([...startOrder, ...sharing.map(packageOf)])) {
    const rest = sharing.filter((file) => packageOf(file) === name);
    for (let count = Math.ceil(rest.length / size); count > 0; count--) {
      batches.push(rest.splice(0, Math.ceil(rest.length / count)));
    }
  }
  return batches;
}

function packageOf(file: string): string {
  return file.split("/", file.startsWith("packages/") ? 2 : 1).join("/");
}
