/** A real Prometheus discovers the same stack on dockerd 28 and on Shoal. */
import assert from 'node:assert/strict'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { test } from 'node:test'
import { Peer } from '../../../support/peer.ts'
import { prometheusProgram } from '../../../support/promtool.ts'
import { eventually } from '../../../support/until.ts'
import { Engine, startShoal, WAIT_MS } from './engines.ts'

const ROLES = ['nodes', 'services', 'tasks']
/** Labels with ids or the product's version. In Shoal, a task's network mode is the id of its network. */
const VARYING = /_id$|_engine_version$|_task_name$|_container_name$|_network_mode$/

type Labels = Readonly<Record<string, string>>

/** Targets are dropped, so that Prometheus lists them and scrapes none. */
function configOf(socket: string): string {
  const source = { host: `unix://${socket}`, refresh_interval: '1s' }
  const jobs = [
    { job_name: 'containers', docker_sd_configs: [source] },
    ...ROLES.map(role => ({ job_name: role, dockerswarm_sd_configs: [{ ...source, role }] })),
  ]
  const relabel_configs = [{ source_labels: ['job'], action: 'drop' }]
  return JSON.stringify({ scrape_configs: jobs.map(job => ({ ...job, relabel_configs })) })
}

function comparable(labels: Labels): Labels {
  const plain = (value: string): string => value.replace(/^10\.77\.0\.\d+/, 'OVERLAY')
  return Object.fromEntries(
    Object.entries(labels).map(([key, value]) => [key, VARYING.test(key) && value ? 'SET' : plain(value)]),
  )
}

async function discover(peer: Peer, engine: Engine, port: number): Promise<readonly Labels[]> {
  await engine.docker('swarm init --advertise-addr 10.99.0.1')
  await engine.docker('node update --label-add zone=a h1')
  await engine.docker('network create -d overlay --subnet 10.77.0.0/24 --label tier=back back')
  const create = 'service create -d --no-resolve-image --stop-signal KILL --network back --label scrape=yes'
  await engine.docker(`${create} --name app --container-label team=a busybox sleep 600`)
  await engine.docker(`${create} --name exporter --mode global -p mode=host,published=9100,target=80 busybox sleep 600`)
  await eventually(
    'the tasks run',
    WAIT_MS,
    async () => (await engine.docker('service ls --format {{.Replicas}}')) === '1/1\n1/1' || undefined,
    500,
  )
  const config = join(peer.folder, `prometheus-${port}.yml`)
  writeFileSync(config, configOf(engine.socket))
  using _ = engine.serve(
    await prometheusProgram('prometheus'),
    `--config.file=${config}`,
    `--storage.tsdb.path=${config}.data`,
    `--web.listen-address=127.0.0.1:${port}`,
  )
  const targets = await eventually(
    'each job has targets',
    WAIT_MS,
    async () => {
      const { data } = JSON.parse(await engine.fetch(port, '/api/v1/targets')) as {
        data: { droppedTargets: { discoveredLabels: Labels }[] }
      }
      const found = data.droppedTargets.map(({ discoveredLabels }) => comparable(discoveredLabels))
      return new Set(found.map(labels => labels['job'])).size === ROLES.length + 1 ? found : undefined
    },
    500,
  )
  await engine.docker('swarm leave --force')
  // dockerd lists a port once for each IP version, and Prometheus merges equal targets.
  return [...new Set(targets.map(labels => JSON.stringify(labels)))].sort().map(text => JSON.parse(text) as Labels)
}

test('containers, nodes, services and tasks have the targets and labels that they have on Docker', async t => {
  await using peer = await Peer.up('shoaldiscovery')
  const wanted = await discover(peer, new Engine(peer, 'docker'), 9090)
  await peer.stop()
  await peer.lab('reboot', '1')
  await startShoal(peer)
  assert.deepEqual(await discover(peer, new Engine(peer, 'shoal'), 9091), wanted)
  t.diagnostic(`${wanted.length} targets`)
})
