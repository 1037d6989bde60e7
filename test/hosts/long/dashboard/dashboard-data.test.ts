/** What the dashboard needs of a cluster: terminals, load, stack files and metrics. */
import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { createInterface } from 'node:readline'
import { after, before, test } from 'node:test'
import type { LoadMessage } from '../../../../src/api/dashboard/live.ts'
import type { StackPlan } from '../../../../src/api/engine/stack-json.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab, run } from '../../../support/lab.ts'
import { TaskTerminal } from '../../../support/task-terminal.ts'
import { eventually } from '../../../support/until.ts'

const [LEADER, FOLLOWER, WORKER] = [1, 2, 3]
let lab: Lab
/** The task of the service "web", which runs on the worker. */
let web = ''

before(async () => {
  lab = await Lab.up('shoaldashdata', 3, { flags: ['--metrics-addr', '0.0.0.0:9323'] })
  await lab.form(3, 2)
  web = await startTask('web', 'sleep 1000')
})
after(async () => dispose(lab))

async function startTask(name: string, script: string, ...more: readonly string[]): Promise<string> {
  const flags = ['--no-resolve-image', '--name', name, '--constraint', 'node.hostname==h3', '--stop-grace-period', '1s']
  await lab.ok(LEADER, 'service', 'create', '-d', ...flags, ...more, 'busybox', 'sh', '-c', script)
  return eventually(`${name} runs`, 60_000, async () => {
    const row = await lab.ok(LEADER, 'service', 'ps', '--no-trunc', '--format', '{{.ID}} {{.CurrentState}}', name)
    return /^(\w+) Running/.exec(row)?.[1]
  })
}

async function processes(): Promise<string> {
  return lab.ok(LEADER, 'exec', 'web.1', 'ps')
}

test('a terminal opens from each manager and from the node itself, follows resizes and reports the exit', async () => {
  for (const host of [LEADER, FOLLOWER, WORKER]) {
    const terminal = await TaskTerminal.open(lab.socket(host), web, '?cols=100&rows=30')
    assert.equal(terminal.socket.protocol, 'shoal')
    terminal.type('stty size; echo "<$TERM>"\n')
    await terminal.shows(/30 100\s+<xterm-256color>/)
    terminal.socket.send(JSON.stringify({ resize: [120, 40] }))
    // Ctrl-P, ctrl-Q detaches from "docker exec", but not from this.
    terminal.type('until stty size | grep 120; do sleep 0.1; done # \x10\x11\x15\n')
    terminal.type('until stty size | grep 120; do sleep 0.1; done\n')
    await terminal.shows(/40 120/)
    terminal.type('exit 7\n')
    assert.deepEqual(await terminal.ended, [{ exit: 7 }])
  }
})

test('closing a terminal ends the shell and its foreground job, even if they ignore SIGHUP', async () => {
  for (const [line, close] of [
    ['sleep 777', 'close'],
    ['trap "" HUP; sleep 777 | cat', 'terminate'],
  ] as const) {
    const terminal = await TaskTerminal.open(lab.socket(FOLLOWER), web)
    terminal.type(`${line}\n`)
    await eventually('the job runs', 30_000, async () => (await processes()).includes('sleep 777') || undefined)
    terminal.socket[close]()
    await eventually('both end', 30_000, async () => !/sleep 777|bin\/sh/.test(await processes()) || undefined)
  }
})

test('output waits for a client that does not read, and all of it arrives', async () => {
  const size = 30_000_000
  const terminal = await TaskTerminal.open(lab.socket(FOLLOWER), web)
  terminal.socket.pause()
  terminal.type(`head -c ${size} /dev/zero; exit\n`)
  let last = ''
  await eventually('the writer is blocked', 60_000, async () => {
    const script = 'sleep 0.5; grep wchar /proc/$(pidof head)/io'
    const [previous, now] = [last, (await lab.docker(LEADER, 'exec', 'web.1', 'sh', '-c', script)).stdout]
    last = now
    return (now !== '' && now === previous) || undefined
  })
  assert.ok(Number(/\d+/.exec(last)?.[0]) < size / 2, last)
  terminal.socket.resume()
  assert.deepEqual(await terminal.ended, [{ exit: 0 }])
  assert.ok(terminal.bytes >= size)
})

