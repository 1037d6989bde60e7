/** Logs outlive their tasks. h1 has its containers on a file system of their own, and h2 has a disk of 100 MB. */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { existsSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 90_000
const HOSTS = [1, 2, 3]
const UPDATES = 20
const STAY = 'exec sleep 900'
let lab: Lab
const file = (name: string): string => join(lab.folder, name)
const start = async (host: number): Promise<void> => lab.start(host, '--config-file', file('daemon.json'))

before(async () => {
  lab = await Lab.up('shoalkeptlogs', 0, { idleHosts: HOSTS.length, images: false })
  writeFileSync(file('daemon.json'), '{}')
  await on(1, 'mkdir -p data/containers; mount -t tmpfs none data/containers')
  await on(2, 'truncate -s 100M disk; mkfs.ext4 -q -m 0 disk; mkdir data; mount -o loop disk data')
  await Promise.all(HOSTS.map(start))
  await Promise.all([lab.importBusybox(HOSTS), lab.form(3, 1)])
  await lab.ok(1, 'swarm', 'update', '--task-history-limit', '1')
})
after(async () => dispose(lab))

async function on(host: number, script: string): Promise<string> {
  const output = await lab.lab('exec', `${host}`, 'sh', '-ec', `cd "$0"; ${script}`, file(`h${host}`))
  assert.equal(output.status, 0, output.stderr)
  return output.stdout.trim()
}

/** The lines of both streams. */
async function shoal(...args: readonly string[]): Promise<readonly string[]> {
  const { status, stdout, stderr } = await lab.shoal(1, ...args)
  assert.equal(status, 0, stderr)
  return (stdout + stderr).split('\n').slice(0, -1)
}

async function found(service: string, pattern: string, ...flags: readonly string[]): Promise<readonly string[]> {
  return shoal('service', 'logs', '--raw', '--grep', pattern, ...flags, service)
}

async function untilFound(service: string, pattern: string, count = 1): Promise<void> {
  await eventually(
    `${pattern} in ${service}`,
    WAIT_MS,
    async () => (await found(service, pattern)).length >= count || undefined,
  )
}

async function create(name: string, host: number, script: string, ...flags: readonly string[]): Promise<void> {
  const place = ['--name', name, '--constraint', `node.hostname==h${host}`, '--network', 'host']
  await lab.ok(
    1,
    'service',
    'create',
    '-d',
    '--init',
    '--no-resolve-image',
    ...place,
    ...flags,
    'busybox',
    'sh',
    '-c',
    script,
  )
}

/** Until the host has no container of the service, and has compressed all logs. */
async function untilKept(service: string, host: number): Promise<void> {
  await eventually(`the logs of ${service} are kept`, WAIT_MS, async () => {
    assert.equal(await lab.ok(host, 'ps', '-aq', '-f', `label=com.docker.swarm.service.name=${service}`), '')
    assert.equal(await on(host, 'ls data/kept-logs/.removed'), '')
    return true
  })
}

async function remove(service: string, host: number): Promise<void> {
  await lab.ok(1, 'service', 'rm', service)
  await untilKept(service, host)
}

test("a crashed task's last line is found after 20 updates and stack rm, and Docker's logs lack it", async () => {
  const script = `echo "started $$V"; [ $$V != 0 ] || { echo "panic: no database" >&2; exit 3; }; ${STAY}`
  const deploy = {
    mode: 'global',
    restart_policy: { condition: 'none', delay: '1ms' },
    update_config: { parallelism: 0, monitor: '1ms' },
  }
  const web = { image: 'busybox', init: true, environment: { V: '0' }, command: ['sh', '-c', script], deploy }
  writeFileSync(file('shop.json'), JSON.stringify({ services: { web } }))
  await lab.ok(1, 'stack', 'deploy', '-d', '--resolve-image', 'never', '-c', file('shop.json'), 'shop')
  await untilFound('shop_web', 'panic', 3)
  for (let version = 1; version <= UPDATES; version++) {
    await lab.ok(1, 'service', 'update', '-d', '--no-resolve-image', '--env-add', `V=${version}`, 'shop_web')
    await untilFound('shop_web', `^started ${version}$`, 3)
  }
  const last = await eventually('only the last tasks', WAIT_MS, async () => {
    const lines = (await lab.ok(1, 'service', 'logs', '-t', 'shop_web')).split('\n')
    return lines.length === 3 && lines.every(line => line.endsWith(`started ${UPDATES}`)) ? lines.sort() : undefined
  })
  const streamed = (await shoal('service', 'logs', '-t', 'shop_web')).toSorted()
  // For a global service the docker CLI prints the slot 0, and Shoal the node.
  assert.deepEqual(
    streamed.map(line => line.replace(/web\.\w+/, 'web.0')),
    last,
  )
  assert.deepEqual(await shoal('service', 'logs', '-t', '--grep', 'started', '--tail', '3', 'shop_web'), streamed)
  const ofEachTask = await shoal('service', 'logs', '-t', '--since', '1h', '--tail', '1', 'shop_web')
  assert.deepEqual(ofEachTask.toSorted(), streamed)

  await lab.ok(1, 'stack', 'rm', 'shop')
  for (const host of HOSTS) await untilKept('shop_web', host)
  assert.match((await lab.docker(1, 'service', 'logs', 'shop_web')).stderr, /no such task or service/)
  const crash = await lab.shoal(1, 'stack', 'logs', '-i', '--grep', '^PANIC: .*base$', 'shop')
  assert.deepEqual([crash.status, crash.stdout], [0, ''])
  assert.deepEqual(
    crash.stderr
      .replace(/^shop_web\.\w{25}\.\w{12}@/gm, '')
      .trim()
      .split('\n')
      .sort(),
    HOSTS.map(host => `h${host}    | panic: no database`),
  )
  const all = (await lab.shoal(1, 'service', 'logs', '-t', 'shop_web')).stdout.trim().split('\n')
  assert.equal(all.length, 3 * (UPDATES + 1))
  assert.deepEqual(all, all.toSorted())
  const range = ['--since', all[10]?.split(' ')[0] ?? '', '--until', all[20]?.split(' ')[0] ?? '']
  assert.deepEqual(await shoal('stack', 'logs', '-t', ...range, 'shop'), all.slice(10, 20))
})

test('wrong input is refused with its cause', async () => {
  for (const [line, message] of [
    ['service logs --grep ( shop_web', /invalid pattern: missing closing \)/],
    ['service logs --grep a -f shop_web', /--grep cannot be combined with --follow/],
    ['service logs -i shop_web', /--ignore-case needs --grep/],
    ['service logs --since 1h --until 2h shop_web', /is later than "until"/],
    ['service logs --until yesterday shop_web', /a duration such as 10m/],
    ['service logs --grep a ../agent', /no such task or service/],
    ['stack logs --grep a sho', /nothing found in stack: sho/],
    ['service purge-logs shop', /there is no service shop, and no kept log/],
  ] as const) {
    const { status, stderr } = await lab.shoal(1, ...line.split(' '))
    assert.match(stderr, message)
    assert.notEqual(status, 0)
  }
})

