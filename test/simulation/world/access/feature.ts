/** Who may do what: tokens and single sign-on, the rights of nodes, and the layers that nodes pass to each other. */
import { make } from '../../../../src/api/codec/codec.ts'
import {
  ACCESS_RPC,
  CONTROL_RPC,
  DASHBOARD_KEY_RPC,
  MANAGER_ADMIN_RPC,
  SHARED_LAYERS_RPC,
} from '../../../../src/api/generated/methods.ts'
import type { ChangeAccessRequest } from '../../../../src/api/generated/access.ts'
import { OFFER_KEY_BYTES } from '../../../../src/features/layer-sharing/model.ts'
import type { Task } from '../../../../src/api/generated/objects.ts'
import { streamOf, type RpcClient, type RpcIdentity } from '../../../../src/base/rpc.ts'
import { expectRefusal, ignoreFailure, oneOf, type Commands } from '../commands.ts'
import type { Observer, WorldFeature } from '../feature.ts'
import type { Daemon } from '../host.ts'
import { STACK_REQUEST } from '../previews/deployers.ts'
import { taskImageOf } from '../services.ts'
import { contentOf } from '../stack-file.ts'
import type { World } from '../world.ts'

const INVARIANT = 'SecretsStayPrivate'
const TOKEN_MS = 40_000
/** The time for a change to reach the daemon of each manager. */
const LAG_MS = 2_000
const CALL = { timeoutMs: 10_000 }
const LAYER = `sha256:${'1'.repeat(64)}`

const CREDENTIALS: Commands = {
  'shoal token create --stack STACK ci': (world, { stack, number }) =>
    change(world, { token: tokenOf(world, `t${number}`, stack) }),
  'shoal token create --stack STACK ci, then shoal stack deploy STACK_eu': async (world, { stack, number }) => {
    await change(world, { token: { ...tokenOf(world, `t${number}`, stack), name: `ci${number}` } })
    const name = `${stack}_eu`
    const content = contentOf({ name, services: [{ name: 'web', image: `app:${number}` }] })
    // Its services would have names that the deployer of the shorter stack may take.
    await expectRefusal(
      world,
      INVARIANT,
      `the stack ${name}`,
      world.control().deployStack({ ...STACK_REQUEST, name, content }),
    )
  },
  'shoal dashboard invite': (world, { number }) =>
    change(world, { token: { ...tokenOf(world, `i${number}`, ''), digest: new Uint8Array(), stacks: [] } }),
  'shoal token create, then rm': revokeToken,
  'shoal trust add --stack STACK forge': (world, { stack, number }) =>
    change(world, {
      trust: make('Trust', { id: `t${number}`, name: 'forge', issuer: 'https://forge.test', stacks: [stack] }),
    }),
  'shoal sso set': (world, { number }) =>
    change(world, { signOn: make('SignOn', { id: `s${number}`, issuer: 'https://sso.test' }) }),
  'shoal dashboard': world => world.call(DASHBOARD_KEY_RPC.get, { renew: false }),
  'shoal dashboard --new-key': world => world.call(DASHBOARD_KEY_RPC.get, { renew: true }),
}

const TRESPASSES: Commands = {
  'a worker lists the secrets': world => trespass(world, { role: 'worker' }, listSecrets),
  'a demoted manager lists the secrets': world => trespass(world, { role: 'manager' }, listSecrets),
  'a manager of another cluster lists the secrets': world =>
    trespass(world, { nodeId: 'h1', role: 'manager', clusterId: 'other' }, listSecrets),
  'a caller without a certificate lists the secrets': world => trespass(world, undefined, listSecrets),
  'a node stops the manager of another': world =>
    trespass(world, { nodeId: 'h1', role: 'manager' }, client => client.unary(MANAGER_ADMIN_RPC.stop, {}, CALL)),
  'HOST asks for a layer of an image that none of its tasks has': (world, { host }) =>
    trespass(world, { nodeId: host, role: 'worker' }, client =>
      client.unary(SHARED_LAYERS_RPC.find, layerRequest('private:1', 'offer'), CALL),
    ),
}

