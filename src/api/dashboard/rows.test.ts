import assert from 'node:assert/strict'
import { test } from 'node:test'
import { make } from '../codec/codec.ts'
import type { Service } from '../generated/objects.ts'
import type { ServiceSpec } from '../generated/specs.ts'
import { STOPPED_LABEL } from '../swarm/stack.ts'
import { serviceEvents } from './event-rows.ts'
import { serviceRow } from './rows.ts'

function spec({ image = 'web:1', env = [] as string[], replicas = 1, labels = {} } = {}): ServiceSpec {
  const task = make('TaskSpec', { container: make('ContainerSpec', { image, env }) })
  return make('ServiceSpec', { annotations: { name: 'web', labels }, task, replicated: { replicas } })
}

function updateTexts(previousSpec: ServiceSpec, next: ServiceSpec): readonly string[] {
  const updateStatus = make('UpdateStatus', { state: 'updating' })
  const object = make('Service', { spec: next, previousSpec, updateStatus })
  return serviceEvents({ action: 'update', object, old: make('Service', { spec: previousSpec }) }, 0).map(
    row => row.text,
  )
}

function rollbackChanges(service: Partial<Service>): readonly string[] | undefined {
  return serviceRow(make('Service', service)).rollback?.changes
}

test('the event of an update names the image only if that has changed', () => {
  assert.deepEqual(updateTexts(spec(), spec({ env: ['A=1'] })), ['environment changed', 'update started'])
  assert.equal(updateTexts(spec(), spec({ image: 'web:2' })).at(-1), 'update to web:2 started')
})

test('a rollback tells two builds of one tag apart, and names changed parts without their values', () => {
  const build = (digit: string): string => `shop_web:latest@sha256:${digit.repeat(64)}`
  const present = spec({ image: build('b'), env: ['PASSWORD=hunter2'], replicas: 3 })
  const earlier = spec({ image: build('a') })
  const image = 'image: shop_web:latest@bbbbbbbbbbbb → shop_web:latest@aaaaaaaaaaaa'
  assert.deepEqual(rollbackChanges({ spec: present, previousSpec: earlier }), [image, 'replicas: 3 → 1', 'environment'])
  const lastGood = make('LastGood', { spec: earlier })
  assert.deepEqual(rollbackChanges({ spec: present, lastGood }), [image, 'environment'])
})

test('a service is stopped only while it has the label and no replicas', () => {
  const labels = { [STOPPED_LABEL]: 'true' }
  const specs = [spec({ labels, replicas: 0 }), spec({ labels }), spec({ replicas: 0 })]
  assert.deepEqual(
    specs.map(each => serviceRow(make('Service', { spec: each })).isStopped),
    [true, undefined, undefined],
  )
})
