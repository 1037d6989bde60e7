#!/usr/bin/env bash
# make-root.sh NAME PACKAGES ROOT: makes the files of the stand-in NAME in the folder ROOT, and packs them as ROOT.tar.
set -euo pipefail
umask 022
name=$1 packages=$2 root=$3
files=$(dirname "$0")/files

put_program() { install -D "$files/$name-$1.sh" "$root/${2:-usr/local/bin}/$1"; }
add_user() {
  echo "$1:x:$2:$2::$3:/bin/sh" >>"$root/etc/passwd"
  echo "$1:x:$2:" >>"$root/etc/group"
  install -d -o "$2" -g "$2" "$root$3"
}
copy_package_files() {
  mkdir -p "$1"
  tar -C "$packages" -c --exclude-from <(printf '%s\n' "${@:2}") . | tar -C "$1" -x --keep-directory-symlink
}

# Busybox has the commands that the packages lack.
begin() {
  mkdir -p "$root"/usr/{bin,sbin,lib,lib64}
  for folder in bin sbin lib lib64; do ln -s "usr/$folder" "$root/$folder"; done
  bash deploy/examples/image.sh "$root.tar"
  tar -C "$root" -xf "$root.tar" --keep-directory-symlink
  add_user nobody 65534 /nonexistent
}

# The official images have their language in /usr/local too. The programs of conda-forge use this host's C library.
add_conda_packages() {
  copy_package_files "$root/usr/local" ./{include,share,conda-meta,man,sbin} '*.a' '*.map' "$@"
  strip --strip-debug "$root/usr/local/bin/$name" "$root"/usr/local/lib/libstdc++.so.*.*
  ldd "$packages/bin/$name" | grep -oP '\s\K/lib\S+' | xargs cp -L --parents -t "$root"
  cp -L --parents /lib/*-gnu/lib{rt.so.1,util.so.1,resolv.so.2} "$root"
}

add_debian_packages() {
  copy_package_files "$root" ./usr/share/{doc,man,locale,info,ri} ./usr/include '*.a'
  mkdir -p "$root"/{run/lock,var/tmp}
  ln -sfn /run "$root/var/run"
}

make_node() {
  add_conda_packages
  add_user node 1000 /home/node
  rm "$root/usr/local/bin/npm"
  put_program npm
}

make_python() {
  add_conda_packages 'libpython*.so*' {lib,}{tcl,tk}8'*' pip idlelib ensurepip gis '*.po'
  cp -r --parents /usr/share/zoneinfo/{UTC,Etc} "$root"
  # The official image's pip compiles what it installs. Otherwise each start would.
  chroot "$root" /usr/local/bin/python3 -m compileall -qq -x '/(tests?|locale|config-.*)/' /usr/local/lib/python3.13
  # Scripts name the folder in which they were installed.
  sed -i '1s|^#!.*|#!/usr/local/bin/python3|' "$root"/usr/local/bin/{gunicorn,django-admin}
  put_program pip
}

make_ruby() {
  add_debian_packages
  for program in apt-get bundle groupadd useradd; do put_program $program; done
  mkdir -m 1777 "$root/usr/local/bundle"
}

make_php() {
  local php module
  add_debian_packages
  add_user www-data 33 /var/www/html
  php=$(basename "$root"/etc/php/*)
  ln -sf "php$php" "$root/usr/bin/php"
  # Debian's installation scripts would make these links.
  for module in cli apache2; do
    mkdir -p "$root/etc/php/$php/$module/conf.d"
    for file in "$root/usr/share/php$php"-*/*/*.ini; do
      cp "$file" "$root/etc/php/$php/$module/conf.d/$(grep -oP 'priority=\K\d+' "$file" || echo 20)-${file##*/}"
    done
  done
  chroot "$root" /usr/sbin/a2enmod -q mpm_prefork authz_core authz_host dir env mime alias setenvif "php$php"
  chroot "$root" /usr/sbin/a2ensite -q 000-default
  ln -s /dev/stderr "$root/var/log/apache2/error.log"
  ln -s /dev/stdout "$root/var/log/apache2/access.log"
  # Laravel looks for its default settings there.
  ln -s php/Illuminate/config "$root/usr/share/config"
  # The official image reads .htaccess files below /var/www.
  printf '<Directory /var/www/>\nAllowOverride All\n</Directory>\n' >"$root/etc/apache2/conf-enabled/docker-php.conf"
  for program in apt-get docker-php-ext-install apache2-foreground; do put_program $program; done
}

make_composer() { put_program composer usr/bin; }

if [ "$name" = postgres ]; then
  exec bash test/hosts/long/manual/reader/make-postgres.sh "$packages" 17 "$packages" "$root.tar"
fi
begin
"make_$name"
tar -C "$root" --numeric-owner -cf "$root.tar" .
