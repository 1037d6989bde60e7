/** Stacks that come and go in quick succession, as continuous integration makes them. */
import assert from 'node:assert/strict'
import { existsSync, readdirSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

/** `CYCLES=all` makes 200 of them, which takes minutes. */
const CYCLES = process.env['CYCLES'] === 'all' ? 200 : 20
const HOSTS = [1, 2] as const
/** Until the last containers have stopped and hosts have tidied up. */
const SETTLED_MS = 60_000
/** Networks are taken down up to a second after their last container. */
const REST_MS = 3_000
const LAST_CHANGES_MS = 10_000
const STACK = `
version: "3.8"
services:
  web:
    image: busybox
    command: sleep 1000
    networks: [one, two]
    ports: ["8080:80", "81"]
    stop_grace_period: 1s
    deploy: { replicas: 3 }
  other:
    image: busybox
    command: sleep 1000
    networks: [one]
    stop_grace_period: 1s
networks: { one: , two: }
`

test(`${CYCLES} cycles of stack deploy and stack rm leave nothing behind on the hosts`, async t => {
  await using lab = await Lab.up('shoalcycles', HOSTS.length)
  await lab.form(HOSTS.length, 1)
  const file = join(lab.folder, 'stack.yaml')
  writeFileSync(file, STACK)
  const cycle = async (isAwaited: boolean): Promise<void> => {
    await lab.ok(1, 'stack', 'deploy', '--detach=true', '--resolve-image', 'never', '-c', file, 'again')
    if (isAwaited) await eventually('all tasks run', SETTLED_MS, async () => (await runs(lab)) || undefined)
    await lab.ok(1, 'stack', 'rm', 'again')
  }
  // The first one makes what stays, such as the gateway bridge.
  await cycle(true)
  const before = await settled(lab)
  for (let at = 0; at < CYCLES; at++) await cycle(at % 5 === 4)
  await settled(lab)
  // The managers gather the last changes of a network for a moment.
  const after = await eventually('as much is in use as before', LAST_CHANGES_MS, async () => {
    const now = await inUse(lab)
    assert.deepEqual(now, before)
    return now
  })
  t.diagnostic(JSON.stringify(after))
})

async function runs(lab: Lab): Promise<boolean> {
  const replicas = await lab.ok(1, 'stack', 'services', 'again', '--format', '{{.Replicas}}')
  return replicas.split('\n').sort().join() === '1/1,3/3'
}

/** What is in use once no container is left and nothing has changed for REST_MS. */
async function settled(lab: Lab): Promise<unknown> {
  let last = ''
  let since = 0
  return await eventually('the hosts are at rest', SETTLED_MS, async () => {
    const containers = await Promise.all(HOSTS.map(host => lab.ok(host, 'ps', '-aq')))
    const now = await inUse(lab)
    if (JSON.stringify(now) !== last) since = Date.now()
    last = JSON.stringify(now)
    if (containers.join('') !== '') throw new Error(`containers are left: ${containers.join(' ')}`)
    return Date.now() - since >= REST_MS ? now : undefined
  })
}

/** In the cluster, and by host: in files, in the host's own namespace, and in those of its networks. */
async function inUse(lab: Lab): Promise<unknown> {
  const count = async (host: number, script: string): Promise<number> =>
    Number((await lab.lab('exec', String(host), 'sh', '-c', `${script} | wc -l`)).stdout)
  const hosts = HOSTS.map(async host => {
    const folder = join(lab.folder, `h${host}`, 'exec')
    const inAll = (command: string): string =>
      `${command}; for n in ${folder}/netns/*; do nsenter --net=$n ${command}; done`
    return {
      namespaces: readdirSync(join(folder, 'netns')).length,
      records: ['overlays', 'sandboxes'].flatMap(name => recordsIn(join(folder, name))).length,
      links: await count(host, `{ ${inAll('ip -o link')}; }`),
      addresses: await count(host, `{ ${inAll('ip -o -4 addr')}; }`),
      neighbours: await count(host, `{ ${inAll('ip neigh show nud permanent')}; }`),
      forwarding: await count(host, `{ ${inAll('bridge fdb')}; }`),
      routes: await count(host, `{ ${inAll('ip route show table all')}; ${inAll('ip rule')}; }`),
      rules: await count(host, `{ ${inAll('nft list ruleset')}; }`),
      connections: existsSync('/proc/net/nf_conntrack')
        ? await count(host, 'grep -E "(src|dst)=(172.18|10.0)." /proc/net/nf_conntrack')
        : 0,
    }
  })
  const objects = await Promise.all(
    ['network', 'service', 'config'].map(async kind => (await lab.ok(1, kind, 'ls', '-q')).split('\n').length),
  )
  return { objects, hosts: await Promise.all(hosts) }
}

/** What was appended to one stands beside it. */
function recordsIn(folder: string): readonly string[] {
  return readdirSync(folder).filter(file => file.endsWith('.json'))
}
