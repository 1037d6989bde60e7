/** Nobody waits longer than a second for what another client asks, however large that is. */
import assert from 'node:assert/strict'
import { after, before, test } from 'node:test'
import { dispose } from '../../../support/dispose.ts'
import { EngineClient } from '../../../support/engine-client.ts'
import { Lab, run } from '../../../support/lab.ts'

const WAIT_MS_MAX = 1000
let lab: Lab
let client: EngineClient
let curl: readonly string[]

before(async () => {
  lab = await Lab.up('shoallarge', 1)
  curl = ['-sS', '--unix-socket', lab.socket(1), '-w', '%{http_code}']
  client = new EngineClient(lab.socket(1), '1.50')
  await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
})
after(async () => {
  await dispose(lab)
})

/** Does that, and gives what came of it and how long `path` took for another client at most meanwhile. */
async function beside<T>(
  path: string,
  work: () => Promise<T>,
): Promise<{ readonly result: T; readonly waitMs: number }> {
  let isDone = false
  let waitMs = 0
  const watching = (async () => {
    while (!isDone) {
      const startMs = performance.now()
      await client.call('GET', path)
      waitMs = Math.max(waitMs, performance.now() - startMs)
    }
  })()
  try {
    return { result: await work(), waitMs }
  } finally {
    isDone = true
    await watching
  }
}

test('the API refuses an oversized body before it delays other clients', async () => {
  const many = (count: number, item: (at: number) => string): string =>
    Array.from({ length: count }, (_, at) => item(at)).join()
  const labels = `{${many(500_000, at => `"k${at}":"v"`)}}`
  const cases: readonly (readonly [string, string, RegExp])[] = [
    ['/containers/create', `{"Image":"busybox","Labels":${labels}}`, /more than 50000 names and list items/],
    ['/services/create', `{"Name":"s","Labels":${labels}}`, /more than 50000 names and list items/],
    ['/containers/create', `{"Image":"busybox","Env":[${many(2_000_000, () => '""')}]}`, /more than 50000 names/],
    ['/containers/create', `{"x":${'['.repeat(3_000_000)}`, /exceeded max depth of 1000/],
    ['/containers/create', `{"Volumes":${'{"a":'.repeat(10_000)}1${'}'.repeat(10_001)}`, /exceeded max depth of 1000/],
    ['/configs/create', `{"Name":"c","Data":"${'QUFB'.repeat(1_250_000)}"}`, /less than 1024000 bytes/],
    ['/networks/create', `{"Name":"${'n'.repeat(1_000_000)}"}`, /1000000 characters are too many; 255 are allowed/],
  ]
  for (const [path, body, message] of cases) {
    const { result, waitMs } = await beside('/_ping', () => post(path, body))
    assert.match(result, message)
    assert.match(result, /400$/)
    assert(waitMs < WAIT_MS_MAX, `${path}: another client waited ${waitMs} ms`)
  }
})

/** A body as it is. @returns the answer and its status */
async function post(path: string, body: string): Promise<string> {
  const json = ['-H', 'Content-Type: application/json', '--data-binary', '@-']
  return (await run('curl', [...curl, ...json, `http://d/v1.50${path}`], { input: body })).stdout
}

test('long lists of containers and tasks, asked for five times at once, delay no other client', async () => {
  for (let at = 0; at < 500; at += 10) {
    const names = Array.from({ length: 10 }, (_, i) => `c${at + i}`)
    await Promise.all(
      names.map(async name => client.post(`/containers/create?name=${name}`, { Image: 'busybox', Env: ['A=1'] })),
    )
  }
  await client.post('/services/create', {
    Name: 'waiting',
    Mode: { Replicated: { Replicas: 5000 } },
    TaskTemplate: { ContainerSpec: { Image: 'busybox' }, Placement: { Constraints: ['node.labels.none==here'] } },
  })
  // In processes of their own: reading these answers here would make the other client wait.
  const lists = async (path: string): Promise<readonly string[]> =>
    Promise.all(
      Array.from(
        { length: 5 },
        async () => (await run('curl', [...curl, '-o', '/dev/null', `http://d${path}`])).stdout,
      ),
    )
  for (const [list, length, other] of [
    ['/containers/json?all=1', 500, '/_ping'],
    ['/tasks', 5000, '/_ping'],
    ['/tasks', 5000, '/nodes'],
  ] as const) {
    const { result, waitMs } = await beside(other, () => lists(list))
    assert.deepEqual(result, Array(5).fill('200'))
    assert.equal((await client.get<readonly unknown[]>(list)).length, length)
    assert(waitMs < WAIT_MS_MAX, `${list}: another client waited ${waitMs} ms for ${other}`)
  }
})
