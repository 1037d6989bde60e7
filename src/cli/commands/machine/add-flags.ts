import { parseIpSubnet } from '../../../base/ip-address.ts'
import type { DaemonSettings } from '../../../machine/steps/install.ts'
import { count, text, texts, toggle, type Flag, type FlagValues } from '../../command/flag.ts'
import { DRIVER_FLAGS, pairOf } from './driver-flags.ts'
import { PACKAGE_FLAG } from './machine-deps.ts'

export function subnetFlag(help: string): Flag<string | undefined> {
  return { ...text(help, { value: 'subnet' }), read: readSubnet, rule: 'a subnet such as 10.0.0.0/8' }
}

function readSubnet(given: string): string | undefined {
  try {
    return /^[0-9a-f:.]+\/\d+$/i.test(given) && parseIpSubnet(given).prefix >= 0 ? given : undefined
  } catch {
    return undefined
  }
}

export const ADD_FLAGS = {
  ...DRIVER_FLAGS,
  alone: toggle('Install Shoal without joining a cluster'),
  'beside-docker': toggle('Install even if dockerd has containers on the host'),
  check: toggle('Only check and survey the hosts, or show what a driver would create; change nothing'),
  cluster: text('Name of the cluster and its context (default: the only known one, or swarm)'),
  count: count('Number of machines that the driver provides, named CLUSTER-1, CLUSTER-2, ...'),
  'data-path-port': count('UDP port for overlay network traffic of a new cluster (default 4789)'),
  'default-addr-pool': texts('Address pool for the overlay networks of a new cluster (default: one that is free)'),
  'engine-insecure-registry': texts('Add an insecure registry to daemon.json'),
  'engine-label': texts('Add an engine label to daemon.json: KEY=VALUE'),
  'engine-opt': texts('Set a key of daemon.json: KEY=VALUE, with a text or JSON'),
  'engine-registry-mirror': texts('Add a registry mirror to daemon.json'),
  image: text("Operating system image, by the provider's name (default: Debian)"),
  manager: toggle('Join as managers (default: until the cluster has three)'),
  'open-firewall': toggle("Open the cluster's ports between the hosts in ufw, firewalld, nftables or iptables"),
  package: PACKAGE_FLAG,
  private: subnetFlag('Use the addresses in this subnet for cluster traffic'),
  size: text("Machine type, by the provider's name"),
  'ssh-key': text(
    'Private key to log in with. With --driver, the public key for its machines (default: the first that ssh offers)',
    { short: 'i', value: 'file' },
  ),
  'swarm-port': count('TCP port of the managers of a new cluster (default 2377)'),
  worker: toggle('Join as workers'),
  yes: toggle('Accept the risks that the survey finds', { short: 'y' }),
}

export function daemonSettings(flags: FlagValues<typeof ADD_FLAGS>): DaemonSettings {
  const lists = {
    labels: flags['engine-label'],
    'insecure-registries': flags['engine-insecure-registry'],
    'registry-mirrors': flags['engine-registry-mirror'],
  }
  const options = flags['engine-opt'].map(option => pairOf('engine-opt', option))
  return Object.fromEntries([
    ...options.map(([key, value]) => [key, jsonOrText(value)] as const),
    ...Object.entries(lists).filter(([, values]) => values.length > 0),
  ])
}

function jsonOrText(text: string): unknown {
  try {
    return JSON.parse(text)
  } catch {
    return text
  }
}