test('a terminal prefers bash, and says why it cannot open', async () => {
  const errorOf = async (task: string, text?: string): Promise<string> => {
    const terminal = await TaskTerminal.open(lab.socket(LEADER), task)
    if (text !== undefined) terminal.socket.send(text)
    return JSON.stringify(await terminal.ended)
  }
  assert.match(await errorOf('nothing'), /error.*not found/)
  assert.match(await errorOf(web, '{"resize":[0,1]}'), /error.*cols and rows/)
  assert.match(await errorOf(web, 'ls'), /error.*binary messages/)
  await assert.rejects(TaskTerminal.open(lab.socket(LEADER), web, '?cols=70000'), /400/)
  const odd = await startTask('odd', 'sleep 1000')
  await lab.ok(LEADER, 'exec', 'odd.1', 'sh', '-c', 'printf "#!/bin/sh\\nexit 42" >/bin/bash; chmod +x /bin/bash')
  assert.equal(await errorOf(odd), '[{"exit":42}]')
  await lab.ok(LEADER, 'exec', 'odd.1', 'rm', '/bin/bash', '/bin/sh')
  assert.match(await errorOf(odd), /error.*neither bash nor sh/)
  await lab.ok(LEADER, 'service', 'rm', 'odd')
})

/** Reads GET /shoal/load until `isDone` accepts a message. Returns the messages so far. */
async function loadUntil(
  host: number,
  query: string,
  isDone: (message: LoadMessage, before: readonly LoadMessage[]) => boolean,
): Promise<readonly LoadMessage[]> {
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    const signal = AbortSignal.timeout(90_000)
    get({ socketPath: lab.socket(host), path: `/shoal/load?${query}`, signal }, resolve).on('error', reject)
  })
  const messages: LoadMessage[] = []
  for await (const line of createInterface(response)) {
    const message = JSON.parse(line) as LoadMessage
    if (isDone(message, messages)) {
      response.destroy()
      return [...messages, message]
    }
    messages.push(message)
  }
  throw new Error(`the load ended after ${JSON.stringify(messages)}`)
}

test('a manager reports the load of all nodes, services and tasks, and the history of an ended task', async () => {
  const script = 'head -c 20000000 /dev/zero >/dev/shm/x; while :; do :; done'
  const task = `task:${await startTask('busy', script, '--limit-cpu', '0.2')}`
  const service = `service:${await lab.ok(LEADER, 'service', 'inspect', '-f', '{{.ID}}', 'busy')}`
  const node = `node:${await lab.ok(WORKER, 'info', '-f', '{{.Swarm.NodeID}}')}`
  const all = `latest=cluster&latest=node:*&latest=service:*&latest=${task}`
  // From the fourth message on, the figures have come with heartbeats.
  const { latest = {} } =
    (
      await loadUntil(FOLLOWER, all, ({ latest = {} }, before) => {
        const nodes = Object.keys(latest).filter(key => key.startsWith('node:'))
        return before.length >= 3 && nodes.length === 3 && 'cluster' in latest && (latest[task]?.[1] ?? 0) > 0.03
      })
    ).at(-1) ?? {}
  const [, cpus = 0, bytes = 0] = latest[task] ?? []
  assert.ok(cpus < 0.3 && bytes > 19e6 && bytes < 40e6, JSON.stringify(latest))
  assert.deepEqual(latest[service], latest[task])
  assert.ok((latest['cluster']?.[2] ?? 0) > (latest[node]?.[2] ?? Infinity))
  assert.ok((latest[node]?.[3] ?? 0) > 0)
  const [own] = await loadUntil(WORKER, all, () => true)
  assert.deepEqual(
    Object.keys(own?.latest ?? {}).filter(key => !key.startsWith('service:')),
    [node, 'cluster', task],
  )
  await lab.ok(LEADER, 'service', 'rm', 'busy')
  await eventually('the task ends', 30_000, async () => !(await lab.ok(WORKER, 'ps')).includes('busy.1') || undefined)
  for (const key of [task, service, node, 'cluster'])
    await loadUntil(
      LEADER,
      `history=${key}`,
      ({ history }) => history?.[key]?.some(([, , used]) => used > 19e6) === true,
    )
})

test('a frozen node does not hold up the load of the others', async () => {
  process.kill(lab.pid(WORKER, 'daemon'), 'SIGSTOP')
  try {
    const messages = await loadUntil(
      LEADER,
      'history=cluster',
      ({ history }) => (history?.['cluster']?.length ?? 0) > 0,
    )
    assert.ok(messages.length <= 5, 'the history came before the next samples')
  } finally {
    process.kill(lab.pid(WORKER, 'daemon'), 'SIGCONT')
  }
})

const STACK = `version: "3.8"
services:
  app:
    image: busybox
    command: sh -c 'echo $$HOSTNAME; sleep 1000'
    stop_grace_period: 1s
    environment: { COLOUR: red }
    secrets: [key]
    volumes: ["data:/data"]
    networks: { back: { aliases: [api] } }
    ports: ["8088:80"]
    deploy: { replicas: 2, update_config: { order: start-first }, resources: { limits: { memory: 64M } } }
networks: { back: { ipam: { config: [{ subnet: 10.77.0.0/24 }] } } }
volumes: { data: {} }
secrets: { key: { file: deploy/examples/image.sh } }
`

