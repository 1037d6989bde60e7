# shellcheck shell=bash disable=SC2154 # assemble.sh sets the variables
# What Debian wants of a package.

# In KiB, as dpkg-gencontrol counts: `du` would depend on the file system.
installed_size() {
  find "$1" -printf '%y %s\n' | awk '{ sum += $1 == "f" ? int(($2 + 1023) / 1024) : 1 } END { print sum }'
}

# write_deb ARCH ROOT
write_deb() {
  local arch=$1 root=$2 size
  printf 'shoal (%s) unstable; urgency=medium\n\n  * The changes are in NEWS.gz.\n\n -- %s  %s\n' \
    "$package_version" "$maintainer" "$(date -R -d "@$SOURCE_DATE_EPOCH")" |
    gzip -9n >"$root/usr/share/doc/shoal/changelog.gz"
  install -D -m 644 "$here/debian/lintian-overrides" "$root/usr/share/lintian/overrides/shoal"
  size=$(installed_size "$root")
  mkdir "$root/DEBIAN"
  install -m 755 "$here"/debian/{postinst,prerm,postrm} "$root/DEBIAN/"
  (cd "$root" && find usr -type f -print0 | sort -z | xargs -0 md5sum) >"$root/DEBIAN/md5sums"
  find "$root/etc" -type f -printf '/etc/%P\n' | sort >"$root/DEBIAN/conffiles"
  node "$here/fill.mjs" "$here/debian/control" apt \
    "version=$package_version" "arch=$arch" "maintainer=$maintainer" "size=$size" >"$root/DEBIAN/control"
  settle_tree "$root"
  dpkg-deb --root-owner-group -Zzstd "-z$level" --build "$root" "shoal_${version}_$arch.deb"
}
