/** `shoal status` and the metrics of troubles on up to four hosts. The tests build on each other. */
import assert from 'node:assert/strict'
import { readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { TroubleJson, TroublesJson } from '../../../../src/api/engine/trouble-json.ts'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { promtool } from '../../../support/promtool.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 240_000
const POLL_MS = 1_000
const [MANAGERS, WORKER] = [[1, 2, 3], 4]
const FLAGS = ['--metrics-addr', '0.0.0.0:9323']
const SERVE = 'mkdir /www; echo hello >/www/index.html; exec httpd -f -h /www -p 80'
const HANG = 'exec nc -ll -p 80 -e sleep 900'
let lab: Lab
before(async () => {
  lab = await Lab.up('shoaltroubles', 4, { flags: FLAGS })
})
after(async () => {
  await dispose(lab)
})

async function shoal(host: number, ...args: readonly string[]): Promise<string> {
  const { status, stdout, stderr } = await lab.shoal(host, ...args)
  assert.equal(status, 0, stdout + stderr)
  return stdout
}

async function create(name: string, script: string, ...flags: readonly string[]): Promise<void> {
  const all = ['-qd', '--init', '--no-resolve-image', '--name', name, ...flags]
  await shoal(1, 'service', 'create', ...all, 'busybox', 'sh', '-c', script)
}

const labels = (...all: readonly string[]): string[] => all.flatMap(label => ['--label', label])
const route = (name: string, port: number, tls = 'off'): string[] =>
  labels(`shoal.http=${name}.test`, `shoal.http.port=${port}`, `shoal.http.tls=${tls}`)
const nameOf = ({ Kind, Subject }: TroubleJson): string => `${Kind} ${Subject.Name}`.trim()

async function read(host: number): Promise<TroublesJson> {
  return new ApiClient({ kind: 'unix', path: lab.socket(host) }).get('/shoal/troubles')
}

/** Waits for exactly these troubles. */
async function untilTroubles(host: number, ...names: readonly string[]): Promise<ReadonlyMap<string, TroubleJson>> {
  const look = async (): Promise<ReadonlyMap<string, TroubleJson>> => {
    const { Troubles } = await read(host)
    assert.deepEqual(Troubles.map(nameOf).sort(), names.toSorted())
    return new Map(Troubles.map(trouble => [nameOf(trouble), trouble]))
  }
  return eventually('the troubles', WAIT_MS, look, POLL_MS)
}

async function leader(host: number): Promise<number> {
  return eventually('a leader', WAIT_MS, async () => Number((await read(host)).Cluster?.Leader.slice(1)) || undefined)
}

/** Repeats `step` while `work` runs. */
async function meanwhile(step: () => Promise<unknown>, work: () => Promise<void>): Promise<void> {
  let isDone = false
  const repeated = eventually('the end', 4 * WAIT_MS, async () => isDone || void (await step()), POLL_MS)
  try {
    await work()
  } finally {
    isDone = true
    await repeated
  }
}

test('a host outside a cluster says so, and names a container that keeps crashing', async () => {
  assert.equal(await shoal(1, 'status'), 'This host is not part of a cluster.\n\nNo troubles on this host.\n')
  await lab.ok(1, 'run', '-d', '--name', 'loop', '--restart', 'always', 'busybox', 'sh', '-c', 'exit 5')
  await eventually('the exit status', WAIT_MS, async () => {
    const { status, stdout } = await lab.shoal(1, 'status')
    assert.match(
      stdout,
      /critical: Container loop keeps crashing.*\n +Cause: .* exit status 5\.\n +Remedy: .*logs loop/,
    )
    return status === 2 || undefined
  })
  await lab.ok(1, 'rm', '-f', 'loop')
})

test('an update, scaling, a drain and the restart of a daemon are no trouble', async () => {
  await lab.form(4, 3)
  const authority = ['--acme-directory', 'https://127.0.0.1:9/directory']
  await shoal(1, 'swarm', 'update', '--http-ingress', 'true', ...authority)
  const seen = new Set<string>()
  const note = async (): Promise<void> => (await read(1)).Troubles.forEach(({ Title }) => seen.add(Title))
  await meanwhile(note, async () => {
    await create('web', SERVE, '--replicas', '2', '--update-monitor', '1s', ...route('web', 80))
    await shoal(1, 'service', 'update', '-q', '--force', '--replicas', '3', 'web')
    await shoal(1, 'node', 'update', '--availability', 'drain', '--detach=false', 'h2')
    await shoal(1, 'node', 'update', '--availability', 'active', 'h2')
    await lab.lab('stop', String(WORKER))
    await lab.start(WORKER, ...FLAGS)
    await eventually('all is well', WAIT_MS, async () => {
      const said = await shoal(2, 'status')
      assert.match(said, /^Nodes: +4 of 4 ready\nManagers: 3 of 3 reachable, h\d leads\nServices: 1, with 3 running/)
      return said
    })
  })
  assert.deepEqual([...seen], [])
  assert.match(await shoal(WORKER, 'status'), /^This host is a worker\..*\n\nNo troubles on this host/)
})

test('faults at once are one trouble each, without secrets, and the same under the next leader', async t => {
  const file = (name: string, text: string): string => {
    writeFileSync(join(lab.folder, name), text)
    return join(lab.folder, name)
  }
  const on = ['--constraint', `node.hostname==h${WORKER}`]
  await create('crash', 'echo hunter2; exit 3', ...on, ...route('crash', 80))
  await create('wrong', SERVE, ...on, ...route('wrong', 81))
  // One site's visitors leave after two seconds, and the other's never do.
  for (const name of ['left', 'held']) await create(name, HANG, ...on, ...route(name, 80))
  await create('secure', SERVE, ...on, ...route('secure', 80, 'auto'))
  await create('big', SERVE, '--reserve-memory', '1000g')
  const settings = `RESTIC_REPOSITORY=${join(lab.folder, 'repository')}\nRESTIC_PASSWORD=hunter2\n`
  await shoal(1, 'secret', 'create', 'nightly', file('settings', settings))
  const backups = ['backup=nightly', 'backup.schedule=@every 10s', 'before=echo hunter2; exit 9']
  await create('db', SERVE, ...on, '--mount', 'src=data,dst=/data', ...labels(...backups.map(b => `shoal.volume.${b}`)))
  const deploy = (command: string) => {
    const stack = file('stack.yml', `services:\n  app: { image: busybox, init: true, command: [sh, -c, "${command}"] }`)
    return lab.shoal(
      1,
      'stack',
      'deploy',
      '-q',
      '--resolve-image',
      'never',
      '--rollback-on-failure',
      '-c',
      stack,
      'shop',
    )
  }
  assert.equal((await deploy('sleep 900')).status, 0)
  assert.equal((await deploy('exit 4')).status, 1)

  const urls = ['web', 'crash', 'wrong'].flatMap(name =>
    [2, WORKER].map(host => `curl -so /dev/null -m 3 -H 'Host: ${name}.test' 10.99.0.${host}`),
  )
  urls.push("curl -so /dev/null -m 2 -H 'Host: left.test' 10.99.0.1")
  await eventually('the site hangs', WAIT_MS, async () => {
    const { status } = await lab.lab('client', 'curl', '-s', '-m', '2', '-H', 'Host: held.test', '10.99.0.2')
    return (status === 28 && /^held\.test .* ready$/m.test(await shoal(2, 'ingress', 'ls'))) || undefined
  })
  const held = ['curl', '-sZ', '--parallel-immediate', '-m', '600', '-H', 'Host: held.test', '10.99.0.2/[1-4]']
  const patient = lab.lab('client', ...held)
  const names = ['crash-loop crash', 'http-errors wrong', 'certificate secure.test', 'tasks-pending big']
  const ofSites = ['route-broken wrong', 'http-errors left', 'http-errors held']
  const all = [...names, ...ofSites, 'backup-failed data', 'rolled-back shop']
  await meanwhile(
    () => lab.lab('client', 'sh', '-c', urls.join(';')),
    async () => {
      const found = await untilTroubles(1, ...all)
      const { status, stdout } = await lab.shoal(2, 'status')
      t.diagnostic(stdout)
      assert.equal(status, 2)
      assert.doesNotMatch(stdout, /hunter2/)
      assert.match(
        found.get('crash-loop crash')?.Cause ?? '',
        /exit status 3\. Image: busybox.* Services whose requests fail: crash/,
      )
      assert.match(found.get('rolled-back shop')?.Cause ?? '', /shop_app did not start.* exit status 4/)
      assert.match(found.get('backup-failed data')?.Cause ?? '', /hook ended with 9\./)
      assert.match(found.get('http-errors left')?.Remedy ?? '', /"shoal service why left"/)
      const ofIngress = await lab.fetch(2, 9323, '/metrics')
      assert.match(ofIngress, /^shoal_http_response_seconds_bucket\{service="web",le="32.768"\} [1-9]/m)
      await checkFormat(ofIngress)
      await checkMetrics(await leader(1), all.length)
      await checkNextLeader(found)
    },
  )
  await shoal(1, 'service', 'rm', 'crash', 'wrong', 'secure', 'big', 'db', 'left', 'held')
  await patient
  await shoal(1, 'stack', 'rm', 'shop')
  await untilTroubles(1)
})

async function checkMetrics(host: number, count: number): Promise<void> {
  const text = await lab.fetch(host, 9323, '/metrics')
  assert.match(text, new RegExp(`^shoal_troubles ${count}$`, 'm'))
  assert.match(
    text,
    /^shoal_trouble_due\{id="crash-loop\/\w+",kind="crash-loop",severity="critical",subject="crash"\} 1/m,
  )
  assert.match(text, /^shoal_certificate_order_failures\{secret="certificate.secure.test"\} [3-9]/m)
  // The metrics of tasks' disks need a second disk, which long/disk-cleanup/task-disks has.
  for (const [name] of readFileSync('deploy/prometheus/shoal.rules.yml', 'utf8').matchAll(/\bshoal_(?!task_disk_)\w+/g))
    assert.match(text, new RegExp(`^${name}[{ ]`, 'm'))
  await checkFormat(text)
}

async function checkFormat(text: string): Promise<void> {
  const own = text.split('\n').filter(line => /^(# \w+ )?shoal_/.test(line))
  const { status, stderr } = await promtool(['check', 'metrics'], `${own.join('\n')}\n`)
  assert.equal(status, 0, stderr)
}

/** Kills the leader's manager, which its daemon starts again. */
async function checkNextLeader(found: ReadonlyMap<string, TroubleJson>): Promise<void> {
  const keys = (troubles: Iterable<TroubleJson>): string[] => [...troubles].map(each => each.ID + each.Since).sort()
  // Followers copy the list every 10 s, and a new leader holds what it has inherited for 45 s.
  const holds = async (host: number, ms: number): Promise<void> => {
    const lists = new Set<string>()
    const endMs = Date.now() + ms
    const look = async (): Promise<true | undefined> => {
      const { Troubles, Cluster } = await read(host)
      if (Cluster?.Leader) lists.add(keys(Troubles).join())
      return Date.now() > endMs || undefined
    }
    await eventually('the time to pass', WAIT_MS, look, POLL_MS)
    assert.deepEqual([...lists], [keys(found.values()).join()])
  }
  const old = await leader(1)
  const other = MANAGERS.find(host => host !== old) ?? 0
  await holds(other, 15_000)
  // Frozen first, so that another manager is elected.
  const pid = lab.pid(old, 'manager')
  process.kill(pid, 'SIGSTOP')
  await eventually('another leader', WAIT_MS, async () => (await leader(other)) !== old || undefined)
  process.kill(pid, 'SIGKILL')
  await holds(other, 55_000)
}

test('a lost manager with its tasks is one trouble, and a lost quorum is told on managers and workers', async t => {
  await create('pinned', SERVE, '--replicas', '3', '--constraint', 'node.hostname==h3')
  await shoal(1, 'service', 'scale', 'pinned=3')
  await lab.lab('reboot', '3')
  const lost = (await untilTroubles(1, 'node-down h3')).get('node-down h3')
  assert.match(lost?.Cause ?? '', /It ran \d tasks\. The quorum is at risk: 2 of 3 .* cannot run elsewhere: pinned/)
  await lab.lab('kill', '2')
  await untilTroubles(1, 'quorum-lost')
  const { status, stdout } = await lab.shoal(1, 'status')
  t.diagnostic(stdout)
  assert.equal(status, 2)
  assert.match(
    stdout,
    /^Managers: 1 of 3 reachable, no leader\n\n(Note: .*\n\n)?critical: The cluster has no leader.*\n.*Missing: h/,
  )
  await untilTroubles(WORKER, 'node-disconnected h4')
  await Promise.all([2, 3].map(host => lab.start(host, ...FLAGS)))
  await untilTroubles(1)
  await untilTroubles(WORKER)
})
