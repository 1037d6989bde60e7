/**
 * A released cluster with an alert channel, a token, a followed stack, a preview, kept logs and unfinished updates is
 * upgraded host by host, and its manager is downgraded again. The tests build on each other.
 */
import assert from 'node:assert/strict'
import { mkdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test, type TestContext } from 'node:test'
import { ApiClient } from '../../../src/client/api-client.ts'
import { listener, WebReceiver } from '../../support/channel-servers.ts'
import { dispose } from '../../support/dispose.ts'
import { GitServer, labCertificate, type Repository } from '../../support/git-server.ts'
import { Lab, run } from '../../support/lab.ts'
import { eventually } from '../../support/until.ts'
import { releasedBuild, startBuild, VERSION_0_2, VERSION_0_3, VERSION_0_4, VERSION_0_5 } from './released-build.ts'

const [MANAGER, FIRST, SECOND] = [1, 2, 3]
const HOSTS = [MANAGER, FIRST, SECOND]
const WAIT_MS = 120_000
const GATE = '10.99.0.1:7443'
let released: string
let lab: Lab
let git: GitServer
let repository: Repository
let channel: WebReceiver
let managerFlags: readonly string[]
let token: string
let round = 0

const stackFile = (version: number): string => `name: shop
services:
  web:
    image: busybox
    command: [sleep, "9999"]
    init: true
    environment: { VERSION: "${version}" }
    deploy: { update_config: { monitor: 100ms } }
`

async function setUp(commit: string): Promise<void> {
  round = 0
  released = await releasedBuild(commit)
  lab = await Lab.up('shoalworking', 0, { idleHosts: HOSTS.length, images: false })
  const [cert, key] = labCertificate(lab.folder, ['10.99.0.1'])
  managerFlags = ['--dashboard', `tcp://${GATE}`, '--dashboard-cert', cert, '--dashboard-key', key]
  await Promise.all(HOSTS.map(async host => startBuild(lab, released, host, ...flagsOf(host))))
  await Promise.all([lab.form(HOSTS.length, 1), lab.importBusybox(HOSTS)])
  ;[git, channel] = [await GitServer.start(lab), new WebReceiver(await listener(lab))]
  await oldShoal(['alert', 'add', 'ops', `http://${channel.place}/ops`])
  token = await oldShoal(['token', 'create', 'ci', '--stack', 'shop'])
  await oldShoal(['machine', 'push', '--to', `unix://${lab.socket(MANAGER)}`, 'busybox'])
  await Promise.all([followStack(), deployPreview(), leaveLogs(), beginUpdates()])
}

const flagsOf = (host: number): readonly string[] => (host === MANAGER ? managerFlags : [])
const docker = async (...args: readonly string[]): Promise<string> => lab.ok(MANAGER, ...args)
const previewFile = (): string => join(lab.folder, 'compose.yaml')
/** A folder that the tasks mount: files in it let their updates go on. */
const signals = (): string => join(lab.folder, 'signals')

/** The released command line, which must work with both versions. */
async function oldShoal(args: readonly string[], input = ''): Promise<string> {
  const words = ['-H', `unix://${lab.socket(MANAGER)}`, ...args]
  const { status, stdout, stderr } = await run(join(released, 'deploy/bin/shoal'), words, { input, timeoutMs: WAIT_MS })
  assert.equal(status, 0, `shoal ${args.join(' ')}: ${stdout}${stderr}`)
  return stdout.trim()
}

async function until(what: string, check: () => Promise<void> | void): Promise<void> {
  await eventually(what, WAIT_MS, async () => (await check(), true))
}

async function followStack(): Promise<void> {
  repository = git.create('shop')
  const commit = repository.push('First', { 'compose.yaml': stackFile(0) })
  const login = ['-u', 'deploy', '--password-stdin', '--ca-cert', git.authority]
  await oldShoal(['stack', 'follow', '--interval', '1s', ...login, 'shop', repository.https], `${git.password}\n`)
  await untilSynced(commit)
}

async function untilSynced(commit: string): Promise<void> {
  const api = new ApiClient({ kind: 'unix', path: lab.socket(MANAGER) })
  await until(`shop is at ${commit}`, async () => {
    const { State, Deployed, Reason } = await api.get('/shoal/stacks/shop/follow')
    assert.deepEqual([State, Deployed?.ID], ['synced', commit], Reason)
  })
}

async function deployPreview(): Promise<void> {
  writeFileSync(previewFile(), stackFile(round).replace('shop', 'blog'))
  await oldShoal(['up', '-f', previewFile(), '--preview', '7'])
}

async function create(name: string, ...args: readonly string[]): Promise<void> {
  await docker('service', 'create', '-d', '--no-resolve-image', '--init', '--name', name, ...args)
}

async function leaveLogs(): Promise<void> {
  await create('gone', '--mode', 'global', 'busybox', 'sh', '-c', 'echo last words; sleep 9999')
  await untilLogs()
  await docker('service', 'rm', 'gone')
  for (const host of HOSTS)
    await until('the container is removed', async () => assert.equal(await lab.ok(host, 'ps', '-aqf', 'name=gone'), ''))
}

async function untilLogs(): Promise<void> {
  await until('a line of each host', async () => {
    const lines = await oldShoal(['service', 'logs', '--grep', 'last words', 'gone'])
    assert.deepEqual(lines.match(/(?<=@)h\d/g)?.sort(), ['h1', 'h2', 'h3'])
  })
}

