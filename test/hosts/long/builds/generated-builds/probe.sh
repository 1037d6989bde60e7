#!/bin/sh
# probe NAME [PATH...]: writes what a step sees to /out/NAME: its user, folder and variables, or the files at the paths.
name=$1
shift
exec >"/out/$name" 2>/dev/null
if [ $# = 0 ]; then
  id
  pwd
  umask
  # BuildKit passes on the client's trace, which is another in each build.
  env | grep -v '^OTEL_\|^TRACEPARENT=' | sort
fi
for path in "$@"; do
  [ -e "$path" ] || echo "no $path"
  find "$path" -exec stat -c '%N %F %a %u:%g' {} + | sort
  # What steps wrote may have nonces, which the comparison must be able to recognise.
  find "$path" -type f -name '*[rm][0-9]*' -exec grep -H '' {} + | sort
  find "$path" -type f ! -name '*[rm][0-9]*' -size -8 -exec md5sum {} + | sort
done
exit 0
