"""Usage: list-tree.py ROOT OUTPUT. Writes one line with all properties of each file below ROOT."""

import hashlib
import os
import stat
import sys

first_names: dict[tuple[int, int], bytes] = {}


def describe(path: bytes) -> str:
    info = os.lstat(path)
    facts: list[object] = [path, oct(info.st_mode), info.st_uid, info.st_gid, info.st_mtime_ns]
    for name in sorted(os.listxattr(path, follow_symlinks=False)):
        facts.append((name, os.getxattr(path, name, follow_symlinks=False)))
    if not stat.S_ISDIR(info.st_mode):
        same_file = first_names.setdefault((info.st_dev, info.st_ino), path)
        facts += [info.st_size, info.st_rdev, info.st_nlink, same_file]
    if stat.S_ISLNK(info.st_mode):
        facts.append(os.readlink(path))
    if stat.S_ISREG(info.st_mode):
        with open(path, "rb") as file:
            facts.append(hashlib.sha256(file.read()).hexdigest())
    return ascii(facts)


os.chdir(sys.argv[1])
with open(sys.argv[2], "w") as output:
    for parent, folders, files in os.walk(b".", onerror=sys.exit):
        folders.sort()
        for name in sorted(folders + files):
            print(describe(os.path.join(parent, name)), file=output)
