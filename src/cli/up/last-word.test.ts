import assert from 'node:assert/strict'
import { test } from 'node:test'
import type { Service } from '../../api/engine/swarm-json.ts'
import { stateText } from './last-word.ts'

const IDLE = { paused: [], isIdle: true, services: ['web'] }
const textFor = (service: Service, hasWaited = false, servers: readonly string[] = []): string =>
  stateText(IDLE, [{ Spec: { Name: 'web' }, ...service }], { hasWaited, servers }).text

test('an unchanged stack is up to date only if no update is open and its services run', () => {
  const short = { ServiceStatus: { RunningTasks: 0, DesiredTasks: 1 } }
  assert.equal(textFor({}), 'is up to date')
  assert.equal(textFor({ UpdateStatus: { State: 'paused' } }), 'is paused')
  assert.equal(textFor({ UpdateStatus: { State: 'updating' } }), 'is being deployed')
  assert.equal(textFor(short), 'is deployed, but web runs 0 of 1 tasks')
  const exited = {
    ...short,
    Spec: { Name: 'web', TaskTemplate: { RestartPolicy: { Condition: 'on-failure' } } },
  } as const
  assert.equal(textFor(exited, true), 'is up to date')
  assert.equal(textFor(exited, true, ['web']), 'is deployed, but web runs 0 of 1 tasks')
})
