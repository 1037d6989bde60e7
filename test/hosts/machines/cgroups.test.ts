/** All code that reads or writes the files of cgroups, on version 2. GUARDS in long-tests.ts lists those sources. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { after, before, test } from 'node:test'
import type { Cause, Diagnosis } from '../../../src/features/diagnosis/model.ts'
import { dispose } from '../../support/dispose.ts'
import { eventually } from '../../support/until.ts'
import { Machines, TEST_MS, whyNoMachines } from './machines.ts'

const MIB = 2 ** 20
const WAIT_MS = 240_000
const RUN = 'docker run --network none'
const SERVICE = 'docker service create -d --no-resolve-image --stop-signal KILL'
/** Fills a buffer of 48 MiB. */
const FILL = 'dd if=/dev/zero of=/dev/null bs=48M'

const options = { skip: await whyNoMachines(), timeout: TEST_MS }
let machines: Machines
const sh = (script: string): Promise<string> => machines.sh(1, script)
const waitFor = (what: string, script: string): Promise<string> => eventually(what, WAIT_MS, () => sh(script), 1000)

before(async () => {
  if (options.skip !== false) return
  machines = await Machines.up('shoalcgroups')
  await machines.machine(['boot', 1, 'checkout'])
  await sh('fallocate -l 256M /swap; chmod 600 /swap; mkswap -q /swap; swapon /swap')
  await machines.startCheckout(1)
  await machines.importImages(1, 'busybox')
  // An emulated machine misses short heartbeats whenever its host is busy.
  await sh(`docker swarm init --advertise-addr ${machines.address(1)} --dispatcher-heartbeat 30s`)
})
after(() => dispose(machines))

async function read<T>(path: string): Promise<T> {
  return JSON.parse(await sh(`curl -sSf --unix-socket /run/shoal.sock 'http://shoal${path}'`)) as T
}

/** Starts a container that sleeps. @returns the folder of its cgroup */
async function startSleeper(name: string, flags = ''): Promise<string> {
  return `/sys/fs/cgroup/shoal/docker-${await sh(`${RUN} -d --name ${name} ${flags} busybox sleep 3600`)}`
}

async function assertFiles(folder: string, expected: Readonly<Record<string, string | number>>): Promise<void> {
  const lines = Object.entries(expected).map(([file, text]) => `${file}:${text}`)
  assert.equal(await sh(`cd ${folder}; grep -H . ${Object.keys(expected).join(' ')}`), lines.join('\n'))
}

async function awaitCause(service: string, cause: Cause, title: RegExp): Promise<Diagnosis> {
  const probe = async (): Promise<Diagnosis> => {
    const diagnosis = await read<Diagnosis>(`/shoal/services/${service}/why`)
    assert.equal(diagnosis.Verdict.Cause, cause, JSON.stringify([diagnosis.Verdict, diagnosis.Recent]))
    assert.match(diagnosis.Verdict.Title, title)
    return diagnosis
  }
  return eventually(`the cause for ${service} is ${cause}`, WAIT_MS, probe, 5000)
}

test('the daemon finds all controllers, and keeps memory for the host', options, async () => {
  const info = await read<Readonly<Record<string, unknown>>>('/info')
  assert.equal(info['CgroupVersion'], '2')
  for (const limit of ['MemoryLimit', 'SwapLimit', 'CpuCfsQuota', 'CPUShares', 'CPUSet', 'PidsLimit'])
    assert.equal(info[limit], true, limit)
  assert.ok(Number(await sh('cat /sys/fs/cgroup/shoal/memory.max')) <= Number(info['MemTotal']) - 320 * MIB)
  const check = await machines.machine(
    ['exec', 1, 'sh', '-s', 0, 0, 0, 'x86_64', '-', '-'],
    readFileSync('src/machine/scripts/check-host.sh', 'utf8'),
  )
  assert.doesNotMatch(check, /cgroup|memory controller/)
})

