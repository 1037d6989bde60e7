#!/bin/sh
# SECONDS TEXT FILE…: thaws cgroups by writing TEXT to their files, unless the daemon reports in time on descriptor 3
# that it has. A dead daemon must not leave a database frozen.
[ "$(timeout "$1" head -c1 <&3)" = x ] && exit
text=$2
shift 2
for file; do
  [ ! -e "$file" ] || echo "$text" >"$file"
done
