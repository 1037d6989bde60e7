# shellcheck shell=bash
# Steps that the entrypoints share.

fail() { echo "$*" >&2; exit 1; }

# read_settings NAME…: sets each variable from the file that NAME_FILE names, if any.
read_settings() {
  local name file
  for name; do
    file=${name}_FILE
    [ -n "${!file:-}" ] || continue
    [ -z "${!name:-}" ] || fail "Set either $name or $file."
    printf -v "$name" %s "$(<"${!file}")"
    export "${name?}"
    unset "$file"
  done
}

# continue_as USER FOLDER ARGUMENT…: root gives the folder to the user, and runs the entrypoint again as that user.
continue_as() {
  [ $EUID = 0 ] || return 0
  mkdir -p "$2"
  # Files that the user has already keep their change times.
  find "$2" ! -user "$1" -exec chown "$1" {} +
  exec gosu "$1" "$0" "${@:3}"
}

asks_for_help() { [[ " $* " =~ \ (--help|--version|-V|-\?)\  ]]; }

# Call it before the setup writes anything: the next start would take a half-made data folder for complete.
check_first_start_folder() { [ -r /docker-entrypoint-initdb.d ] || fail 'The first-start files are unreadable.'; }

# run_first_start_files CLIENT…: the client reads SQL from its input.
run_first_start_files() {
  local file
  for file in /docker-entrypoint-initdb.d/*; do
    [ -e "$file" ] || continue
    echo "First start: $file"
    # shellcheck disable=SC1090 # the user's script
    case $file in
      *.sql) "$@" <"$file" ;;
      *.sql.gz) zcat "$file" | "$@" ;;
      *.sql.xz) xzcat "$file" | "$@" ;;
      *.sh) if [ -x "$file" ]; then "$file"; else source "$file"; fi ;;
    esac
  done
}
