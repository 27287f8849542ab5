// The messages between small-files.ts and its thread. The contents of a batch travel in one buffer.

export interface SizedFile {
  readonly path: string;
  readonly bytes: number;
}

export interface NewFile extends SizedFile {
  /** The file's name until it is durable. */
  readonly partial: string;
}

export type Request =
  | { readonly type: "sizes"; readonly paths: readonly string[] }
  | { readonly type: "read"; readonly files: readonly SizedFile[] }
  | { readonly type: "write"; readonly files: readonly NewFile[]; readonly content: Uint8Array };

export interface Answer {
  readonly id: number;
  readonly value?: unknown;
  readonly failure?: Readonly<Record<"message" | "code" | "syscall", string | undefined>>;
}
