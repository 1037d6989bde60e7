/** Adoption on real hosts: their engines over SSH, and Shoal's installation by the steps of `machine add`. */
import { addMachines } from '../add-machines.ts'
import { DEFAULT_CLUSTER_NAME } from '../cluster.ts'
import { KnownMachines } from '../known-machines.ts'
import type { MachineDeps } from '../machine-deps.ts'
import { SHOAL_SOCKET, type SshHost } from '../ssh/ssh-host.ts'
import type { AdoptHost } from './adopt-host.ts'
import { findShoal } from './connect.ts'
import type { ClusterPlan } from './plan/plan-cluster.ts'
import { refusal } from './requests.ts'
import { withArguments } from '../ssh/with-arguments.ts'
import { TEXT as DISABLE_DOCKER } from '../scripts/disable-docker.sh.js'

const DOCKER_SOCKET = '/var/run/docker.sock'

export interface SetUpOptions {
  readonly clusterName: string | undefined
  readonly packageFiles: readonly string[]
  readonly openFirewall: boolean
}

export function adoptHostOf(host: SshHost): AdoptHost {
  return {
    hostname: host.hostname,
    sockets: { docker: DOCKER_SOCKET, shoal: SHOAL_SOCKET },
    docker: host.api(DOCKER_SOCKET),
    shoal: host.api(SHOAL_SOCKET),
    run: async script => host.run(script),
    disableDocker: async () => {
      await host.run(withArguments(DISABLE_DOCKER, DOCKER_SOCKET, SHOAL_SOCKET))
    },
  }
}

/** @returns the name of the cluster's context */
export async function setUpShoal(
  hosts: readonly SshHost[],
  { nodes, ...settings }: ClusterPlan,
  options: SetUpOptions,
  deps: MachineDeps,
): Promise<string | undefined> {
  let { clusterName } = options
  // A new cluster needs an unused name. Without a name, addMachines() would join the hosts to an existing cluster if
  // the user has exactly one.
  if ((await findShoal(hosts.map(adoptHostOf))) === undefined) {
    clusterName ??= DEFAULT_CLUSTER_NAME
    if (new KnownMachines(deps.environment).membersOf(clusterName).length > 0)
      throw refusal(`there is a cluster "${clusterName}" already: give the new one a name with --cluster`)
  }
  const machines = nodes.flatMap(({ hostname, role, address }) =>
    hosts.filter(host => host.hostname === hostname).map(host => ({ host, role, privateAddress: address })),
  )
  // The user has agreed to the plan, which names the cluster's ports.
  const confirm = async (): Promise<void> => undefined
  return addMachines(machines, { ...options, ...settings, clusterName, besideDocker: true, confirm }, deps)
}
