/** Hundreds of tasks start and end at once, and every other client is answered meanwhile. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { setTimeout as sleep } from 'node:timers/promises'
import { canRunContainers } from '../../end-to-end/engine-fixture.ts'
import { EngineClient } from '../../../support/engine-client.ts'
import { hostLeaks } from '../../../support/host-leaks.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const skip = canRunContainers() ? false : 'needs root, busybox-static, crun or runc, and agent/monitor built'
const REPLICAS = 150
const LIMIT_MS = 240_000
const POLL_MS = 20

/** Asks for the list of containers again and again while `work` goes on. @returns the longest wait in ms */
async function longestWait(api: EngineClient, work: Promise<unknown>): Promise<number> {
  let isDone = false
  const done = work.finally(() => {
    isDone = true
  })
  let longestMs = 0
  while (!isDone) {
    const beganMs = performance.now()
    await api.get('/containers/json')
    longestMs = Math.max(longestMs, performance.now() - beganMs)
    await sleep(POLL_MS)
  }
  await done
  return longestMs
}

test(
  `${REPLICAS} tasks that start or end at once delay no other client by a second, and leave nothing behind`,
  { skip, timeout: 600_000 },
  async () => {
    await using lab = await Lab.up('shoalburst', 1)
    const api = new EngineClient(lab.socket(1))
    await lab.ok(1, 'swarm', 'init', '--advertise-addr', '10.99.0.1')
    const containers = async (listed: '-q' | '-aq', wanted: number): Promise<void> => {
      await eventually(`there are ${wanted} containers`, LIMIT_MS, async () => {
        const ids = await lab.ok(1, 'ps', listed, '--filter', 'label=com.docker.swarm.service.name=many')
        return ids.split('\n').filter(id => id !== '').length === wanted ? true : undefined
      })
    }
    const create = ['service', 'create', '-d', '--name', 'many', '--stop-grace-period', '0s']
    await lab.ok(1, ...create, '--replicas', String(REPLICAS), 'busybox', 'sleep', '100000')
    const startMs = await longestWait(api, containers('-q', REPLICAS))
    await lab.ok(1, 'service', 'rm', 'many')
    const endMs = await longestWait(api, containers('-aq', 0))
    assert.ok(startMs < 1000 && endMs < 1000, `waited ${startMs} ms at the start, ${endMs} ms at the end`)
    await lab.ok(1, 'swarm', 'leave', '--force')
    assert.deepEqual(await hostLeaks(lab, 1, api), [])
  },
)
