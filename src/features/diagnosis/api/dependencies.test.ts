import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../../../api/codec/codec.ts'
import { dependsOn } from './dependencies.ts'

const STACK = { 'com.docker.stack.namespace': 'shop' }

function needsCache(env: string, declared?: string): boolean {
  const labels = { ...STACK, ...(declared !== undefined && { 'shoal.depends-on': declared }) }
  const web = make('Service', {
    spec: { annotations: { name: 'shop_web', labels }, task: { container: { env: [env] } } },
  })
  return dependsOn(web, make('Service', { spec: { annotations: { name: 'shop_cache', labels: STACK } } }))
}

test('a service depends on those that it has as a host, and not on one whose name is just a word', () => {
  for (const env of ['URL=redis://cache', 'URL=redis://:a@shop_cache/0', 'PEERS=a:1,cache:2', 'REDIS_HOST=cache'])
    assert.ok(needsCache(env), env)
  for (const env of ['DRIVER=cache', 'URL=redis://cache.example.com', 'URL=redis://cache:secret@other', 'A=/cache:1'])
    assert.ok(!needsCache(env), env)
})

test('a service depends on those that it declares, unless they are optional or need only complete', () => {
  const declarations = ['cache:healthy', 'shop_cache', 'cache:optional', 'cache:completed', 'db']
  assert.deepEqual(
    declarations.map(each => needsCache('', each)),
    [true, true, false, false, false],
  )
})
