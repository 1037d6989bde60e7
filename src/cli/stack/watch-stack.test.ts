import assert from 'node:assert/strict'
import { test } from 'node:test'
import { COMPOSE_SERVICE_LABEL, STACK_LABEL } from '../../api/swarm/stack.ts'
import { jobsRequiredBy } from '../../api/engine/stack-jobs.ts'
import { progressLines } from './watch-stack.ts'

/** The jobs whose failure fails the wait for one service, given the dependencies of each service. */
function blockers(dependencies: Readonly<Record<string, string>>, watched = 'web'): readonly unknown[] {
  const services = Object.entries({ seed: '', ...dependencies }).map(([name, label]) => ({
    Spec: {
      Name: `shop_${name}`,
      Labels: { [STACK_LABEL]: 'shop', [COMPOSE_SERVICE_LABEL]: name, 'shoal.depends-on': label },
    },
  }))
  return jobsRequiredBy(services, [`shop_${watched}`]).map(({ Spec }) => Spec?.Name)
}

test('an optional job blocks no service, directly or indirectly', () => {
  assert.deepEqual(blockers({ web: 'seed:completed:optional', other: 'seed:completed' }), [])
  assert.deepEqual(blockers({ web: 'api', api: 'seed:completed:optional' }), [])
})

test('a job counts if it is watched itself or required, even by an optional dependency', () => {
  assert.deepEqual(blockers({ web: 'seed:completed:optional' }, 'seed'), ['shop_seed'])
  assert.deepEqual(blockers({ web: 'seed:completed' }), ['shop_seed'])
  assert.deepEqual(blockers({ web: 'seed:completed:optional,api', api: 'seed:completed' }), ['shop_seed'])
  assert.deepEqual(blockers({ web: 'api:optional', api: 'seed:completed' }), ['shop_seed'])
})

test('the progress of sixty services has a total, and names only those that are not done', () => {
  const all = Array.from({ length: 60 }, (_, at) => ({
    name: `s${at}`,
    done: at > 1 ? 1 : 0,
    wanted: 1,
    note: '',
    isDone: at > 1,
  }))
  assert.deepEqual(progressLines(all, Infinity), ['Services: 58 of 60', 's0: 0 of 1', 's1: 0 of 1'])
})
