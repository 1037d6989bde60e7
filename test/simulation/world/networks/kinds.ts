/** Networks and ports beyond the plain ones, and containers without a service that join a network. */
import type { Controller } from '../../../../agent/exec/controller.ts'
import { canEncrypt, wantsEncryption } from '../../../../manager/store/ingress-encryption.ts'
import { make } from '../../../../src/api/codec/codec.ts'
import { RESOURCE_ALLOCATOR_RPC } from '../../../../src/api/generated/methods.ts'
import type { EncryptionStep, NodeDescription, Task } from '../../../../src/api/generated/objects.ts'
import { STACK_LABEL } from '../../../../src/api/swarm/stack.ts'
import { streamOf } from '../../../../src/base/rpc.ts'
import { insist, oneOf, type Target } from '../commands.ts'
import type { Observer, WorldFeature } from '../feature.ts'
import type { Daemon, Host } from '../host.ts'
import { updateCluster } from '../services.ts'
import { inContainer, inTask, withAnyExtra, withLabels, type Extra } from '../stack-file.ts'
import { ALERTS } from '../status/feature.ts'
import type { World } from '../world.ts'

const CONTAINER_MS = 30_000
const CALL = { timeoutMs: 20_000 }
const PAUSE_MS = 20_000

function networksOf(stack: string): Readonly<Record<string, Extra>> {
  const own = (
    name: string,
    fields: object,
    DriverOpts?: Readonly<Record<string, string>>,
  ): readonly [string, Extra] => {
    const network = { Name: `${stack}_${name}`, Labels: { [STACK_LABEL]: stack }, Attachable: true, ...fields }
    return [
      `network=${name}${DriverOpts ? ',fixed' : ''}`,
      { ...inTask({ Networks: [{ Target: network.Name, DriverOpts }] }), stack: { Networks: [network] } },
    ]
  }
  const third = stack.charCodeAt(0)
  const small = {
    IPAM: { Config: [{ Subnet: `10.9.${third}.0/29`, AuxiliaryAddresses: { router: `10.9.${third}.2` } }] },
  }
  const subnets = [
    { Subnet: `10.8.${third}.0/24`, IPRange: `10.8.${third}.64/26`, Gateway: `10.8.${third}.254` },
    { Subnet: `fd00:${third}::/64`, IPRange: `fd00:${third}::/125` },
  ]
  return Object.fromEntries([
    own('small', small),
    own('small', small, { 'shoal.virtual-ips': `10.9.${third}.6` }),
    own('dual', { EnableIPv6: true }),
    own('ranged', { EnableIPv6: true, IPAM: { Config: subnets } }),
    own('ipv6', { EnableIPv6: true, EnableIPv4: false }),
    own('encrypted', { Options: { encrypted: '' } }),
    own('isolated', { Options: { 'shoal.isolation': 'true', 'com.docker.network.driver.mtu': '1400' } }),
    own('bridge', { Driver: 'bridge' }),
    own('vxlan', { Options: { 'com.docker.network.driver.overlay.vxlanid_list': '5000' } }),
  ])
}

const ENDPOINTS: Readonly<Record<string, Extra>> = {
  dnsrr: { service: { EndpointSpec: { Mode: 'dnsrr' } } },
  'port=any': { service: { EndpointSpec: { Ports: [{ TargetPort: 81 }, { TargetPort: 53, Protocol: 'udp' }] } } },
  'shoal.ports.allow': {
    service: { Labels: { 'shoal.ports.allow': '192.0.2.0/24' }, EndpointSpec: { Ports: [{ TargetPort: 82 }] } },
  },
  'shoal.affinity=client': withLabels({ 'shoal.affinity': 'client' }),
  'shoal.reaches=db,w*': withLabels({ 'shoal.reaches': 'db,w*' }),
  'shoal.reaches=*': withLabels({ 'shoal.reaches': '*' }),
  'aliases=more': inContainer({ Hostname: 'node-{{.Task.Slot}}', HostConfig: { Aliases: ['more'] } }),
}

