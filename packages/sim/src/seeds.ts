// Parses seeds.txt, the seeds that once failed. A soak run replays them. The format is:
//
//   # why the next seed is here
//   NAME SEED

export interface SavedSeed {
  readonly simulation: string;
  readonly seed: number;
}

/** Throws on a malformed line. */
export function parseSeeds(text: string): readonly SavedSeed[] {
  return text.split("\n").flatMap((line, index) => {
    if (line.trim() === "" || line.startsWith("#")) return [];
    const words = /^(\S+) (\d+)$/.exec(line);
    if (words === null) throw new Error(`seeds.txt, line ${index + 1}: NAME SEED expected`);
    return [{ simulation: words[1] ?? "", seed: Number(words[2]) }];
  });
}
