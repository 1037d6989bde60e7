import assert from 'node:assert/strict'
import test from 'node:test'
import type { Draft } from '../../src/api/codec/codec.ts'
import type { Node } from '../../src/api/generated/objects.ts'
import { CAPABILITY } from '../../src/api/swarm/capability.ts'
import { nodeDraft, serviceDraft, TaskWorld, withImage } from '../../test/support/task-world.ts'
import { IngressDelay } from './ingress-delay.ts'

/** The seconds for which an update is held, from when its new task serves. n1 reports that at once, and n2 at `atS`. */
async function heldSeconds(atS: number, n2: Draft<Node> = {}): Promise<readonly number[]> {
  const description = { capability: CAPABILITY }
  const world = await TaskWorld.create([
    { node: { ...nodeDraft('n1').node, description } },
    { node: { ...nodeDraft('n2').node, description, ...n2 } },
    serviceDraft({ replicated: { replicas: 1 }, update: { order: 'start-first' } }),
  ])
  await world.run()
  await world.updateService(withImage('b'))
  await world.run()
  const [view, service] = [world.store.view(), world.service()]
  const delay = new IngressDelay(service)
  return Array.from({ length: 40 }, (_, s) => s).filter(s =>
    delay.holds(view, service, nodeId => nodeId === 'n1' || s >= atS, world.nowMs + s * 1000),
  )
}

test('an update is held until three seconds after a late node has its new task, and not otherwise', async () => {
  assert.deepEqual(await heldSeconds(1), [])
  assert.deepEqual(await heldSeconds(6), [2, 3, 4, 5, 6, 7, 8])
})

test('a node that never reports holds an update for 30 seconds, unless it is not expected to', async () => {
  assert.equal((await heldSeconds(Infinity)).at(-1), 29)
  for (const n2 of [
    { description: { capability: 9 } },
    { description: { capability: CAPABILITY, httpProblem: 'no HAProxy' } },
    { status: { state: 'down' } },
  ] as const)
    assert.deepEqual(await heldSeconds(Infinity, n2), [])
})
