# shellcheck shell=bash disable=SC2154 # assemble.sh sets the variables
# The files that the Debian package and the rpm share: what `npm pack` takes, Node.js, units and documentation.
declare -A compiler=([amd64]=x86_64-linux-gnu [arm64]=aarch64-linux-gnu) cpu=([amd64]=x64 [arm64]=arm64)

# The folder `usr` with Debian's libssl-dev for an architecture. The host's package lists stay as they are.
openssl_of() {
  local arch=$1 folder=$work/openssl-$1
  [ "$arch" != "$(dpkg --print-architecture)" ] || { echo /usr; return; }
  local apt=(apt-get -qq -o "APT::Architecture=$arch" -o "APT::Architectures=$arch" -o APT::Sandbox::User=root
    -o "Dir::State::lists=$folder" -o "Dir::Cache=$folder" -o Dir::State::status=/dev/null)
  mkdir -p "$folder/partial"
  (cd "$folder" && "${apt[@]}" update && "${apt[@]}" download libssl-dev && dpkg-deb -x libssl-dev_*.deb .) >&2
  echo "$folder/usr"
}

# Packages with machine code, without that of other systems and without sources.
install_modules() {
  local arch=$1 lib=$2 npm=$work/npm-$1 path
  while read -r path; do
    mkdir -p "$npm/${path%.tgz}"
    tar -xzf "$downloads/$path" -C "$npm/${path%.tgz}" --strip-components=1 --no-same-owner
  done < <(cd "$downloads" && find node_modules -name '*.tgz')
  rm -rf "$npm"/node_modules/koffi/{vendor,doc,cnoke.cjs} "$npm"/node_modules/classic-level/{deps,*.gyp}
  find "$npm/node_modules/classic-level/prebuilds" -mindepth 1 -maxdepth 1 \
    ! -name "linux-${cpu[$arch]}" -exec rm -r {} +
  find "$npm/node_modules" -type f -regextype egrep -regex '.*\.(musl\.node|md|ts|map|cc|hh|c|h|S|asm|txt|def)' \
    ! -iname 'licen*' -delete
  rm -rf "$npm"/node_modules/@koromix/*/musl_*
  find "$npm/node_modules" -type f -exec chmod 644 {} +
  mv "$npm/node_modules" "$lib/"
}

# compile_monitor ARCH FOLDER: also writes build-info, which says what the binary was made of.
compile_monitor() {
  local target=${compiler[$1]} folder=$2 openssl
  openssl=$(openssl_of "$1")
  make -s -C "$folder" clean shoal-monitor CC="$target-gcc" \
    CPPFLAGS="-I$openssl/include -I$openssl/include/$target" LDFLAGS="-L$openssl/lib/$target"
  {
    bash "$here/monitor-digests.sh" "$folder/shoal-monitor"
    sed -n 's/^Version:/OpenSSL:/p' "$openssl/lib/$target/pkgconfig/libcrypto.pc"
  } >"$folder/build-info"
}

write_docs() {
  local root=$1 node=$2 openssl_version=$3 doc=$1/usr/share/doc/shoal
  mkdir -p "$doc" "$root/usr/share/man/man1" \
    "$root"/usr/share/{bash-completion/completions,zsh/vendor-completions,fish/vendor_completions.d}
  cp "$source"/describe/man1/* "$root/usr/share/man/man1/"
  gzip -9n "$root"/usr/share/man/man1/*
  cp "$source/describe/shoal.bash" "$root/usr/share/bash-completion/completions/shoal"
  cp "$source/describe/_shoal" "$root/usr/share/zsh/vendor-completions/"
  cp "$source/describe/shoal.fish" "$root/usr/share/fish/vendor_completions.d/"
  gzip -9n <"$source/CHANGELOG.md" >"$doc/NEWS.gz"
  {
    printf 'Shoal: Apache License 2.0, see /usr/share/common-licenses/Apache-2.0\n\n'
    printf 'OpenSSL %s, in shoal-monitor: the same license, by The OpenSSL Project Authors\n\n' "$openssl_version"
    printf '%.0s-' {1..80}; printf '\n\nNode.js\n\n'; cat "$node/LICENSE"
    printf '%.0s-' {1..80}; printf '\n\n'; cat "$source/lib/bundle/LICENSES"
  } >"$doc/copyright"
}

check_compiler() {
  local arch=$1
  [ -n "${compiler[$arch]:-}" ] || fail "unknown architecture $arch: use amd64 or arm64"
  command -v "${compiler[$arch]}-gcc" >/dev/null ||
    fail "To package for $arch: apt-get install gcc-${compiler[$arch]/_/-} libc6-dev-$arch-cross"
}

# write_tree ARCH ROOT
write_tree() {
  local arch=$1 root=$2 lib=$2/usr/lib/shoal node=$work/package target=${compiler[$1]}
  local units=$source/lib/deploy/systemd
  mkdir -p "$root"/{etc/shoal,usr/bin,usr/lib/systemd/system} "$lib/bin"
  cp -r --no-preserve=mode "$source/lib/." "$lib"
  # A source from Windows has no modes.
  find "$lib/deploy" -type f -exec awk '{ exit !/^#!/ }' {} \; -exec chmod +x {} +
  if [ -n "${SHOAL_MONITOR:-}" ]; then
    cp "$SHOAL_MONITOR"/{shoal-monitor,build-info} "$lib/agent/monitor/"
  else
    compile_monitor "$arch" "$lib/agent/monitor"
  fi
  rm -r "$lib"/agent/{monitor/{*.c,*.h,Makefile},trees} "$lib"/{bundle/LICENSES,deploy/systemd}
  # Hosts with Shoal usually have igzip, which is faster.
  tar -I "$(command -v igzip || echo gzip)" -xf "$downloads/node.tgz" -C "$work" --no-same-owner \
    package/{bin/node,LICENSE}
  mv "$node/bin/node" "$lib/bin/node"
  install_modules "$arch" "$lib"
  if [ "${SHOAL_STRIP:-}" != 0 ]; then
    "$target-strip" "$lib/bin/node"
    find "$lib/node_modules" -name '*.node' -exec "$target-strip" --strip-unneeded {} +
  fi
  # Without a look for where it is: that would be a process more for each command.
  # shellcheck disable=SC2016 # the text to find
  sed 's|^root=.*|root=/usr/lib/shoal|; /readlink -f "$0"/d' "$lib/deploy/bin/shoal" >"$root/usr/bin/shoal"
  chmod 755 "$root/usr/bin/shoal"
  cp "$units"/shoal* "$root/usr/lib/systemd/system/"
  install -D -m 644 "$units/networkmanager.conf" "$root/usr/lib/NetworkManager/conf.d/90-shoal.conf"
  install -D -m 644 "$units/needrestart.conf" "$root/etc/needrestart/conf.d/shoal.conf"
  # `docker shoal stack plan`: the stock command line finds its plugins there.
  mkdir -p "$root/usr/libexec/docker/cli-plugins"
  ln -s ../../../bin/shoal "$root/usr/libexec/docker/cli-plugins/docker-shoal"
  write_docs "$root" "$node" "$(sed -n 's/^OpenSSL: //p' "$lib/agent/monitor/build-info")"
}

# Gives all files the package's date and usual modes. A daemon tells builds apart by the size and date of their files,
# so a constant date would keep the old manager after an upgrade.
settle_tree() {
  chmod -R u=rwX,go=rX,a-s "$1"
  find "$1" -exec touch -h -d "@$SOURCE_DATE_EPOCH" {} +
}
