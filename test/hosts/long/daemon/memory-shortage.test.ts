/** Shortages of memory and CPU: whom the kernel kills, and what Shoal says about it. */
import assert from 'node:assert/strict'
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { CURL, Lab, run } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 120_000
const MIB = 2 ** 20
const IS_V2 = existsSync('/sys/fs/cgroup/cgroup.controllers')
/** dd fills its buffer, and keeps it while nobody reads. */
const HOLD = ['busybox', 'sh', '-c', 'mkfifo /pipe; exec dd if=/dev/zero bs=25M count=1 1<>/pipe']
const SERVE = ['busybox', 'sh', '-c', 'echo served >/tmp/index.html; exec httpd -f -p 80 -h /tmp']

const scoreOf = (pid: number): number => Number(readFileSync(`/proc/${pid}/oom_score_adj`, 'utf8'))

/** The names of the daemon, the manager, the monitors and the proxy, by their ids. */
async function ownProcesses(lab: Lab): Promise<ReadonlyMap<number, string>> {
  const first = readFileSync(join(lab.folder, 'h1/host.pid'), 'utf8').trim()
  const { stdout } = await run('pgrep', ['-l', '--ns', first, '--nslist', 'uts', 'haproxy|shoal-monitor'])
  const found = [...stdout.matchAll(/^(\d+) (.*)$/gm)].map(([, pid, name = '']) => [Number(pid), name] as const)
  return new Map([...found, [lab.pid(1, 'daemon'), 'the daemon'], [lab.pid(1, 'manager'), 'the manager']])
}

/** Puts these processes beside the host's containers, and limits them together, as a small machine would. */
function limitHost(lab: Lab, pids: Iterable<number>, bytes: number): void {
  const group = join('/sys/fs/cgroup', IS_V2 ? '' : 'memory', `${lab.name}-lab/h1`)
  mkdirSync(join(group, 'host'), { recursive: true })
  for (const pid of pids) writeFileSync(join(group, 'host/cgroup.procs'), String(pid))
  writeFileSync(join(group, IS_V2 ? 'memory.max' : 'memory.limit_in_bytes'), String(bytes))
  const swap = join(group, IS_V2 ? 'memory.swap.max' : 'memory.memsw.limit_in_bytes')
  if (existsSync(swap)) writeFileSync(swap, IS_V2 ? '0' : String(bytes))
}

test('tasks die, and the daemon, the manager, the monitors and the proxy stay', async () => {
  await using lab = await Lab.up('shoalmemory', 1)
  await lab.form(1, 1)
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--http-ingress=true')).status, 0)
  const create = ['service', 'create', '-d', '--no-resolve-image', '--stop-grace-period', '0s', '--name']
  await lab.ok(1, ...create, 'web', '--label', 'shoal.http=web.example', '--label', 'shoal.http.port=80', ...SERVE)
  const serves = async (): Promise<true | undefined> =>
    (await lab.lab('client', ...CURL, '-H', 'Host: web.example', 'http://10.99.0.1/')).stdout === 'served\n' ||
    undefined
  await eventually('the proxy serves', WAIT_MS, serves)
  const own = await ownProcesses(lab)
  assert.match([...own.values()].join(), /haproxy/)
  assert.match([...own.values()].join(), /shoal-monitor/)
  const task = Number(await lab.ok(1, 'inspect', '-f', '{{.State.Pid}}', await lab.ok(1, 'ps', '-q')))
  for (const [pid, name] of own) assert.ok(scoreOf(pid) + 500 <= scoreOf(task), name)

  limitHost(lab, own.keys(), 400 * MIB)
  await lab.ok(1, ...create, 'hogs', '--replicas', '20', '--restart-condition', 'none', ...HOLD)
  await eventually('all tasks have started, and some were killed', WAIT_MS, async () => {
    const states = await lab.ok(1, 'service', 'ps', '--format', '{{.CurrentState}}', 'hogs')
    return (/^((Running|Failed|Rejected).*\n?){20}$/.test(states) && /Failed/.test(states)) || undefined
  })
  for (const [pid, name] of own) assert.ok(existsSync(`/proc/${pid}`), `${name} has ended`)
  assert.doesNotMatch(lab.log(1), /the manager process ended/)
  await eventually('the proxy serves', WAIT_MS, serves)
})

test('killed workers, a full host and a throttled service are named, each with its cause', async () => {
  await using lab = await Lab.up('shoalmemory', 1)
  await lab.form(1, 1)
  const create = (name: string, script: string, ...flags: readonly string[]): Promise<string> =>
    lab.ok(1, 'service', 'create', '-d', '--no-resolve-image', '--name', name, ...flags, 'busybox', 'sh', '-c', script)
  const says = (pattern: RegExp, ...words: readonly string[]): Promise<string> =>
    eventually(`${words.join(' ')} prints ${pattern.source}`, WAIT_MS, async () => {
      const { stdout } = await lab.shoal(1, ...words)
      return pattern.test(stdout) ? stdout : undefined
    })
  const errorsOf = ['service', 'ps', '--no-trunc', '--format', '{{.Error}}']
  const eat = 'dd if=/dev/zero of=/dev/null bs=400M count=1'
  await create('tight', 'while :; do :; done', '--limit-cpu', '0.02', '--stop-grace-period', '0s')
  const workers = `for i in 1 2 3; do ${eat}; sleep 1; done; until test -e /end; do sleep 1; done; exit 1`
  await create('pool', workers, '--limit-memory', '16M', '--restart-condition', 'none')
  await says(/pool keeps running out of memory.*\n.*more than its memory limit of 16MiB.*\n.*Raise the/, 'status')
  const pool = await lab.ok(1, 'ps', '-q', '-f', 'name=pool')
  assert.equal(await lab.ok(1, 'inspect', '-f', '{{.State.Running}} {{.State.OOMKilled}}', pool), 'true true')
  const events = ['events', '--since', '0', '--until', '0s', '-f', 'event=oom', '--format', '{{.Action}}']
  assert.equal(await lab.ok(1, ...events), 'oom\noom\noom')

  await lab.ok(1, 'run', '-d', '--name', 'hog', ...HOLD)
  limitHost(lab, [], 150 * MIB)
  await create('victim', eat, '--limit-memory', '1G', '--restart-delay', '1s')
  await says(/\(137\): out of memory: its node ran out of memory"/, ...errorsOf, 'victim')
  const status = await says(/victim.*\n.*its node ran out of memory.*Beside it, hog used the most memory/, 'status')
  assert.doesNotMatch(status, /limit of 1GiB|--limit-memory SIZE victim/)
  await lab.ok(1, 'service', 'rm', 'victim')

  await says(/Note: Service tight is throttled by its CPU limit/, 'status')
  await eventually('stats has a note', WAIT_MS, async () => {
    const { stderr } = await lab.shoal(1, 'stats', '--no-stream')
    return /^Note: tight\.1\.\w+ is throttled/m.test(stderr) || undefined
  })
  await lab.ok(1, 'exec', '-d', pool, 'touch', '/end')
  await says(/^"task: non-zero exit \(1\)"$/m, ...errorsOf, 'pool')
})