test('the logs of a crash loop share a file', async () => {
  await create('loop', 3, 'echo crashed; exit 1', '--restart-delay', '1ms', '--replicas', '3')
  await untilFound('loop', 'crashed', 30)
  await remove('loop', 3)
  assert.ok((await found('loop', 'crashed')).length >= 30)
  assert.equal(readdirSync(file('h3/data/kept-logs/loop')).length, 1)
})

test('a flood stays within 5 % of the disk, and does not push out a quiet service', async () => {
  await create('quiet', 2, `echo "the one line"; ${STAY}`, '--tty')
  await untilFound('quiet', 'line$')
  await remove('quiet', 2)
  for (const round of [1, 2]) {
    const rotation = ['--log-driver', 'local', '--log-opt', 'max-size=3m', '--log-opt', 'max-file=4']
    await create('flood', 2, `head -c 7000000 /dev/urandom | base64; echo "end ${round}"; ${STAY}`, ...rotation)
    await untilFound('flood', `^end ${round}`)
    await remove('flood', 2)
  }
  const usedKiB = parseInt(await on(2, 'du -sk data/kept-logs'))
  assert.ok(usedKiB > 3000 && usedKiB <= 0.05 * 100 * 1024, `${usedKiB} KiB`)
  assert.deepEqual(await found('flood', '^end '), ['end 2'])
  assert.deepEqual(await found('quiet', ''), ['the one line'])
})

test('on a full disk a task is removed, its room is freed, and its last lines are kept', async () => {
  await create(
    'victim',
    2,
    `seq 100000; echo "last words"; ${STAY}`,
    '--log-driver',
    'json-file',
    '--log-opt',
    'max-size=50m',
  )
  await untilFound('victim', 'last words')
  // The daemon may clean meanwhile; it finds little.
  await on(2, 'cat /dev/zero >data/filler || true; cat /dev/zero >>data/filler || true')
  await remove('victim', 2)
  assert.ok(parseInt(await on(2, 'df -k --output=avail data | tail -1')) > 5000)
  const lines = await found('victim', '', '--tail', '1000')
  assert.deepEqual([lines.length, lines[0], lines.at(-1)], [1000, '99002', 'last words'])
  await on(2, 'rm data/filler')
})

