import assert from 'node:assert/strict'
import { test } from 'node:test'
import { readDependsOnLabel } from './depends-on.ts'

const read = (text: string): readonly string[] =>
  readDependsOnLabel({ 'shoal.depends-on': text }).map(({ name, condition, isOptional, restarts }) =>
    [name, condition, isOptional ? 'optional' : '', restarts ? 'restart' : ''].filter(part => part !== '').join(' '),
  )

test('the label depends-on lists services with a condition and flags', () => {
  assert.deepEqual(readDependsOnLabel({}), [])
  assert.deepEqual(read(''), [])
  assert.deepEqual(read('db:healthy,migrate:completed,cache'), ['db healthy', 'migrate completed', 'cache started'])
  assert.deepEqual(read(' db : Healthy:restart ,\n cache:optional, '), ['db healthy restart', 'cache started optional'])
  assert.deepEqual(read('db:service_healthy,job:service_completed_successfully'), ['db healthy', 'job completed'])
})

test('a malformed depends-on label is refused with the position of the error', () => {
  assert.throws(() => read('db:alive'), /"alive" in "db:alive" is none of started, healthy, completed, optional and re/)
  assert.throws(() => read('db:healthy:started'), /"db:healthy:started" has several conditions/)
  for (const bad of ['db healthy', ':healthy', '["db"]'])
    assert.throws(() => read(bad), /label shoal.depends-on: .* is not a list of services such as db:healthy/)
})
