import assert from 'node:assert/strict'
import test from 'node:test'
import { make, type Draft } from '../codec/codec.ts'
import type { Assignment } from '../generated/dispatcher.ts'
import { assignmentDigest, omitHeld, omittedOf, restoreOmitted } from './resumed-assignments.ts'

/** @returns what the leader sends, after checking that the node ends up with the leader's set */
function resume(ofNode: readonly Draft<Assignment>[], ofLeader: readonly Draft<Assignment>[]): readonly unknown[] {
  const held = new Map(ofNode.map(each => make('Assignment', each)).map(each => [assignmentDigest(each), each]))
  const complete = ofLeader.map(assignment => make('AssignmentChange', { assignment, action: 'update' }))
  const message = make('AssignmentsMessage', omitHeld(complete, { digests: [...held.keys()] }))
  assert.deepEqual(new Set(restoreOmitted(message.changes, omittedOf(message, held))), new Set(complete))
  return message.changes.map(({ assignment: { secret, config, network } = {} }) =>
    network === undefined ? (secret ?? config)?.id : `${network.networkId}: ${network.endpoints.length}`,
  )
}

test('only secrets and configs that differ are sent', () => {
  const secret = (id: string, byte: number) => ({ secret: { id, spec: { data: Uint8Array.of(byte) } } })
  const same = [secret('same', 1), { config: { id: 'config' } }]
  assert.deepEqual(resume([...same, secret('changed', 1), secret('gone', 1)], [...same, secret('changed', 2)]), [
    'changed',
  ])
})

test("an unchanged network is sent with the new leader's revision, and without its endpoints", () => {
  const network = (networkId: string, revision: number, ready: boolean) => ({
    network: { networkId, revision, endpoints: [{ taskId: 't', ready }], nodes: [{ nodeId: 'n' }] },
  })
  const sent = resume(
    [network('same', 1, true), network('changed', 1, true), network('gone', 1, true)],
    [network('same', 9, true), network('changed', 9, false)],
  )
  assert.deepEqual(sent, ['same: 0', 'changed: 1'])
})
