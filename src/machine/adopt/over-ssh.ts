/** Adoption on real hosts: their engines over SSH, and Shoal's installation by the steps of `machine add`. */
import { addMachines } from '../add-machines.ts'
import { DEFAULT_CLUSTER_NAME } from '../cluster.ts'
import { KnownMachines } from '../known-machines.ts'
import type { MachineParts } from '../machine-parts.ts'
import { SHOAL_SOCKET, type SshHost } from '../ssh/ssh-host.ts'
import type { AdoptHost } from './adopt-host.ts'
import { findShoal } from './connect.ts'
import type { ClusterPlan } from './plan/plan-cluster.ts'
import { refusal } from './requests.ts'

const DOCKER_SOCKET = '/var/run/docker.sock'

/** systemd leaves the socket's file behind, which containers that mount it would get instead of Shoal's. */
const DISABLE_DOCKER = `for unit in docker.socket docker.service snap.docker.dockerd.service; do
  if systemctl cat $unit >/dev/null 2>&1; then systemctl disable --now $unit; fi
done
if [ ! -L ${DOCKER_SOCKET} ]; then rm -f ${DOCKER_SOCKET}; fi`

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
      await host.run(DISABLE_DOCKER)
    },
  }
}

/** @returns the name of the cluster's context */
export async function setUpShoal(
  hosts: readonly SshHost[],
  { nodes, ...settings }: ClusterPlan,
  options: SetUpOptions,
  parts: MachineParts,
): Promise<string | undefined> {
  let { clusterName } = options
  // Without a name, addMachines would join the hosts to the only cluster that this user knows.
  if ((await findShoal(hosts.map(adoptHostOf))) === undefined) {
    clusterName ??= DEFAULT_CLUSTER_NAME
    if (new KnownMachines(parts.environment).membersOf(clusterName).length > 0)
      throw refusal(`there is a cluster "${clusterName}" already: give the new one a name with --cluster`)
  }
  const machines = nodes.flatMap(({ hostname, role, address }) =>
    hosts.filter(host => host.hostname === hostname).map(host => ({ host, role, privateAddress: address })),
  )
  return addMachines(machines, { ...options, ...settings, clusterName, besideDocker: true }, parts)
}
