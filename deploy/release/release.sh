#!/usr/bin/env bash
# npm run release -- --url ADDRESS --key KEY --out FOLDER [--npm-name NAME] [--winget-id ID] [--arch ARCH]…
# Builds the tag that is checked out, and adds it to FOLDER, whose files are then served at ADDRESS as they are.
#   --key        an RSA key of gpg. Its name and mail address are the packages' maintainer
#   --npm-name   the name of the command line's npm package (default: shoal-cli)
#   --winget-id  its identifier in winget, PUBLISHER.NAME (default: Shoal.Shoal)
#   --arch       amd64 or arm64 (default: both)
#   --skip-audit releases without `npm audit`: where no registry answers it, or after judging each advisory harmless
#   --skip-tests releases although `npm run suite -- all` has not passed for this commit
set -euo pipefail
shopt -s inherit_errexit nullglob
umask 022
export LC_ALL=C.UTF-8 TZ=UTC
here=$(cd "$(dirname "$0")" && pwd)
checkout=${here%/deploy/release}

fail() { echo "release: $1" >&2; exit 1; }
# shellcheck source=deploy/release/signing.sh
. "$here/signing.sh"
# shellcheck source=deploy/release/repositories.sh
. "$here/repositories.sh"

read_options() {
  url='' key='' out='' npm_name=shoal-cli winget_id=Shoal.Shoal architectures=() skip_audit='' skip_tests=''
  while [ $# -gt 0 ]; do
    [ "$1" != --help ] || { sed -n '2,/^set /s/^# //p' "$0"; exit; }
    [ "$1" != --skip-audit ] || { skip_audit=1; shift; continue; }
    [ "$1" != --skip-tests ] || { skip_tests=1; shift; continue; }
    [ $# -gt 1 ] || fail "$1 is no option with a value: see the head of $0"
    case $1 in
      --url) url=${2%/} ;;
      --key) key=$2 ;;
      # npm starts scripts in the checkout, wherever it was called.
      --out) out=$(cd "${INIT_CWD:-.}" && realpath -m "$2") ;;
      --npm-name) npm_name=$2 ;;
      --winget-id) winget_id=$2 ;;
      --arch) architectures+=("$2") ;;
      *) fail "unknown option $1: see the head of $0" ;;
    esac
    shift 2
  done
  [[ $url && $key && $out ]] || fail "--url, --key and --out are needed: see the head of $0"
  # It becomes part of scripts and of the settings of apt and dnf.
  [[ $url =~ ^https?://[A-Za-z0-9.:-]+(/[A-Za-z0-9._~/-]*)?$ ]] || fail "--url $url is no plain https:// address"
  [[ $url = https:* ]] || echo 'release: over http://, anyone on the way can replace install.sh and its key' >&2
  [[ $out/ != "$checkout"/* ]] || fail '--out must be outside of the checkout'
  [ ${#architectures[@]} -gt 0 ] || architectures=(amd64 arm64)
}

check_tools() {
  local pair missing=()
  for pair in apt-ftparchive:apt-utils createrepo_c:createrepo-c gpg:gnupg rpmbuild:rpm; do
    command -v "${pair%:*}" >/dev/null || missing+=("${pair#*:}")
  done
  [ ${#missing[@]} = 0 ] || fail "programs are missing: apt-get install ${missing[*]}"
}

check_tag() {
  local heading
  [ -z "$(git status --porcelain)" ] || fail 'the checkout has changes that are not committed'
  version=$(node -p 'require("./package.json").version')
  # All who use the repositories would get a pre-release as an upgrade.
  [[ $version =~ ^[0-9]+\.[0-9]+\.[0-9]+$ ]] || fail "package.json has the version $version, which is not X.Y.Z"
  git tag --points-at HEAD | grep -qxF "v$version" || fail "this commit lacks the tag v$version of package.json"
  grep -qF "VERSION = '$version'" src/base/version.ts || fail "src/base/version.ts does not have the version $version"
  heading=$(grep -m 1 '^## ' CHANGELOG.md)
  [ "$heading" = "## $version" ] || fail "CHANGELOG.md begins with \"$heading\", not with \"## $version\""
}

check_tests() {
  [ -z "$skip_tests" ] || { echo 'release: this commit may not pass its tests (--skip-tests)' >&2; return; }
  { [ -d .test-record ] && npm run --silent suite -- all --list >&2; } ||
    fail 'not every test has passed for this commit: run "sudo npm run suite -- all", or release with --skip-tests'
}

# Checks the shipped libraries for known vulnerabilities. Offline, npm would report none without asking.
audit() {
  [ -z "$skip_audit" ] || { echo 'release: the shipped libraries are not audited (--skip-audit)' >&2; return; }
  npm audit --omit=dev --package-lock-only --audit-level=low --offline=false >&2 ||
    fail 'npm audit found a vulnerability or got no answer: fix that, or release with --skip-audit'
}

# In a fresh clone: nothing that git ignores can get into a package.
build() {
  local arch file exe
  git -c advice.detachedHead=false clone -q --branch "v$version" "$checkout" "$work/source"
  cd "$work/source"
  SHOAL_RELEASE_SITE=$(printf '{"url":"%s","key":%s}' "$url" "$(key_numbers)") \
    bash deploy/package/package.sh --deb --rpm "${architectures[@]}"
  mkdir "$files"
  mv ./*.deb ./*.rpm "$files/"
  for file in "$files"/*.rpm; do sign_rpm "$file"; done
  for arch in "${architectures[@]}"; do
    dpkg-deb -x "$files/shoal_${version}_$arch.deb" "$work/$arch"
    node deploy/release/sbom.mjs "$work/$arch" "$arch" >"$files/shoal_${version}_$arch.cdx.json"
  done
  node deploy/package/cli/npm.mjs --name "$npm_name" --out "$files" >/dev/null
  exe=$(node deploy/package/cli/exe.mjs --out "$files")
  node deploy/package/cli/winget.mjs --exe "$exe" --url "$url/v$version/${exe##*/}" --homepage "$url" \
    --publisher "$DEBFULLNAME" --id "$winget_id" --out "$files" >/dev/null
  node deploy/package/cli/formula.mjs --tarball "$files/shoal-cli-$version.tgz" --homepage "$url" \
    --url "$url/v$version/shoal-cli-$version.tgz" --out "$files" >/dev/null
  npm run --silent docs -- --base "$(node -p 'new URL(process.argv[1]).pathname' "$url/docs/")" >/dev/null
  tar -C dist/site --sort=name --mtime="@$SOURCE_DATE_EPOCH" --owner=0 --group=0 --numeric-owner -c . |
    gzip -9n >"$files/manual.tar.gz"
  node deploy/release/install-script.mjs "$url" "$work/shoal.asc" >"$files/install.sh"
  (cd "$files" && sha256sum -- *) >"$work/SHA256SUMS"
  mv "$work/SHA256SUMS" "$files/"
  sign "$SOURCE_DATE_EPOCH" --detach-sign -o "$files/SHA256SUMS.sig" "$files/SHA256SUMS"
}

# Hosts and caches may have the files of a version already, so these never change.
publish() {
  local newest
  mkdir -p "$out"
  cd "$out"
  if [ -e "v$version" ]; then
    cmp -s {"$files","v$version"}/SHA256SUMS || fail "$out/v$version exists with other files: release a new version"
  else
    rm -rf .unfinished; cp -r "$files" .unfinished; mv .unfinished "v$version"
  fi
  write_repositories
  newest=$(printf '%s\n' v*/ | sort -V | tail -n 1)
  cp "$work/shoal.asc" "${newest}install.sh" .
  rm -rf .unfinished; mkdir .unfinished; tar -C .unfinished -xzf "${newest}manual.tar.gz"
  rm -rf docs; mv .unfinished docs
}

read_options "$@"
cd "$checkout"
check_tag
check_tests
check_tools
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
files=$work/files
SOURCE_DATE_EPOCH=$(git log -1 --format=%ct)
export SOURCE_DATE_EPOCH
read_key
for folder in "$out"/v*/; do signed_at "$folder" >/dev/null; done
audit
build
publish
echo "Shoal $version is in $out. Serve that folder at $url"