test('limits are set, changed and lifted, and a removed container leaves no cgroup', options, async () => {
  const disk = await sh('cat /sys/block/vda/dev')
  const folder = await startSleeper(
    'limited',
    '-m 64m --memory-swap 96m --memory-reservation 16m --cpus 0.5 --cpuset-cpus 1 --pids-limit 20 ' +
      '--device-write-bps /dev/vda:50mb',
  )
  await assertFiles(folder, {
    ...{ 'memory.max': 64 * MIB, 'memory.swap.max': 32 * MIB, 'memory.low': 16 * MIB },
    ...{ 'cpu.max': '50000 100000', 'cpuset.cpus': 1, 'pids.max': 20 },
    'io.max': `${disk} rbps=max wbps=${50 * MIB} riops=max wiops=max`,
  })
  await sh(`docker update -m 128m --memory-swap -1 --memory-reservation 32m --cpus 1.5 --cpuset-cpus 0-1 \\
    --pids-limit -1 --cpu-shares 2 --blkio-weight 1000 limited`)
  await assertFiles(folder, {
    ...{ 'memory.max': 128 * MIB, 'memory.swap.max': 'max', 'memory.low': 32 * MIB },
    ...{ 'cpu.max': '150000 100000', 'cpuset.cpus': '0-1', 'pids.max': 'max' },
    ...{ 'cpu.weight': 1, 'io.weight': 'default 10000' },
  })
  const inside = await sh('docker exec limited cat /proc/self/cgroup /sys/fs/cgroup/memory.max')
  assert.equal(inside, `0::/\n${128 * MIB}`)
  await sh(`docker rm -f limited; [ ! -e ${folder} ]`)
})

test('statistics have CPU time, throttling, memory, processes and writes', options, async () => {
  interface Stats {
    readonly cpu_stats: { cpu_usage: { total_usage: number }; throttling_data: { throttled_time: number } }
    readonly memory_stats: { usage: number; limit: number; stats: { anon: number } }
    readonly pids_stats: object
    readonly blkio_stats: { io_service_bytes_recursive: readonly { op: string; value: number }[] }
  }
  await startSleeper('measured', '-m 64m --cpus 0.2 --pids-limit 20')
  await sh('docker exec measured dd if=/dev/urandom of=/file bs=1M count=4 conv=fsync')
  const stats = await read<Stats>('/containers/measured/stats?stream=false&one-shot=true')
  const { cpu_stats: cpu, memory_stats: memory, blkio_stats: disks } = stats
  const written = disks.io_service_bytes_recursive.find(({ op }) => op === 'write')?.value ?? 0
  assert.ok(cpu.cpu_usage.total_usage > 0 && cpu.throttling_data.throttled_time > 0, JSON.stringify(cpu))
  assert.ok(memory.usage >= 4 * MIB && memory.stats.anon > 0 && written >= 4 * MIB, JSON.stringify([memory, disks]))
  assert.deepEqual([memory.limit, stats.pids_stats], [64 * MIB, { current: 1, limit: 20 }])
  await sh('docker rm -f measured')
})

test('a container goes on in swap, and is killed if it may use none', options, async () => {
  await sh(`${RUN} --rm -m 32m --memory-swap 128m busybox ${FILL} count=1`)
  await sh(`${RUN} --name killed -m 32m --memory-swap 32m busybox ${FILL} count=1 || true`)
  assert.equal(await sh('docker inspect -f "{{.State.OOMKilled}} {{.State.ExitCode}}" killed'), 'true 137')
})