export const ACCESS: WorldFeature = {
  name: 'access',
  share: 0.1,
  covers: ['access', 'layer-sharing'],
  actions: [oneOf('credential', 8, CREDENTIALS), oneOf('trespass', 4, TRESPASSES)],
  observe: observer,
}

function tokenOf({ clock }: World, id: string, stack: string): NonNullable<ChangeAccessRequest['token']> {
  const expiresAtMs = clock.nowMs() + TOKEN_MS
  return make('AccessToken', {
    id,
    name: 'ci',
    digest: Buffer.from(id),
    role: 'deployer',
    stacks: [stack],
    createdAtMs: clock.nowMs(),
    expiresAtMs,
  })
}

function change(world: World, request: Partial<ChangeAccessRequest>): Promise<unknown> {
  return world.call(ACCESS_RPC.change, { removedIds: [], ...request })
}

/** The daemons check tokens against what they watch, so a removed one must be gone from there too. */
async function revokeToken(world: World, { number }: { readonly number: number }): Promise<void> {
  const id = `t${number}`
  let watched: readonly string[] = []
  await world.forAtMost(3 * CALL.timeoutMs, async signal => {
    const watch = async (): Promise<void> => {
      for await (const { tokens } of world.stream(ACCESS_RPC.watch, streamOf({}), signal))
        watched = tokens.map(each => each.id)
    }
    watch().catch(ignoreFailure)
    await change(world, { token: { ...tokenOf(world, id, 'shop'), name: id } })
    await change(world, { removedIds: [id] })
    const { tokens } = await world.call(ACCESS_RPC.get, {})
    await world.clock.sleep(LAG_MS)
    if (tokens.some(each => each.id === id) || (watched.includes(id) && world.hasRecovered))
      world.violate(INVARIANT, 'a token is valid after its removal')
  })
}

function listSecrets(client: RpcClient): Promise<unknown> {
  return client.unary(CONTROL_RPC.list, { kind: 'secret', filters: {} }, CALL)
}

/** @param claimed what the caller's certificate says; by default that it is a node that the cluster does not have */
async function trespass(
  world: World,
  claimed: (Partial<RpcIdentity> & Pick<RpcIdentity, 'role'>) | undefined,
  call: (client: RpcClient) => Promise<unknown>,
): Promise<void> {
  const identity = claimed && { nodeId: 'stranger', clusterId: world.sim.clusterId, ...claimed }
  const { manager } = world.dice.pick(world.hosts.filter(host => host.isManager)) ?? world.host('h1')
  await using client = world.sim.network.createDialer({ identity }).dial(manager.address)
  await expectRefusal(world, INVARIANT, 'a call that its caller has no right to', call(client))
}

function layerRequest(image: string, offerId: string) {
  return make('FindBlobRequest', { image, digest: LAYER, offer: { id: offerId, key: new Uint8Array(OFFER_KEY_BYTES) } })
}

/** Each pull asks for a neighbour, which must be a node that has asked for a layer of the same repository before. */
function observer(world: World): Observer {
  /** By the id of an offer. */
  const repositories = new Map<string, string>()
  const pull = async ({ agent }: Daemon, task: Task, signal: AbortSignal): Promise<void> => {
    const image = taskImageOf(task)
    repositories.set(task.id, image.replace(/[:@].*/, ''))
    const answer = await agent
      .call(SHARED_LAYERS_RPC.find, layerRequest(image, task.id), { signal, timeoutMs: LAG_MS })
      .catch(ignoreFailure)
    const offer = answer?.neighbour?.offer
    if (offer !== undefined && repositories.get(offer.id) !== repositories.get(task.id))
      world.violate(INVARIANT, `a pull of ${image} is sent to the layer of ${repositories.get(offer.id)}`)
  }
  return {
    onDaemon: daemon =>
      world.mentions('"trespass"') ? { prepare: (task, signal) => pull(daemon, task, signal) } : undefined,
  }
}
