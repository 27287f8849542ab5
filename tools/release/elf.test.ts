import { deepEqual, equal } from "node:assert/strict";
import { test } from "node:test";
import { isForAnotherProcessor, linkageProblems, parseLinkage, replaceInStrings } from "./elf.ts";

test("a newer glibc, a library that is not shipped and a fixed search path are reported", () => {
  const linkage = parseLinkage(`
 0x0000000000000001 (NEEDED)             Shared library: [libz.so.1]
 0x0000000000000001 (NEEDED)             Shared library: [libcrypto.so.3]
 0x0000000000000001 (NEEDED)             Shared library: [libc.so.6]
 0x0000000000000001 (NEEDED)             Shared library: [ld-linux-aarch64.so.1]
 0x000000000000000f (RPATH)              Library rpath: [$ORIGIN/.:/build/lib:]
  0x0010:   Name: GLIBC_2.3.4  Flags: none  Version: 6
  0x0020:   Name: GLIBC_2.28  Flags: none  Version: 5
  0x0030:   Name: GLIBC_2.34  Flags: none  Version: 4
  0x0040:   Name: GLIBC_ABI_DT_RELR  Flags: none  Version: 3
  0x0050:   Name: GLIBCXX_3.4.30  Flags: none  Version: 2`);
  deepEqual(linkageProblems(linkage, "2.28", ["libz.so.1"]), [
    "needs glibc 2.34",
    "needs glibc ABI_DT_RELR",
    "needs libcrypto.so.3",
    'searches "/build/lib"',
    'searches ""',
  ]);
});

test("replacing a path in a binary moves no other string", () => {
  const binary = Buffer.from("/build/ssl\0next\0-I/build -L/build/lib\0");
  replaceInStrings(binary, "/build", "/etc");
  equal(binary.toString(), "/etc/ssl\0\0\0next\0-I/etc -L/etc/lib\0\0\0\0\0");
});

test("only an ELF file can be for another processor", () => {
  const header = (machine: string) => Buffer.from(`7f454c46${"00".repeat(14)}${machine}`, "hex");
  equal(isForAnotherProcessor(header("3e00"), "arm64"), true);
  equal(isForAnotherProcessor(header("b700"), "arm64"), false);
  equal(isForAnotherProcessor(Buffer.from("#!/bin/sh\nexec node sampan.cjs"), "arm64"), false);
});
