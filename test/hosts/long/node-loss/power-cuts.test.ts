/** Each of three managers loses its power in turn, and what happens is compared with its forecast. */
import assert from 'node:assert/strict'
import { test } from 'node:test'
import { ApiClient } from '../../../../src/client/api-client.ts'
import type { NodeLossJson } from '../../../../src/features/node-loss/model.ts'
import { LabProject, SLEEPER } from '../../../support/lab-project.ts'
import { Lab } from '../../../support/lab.ts'
import { eventually } from '../../../support/until.ts'

const WAIT_MS = 180_000
const HOSTS = [1, 2, 3]
const BASE = { ...SLEEPER, stop_grace_period: '1s', restart: 'always' }
const FAILOVER = { 'shoal.volume.copies': '1', 'shoal.volume.every': '5s', 'shoal.volume.failover': '30s' }
const SERVICES = {
  single: BASE,
  pair: { ...BASE, deploy: { replicas: 2 } },
  pinned: { ...BASE, deploy: { placement: { constraints: ['node.hostname==h2'] } } },
  each: { ...BASE, deploy: { mode: 'global' } },
  db: { ...BASE, volumes: ['data:/data'] },
  copied: { ...BASE, volumes: ['copied:/data'], deploy: { labels: FAILOVER } },
}
const NAMES = Object.keys(SERVICES).map(name => `app_${name}`)

test('the forecast names the services that stop, and those that come back', async t => {
  await using lab = await Lab.up('shoalloss', 3)
  await lab.form(3, 3)
  const project = new LabProject(lab, 'app')
  project.save({ services: SERVICES, volumes: { data: {}, copied: {} } })
  await project.run('up')
  /** The services that have a container on one of these hosts. */
  const runningOn = async (hosts: readonly number[]): Promise<readonly string[]> => {
    const lists = hosts.map(host => lab.ok(host, 'ps', '--format', '{{.Label "com.docker.swarm.service.name"}}'))
    const names = (await Promise.all(lists)).join('\n').split('\n')
    return NAMES.filter(name => names.includes(name))
  }
  const forecastOf = (host: number): Promise<NodeLossJson> =>
    new ApiClient({ kind: 'unix', path: lab.socket(host) }).get(`/shoal/nodes/h${host}/loss`)

  for (const host of HOSTS) {
    const others = HOSTS.filter(each => each !== host)
    project.host = others[0] ?? 1
    await eventually('all is well', WAIT_MS, async () => {
      assert.deepEqual(await runningOn(HOSTS), NAMES)
      assert.equal((await project.run('node ls')).match(/Ready/g)?.length, 3)
      const costs = (await Promise.all(HOSTS.map(forecastOf))).flatMap(({ Costs }) => Costs)
      return costs.some(({ Text }) => Text.includes('the copy takes over')) || undefined
    })
    const { Costs: costs } = await forecastOf(host)
    const named = (text: RegExp): readonly string[] =>
      NAMES.filter(name => costs.some(({ Names, Text }) => Names.includes(name) && text.test(Text)))
    const [stopping, pausing] = [named(/down until the node is back/), named(/down for about/)]
    t.diagnostic((await project.run(`node inspect --pretty h${host}`)).replace(/^[^]*(?=If this node is lost:)/, ''))
    const unaffected = await runningOn(others)
    assert.deepEqual([...unaffected, ...stopping, ...pausing].sort(), NAMES.toSorted())
    assert.ok(costs.every(({ Kind, Remedy }) => Kind !== 'managers' && Remedy !== ''))

    const cutAtMs = performance.now()
    await lab.lab('reboot', String(host))
    for (const name of pausing.toSorted(
      (one, other) => Number(one === 'app_copied') - Number(other === 'app_copied'),
    )) {
      await eventually(`${name} is back`, WAIT_MS, async () => (await runningOn(others)).includes(name) || undefined)
      t.diagnostic(`${name} was back after ${Math.round((performance.now() - cutAtMs) / 1000)} s`)
    }
    await eventually('the others wait', WAIT_MS, async () => {
      assert.match(await project.run('node ls'), /Down/)
      for (const name of stopping) assert.match(await project.run(`service ps ${name}`), /Pending/)
      return true
    })
    assert.deepEqual(
      await runningOn(others),
      NAMES.filter(name => !stopping.includes(name)),
    )
    await lab.start(host)
  }
})