test('the file of a stack that the stock CLI deployed plans no change, and deploys an edit', async () => {
  const deploy = ['stack', 'deploy', '--resolve-image', 'never', '-c', '-', 'shop']
  const first = await lab.dockerWith({ input: STACK }, LEADER, ...deploy)
  assert.equal(first.status, 0, first.stderr)
  const { stdout: file, stderr } = await lab.shoal(FOLLOWER, 'stack', 'config', '--running', 'shop')
  assert.match(file, /^# Made from the running specs.*subnet: 10.77.0.0\/24/s, stderr)
  assert.doesNotMatch(file, /cannot express/)
  const post = async (query: string, body: object): Promise<StackPlan & { readonly message?: string }> => {
    const curl = ['-sS', '--unix-socket', lab.socket(FOLLOWER), '--json', JSON.stringify(body)]
    return JSON.parse((await run('curl', [...curl, `http://localhost/shoal/stacks/shop/file${query}`])).stdout) as never
  }
  assert.equal((await post('?plan=1', { File: file })).HasChanges, false)
  const edited = file.replace('COLOUR: red', 'COLOUR: blue')
  const plan = await post('?plan=1', { File: edited })
  assert.deepEqual(
    plan.Changes.flatMap(({ Fields }) => Fields),
    [{ Path: 'TaskTemplate.ContainerSpec.Env.COLOUR', Before: 'red', After: 'blue' }],
  )
  assert.equal((await post('', { File: edited, PlanID: plan.ID })).HasChanges, true)
  assert.match(await lab.ok(LEADER, 'service', 'inspect', 'shop_app'), /COLOUR=blue/)
  assert.match((await post('', { File: STACK })).message ?? '', /^stack.yaml:15:\d+: secrets.key.file: is not possible/)
  const again = await lab.dockerWith({ input: file }, LEADER, ...deploy)
  assert.equal(again.status, 0, again.stderr)
  assert.match((await lab.shoal(LEADER, 'stack', 'config', '--running', 'none')).stderr, /nothing found in stack/)
})

test('the nodes serve every metric that the Grafana dashboard names', async () => {
  const board = readFileSync('deploy/grafana/shoal.json', 'utf8')
  const queries = [...board.matchAll(/"(?:expr|query)": (".*")/g)].map(([, text = '']) => JSON.parse(text) as string)
  // Words with an underscore, except functions and the label node_id. The test task-disks has a second disk.
  const names = new Set(
    queries.flatMap(query => query.match(/\b(?!node_id\b|shoal_task_disk_)[a-z]+_\w+\b(?!\()/g) ?? []),
  )
  assert.ok(names.size > 20)
  // Only a service that was updated has an update state.
  await lab.ok(LEADER, 'service', 'update', '-d', '--force', 'shop_app')
  const [leader = '', follower = '', worker = ''] = await eventually('all metrics have series', 60_000, async () => {
    const texts = await Promise.all([LEADER, FOLLOWER, WORKER].map(host => lab.fetch(host, 9323, '/metrics')))
    const missing = [...names].filter(name => !new RegExp(`^${name}[{ ]`, 'm').test(texts.join('\n')))
    assert.deepEqual(missing, [])
    assert.match(texts[2] ?? '', /^shoal_task_memory_bytes\{service="web",slot="1"\} [1-9]/m)
    return texts
  })
  const managers = `${leader}\n${follower}`
  assert.equal(managers.match(/^shoal_raft_is_leader 1$/gm)?.length, 1)
  assert.equal(managers.match(/^shoal_raft_(peers 2|commit_index [1-9]\d+)$/gm)?.length, 4)
  assert.equal(managers.match(/^shoal_raft_peer_reachable\{.*\} 1$/gm)?.length, 2)
  assert.equal(managers.match(/^shoal_service_tasks_desired\{service="shop_app",stack="shop"\} 2$/gm)?.length, 1)
  assert.match(managers, /^shoal_network_addresses_free\{network="shop_back",subnet="10.77.0.0\/24"\} 2[45]\d$/m)
  assert.doesNotMatch(worker, /^shoal_(raft|service|node|network)_/m)
})

test('a terminal ends with an error when its input is not read, and when its node is lost', async () => {
  const [stalled, lost] = await Promise.all([
    TaskTerminal.open(lab.socket(LEADER), web),
    TaskTerminal.open(lab.socket(LEADER), web),
  ])
  stalled.type('stty raw -echo; echo $((6 * 7)); sleep 777\n')
  await stalled.shows(/42/)
  for (let i = 0; i < 16; i++) stalled.type('x'.repeat(500_000))
  assert.match(JSON.stringify(await stalled.ended), /error.*has not read its input/)
  await eventually('the job ends', 30_000, async () => !(await processes()).includes('sleep 777') || undefined)
  process.kill(lab.pid(WORKER, 'daemon'), 'SIGKILL')
  assert.deepEqual(await lost.ended, [{ error: 'the connection to node h3 was lost' }])
})
