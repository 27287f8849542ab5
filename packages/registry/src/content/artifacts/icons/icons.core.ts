// The icons of artifact types. Their digests are Harbor's, which clients may have built in, but the
// pictures are Sampan's own: a letter on a coloured square.

export interface Icon {
  readonly digest: string;
  /** Five rows of five pixels; `#` is white. */
  readonly letter: string;
  /** The background, as RRGGBB. */
  readonly colour: string;
}

const letters = {
  A: ".###. #...# ##### #...# #...#",
  B: "####. #...# ####. #...# ####.",
  C: ".#### #.... #.... #.... .####",
  H: "#...# #...# ##### #...# #...#",
  I: ".###. ..#.. ..#.. ..#.. .###.",
  M: "#...# ##.## #.#.# #...# #...#",
  N: "#...# ##..# #.#.# #..## #...#",
  S: ".#### #.... .###. ....# ####.",
  W: "#...# #...# #.#.# ##.## #...#",
} as const;

function icon(letter: keyof typeof letters, colour: string, hex: string): Icon {
  return { digest: `sha256:${hex}`, letter: letters[letter], colour };
}

const other = icon(
  "A",
  "495057",
  "da834479c923584f4cbcdecc0dac61f32bef1d51e8aae598cf16bd154efab49f",
);

/** By the `type` of an artifact or an accessory. */
const icons: ReadonlyMap<string, Icon> = new Map([
  [
    "IMAGE",
    icon("I", "1864ab", "0048162a053eef4d4ce3fe7518615bef084403614f8bca43b40ae2e762e11e06"),
  ],
  [
    "CHART",
    icon("H", "364fc7", "61cf3a178ff0f75bf08a25d96b75cf7355dc197749a9f128ed3ef34b0df05518"),
  ],
  ["CNAB", icon("C", "0b7285", "089bdda265c14d8686111402c8ad629e8177a1ceb7dcd0f7f39b6480f623b3bd")],
  ["WASM", icon("W", "5f3dc4", "badd7693bcaf115be202748241dd0ea6ee3b0524bfab9ac22d1e1c43721afec6")],
  ["CNAI", icon("M", "862e9c", "1e1e5c5fdaf0931ec8655e835d1182f723a0c322a6760211622e1270f0193717")],
  [
    "signature.cosign",
    icon("S", "2b8a3e", "20401d5b3a0f6dbc607c8d732eb08471af4ae6b19811a4efce8c6a724aed2882"),
  ],
  [
    "signature.notation",
    icon("S", "087f5b", "3ac706e102bbe9362b400aa162df58135d35e66b9c3bee2165de92022d25fe34"),
  ],
  [
    "accelerator.nydus",
    icon("N", "c92a2a", "dfcb6617cd9c144358dc1b305b87bbe34f0b619f1e329116e6aee2e41f2e34cf"),
  ],
  [
    "sbom.harbor",
    icon("B", "d9480f", "c19f80c357cd7e90d2a01b9ae3e2eb62ce447a2662bb590a19177d72d550bdae"),
  ],
]);

export function iconDigestOf(type: string): string {
  return (icons.get(type) ?? other).digest;
}

export function findIcon(digest: string): Icon | null {
  return [other, ...icons.values()].find((each) => each.digest === digest) ?? null;
}
