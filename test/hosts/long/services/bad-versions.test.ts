/**
 * Each kind of bad version, in both orders, with and without a health check, while a person interferes: a service of
 * three replicas keeps a good task, ends on the good version or paused beside it, and says so.
 */
import assert from 'node:assert/strict'
import { spawn } from 'node:child_process'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { after, before, test } from 'node:test'
import type { Service, Task } from '../../../../src/api/engine/swarm-json.ts'
import { ApiClient } from '../../../../src/client/api-client.ts'
import { dispose } from '../../../support/dispose.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 180_000
/** Twice the default, so that a busy machine reports an exit after four seconds in time. MONITOR=5s is the default. */
const MONITOR = process.env['MONITOR'] ?? '10s'
const KINDS = ['exits-0', 'exits-2', 'exits-4', 'unhealthy', 'errors', 'unpullable'] as const
const ORDERS = ['stop-first', 'start-first'] as const
/** Without a health check, an unhealthy version is one that never opens its port. */
const APP = `
mkdir -p /www/cgi-bin
case $VERSION in
  exits-0) exit 3 ;;
  unhealthy) exec sleep 600 ;;
  errors) printf '#!/bin/sh\\nprintf "HTTP/1.0 500 X\\\\r\\\\n\\\\r\\\\n"' >/www/cgi-bin/index.cgi
    chmod +x /www/cgi-bin/index.cgi ;;
  *) echo "$VERSION" >/www/index.html ;;
esac
httpd -h /www -p 80
touch /healthy
case $VERSION in exits-*) sleep "\${VERSION#exits-}"; exit 3 ;; esac
exec sleep 600
`
const HEALTH_CHECK = {
  test: ['CMD', 'test', '-e', '/healthy'],
  interval: '5s',
  retries: 1,
  start_period: '8s',
  start_interval: '500ms',
}

interface Cell {
  readonly key: string
  readonly kind: (typeof KINDS)[number]
  readonly order: (typeof ORDERS)[number]
  readonly isChecked: boolean
}
const CELLS: readonly Cell[] = KINDS.flatMap(kind =>
  ORDERS.flatMap(order =>
    [true, false].map(isChecked => ({
      key: `${kind}-${order}-${isChecked ? 'check' : 'plain'}`,
      kind,
      order,
      isChecked,
    })),
  ),
)

interface Row {
  readonly cell: Cell
  readonly service: Service
  /** The versions of its running tasks. */
  readonly versions: readonly string[]
}

let lab: Lab
let api: ApiClient
before(async () => {
  lab = await Lab.up('shoalbad', 3)
  await lab.form(3, 3)
  api = new ApiClient({ kind: 'unix', path: lab.socket(1) })
  mkdirSync(join(lab.folder, 'app'))
  writeFileSync(join(lab.folder, 'app/run'), APP)
  assert.equal((await lab.shoal(1, 'swarm', 'update', '--http-ingress=true')).status, 0)
})
after(async () => {
  await dispose(lab)
})

/** One service for each cell, in a stack of its own for each thing that the person does. */
class Table {
  readonly #stack: string
  readonly #round: number
  /** The fewest good tasks that each service has had. */
  readonly fewest = new Map<string, number>()

  constructor(round: number) {
    this.#stack = `t${round}`
    this.#round = round
  }

  nameOf({ key }: Cell): string {
    return `${this.#stack}_${key}`
  }

