/** What expires or hangs is announced. */
import assert from 'node:assert/strict'
import test from 'node:test'
import type { StoreView } from '../../manager/store/object-store.ts'
import { createTestStore } from '../../manager/store/test-store.ts'
import { HOUR_MS, type DetectionContext } from '../../manager/troubles/finding.ts'
import { taskFindings } from '../../manager/troubles/task-findings.ts'
import { summarizeServiceTasks } from '../../manager/troubles/task-summary.ts'
import { make, type Draft } from '../api/codec/codec.ts'
import type { StoreObject } from '../api/generated/objects.ts'
import { overlappedRun } from '../api/swarm/status-messages.ts'
import { incarnationMs } from '../api/swarm/volume/data-epoch.ts'
import { ACCESS } from './access/manager/feature.ts'
import { TOKEN } from './access/manager/records.ts'
import { expiredLogins } from './layer-sharing/manager/expiring-logins.ts'

const DAY_MS = 24 * HOUR_MS
const contextOf = (view: StoreView, nowMs: number): DetectionContext => ({ view, nowMs, open: new Map() })
const runningOn = (nodeId: string): Draft<StoreObject> => ({
  task: {
    id: nodeId,
    nodeId,
    serviceId: 's',
    desiredState: 'running',
    spec: { container: { image: 'app' } },
    status: { state: 'running', appliedAtMs: 1, container: { containerId: 'c' } },
  },
})

test('a long-lived token is reported in its last week, and after a restore', async () => {
  const { store } = await createTestStore({ objects: [{ cluster: { id: 'c', incarnations: [1] } }] })
  const createdAtMs = incarnationMs(0)
  await store.update(tx => {
    for (const days of [7, 90])
      TOKEN.put(
        tx,
        `t${days}`,
        make('AccessToken', {
          name: `t${days}`,
          digest: new Uint8Array(32),
          createdAtMs,
          expiresAtMs: createdAtMs + days * DAY_MS,
        }),
      )
  })
  const titles = (day: number) =>
    ACCESS.findTroubles?.(contextOf(store.view(), createdAtMs + day * DAY_MS))
      .map(({ title }) => title)
      .join()
  assert.deepEqual([0.1, 6, 82, 84, 90.1, 91].map(titles), [
    'The restore may have brought revoked credentials back',
    '',
    '',
    'The token t90 expires soon',
    'The token t90 has expired',
    '',
  ])
})

test('an expired registry login is reported while only one node has the image', async () => {
  const encode = (value: object): string => Buffer.from(JSON.stringify(value)).toString('base64url')
  const count = async (password: string, nowMs: number, ...nodes: string[]): Promise<number> => {
    const service = { id: 's', spec: { task: { container: { image: 'app', registryAuth: encode({ password }) } } } }
    const { store } = await createTestStore({
      objects: [{ node: { id: 'a' } }, { node: { id: 'b' } }, { service }, ...nodes.map(runningOn)],
    })
    return expiredLogins(contextOf(store.view(), nowMs)).length
  }
  for (const password of [encode({ expiration: 100 }), `h.${encode({ exp: 100 })}.s`])
    assert.deepEqual(
      [
        await count(password, 99_000, 'a'),
        await count(password, 101_000, 'a'),
        await count(password, 101_000, 'a', 'b'),
      ],
      [0, 1, 0],
    )
  assert.equal(await count('lasting', DAY_MS, 'a'), 0)
})

test('a run is reported after a day, or after an hour if it blocks the next', async () => {
  const kinds = async (message: string, hours: number): Promise<string> => {
    const service = make('Service', {
      id: 's',
      spec: { replicatedJob: {} },
      schedule: { schedule: '@hourly', message },
    })
    const view = (await createTestStore({ objects: [{ service }, runningOn('a')] })).store.view()
    return taskFindings(
      contextOf(view, hours * HOUR_MS),
      summarizeServiceTasks(service, view.list('task'), []),
      undefined,
    )
      .map(({ kind }) => kind)
      .join()
  }
  const skipped = overlappedRun('noon')
  assert.deepEqual(await Promise.all([kinds('', 2), kinds('', 25), kinds(skipped, 0.5), kinds(skipped, 2)]), [
    '',
    'run-stuck',
    '',
    'run-stuck',
  ])
})