export const NETWORK_KINDS: WorldFeature = {
  name: 'kinds of networks',
  share: 0.15,
  decorate: (service, { name }, { dice }) =>
    withAnyExtra(withAnyExtra(service, networksOf(name), dice, 0.85), ENDPOINTS, dice, 0.6),
  actions: [
    oneOf('network', 7, {
      'docker run --network, with a network of STACK, on HOST': (world, target) => runContainer(world, target, false),
      'docker run --network --ip, with an address of STACK that may be taken, on HOST': (world, target) =>
        runContainer(world, target, true),
      'docker network create STACK_looseNUMBER': (world, { stack, number }) =>
        world.control().create(
          'network',
          make('NetworkSpec', {
            annotations: { name: `${stack}_loose${number}`, labels: { [STACK_LABEL]: stack } },
            attachable: true,
          }),
        ),
      'docker network rm ingress, and create it again with five addresses': replaceIngress,
      'shoal swarm update --encrypt-networks': world =>
        updateCluster(world, { labels: { 'shoal.networks.encrypted': 'true' } }),
    }),
  ],
  observe: observer,
}

async function runContainer(world: World, { stack, host, number }: Target, wantsAddress: boolean): Promise<void> {
  const network = world.dice.pick(
    world.view.list('network').filter(({ spec }) => spec?.annotations?.name.startsWith(stack)),
  )
  const { agent } = world.host(host).daemon ?? {}
  const gateways = [network?.state?.ipam?.configs[0]?.gateway, network?.state?.ipv6?.gateway]
  const [address = '', address6] = gateways.map(each =>
    wantsAddress ? each?.replace(/\d+$/, String(world.dice.between(2, 5))) : undefined,
  )
  const request = {
    networkRef: network?.id ?? 'nothing',
    containerId: `container${number}`,
    names: [`plain${number}`],
    address,
    address6,
  }
  await world.forAtMost(2 * CALL.timeoutMs, async () => {
    await agent?.call(RESOURCE_ALLOCATOR_RPC.findNetwork, request, CALL)
    await agent?.call(RESOURCE_ALLOCATOR_RPC.attachNetwork, request, CALL)
  })
}

async function replaceIngress(world: World): Promise<void> {
  const ipam = { configs: [{ subnet: '10.7.0.0/29' }] }
  await insist(world, () => world.control().remove('network', 'ingress'))
  await world.clock.sleep(PAUSE_MS)
  await insist(world, () =>
    world.control().create('network', make('NetworkSpec', { annotations: { name: 'ingress' }, ingress: true, ipam })),
  )
}

/** All hosts but the third can encrypt. */
function observer(world: World): Observer {
  const steps = new Map<string, EncryptionStep | undefined>()
  return {
    onProvide: ({ name }, dependency) => {
      if (dependency.kind === 'network' && dependency.value.ingress) steps.set(name, dependency.value.encryptionStep)
    },
    onCommit: ({ view }) => {
      if (wantsEncryption(view) && !view.list('node').every(canEncrypt)) world.observerOf(ALERTS).noteCause()
    },
    describe: ({ name }: Host, description: NodeDescription) => {
      const keys = name === 'h3' ? [] : [{ generation: 1, publicKey: name, port: 51820 }]
      const encryption = { keys, problem: '', completedStep: steps.get(name) }
      return world.mentions('encrypt') ? { ...description, encryption } : description
    },
    onDaemon: daemon => ({
      control: (task, inner) => (task.spec?.attachment === undefined ? inner : plainContainer(daemon, task)),
    }),
  }
}

/** Keeps its attachment until some time after the task was created. */
function plainContainer({ clock }: Daemon, { meta }: Task): Controller {
  const nothing = async (): Promise<void> => {}
  return {
    ...{ update: () => {}, prepare: nothing, start: nothing, shutdown: nothing, remove: nothing },
    wait: signal => clock.sleep((meta?.createdAtMs ?? 0) + CONTAINER_MS - clock.nowMs(), signal),
    observe: async () => ({ hostPorts: [] }),
    logs: () => streamOf(),
  }
}
