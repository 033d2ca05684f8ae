#!/bin/sh
# Print one line if COMPILER cannot build Godwit, and otherwise nothing. The default must be
# GCC 16 or later. One that was named, as for a package or another processor, must have C23.
# usage: compiler.sh default|named COMPILER...; the Makefile calls it
origin=$1
shift
if [ "$origin" = default ]; then
    need="GCC 16 or later" least=1600
else
    # Not 14.1, because older GCCs, such as 12.2, zero live bytes under the options of hardening.sh.
    need="a compiler of C23, such as GCC 14.2 or clang 22" least=1402
fi
"$@" -std=c23 -fsyntax-only -x c - 2>/dev/null <<END && exit
#include <stdckdint.h>
#if !defined __clang__ && __GNUC__ * 100 + __GNUC_MINOR__ < $least
#error
#endif
enum probe : char { PROBE };
constexpr void *probe = nullptr;
END
found=$("$@" -dumpfullversion -dumpversion 2>/dev/null) && found="is version $found" || found="does not run"
echo "Godwit needs $need, but $1 $found; see docs/start/INSTALL.md"
