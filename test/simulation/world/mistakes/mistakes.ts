import { inContainer, inTask, withLabels, type Extra } from '../stack-file.ts'

const ROUTE = { 'shoal.http': 'new.example.test', 'shoal.http.port': '80', 'shoal.http.tls': 'off' }
const SCALED = { 'swarm.autoscaler': 'true', 'swarm.autoscaler.maximum': '3' }
const QUERY = { ...SCALED, 'swarm.autoscaler.query': 'up', 'swarm.autoscaler.query-target': '1' }
const FILE = { Name: 'file', UID: '0', GID: '0', Mode: 0o444 }
const PORT = { TargetPort: 80, PublishedPort: 9000 }

function network(fields: object): Extra {
  return { stack: { Networks: [{ Name: 'mistaken', ...fields }] } }
}

function subnet(config: object, more: object = {}): Extra {
  return network({ IPAM: { Config: [config] }, ...more })
}

function schedule(text: string): Extra {
  return withLabels({ 'swarm.cronjob.enable': 'true', 'swarm.cronjob.schedule': text })
}

/** By their words in a story. No cluster accepts them. */
export const MISTAKES: Readonly<Record<string, Extra>> = {
  'a network called host': network({ Name: 'host' }),
  'a network of an unknown driver': network({ Driver: 'weave' }),
  'a second ingress network': network({ Ingress: true }),
  'an attachable ingress network': network({ Ingress: true, Attachable: true }),
  'a network without IPv4 and IPv6': network({ EnableIPv4: false }),
  'a network that is only a configuration': network({ ConfigOnly: true }),
  'an overlay network with the configuration of a host': network({ ConfigFrom: { Network: 'config' } }),
  'a network with an MTU of 9': network({ Options: { 'com.docker.network.driver.mtu': '9' } }),
  'a bridge network with a subnet': subnet({ Subnet: '10.9.0.0/24' }, { Driver: 'bridge' }),
  'a macvlan network with two configurations': network({
    Driver: 'macvlan',
    Options: { parent: 'eth0' },
    ConfigFrom: { Network: 'config' },
  }),
  'a network with two subnets': network({ IPAM: { Config: [{ Subnet: '10.9.0.0/24' }, { Subnet: '10.9.1.0/24' }] } }),
  'a subnet that is none': subnet({ Subnet: '10.9.0/24' }),
  'a subnet without addresses': subnet({ Subnet: '10.9.0.0/31' }),
  'the subnet of the ingress network': subnet({ Subnet: '10.0.0.0/16' }),
  'an IPv6 subnet without IPv6': subnet({ Subnet: 'fd00::/64' }),
  'a gateway outside its subnet': subnet({ Subnet: '10.9.0.0/24', Gateway: '10.8.0.1' }),
  'a range outside its subnet': subnet({ Subnet: '10.9.0.0/24', IPRange: '10.8.0.0/25' }),
  'a missing network': inTask({ Networks: [{ Target: 'nowhere' }] }),
  'the ingress network': inTask({ Networks: [{ Target: 'ingress' }] }),
  'a published port on the host network': {
    service: { TaskTemplate: { Networks: [{ Target: 'host' }] }, EndpointSpec: { Ports: [PORT] } },
  },
  'a port that is published twice': { service: { EndpointSpec: { Ports: [PORT, PORT] } } },
  'a missing secret': inContainer({ Secrets: [{ SecretName: 'nothing', SecretID: 'nothing', File: FILE }] }),
  'a missing config': inContainer({ Configs: [{ ConfigName: 'nothing', ConfigID: 'nothing', File: FILE }] }),
  'the isolation of Windows': inContainer({ Isolation: 'hyperv' }),
  'the host network with a route': { service: { Labels: ROUTE, TaskTemplate: { Networks: [{ Target: 'host' }] } } },
  'a route with a missing certificate': withLabels({ ...ROUTE, 'shoal.http.tls': 'secret:tls' }),
  'a route with a rate that is none': withLabels({ ...ROUTE, 'shoal.http.rate': 'fast' }),
  'a service that depends on itself': withLabels({ 'shoal.depends-on': 'new' }),
  'a condition that is none': withLabels({ 'shoal.depends-on': 'web:happy' }),
  'a schedule of four fields': schedule('* * * *'),
  'a schedule for 30 February': schedule('0 0 30 2 *'),
  'a schedule for minute 61': schedule('61 * * * *'),
  'a schedule in an unknown time zone': schedule('CRON_TZ=Mars/Olympus @daily'),
  'a schedule without a period': schedule('@every often'),
  'autoscaling without a maximum': withLabels({ 'swarm.autoscaler': 'true' }),
  'autoscaling by memory without a limit': withLabels({ ...SCALED, 'swarm.autoscaler.memory': '50' }),
  'autoscaling with a schedule': withLabels({
    ...SCALED,
    'swarm.cronjob.enable': 'true',
    'swarm.cronjob.schedule': '@daily',
  }),
  'a Prometheus without a scheme': withLabels({ ...QUERY, 'swarm.autoscaler.prometheus': 'prometheus' }),
  'a query without Prometheus': withLabels(QUERY),
  'a pause after minus one task': withLabels({ 'shoal.update.pause-after': '-1' }),
  'a rebalancing that is no time': withLabels({ 'shoal.rebalance': 'soon' }),
  'a cluster volume without a driver': {
    stack: { Volumes: [{ Name: 'mistaken', ClusterVolumeSpec: { AccessMode: { MountVolume: {} } } }] },
  },
}

/** By their words in a story. An admin may deploy them, and the deployer of another stack than STACK may not. */
export const FORBIDDEN: Readonly<Record<string, Extra>> = {
  'a bind mount': inContainer({ Mounts: [{ Type: 'bind', Source: '/etc/localtime', Target: '/etc/localtime' }] }),
  'a volume whose name is a template': inContainer({
    Mounts: [{ Type: 'volume', Source: 'team_{{.Service.Labels.name}}', Target: '/data' }],
  }),
  'a privileged container': inContainer({ HostConfig: { Privileged: true } }),
  'a capability': inContainer({ CapabilityAdd: ['CAP_SYS_ADMIN'] }),
  'a negative OOM score': inContainer({ OomScoreAdj: -500 }),
  'containers with the label of STACK': inContainer({ Labels: { 'com.docker.stack.namespace': 'STACK' } }),
  'the host network': inTask({ Networks: [{ Target: 'host' }] }),
  'port 22': { service: { EndpointSpec: { Ports: [{ TargetPort: 22, PublishedPort: 22 }] } } },
  'an alias on the network of STACK': inTask({ Networks: [{ Target: 'STACK_network', Aliases: ['db'] }] }),
  'the routes of STACK_web': withLabels({ ...ROUTE, 'shoal.takes-routes-from': 'STACK_web' }),
  'the passwords of STACK': withLabels({ ...ROUTE, 'shoal.http.auth': 'secret:STACK_secret' }),
  'the authentication of STACK': withLabels({ ...ROUTE, 'shoal.http.forward-auth': 'http://STACK_web/' }),
  'backups to the repository of STACK': {
    service: {
      Labels: { 'shoal.volume.backup': 'STACK_backup' },
      TaskTemplate: { ContainerSpec: { Mounts: [{ Type: 'volume', Source: 'team_data', Target: '/data' }] } },
    },
  },
}
