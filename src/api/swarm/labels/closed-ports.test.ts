import assert from 'node:assert/strict'
import test from 'node:test'
import { make } from '../../codec/codec.ts'
import { CLOSED_PORTS, closesPorts, keepClosedPorts } from './closed-ports.ts'

const specWith = (value?: string) =>
  make('ClusterSpec', { annotations: { labels: value === undefined ? {} : { [CLOSED_PORTS]: value } } })

test('an update of the cluster without labels neither opens nor closes its ports', () => {
  for (const [beganClosed, before, asked, isClosed] of [
    [false, undefined, undefined, false],
    [true, undefined, undefined, true],
    [false, 'true', undefined, true],
    [true, 'false', undefined, false],
    [false, 'true', 'false', false],
  ] as const) {
    const cluster = make('Cluster', { beganClosed, spec: specWith(before) })
    assert.equal(closesPorts({ ...cluster, spec: keepClosedPorts(cluster, specWith(asked)) }), isClosed)
  }
})
