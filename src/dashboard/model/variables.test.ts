import assert from 'node:assert/strict'
import { test } from 'node:test'
import { variableTarget } from '../../api/swarm/secret-variables.ts'
import { variablesOf, withVariable } from './variables.ts'

const Secrets = [{ SecretName: 'url', File: variableTarget('URL') }]
const SPEC = { Name: 'web', TaskTemplate: { ContainerSpec: { Env: ['A=1', 'A=2=3'], Secrets } } }
const after = (name: string, from: string | undefined, to = 'new'): unknown =>
  withVariable(SPEC, { name, from, to }).TaskTemplate?.ContainerSpec

test('a change sets the entry that counts, and leaves secret variables as they are', () => {
  assert.deepEqual(after('A', '2=3'), { Env: ['A=1', 'A=new'], Secrets })
  assert.deepEqual(after('B', undefined), { Env: ['A=1', 'A=2=3', 'B=new'], Secrets })
  assert.deepEqual(variablesOf(SPEC).slice(1), [
    { name: 'A', value: '2=3', isSecret: false },
    { name: 'URL', value: 'secret://url', isSecret: true },
  ])
})

test("no unseen value is overwritten, and a secret's address does not become a text", () => {
  assert.throws(() => after('URL', undefined), /exists already/)
  assert.throws(() => after('URL', 'plain'), /has changed meanwhile/)
  assert.throws(() => after('A=B', undefined), /needs a name/)
  assert.throws(() => after('B', undefined, 'secret://url'), /--env-add B=secret:\/\/url web$/)
})
