#!/usr/bin/env bash
# Backups beside plain restic, and their pause under pgbench. Needs root, a built checkout, and 50 GB of room.
#   backups.sh speed GB                      backup and restore of that much random data
#   backups.sh files COUNT                   the same with that many files of 2 kB, and an unchanged backup
#   backups.sh pause GB ext4|xfs [CHECKOUT]  the longest transaction during a snapshot, also with an older checkout
set -euo pipefail
cd "$(dirname "$0")/../.."
export LAB=shoalbenchbackup LAB_DIR=/var/lib/shoalbenchbackup-lab
export DOCKER_HOST=unix://$LAB_DIR/h1/shoal.sock RESTIC_PASSWORD=x
lab=deploy/lab/lab.sh shoal=deploy/bin/shoal home=$LAB_DIR/h1 gb=$2 count=$2
trap '$lab down' EXIT

timed() {
  local TIMEFORMAT="$1: %1R s"
  sync
  time { "${@:2}" >/dev/null 2>&1 && sync; }
}

# Prints the id of a new backup. Unless one is named, a restore keeps the volume's present data.
new_backup() {
  $shoal backup create | sed -n 's/.* as backup \([0-9a-f]*\) .*/\1/p'
}

deploy_app() {
  bash deploy/examples/image.sh "$home/busybox.tar"
  docker import "$home/busybox.tar" busybox >/dev/null
  echo '{services: {db: {image: busybox, init: true, command: sleep 2h, volumes: ["data:/d"]}}, volumes: {data: {}}}' |
    $shoal stack deploy -q --detach=false --resolve-image never -c - app >/dev/null
  $shoal backup enable "$home/backups.env" >/dev/null 2>&1
  restic -q -r "$home/plain" init >/dev/null
}

files() {
  local data=$home/data/volumes/app_data/_data round
  deploy_app
  node -e 'const [top, count] = process.argv.slice(1)
    for (let at = 0; at < count; at++) {
      const folder = path.join(top, String(Math.floor(at / 500)))
      if (at % 500 === 0) fs.mkdirSync(folder)
      fs.writeFileSync(path.join(folder, String(at)), require("crypto").randomBytes(2000))
    }' "$data" "$count"
  for round in first unchanged; do
    timed "restic backup, $round" restic --cache-dir "$home/cache" -r "$home/plain" backup "$data"
    timed "shoal backup, $round" $shoal backup create
  done
  id=$(new_backup)
  $shoal stack rm --detach=false app >/dev/null
  timed 'restic restore' restic --cache-dir "$home/cache" -r "$home/plain" restore latest --target "$home/out"
  timed 'shoal restore' $shoal backup restore --stack app --yes --backup "$id"
  grep VmHWM "/proc/$(cat "$home/shoal.pid")/status"
}

speed() {
  deploy_app
  for ((i = 0; i < gb * 4; i++)); do openssl rand -out "$home/data/volumes/app_data/_data/$i" 250000000; done
  grep VmHWM "/proc/$(cat "$home/shoal.pid")/status"
  timed 'restic backup' restic --no-cache -r "$home/plain" backup "$home/data/volumes/app_data/_data"
  timed 'restic restore' restic --no-cache -r "$home/plain" restore latest --target "$home/out"
  rm -rf "$home/plain" "$home/out"
  timed 'shoal backup' $shoal backup create
  id=$(new_backup)
  $shoal stack rm --detach=false app >/dev/null
  timed 'shoal restore' $shoal backup restore --stack app --yes --backup "$id"
  grep VmHWM "/proc/$(cat "$home/shoal.pid")/status"
}

pause() {
  local bench=("$lab" client pgbench -h 10.99.0.1 -U postgres) load
  docker load -qi "$(echo ~/.cache/shoal/applications/postgres-*.tar)" >/dev/null
  docker service create -q --no-resolve-image --name db -e POSTGRES_PASSWORD=x -l shoal.volume.freeze=10m \
    -p mode=host,published=5432,target=5432 --mount src=pg,dst=/var/lib/postgresql/data postgres:15 >/dev/null
  export PGPASSWORD=x PGDATABASE=postgres
  until $lab client pg_isready -qh 10.99.0.1; do sleep 1; done
  "${bench[@]}" -iq -I dtGp -s $((gb * 64)) 2>&1 | tail -1
  for checkout; do
    $lab kill 1
    "$checkout/$lab" start 1
    sync
    "${bench[@]}" -n -c 2 -T 900 -P 1 2>"$home/load" >/dev/null &
    load=$!
    sleep 10
    $shoal volume backup -d --settings "$home/backups.env" pg
    for ((end = SECONDS + 600; SECONDS < end; )); do
      ! curl -s --unix-socket "$home/shoal.sock" http://h/shoal/backups | grep -q '"Size":[1-9]' || break
      sleep 1
    done
    $shoal volume backup --cancel pg
    docker exec db.1 psql -U postgres -Atqc "SELECT '$checkout: pause', max(gap) FROM
      (SELECT mtime - lag(mtime) OVER (ORDER BY mtime) AS gap FROM pgbench_history) AS gaps" \
      -c "SELECT pg_terminate_backend(pid) FROM pg_stat_activity WHERE application_name = 'pgbench'" \
      -c 'TRUNCATE pgbench_history' | grep pause
    wait $load || true
    awk '/^progress/ { sum[$2 > 10] += $4; end = $2 }
      END { printf "  %d transactions/s before, %d in the %d s of the snapshot\n",
        sum[0] / 10, sum[1] / (end - 10), end - 10 }' "$home/load"
  done
}

$lab up 1
if [ "${3:-}" = xfs ]; then
  truncate -s $((gb + 6))G "$home/xfs"
  mkfs.xfs -q "$home/xfs"
  mkdir -p "$home/data/volumes"
  $lab exec 1 mount -o loop "$home/xfs" "$home/data/volumes"
fi
"${4:-.}/$lab" start 1
docker swarm init --advertise-addr 10.99.0.1 >/dev/null
printf 'RESTIC_REPOSITORY=%s/repository\nRESTIC_PASSWORD=x\n' "$home" >"$home/backups.env"
"$1" "${@:4}" .
