#!/usr/bin/env bash
# declared-path.sh FOLDER: prints a PATH with only the programs that `npm start` leaves on a new Debian: Node.js, npm,
# and those of its packages, of Debian's essential ones, and of their dependencies. FOLDER gets a link to each.
# A missing declaration then also fails on a machine that happens to have the program.
#
# Without dpkg, and outside CI on a machine that has replaced a declared program, it prints PATH as it is, because
# nobody knows what a user's own programs call.
set -euo pipefail
folder=${1:?a folder for the links}
here=${0%/*} own_path=$PATH
PATH=$PATH:/usr/local/sbin:/usr/sbin:/sbin
keep_path() { echo "$own_path"; exit; }
command -v dpkg-query >/dev/null || keep_path
declared=$(bash "$here/install.sh" list)

# The installed packages that the declared and the essential ones need. Of alternatives, the first installed one counts.
needed_packages() {
  dpkg-query -W -f='${db:Status-Status};${Package};${Essential};${Provides};${Pre-Depends},${Depends}\n' |
    sed -E 's/\([^)]*\)|:any| //g' | awk -F';' -v declared="$declared" '
      function need(choices,   names, count, at, name, all) {
        count = split(choices, names, "|")
        for (at = 1; at <= count && name == ""; at++) name = names[at] in depends ? names[at] : provider[names[at]]
        if (name == "" || seen[name]++) return
        print name
        for (at = split(depends[name], all, ","); at > 0; at--) need(all[at])
      }
      $1 == "installed" {
        depends[$2] = $5
        if ($3 == "yes") declared = declared " " $2
        for (at = split($4, names, ","); at > 0; at--) provider[names[at]] = $2
      }
      END { for (at = split(declared, names, " "); at > 0; at--) need(names[at]) }'
}

program_names() {
  needed_packages | xargs -r dpkg-query -L | sed -nE 's,^(/usr)?/s?bin/,,p'
  # The programs that may stand in for a package, and Debian's alternatives, which no package lists.
  awk -v declared=" $declared " 'index(declared, " " $1 " ") && $2 !~ "/" { print $2 }' "$here/packages.txt"
  printf '%s\n' awk which
}
mapfile -t names < <(program_names | sort -u)
mapfile -t programs < <(type -P -- "${names[@]}")

has_own_programs() {
  # shellcheck disable=SC2086 # a list of words
  [[ $(dpkg-query -W -f='${db:Status-Status}\n' $declared 2>&1 | sort -u) != installed || -n ${CC:-} ]] ||
    grep -qvE '^(/usr)?/s?bin/' < <(printf '%s\n' "${programs[@]}") || compgen -c docker-credential- >/dev/null
}
[[ ! ${CI:-} =~ ^(|0|false)$ ]] || ! has_own_programs || keep_path

# A version manager's node and npm are scripts, which call other programs.
node=$(node -p process.execPath)
npm=${node%/*}/npm
[ -e "$npm" ] || npm=$(type -P npm) || keep_path
mkdir -p "$folder"
{ ln -sf -t "$folder" "${programs[@]}" "$npm" && ln -sf "$node" "$folder/node"; } || keep_path
realpath "$folder"