/** `good` and `failing` wait for a file until the manager is upgraded; `paused` has failed already. */
async function beginUpdates(): Promise<void> {
  mkdirSync(signals())
  const wait = 'until [ -e /signals/go ]; do sleep 0.2; done'
  const updates = { good: `${wait}; touch /up; sleep 9999`, failing: `${wait}; exit 3`, paused: 'exit 3' }
  const flags = [
    ...['--replicas', '3', '--mount', `type=bind,src=${signals()},dst=/signals,ro`, '-e', 'VERSION=1'],
    ...['--health-cmd', 'test -e /up', '--health-start-period', '1h', '--health-start-interval', '500ms'],
    ...['--update-monitor', '1s', '--rollback-monitor', '1s'],
  ]
  const begin = async ([name, script]: readonly [string, string]): Promise<void> => {
    const action = ['--update-failure-action', name === 'failing' ? 'rollback' : 'pause']
    await create(name, ...flags, ...action, 'busybox', 'sh', '-c', 'touch /up; sleep 9999')
    await untilService(name, '', '1,1,1')
    await docker('service', 'update', '-d', '--env-add', 'VERSION=2', '--args', `sh -c "${script}"`, name)
    await untilService(name, name === 'paused' ? 'paused' : 'updating', '1,1')
  }
  await Promise.all(Object.entries(updates).map(begin))
}

/** @param versions of the running tasks, sorted */
async function untilService(name: string, state: string, versions: string): Promise<void> {
  await until(`${name} is "${state}" with the versions ${versions}`, async () => {
    const ids = (await docker('service', 'ps', '-qf', 'desired-state=running', name)).split('\n')
    const tasks = await docker('inspect', '-f', '{{.Status.State}} {{.Spec.ContainerSpec.Env}}', ...ids)
    const status = await docker('service', 'inspect', '-f', '{{with .UpdateStatus}}{{.State}}{{end}}', name)
    assert.deepEqual(
      [
        status,
        tasks
          .match(/(?<=running \[VERSION=)\d/g)
          ?.sort()
          .join(),
      ],
      [state, versions],
    )
  })
}

async function upgrade(host: number): Promise<void> {
  await lab.lab('stop', String(host))
  await lab.start(host, ...flagsOf(host))
}

/** Uses everything that the release has set up. */
async function checkFeatures(): Promise<void> {
  await until('all nodes are ready', async () =>
    assert.equal(await docker('node', 'ls', '--format', '{{.Status}}'), 'Ready\nReady\nReady'),
  )
  const commit = repository.push(`Round ${++round}`, { 'compose.yaml': stackFile(round) })
  await Promise.all([untilSynced(commit), deployPreview(), untilLogs()])
  for (const name of ['shop_web', 'blog-7_web']) await untilService(name, 'completed', String(round))
  const curl = ['curl', '-sSfk', '--noproxy', '*', '--oauth2-bearer', token, `https://${GATE}/services`]
  assert.match((await lab.lab('client', ...curl)).stdout, /"shop_web"/)
  const received = channel.received.length
  await oldShoal(['alert', 'test', 'ops'])
  assert(channel.received.length > received)
}

async function upgradeHostByHost(t: TestContext): Promise<void> {
  await t.test('an upgraded worker works with a manager and a worker of the release', async () => {
    await upgrade(FIRST)
    await checkFeatures()
  })

  await t.test(
    'an upgraded manager works with a worker of the release, and keeps the updates where they were',
    async () => {
      await upgrade(MANAGER)
      repository.push('An override', { 'compose.override.yml': stackFile(round) })
      await until('the followed stack keeps to the file that the release deployed it from', async () => {
        const api = new ApiClient({ kind: 'unix', path: lab.socket(MANAGER) })
        assert.match((await api.get('/shoal/stacks/shop/follow')).Reason, /is deployed from compose.yaml, but/)
      })
      repository.save({ 'compose.override.yml': null })
      await checkFeatures()
      for (const name of ['good', 'failing']) await untilService(name, 'updating', '1,1')
      await untilService('paused', 'paused', '1,1')
    },
  )

  await t.test(
    'updates that the release began finish or roll back, and the rollback is sent to its channel',
    async () => {
      writeFileSync(join(signals(), 'go'), '')
      await docker('service', 'rollback', '-d', 'paused')
      await untilService('good', 'completed', '2,2,2')
      for (const name of ['failing', 'paused']) await untilService(name, 'rollback_completed', '1,1,1')
      await until('an alert of the rollback', () => {
        const alerts = channel.bodies().flatMap(({ data }) => data.alerts)
        assert(alerts.some(({ kind, title }) => kind === 'rolled-back' && title.includes('failing')))
      })
    },
  )

  await t.test('everything works once the last host is upgraded', async () => {
    await upgrade(SECOND)
    await checkFeatures()
  })

  await t.test('the manager can be downgraded to the release', async () => {
    await lab.lab('stop', String(MANAGER))
    await startBuild(lab, released, MANAGER, ...managerFlags)
    await checkFeatures()
    await oldShoal(['stack', 'rm', 'blog-7'])
  })
}

for (const commit of [VERSION_0_2, VERSION_0_3, VERSION_0_4, VERSION_0_5])
  test(`a working cluster is upgraded from ${commit}`, async t => {
    try {
      await setUp(commit)
      await upgradeHostByHost(t)
    } finally {
      await dispose(channel, git, lab)
    }
  })
