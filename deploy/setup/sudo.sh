# shellcheck shell=bash
# For messages that tell the user to run a command as root.

# sudo resets PATH, and would not find a Node.js that a version manager has installed.
sudo_prefix() {
  # shellcheck disable=SC2016 # for the user's shell
  case $(command -v node) in
    '' | /bin/node | /usr/bin/node | /usr/local/bin/node) echo sudo ;;
    *) echo 'sudo env "PATH=$PATH"' ;;
  esac
}

# need_root COMMAND
need_root() {
  [ "$(id -u)" = 0 ] || { echo "Namespaces and containers need root, so run: $(sudo_prefix) $1" >&2; exit 1; }
}