test('a daemon that is killed while it compresses a log loses and repeats no line', async () => {
  const count = 8_000_000
  const rotation = ['--log-driver', 'local', '--log-opt', 'max-size=1g']
  await create('long', 3, `seq ${count}; ${STAY}`, ...rotation)
  await eventually(
    'the end',
    WAIT_MS,
    async () => (await found('long', '', '--tail', '1'))[0] === `${count}` || undefined,
  )
  await lab.ok(1, 'service', 'rm', 'long')
  const folder = file('h3/data/kept-logs/long')
  await eventually(
    'a second segment',
    WAIT_MS,
    async () => (existsSync(folder) && readdirSync(folder).length > 1) || undefined,
    2,
  )
  process.kill(lab.pid(3, 'daemon'), 'SIGKILL')
  await lab.lab('kill', '3')
  assert.equal(readdirSync(file('h3/data/kept-logs/.removed')).length, 1, 'the kill came in time')

  const partial = await lab.shoal(1, 'stack', 'logs', '--grep', 'panic', 'shop')
  assert.equal(partial.status, 1)
  assert.match(partial.stderr, /^warning: no answer from node h3: /)
  assert.equal(partial.stderr.match(/panic: no database/g)?.length, 2)

  await start(3)
  await untilKept('long', 3)
  await on(3, `[ "$(zstd -dc data/kept-logs/long/* | cksum)" = "$(seq ${count} | cksum)" ]`)
  await untilFound('long', '^4000000$')
})

test('a pattern that takes for ever does not hold up the daemon, and ends with its client', async () => {
  await create(
    'hard',
    3,
    `tr -dc ab </dev/urandom | head -c 3000000 | fold -w 200 | sed s/^/c/; echo; echo end; ${STAY}`,
  )
  await untilFound('hard', '^end')
  const greps = async (): Promise<string> =>
    (await run('pgrep', ['-P', `${lab.pid(3, 'daemon')}`, '-xa', 'grep'])).stdout
  const search = ['service', 'logs', '--grep', 'a[ab]{40}c', 'hard']
  const client = spawn('deploy/bin/shoal', ['-H', `unix://${lab.socket(1)}`, ...search], { stdio: 'ignore' })
  try {
    const running = await eventually('grep runs', WAIT_MS, async () => (await greps()) || undefined)
    assert.doesNotMatch(running, /\[ab\]/)
    assert.deepEqual(await found('hard', '^end'), ['end'])
    assert.equal(await greps(), running)
  } finally {
    client.kill('SIGKILL')
  }
  await eventually('grep ends', 10_000, async () => (await greps()) === '' || undefined)
})

test('a purge leaves no trace of a password on any disk', async () => {
  writeFileSync(file('password'), 'hunter2\n')
  const mount = `type=bind,src=${file('password')},dst=/password`
  const spec = ['--name', 'leak', '--mode', 'global', '--mount', mount, 'busybox', 'sh', '-c', `cat /password; ${STAY}`]
  await lab.ok(1, 'service', 'create', '-d', '--init', '--no-resolve-image', '--update-parallelism', '0', ...spec)
  await untilFound('leak', 'hunter2', 3)
  await lab.ok(1, 'service', 'update', '-d', '--force', 'leak')
  await untilFound('leak', 'hunter2', 6)
  assert.match((await shoal('service', 'purge-logs', 'leak')).join('\n'), /^leak: deleted .*\nwarning: 3 running task/)
  assert.deepEqual(await found('leak', 'hunter2'), [])
  await lab.ok(1, 'service', 'rm', 'leak')
  for (const host of HOSTS) {
    await untilKept('leak', host)
    await on(host, '[ ! -e data/kept-logs/leak ]; ! grep -rq hunter2 data/containers data/kept-logs')
  }
  assert.match(await on(1, 'cat data/audit/*'), /service purge-logs/)
})

test("a terminal's log is printed by lines, and a search names a service without a log", async () => {
  const label = ['--label', 'com.docker.stack.namespace=mixed']
  await create('terminal', 3, `echo one; echo two; ${STAY}`, '--tty', ...label)
  await create('silent', 3, STAY, '--log-driver', 'none')
  await untilFound('terminal', 'two')
  assert.deepEqual(await shoal('service', 'logs', '--raw', 'terminal'), ['one\r', 'two\r'])
  assert.match(
    (await shoal('stack', 'logs', 'mixed')).join('\n'),
    /^terminal\.1\.\w+@h3 +\| one\r\nterminal.*\| two\r$/,
  )
  assert.deepEqual(await shoal('service', 'logs', '--since', '2d', 'silent'), [
    'warning: the tasks of silent keep no log to search, because of the log driver none',
  ])
  await remove('terminal', 3)
  const followed = await lab.shoal(1, 'service', 'logs', '-f', 'terminal')
  assert.match(followed.stderr, /no such task or service: terminal; its kept logs are shown without --follow/)
})

test('a reload switches keeping off, and deletes what was kept', async () => {
  writeFileSync(file('daemon.json'), JSON.stringify({ 'kept-logs-max-age': 0 }))
  process.kill(lab.pid(3, 'daemon'), 'SIGHUP')
  await eventually('no logs', WAIT_MS, async () => (await on(3, 'ls data/kept-logs')) === '' || undefined)
  await remove('hard', 3)
  assert.equal(await on(3, 'ls data/kept-logs'), '')
})
