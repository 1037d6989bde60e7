import assert from 'node:assert/strict'
import { readFileSync } from 'node:fs'
import { test } from 'node:test'
import { DIFFERENCES, expectedOf, isMet, type Case } from './differences.ts'
import { stepsBack, type Moment } from './judge.ts'
import type { Project, Service } from './project.ts'

/** Shoal is to converge on Compose, so a new difference has to replace another. */
const ROWS_MAX = 18

test('the permitted differences are the rows of the reference, and get no more', () => {
  const page = readFileSync('docs/reference/stack-files.md', 'utf8')
  const table = page.split('| subject | under `shoal up` |\n|---|---|\n')[1]?.split('\n\n')[0] ?? ''
  const subjects = table.split('\n').map(line => line.split(' | ')[0]?.slice('| '.length))
  assert.deepEqual(Object.keys(DIFFERENCES), subjects)
  assert.ok(subjects.length <= ROWS_MAX)
})

function stateAfter(step: 'crash' | 'hang', service: Service, underCompose: string): Case {
  const model = { services: { web: service } }
  const project: Project = { name: 'p', root: '/p', folder: 'p', files: [], variables: {}, model, steps: [step] }
  const phase = 'disturbed'
  return {
    project,
    hosts: 3,
    steps: [step],
    phase,
    name: 'web',
    service,
    subject: 'state',
    underCompose,
    before: {},
    output: '',
  }
}

test('a row is a promise: what Compose shows is then wrong under Shoal', () => {
  const healthcheck = { test: ['CMD', 'true'] }
  assert.ok(!isMet(expectedOf(stateAfter('hang', { healthcheck }, 'hangs')), 'hangs'))
  assert.equal(expectedOf(stateAfter('hang', {}, 'hangs')), 'hangs')
  assert.equal(expectedOf(stateAfter('crash', { scale: 2 }, 'stopped')), 'serves, serves')
  assert.equal(expectedOf(stateAfter('crash', { restart: 'no' }, 'stopped')), 'stopped')
})

test('a step back is a difference that the last release did not have, or fewer nodes', () => {
  const moment = (access: string, nodes: string): Moment => ({
    steps: [],
    phase: 'settled',
    facts: { web: { 'access to /conf': access, '@nodes': nodes } },
    output: '',
  })
  const back = (ours: Moment, released: Moment): readonly string[] =>
    stepsBack(ours, released, moment('rw', '1')).map(({ subject }) => subject)
  assert.deepEqual(back(moment('ro', '1'), moment('rw', '3')), ['access to /conf', '@nodes'])
  assert.deepEqual(back(moment('rw', '3'), moment('ro', '1')), [])
  assert.deepEqual(back(moment('ro', '3'), moment('ro', '3')), [])
})
