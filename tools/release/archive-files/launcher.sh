#!/bin/sh
# Starts @COMMAND@ on the Node that comes with it. Link to this file instead of copying it.
self=$0
[ ! -L "$self" ] || self=$(command -p readlink -f -- "$self") || exit
case $self in /*) ;; *) self=./$self ;; esac
root=$(cd -P "${self%/*}/.." && pwd) || exit
if [ ! -e "$root/libexec/node" ]; then
  echo "@COMMAND@: $root/libexec/node is missing; keep the unpacked folder whole, and link to its bin/@COMMAND@" >&2
  exit 1
fi
# Without /proc, as in a chroot, glibc cannot find the folder of a program, and so its libraries.
[ -e /proc/self/exe ] || export LD_ORIGIN_PATH="$root/libexec"
exec "$root/libexec/node" "$root/lib/sampan/packages/cli/bin/@COMMAND@.cjs" "$@"
