/** A removed stack leaves nothing behind but the data of its volume. */
import assert from 'node:assert/strict'
import { ChaosCluster } from '../chaos-cluster.ts'
import { HOSTS, MANAGERS, untilPasses, type Cluster } from './cluster.ts'
import { DATABASE_PORT, STACK, WEB_PORT } from './stack-file.ts'

/** What a kernel holds for containers and published ports. The upgrade changes the rest, so no earlier state tells. */
const OF_TASKS = new RegExp(`^(mount (overlay|tmpfs)|cgroup|link veth)|^rule .*\\b(${WEB_PORT}|${DATABASE_PORT})\\b`)

export async function removeStack(cluster: Cluster): Promise<void> {
  const network = await cluster.get<{ readonly Id: string }>(`/networks/${STACK}_default`)
  const { status, stderr } = await cluster.shoal(['stack', 'rm', STACK])
  assert.equal(status, 0, stderr)
  const kernels = new ChaosCluster(cluster.lab, HOSTS.length, MANAGERS.length)
  await untilPasses('nothing is left of the stack', async () => {
    for (const path of ['/services', '/tasks', '/secrets', '/shoal/stacks'])
      assert.deepEqual({ [path]: await cluster.get(path) }, { [path]: [] })
    for (const host of HOSTS) {
      const containers = await cluster.get('/containers/json', { all: true }, host)
      const networks = await cluster.get('/networks', { filters: JSON.stringify({ name: [STACK] }) }, host)
      const traces = (await kernels.traces(host)).filter(line => OF_TASKS.test(line) || line.includes(network.Id))
      assert.deepEqual({ host, containers, networks, traces }, { host, containers: [], networks: [], traces: [] })
    }
  })
}
