// The names of the files in an ecosystem's folder of a feed.

export const archiveName = "all.zip";

export const listName = "modified_id.csv";

/** Returns false for hidden files, such as the `._ID.json` that macOS adds to copies. */
export function isRecordFile(path: string): boolean {
  return path.endsWith(".json") && !path.startsWith(".", path.lastIndexOf("/") + 1);
}
