#!/usr/bin/env bash
# make-layer.sh NAME PACKAGES OUT: writes OUT/NAME.tar from the unpacked Debian packages in the folder PACKAGES.
# A layer has only the chosen files, and those of their libraries that the layer "base" lacks, so make that one first.
set -euo pipefail
umask 022
PATH=$PATH:/usr/sbin
name=$1 root=$3/$1 base=$3/base
files=$(cd "$(dirname "$0")" && pwd)/files/$name
mkdir "$root"
cd "$2"

take() { cp -a --parents "$@" "$root"; }
# put FILE PATH
put() { install -D -m 644 "$files/$1" "$root/$2"; }
# put_program FILE [PATH]
put_program() { install -D "$files/$1" "$root/${2:-usr/local/bin/$1}"; }
# link_to TARGET PATH
link_to() { mkdir -p "$(dirname "$root/$2")"; ln -sfn "$1" "$root/$2"; }

# add_user NAME ID HOME [FOLDER…]: the user owns these folders.
add_user() {
  local user=$1 id=$2 folder; shift 2
  mkdir -p "$root/etc"
  { cat "$base/etc/passwd"; echo "$user:x:$id:$id::$1:/bin/sh"; } >"$root/etc/passwd"
  { cat "$base/etc/group"; echo "$user:x:$id:"; } >"$root/etc/group"
  for folder; do install -d -o "$id" -g "$id" "$root$folder"; done
}

take_libraries() {
  local library
  # ldd fails for scripts and static programs.
  find "$root" -type f \( -perm -u+x -o -name '*.so' -o -name '*.node' \) -printf '/%P\0' |
    { xargs -0 chroot . /usr/bin/ldd 2>/dev/null || true; } | grep -oP '/\S+(?= \(0x)' | sort -u |
    while read -r library; do
      [ -e "$base$library" ] || install -D ".$(chroot . /bin/busybox realpath "$library")" "$root$library"
    done
}

make_base() {
  local applet
  take bin/{bash,dash,busybox} usr/sbin/gosu usr/bin/{getent,locale,openssl} etc/{services,protocols} \
    usr/lib/locale/C.utf8 usr/share/zoneinfo/{UTC,Etc}
  link_to dash bin/sh
  for applet in $(bin/busybox --list); do [ -e "$root/bin/$applet" ] || ln -s busybox "$root/bin/$applet"; done
  link_to /bin/busybox usr/bin/env
  install -d -m 1777 "$root"/{tmp,var/tmp}
  mkdir "$root"/{root,run}
  link_to /run var/run
  printf '%s\n' root:x:0:0::/root:/bin/bash nobody:x:65534:65534::/:/bin/false >"$root/etc/passwd"
  printf '%s\n' root:x:0: nogroup:x:65534: >"$root/etc/group"
  echo 'hosts: files dns' >"$root/etc/nsswitch.conf"
  put entrypoint-steps.sh usr/local/lib/entrypoint-steps.sh
}

make_postgres() {
  take usr/lib/postgresql/15/{bin,lib/*.so} usr/share/postgresql/15
  # The compiler for queries would double the image.
  rm -r "$root"/usr/{lib/postgresql/15/lib/llvmjit.so,share/postgresql/15/man}
  echo "listen_addresses = '*'" >>"$root/usr/share/postgresql/15/postgresql.conf.sample"
  add_user postgres 999 /var/lib/postgresql /var/lib/postgresql/data /run/postgresql
  mkdir "$root/docker-entrypoint-initdb.d"
  put_program docker-entrypoint.sh
}

make_mariadb() {
  take usr/sbin/{mariadbd,mysqld} usr/bin/{mariadb{,-admin,-check,-dump,-install-db},my_print_defaults} \
    usr/bin/mysql{,admin,dump} usr/share/mysql/{*.sql,english,charsets}
  add_user mysql 999 /var/lib/mysql /run/mysqld
  mkdir -p "$root"/{docker-entrypoint-initdb.d,etc/mysql/conf.d,usr/lib/mysql/plugin}
  put my.cnf etc/mysql/my.cnf
  put_program docker-entrypoint.sh
  put_program healthcheck.sh
}

make_redis() {
  take usr/bin/redis-*
  add_user redis 999 /data
  put_program docker-entrypoint.sh
}

make_rabbitmq() {
  take usr/lib/erlang usr/lib/rabbitmq/lib usr/bin/{erl,escript}
  link_to "/$(echo usr/lib/rabbitmq/lib/rabbitmq_server-*)" opt/rabbitmq
  add_user rabbitmq 999 /var/lib/rabbitmq /var/log/rabbitmq /etc/rabbitmq
  put defaults.conf etc/rabbitmq/conf.d/10-defaults.conf
  put_program docker-entrypoint.sh
}

make_wordpress() {
  local extension site=$root/usr/src/wordpress
  take usr/sbin/php-fpm8.2 usr/bin/php8.2
  link_to /usr/sbin/php-fpm8.2 usr/local/sbin/php-fpm
  link_to /usr/bin/php8.2 usr/local/bin/php
  link_to /usr/local/etc/php etc/php/8.2/fpm
  link_to /usr/local/etc/php etc/php/8.2/cli
  put php-fpm.conf usr/local/etc/php/php-fpm.conf
  mkdir -p "$root/usr/local/etc/php/conf.d" "$site"
  for extension in mysqlnd mysqli ctype tokenizer opcache; do
    take usr/lib/php/*/$extension.so
    grep -h 'extension=' usr/share/php8.2-*/*/$extension.ini >>"$root/usr/local/etc/php/conf.d/extensions.ini"
  done
  # Debian links to the files of other packages, and has a configuration of its own.
  tar -C usr/share/wordpress -ch --exclude={.htaccess,ca-bundle.crt,wp-config.php} . | tar -C "$site" -x
  put wp-config-docker.php usr/src/wordpress/wp-config-docker.php
  add_user www-data 33 /var/www /var/www/html
  chown -R 33:33 "$site"
  put_program docker-entrypoint.sh
}

make_nginx() {
  take usr/sbin/nginx etc/nginx/{mime.types,fastcgi_params} usr/share/nginx/html
  add_user nginx 101 /var/lib/nginx
  link_to /dev/stdout var/log/nginx/access.log
  link_to /dev/stderr var/log/nginx/error.log
  mkdir "$root/docker-entrypoint.d"
  put nginx.conf etc/nginx/nginx.conf
  put default.conf etc/nginx/conf.d/default.conf
  put_program docker-entrypoint.sh docker-entrypoint.sh
}

make_node() {
  take usr/bin/node usr/share/nodejs usr/lib/*/nodejs
  rm -r "$root/usr/share/nodejs/@types"
  find "$root" -name '*.map' -delete
  add_user node 1000 /home/node
  put_program docker-entrypoint.sh
  put_program npm.sh usr/local/bin/npm
}

make_python() {
  take usr/bin/{python3,python3.11,gunicorn,rq} usr/lib/python3{,.11}
  link_to /usr/bin/python3 usr/local/bin/python
  put_program pip.sh usr/local/bin/pip
}

"make_$name"
take_libraries
# With a fixed order and time, all images have the same base layer.
tar -C "$root" --sort=name --mtime=2024-01-01T00:00Z --numeric-owner -cf "$root.tar" .