test('kills, thrashing, throttling and the wait for a CPU get their verdicts', options, async () => {
  await sh(`${SERVICE} --name greedy --limit-memory 16M busybox sh -c 'sleep 3; ${FILL} count=1; sleep 3600'
    ${SERVICE} --name thrashing --limit-memory 32M busybox \\
      sh -c 'truncate -s 48M /file; while cat /file; do :; done >/dev/null'
    ${SERVICE} --name throttled --limit-cpu 0.05 busybox sh -c 'while :; do :; done'`)
  const { Recent } = await awaitCause('greedy', 'memory-limit', /killed at its memory limit of 16MiB/)
  assert.deepEqual([Recent.Figures.LimitKills, Recent.Figures.HostKills], [1, 0])
  await awaitCause('thrashing', 'memory-limit', /thrashing at its memory limit of 32MiB/)
  await awaitCause('throttled', 'cpu-limit', /CPU limit of 0\.05/)
  await sh(`docker service rm greedy thrashing throttled
    ${SERVICE} --name crowded busybox sh -c 'for i in 1 2 3 4; do while :; do :; done & done; wait'`)
  await awaitCause('crowded', 'busy-host', /m1 has too little CPU/)
  await sh('docker service rm crowded')
})

test('pause freezes a container, and the watchdogs of volumes thaw and kill it', options, async () => {
  const folder = await startSleeper('paused')
  const state = `grep frozen ${folder}/cgroup.events`
  const script = (path: string): string =>
    `sh -c "$(cat <<'END'\n${readFileSync(`src/features/volumes/node/${path}`, 'utf8')}END\n)" watchdog`
  assert.equal(await sh(`docker pause paused >&2; ${state}; docker unpause paused >&2; ${state}`), 'frozen 1\nfrozen 0')
  await sh(
    `echo 1 >${folder}/cgroup.freeze; ${script('transfer/thaw-watchdog.sh')} 1 0 ${folder}/cgroup.freeze 3</dev/null`,
  )
  assert.equal(await sh(state), 'frozen 0')
  await sh(`mkdir /tmp/leases; cd /tmp/leases; echo token >owner; echo 0 ${folder} >paused.lease
    ${script('lease-watchdog.sh')} /tmp/leases token`)
  assert.equal(await sh('docker wait paused'), '137')
})

test('a backup freezes the writer of a volume, and thaws it', options, async () => {
  await sh(`${SERVICE} --name writer --mount source=data,target=/data busybox \\
    sh -c 'while :; do date >>/data/log; sleep 1; done'`)
  const id = await waitFor('the writer runs', 'docker ps -q --no-trunc -f name=writer | grep .')
  const events = `/sys/fs/cgroup/shoal/docker-${id}/cgroup.events`
  // The kernel announces each change of that file, which a freeze is.
  const watcher = `fs.watch('${events}', () => fs.writeFileSync('/tmp/frozen', ''))
    fs.writeFileSync('/tmp/watching', '')`
  await sh(`systemd-run -q --unit watcher node -e "${watcher}"; until [ -e /tmp/watching ]; do sleep 1; done
    printf 'RESTIC_REPOSITORY=/srv/backups\\nRESTIC_PASSWORD=secret\\n' >/tmp/backups.env; [ ! -e /tmp/frozen ]`)
  assert.match(await sh('/opt/shoal/deploy/bin/shoal backup enable /tmp/backups.env 2>&1'), /1 volume/)
  assert.equal(await sh(`ls /tmp/frozen; grep frozen ${events}`), '/tmp/frozen\nfrozen 0')
  await sh('systemctl stop watcher')
})

test('build steps share a cgroup with limits, which ends with them', options, async () => {
  await sh(`mkdir /tmp/build; printf 'FROM busybox\\nRUN exec sleep 4321\\n' >/tmp/build/Dockerfile
    systemd-run -q --unit build -E DOCKER_HOST -E DOCKER_BUILDKIT=0 docker build --network none /tmp/build`)
  const step = await waitFor('the step runs', 'pid=$(pgrep -fx "sleep 4321"); cat /proc/$pid/cgroup')
  const folder = `/sys/fs/cgroup${step.slice('0::'.length, step.lastIndexOf('/'))}`
  assert.match(await sh(`cd ${folder}; cat cpu.weight memory.max pids.max`), /^\d\d\n\d+\n\d+$/)
  await sh('systemctl stop build')
  await waitFor('the cgroup is gone', `[ ! -e ${folder} ]`)
})
