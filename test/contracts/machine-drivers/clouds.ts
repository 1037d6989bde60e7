import assert from 'node:assert/strict'
import { FakeAws } from './fake-aws.ts'
import { FakeAzure } from './fake-azure.ts'
import type { FakeCloud } from './fake-cloud.ts'
import { FakeDigitalOcean } from './fake-digitalocean.ts'
import { FakeGoogle } from './fake-google.ts'
import { FakeHetzner } from './fake-hetzner.ts'
import { PUBLIC_KEY } from './lifecycle.ts'

/** Each driver, its fake provider, and the variable with its secret. */
export const CLOUDS = [
  ['hetzner', FakeHetzner, 'HCLOUD_TOKEN'],
  ['digitalocean', FakeDigitalOcean, 'DIGITALOCEAN_ACCESS_TOKEN'],
  ['aws', FakeAws, 'AWS_SECRET_ACCESS_KEY'],
  ['google', FakeGoogle, 'GOOGLE_APPLICATION_CREDENTIALS'],
  ['azure', FakeAzure, 'AZURE_CLIENT_SECRET'],
] as const

/** Asserts that the machine accepts the key, and has the right ports open. */
export function assertAccess(fake: FakeCloud, name: string): void {
  const { keys, ports } = fake.access(name)
  const cluster = ports.includes('machines all')
    ? ['machines all']
    : ['machines tcp/2377', 'machines tcp/7946', 'machines udp/4787-4789']
  assert.deepEqual(keys, [PUBLIC_KEY])
  // Name servers answer over both UDP and TCP (RFC 7766, section 5).
  const open = ['tcp/22', 'tcp/80', 'tcp/443', 'tcp/53', 'udp/53'].map(port => `everybody ${port}`)
  assert.deepEqual(ports, [...open, ...cluster])
}
