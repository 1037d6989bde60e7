# shellcheck shell=bash disable=SC2154 # assemble.sh sets the variables
# The same files as an rpm, made by Debian's rpmbuild.
declare -A rpm_cpu=([amd64]=x86_64 [arm64]=aarch64)

# write_rpm ARCH ROOT
write_rpm() {
  local cpu=${rpm_cpu[$1]} root=$2 top=$work/rpm-$1 file macro options=()
  file=shoal-$version-1.$cpu.rpm
  mv "$root"/usr/share/zsh/{vendor-completions,site-functions}
  mkdir -p "$root/usr/share/licenses/shoal" "$top"
  cp "$source/LICENSE" "$root/usr/share/licenses/shoal/"
  sed '1s|/usr/share/.*|LICENSE|' "$root/usr/share/doc/shoal/copyright" >"$root/usr/share/licenses/shoal/copyright"
  rm "$root/usr/share/doc/shoal/copyright"
  settle_tree "$root"
  node "$here/fill.mjs" "$here/rpm/shoal.spec" dnf \
    "version=$package_version" "maintainer=$maintainer" >"$top/shoal.spec"
  local macros=(
    "_topdir $top" "_dbpath $top/db" "_rpmdir $PWD" "_rpmfilename $file" "_binary_payload w${level}T2.zstdio"
    '_binary_filedigest_algorithm 8' '_build_id_links none' '_buildhost localhost'
    'use_source_date_epoch_as_buildtime 1'
  )
  for macro in "${macros[@]}"; do options+=(--define "$macro"); done
  rpmbuild -bb --target "$cpu-linux" --buildroot "$root" "${options[@]}" "$top/shoal.spec" >"$top/log" 2>&1 ||
    fail "$(cat "$top/log")"
  echo "rpmbuild: built $file"
}