  /** Over the rounds, each cell has both failure actions. */
  actionOf(cell: Cell): 'pause' | 'rollback' {
    return (this.#round + KINDS.indexOf(cell.kind) + Number(cell.isChecked)) % 2 === 0 ? 'pause' : 'rollback'
  }

  async deploy(versionOf: (cell: Cell) => string): Promise<void> {
    const services = Object.fromEntries(CELLS.map(cell => [cell.key, this.#serviceOf(cell, versionOf(cell))]))
    const file = join(lab.folder, `${this.#stack}.yaml`)
    writeFileSync(file, JSON.stringify({ version: '3.13', services }))
    await retried('stack', 'deploy', '--detach=true', '--resolve-image=never', '-c', file, this.#stack)
  }

  /** Reads all services and their running tasks, and checks what must hold at any moment. */
  async observe(): Promise<readonly Row[]> {
    const filters = { label: [`com.docker.stack.namespace=${this.#stack}`] }
    const services = await api.get('/services', { filters: JSON.stringify(filters) })
    const wanted = JSON.stringify({ ...filters, 'desired-state': ['running'] })
    const tasks = await api.get('/tasks', { filters: wanted })
    return CELLS.map(cell => {
      const service = services.find(({ Spec }) => Spec?.Name === this.nameOf(cell)) ?? assert.fail(cell.key)
      const versions = tasks
        .filter(({ ServiceID, Status }) => ServiceID === service.ID && Status?.State === 'running')
        .map(({ Spec }) => versionIn(Spec))
      this.fewest.set(cell.key, Math.min(this.fewest.get(cell.key) ?? Infinity, countGood(versions)))
      return { cell, service, versions }
    })
  }

  #serviceOf(cell: Cell, version: string): object {
    return {
      image: version === 'unpullable' ? '127.0.0.1:1/missing:1' : 'busybox',
      init: true,
      command: ['sh', '/app/run'],
      environment: { VERSION: version },
      volumes: [`${join(lab.folder, 'app')}:/app:ro`],
      ...(cell.isChecked && { healthcheck: HEALTH_CHECK }),
      deploy: {
        replicas: 3,
        restart_policy: { delay: '10s' },
        update_config: { order: cell.order, monitor: MONITOR, failure_action: this.actionOf(cell) },
        labels: {
          'shoal.http': this.hostOf(cell),
          'shoal.http.port': '80',
          'shoal.http.tls': 'off',
          'shoal.update.warm-up': '2s',
          'shoal.update.listen-timeout': '10s',
        },
      },
    }
  }

  hostOf({ key }: Cell): string {
    return `${key}.${this.#stack}.test`
  }
}

/** A command fails, as in Docker, if an automatic rollback changes a spec that it has just read. */
async function retried(...args: readonly string[]): Promise<void> {
  const { status, stderr } = await lab.docker(1, ...args)
  if (stderr.includes('update out of sequence')) return retried(...args)
  assert.equal(status, 0, stderr)
}

const versionIn = (spec: Task['Spec']): string => spec?.ContainerSpec?.Env?.[0]?.replace('VERSION=', '') ?? ''
const replicasOf = (service: Service): number => service.Spec?.Mode?.Replicated?.Replicas ?? 0
const isOver = (service: Service): boolean => ['paused', 'rollback_completed'].includes(stateOf(service))

/** Scaling erases the status of a rollback that has completed, as in Docker. */
function stateOf({ UpdateStatus, Spec }: Service): string {
  return UpdateStatus?.State ?? (versionIn(Spec?.TaskTemplate) === 'good' ? 'rollback_completed' : 'none')
}

/** The update's status and all tasks, for the message of a failure. */
async function historyOf({ ID = '', UpdateStatus }: Service): Promise<string> {
  const tasks = await api.get('/tasks', { filters: JSON.stringify({ service: [ID] }) })
  const lines = tasks.map(({ Slot, Spec, CreatedAt, Status }) =>
    [Slot, versionIn(Spec), CreatedAt, Status?.State, Status?.Timestamp, Status?.Err].join(' '),
  )
  return [UpdateStatus?.Message, ...lines.toSorted()].join('\n')
}

const countGood = (versions: readonly string[]): number => versions.filter(version => version === 'good').length

/** Another bad version, of a kind that looks healthy at first. */
function secondVersionOf({ kind }: Cell): string {
  return kind === 'exits-2' ? 'exits-4' : 'exits-2'
}

/** Requests for the cells whose versions answer with errors. They end by themselves after three minutes. */
function sendRequests(table: Table): Disposable {
  const clients = CELLS.filter(({ kind }) => kind === 'errors').map(cell => {
    const curl = [
      'curl',
      '-s',
      '-m',
      '5',
      '--rate',
      '15/s',
      '-H',
      `Host: ${table.hostOf(cell)}`,
      'http://10.99.0.1/?[1-2700]',
    ]
    return spawn('ip', ['netns', 'exec', `${lab.name}-lan`, ...curl], { stdio: 'ignore' })
  })
  return { [Symbol.dispose]: () => clients.forEach(client => client.kill()) }
}

const INTERFERENCES: Readonly<Record<string, (table: Table) => Promise<unknown>>> = {
  'does nothing': async () => {},
  'deploys the same file again': async table => table.deploy(({ kind }) => kind),
  scales: async table =>
    retried('service', 'scale', '-d', ...CELLS.map(cell => `${table.nameOf(cell)}=${cell.isChecked ? 2 : 4}`)),
  'deploys a second bad version': async table => table.deploy(secondVersionOf),
  'drains a node': async () => lab.ok(1, 'node', 'update', '--availability', 'drain', 'h2'),
}

for (const [round, [what, interfere]] of Object.entries(INTERFERENCES).entries())
  test(`no bad version takes the good one down while a person ${what}`, async context => {
    const table = new Table(round)
    context.after(async () => {
      await lab.ok(1, 'stack', 'rm', `t${round}`)
      await eventually('no tasks', WAIT_MS, async () => (await api.get('/tasks')).length === 0 || undefined, 500)
    })
    await table.deploy(() => 'good')
    const isUp = async (): Promise<true | undefined> =>
      (await table.observe()).every(({ versions }) => countGood(versions) === 3) || undefined
    await eventually('all good versions run', WAIT_MS, isUp, 500)
    table.fewest.clear()
    using _requests = sendRequests(table)

    let hasActed = false
    const acting = (async () => {
      await table.deploy(({ kind }) => kind)
      await interfere(table)
    })().finally(() => (hasActed = true))
    const untrue: string[] = []
    const ended = eventually(
      'all updates have ended',
      WAIT_MS,
      async () => {
        const mayBeOver = hasActed
        const rows = await table.observe()
        const isWhole = ({ service, versions }: Row): boolean => countGood(versions) >= replicasOf(service)
        // Tasks of a drained node restart after a rollback that has completed.
        const isCalm = mayBeOver && what !== 'drains a node'
        for (const row of rows) {
          const state = row.service.UpdateStatus?.State
          if (state === 'completed' || (state === 'rollback_completed' && isCalm && !isWhole(row)))
            untrue.push(row.cell.key)
        }
        const open = rows.filter(row => !isOver(row.service) || (stateOf(row.service) !== 'paused' && !isWhole(row)))
        assert.deepEqual(
          open.map(({ cell, service }) => `${cell.key}: ${service.UpdateStatus?.Message}`),
          [],
        )
        return mayBeOver ? rows : undefined
      },
      250,
    )
    const [, rows] = await Promise.all([acting, ended])

    for (const { cell, service, versions } of rows) {
      const replicas = replicasOf(service)
      context.diagnostic(
        `${cell.key}: ${stateOf(service)}, ${countGood(versions)} of ${replicas} good, ` +
          `never fewer than ${table.fewest.get(cell.key)}`,
      )
    }
    assert.deepEqual(untrue, [], 'only what runs in full is called completed')
    for (const { cell, service } of rows) {
      const isPaused = table.actionOf(cell) === 'pause'
      assert.ok((table.fewest.get(cell.key) ?? 0) > 0, `${cell.key} has always had a good task`)
      const isNearlyWhole = async (): Promise<true> =>
        (await table.observe()).some(row => row.cell === cell && countGood(row.versions) >= replicasOf(service) - 1) ||
        assert.fail(await historyOf(service))
      await eventually(`${cell.key} lacks at most one replica`, 60_000, isNearlyWhole)
      assert.deepEqual(
        [cell.key, stateOf(service), versionIn(service.Spec?.TaskTemplate) === 'good', replicasOf(service)],
        [
          cell.key,
          isPaused ? 'paused' : 'rollback_completed',
          !isPaused,
          what === 'scales' ? (cell.isChecked ? 2 : 4) : 3,
        ],
      )
      const curl = ['curl', '-s', '-m', '5', '-H', `Host: ${table.hostOf(cell)}`, 'http://10.99.0.3/?[1-6]']
      await eventually(
        `${cell.key} answers`,
        WAIT_MS,
        async () => (await lab.lab('client', ...curl)).stdout.includes('good') || undefined,
      )
    }
    await eventually(
      'each failure is a trouble',
      WAIT_MS,
      async () => {
        const said = JSON.stringify((await api.get('/shoal/troubles')).Troubles)
        const paused = CELLS.filter(cell => table.actionOf(cell) === 'pause')
        assert.deepEqual(
          paused.filter(cell => !said.includes(table.nameOf(cell))),
          [],
        )
        assert.match(said, /rolled back/)
        return true
      },
      1_000,
    )
  })
