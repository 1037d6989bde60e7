import assert from 'node:assert/strict'
import test from 'node:test'
import { findClosedPorts } from './await-addresses.ts'

const on = (Address: string) => [{ Address, Port: 80 }]

test('a listener on loopback answers no address, and one on the host name none in host mode', () => {
  const faultOf = (via: 'ingress' | 'host', address: string) =>
    findClosedPorts('web', [{ port: 80, via }], on(address)).fault
  assert.equal(faultOf('ingress', '::1'), 'web does not answer on 0.0.0.0:80: it listens on [::1]:80')
  assert.notEqual(faultOf('host', '10.0.1.5'), undefined)
  assert.deepEqual([faultOf('ingress', '10.0.1.5'), faultOf('host', '::')], [undefined, undefined])
})

test('a spare published port is only marked, but a host name must answer', () => {
  const closed = (via: 'ingress' | 'route') =>
    findClosedPorts(
      'web',
      [
        { port: 80, via: 'ingress' },
        { port: 443, via },
      ],
      on('0.0.0.0'),
    )
  assert.deepEqual(closed('ingress'), { ports: [443] })
  assert.match(closed('route').fault ?? '', /0\.0\.0\.0:443/)
})
